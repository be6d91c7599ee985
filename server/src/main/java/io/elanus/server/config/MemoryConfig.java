package io.elanus.server.config;

import com.sun.management.OperatingSystemMXBean;
import io.elanus.base.config.Key;
import io.elanus.base.error.DbException;
import io.elanus.base.memory.MappingBudget;
import io.elanus.base.memory.MemoryBudget;
import java.io.BufferedReader;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;

/// The size of the process's memory budget, and its division into heap and off-heap memory.
public record MemoryConfig(
    @Key(
            value = MemoryBudget.SETTING,
            min = "0",
            defaultValue = "0",
            unit = "MB",
            doc =
                "Memory budget of the process, heap and off-heap; at least 256."
                    + " 0 selects 90 % of the container's"
                    + " or machine's memory, but at most twice the maximum heap size.")
        int budgetMb,
    @Key(
            value = MappingBudget.SETTING,
            min = "0",
            defaultValue = "0",
            doc =
                "Maximum number of memory-mapped files. 0 selects three quarters of"
                    + " vm.max_map_count, which is also the upper bound.")
        int maxMappings) {
  private static final long MB = 1 << 20;

  /// Native memory that the JVM and the libraries use regardless of load: metaspace, compiled code,
  /// thread stacks and the metadata store.
  private static final long NATIVE_OVERHEAD_BYTES = 192 * MB;

  /// The share of the heap that can be reserved. The rest is for the young generation and for small
  /// objects that are not counted.
  private static final int RESERVABLE_HEAP_PERCENT = 60;

  private static final long MIN_OFF_HEAP_BYTES = 32 * MB;

  private static final int MIN_BUDGET_MB = 256;

  private static final Path MAX_MAP_COUNT = Path.of("/proc/sys/vm/max_map_count");

  /// Linux's default for `vm.max_map_count`.
  private static final int DEFAULT_MAX_MAP_COUNT = 65_530;

  public MemoryConfig {
    if (budgetMb != 0 && budgetMb < MIN_BUDGET_MB) {
      throw DbException.invalid(
          "setting " + MemoryBudget.SETTING, "0 or at least " + MIN_BUDGET_MB, budgetMb);
    }
  }

  /// Returns the default budget of a server embedded in an application, in MB. It lets the server
  /// reserve less than a third of the application's heap.
  public static long embeddedBudgetMb() {
    return Math.max(
        MIN_BUDGET_MB, Math.min(Runtime.getRuntime().maxMemory(), machineBytes() / 4) / MB);
  }

  /// Returns the budget in bytes.
  public long totalBytes() {
    return totalBytes(machineBytes(), Runtime.getRuntime().maxMemory());
  }

  /// Returns the budget for a machine or container with `machineBytes` of memory.
  public long totalBytes(long machineBytes, long maxHeapBytes) {
    return budgetMb > 0 ? budgetMb * MB : Math.min(machineBytes / 10 * 9, 2 * maxHeapBytes);
  }

  /// Returns whether the JVM may grow its heap so far that the process exceeds the budget.
  public boolean isHeapOversized() {
    return isOversized(Runtime.getRuntime().maxMemory(), totalBytes());
  }

  /// Returns whether the heap may take more than 90% of the budget.
  private static boolean isOversized(long maxHeapBytes, long totalBytes) {
    return maxHeapBytes > totalBytes / 10 * 9;
  }

  /// Creates the memory pools for this budget and the JVM's maximum heap size.
  public MemoryBudget newBudget() {
    return splitBudget(totalBytes(), Runtime.getRuntime().maxMemory(), mappingLimit(MAX_MAP_COUNT));
  }

  /// Returns the number of files that may be mapped. A quarter of the operating system's limit is
  /// left to the JVM's heap, threads, libraries and large native allocations.
  int mappingLimit(Path maxMapCountFile) {
    int available = readMaxMapCount(maxMapCountFile) / 4 * 3;
    return maxMappings == 0 ? available : Math.min(maxMappings, available);
  }

  private static int readMaxMapCount(Path file) {
    // A sysctl file must be read in one call, which Files.readString does not do.
    try (BufferedReader reader = Files.newBufferedReader(file)) {
      return Integer.parseInt(reader.readLine());
    } catch (IOException | NumberFormatException e) {
      return DEFAULT_MAX_MAP_COUNT;
    }
  }

  /// Splits the budget into reservable heap and off-heap memory, leaving room for the JVM's own
  /// overhead.
  static MemoryBudget splitBudget(long totalBytes, long maxHeapBytes, int mappings) {
    // A heap that would take nearly all of the budget is shared with an application or oversized.
    long heap = isOversized(maxHeapBytes, totalBytes) ? totalBytes / 2 : maxHeapBytes;
    long rest = totalBytes - heap;
    long offHeap = Math.max(MIN_OFF_HEAP_BYTES, rest - Math.min(NATIVE_OVERHEAD_BYTES, rest / 2));
    return new MemoryBudget(heap / 100 * RESERVABLE_HEAP_PERCENT, offHeap, mappings);
  }

  /// Returns the container's memory limit, or the machine's memory without one.
  private static long machineBytes() {
    return ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class).getTotalMemorySize();
  }
}
