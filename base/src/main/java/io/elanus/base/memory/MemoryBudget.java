package io.elanus.base.memory;

import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;

/// The memory that the components of one server may reserve, on and off the heap.
///
/// Thread-safe.
public final class MemoryBudget {
  /// The setting that sizes the budget, for error messages.
  public static final String SETTING = "elanus.memory.budgetMb";

  private final Map<MemoryUse, MemoryPool> pools = new EnumMap<>(MemoryUse.class);

  /// Creates a budget whose pools share the given amounts, which exclude the JVM's own overhead.
  public MemoryBudget(long heapBytes, long offHeapBytes) {
    MemoryRegion heap = new MemoryRegion(heapBytes);
    MemoryRegion offHeap = new MemoryRegion(offHeapBytes);
    for (MemoryUse use : MemoryUse.values()) {
      pools.put(use, (use.isOnHeap() ? heap : offHeap).addPool(use));
    }
  }

  /// Returns a new budget that counts reservations but is too large to reject any.
  public static MemoryBudget unlimited() {
    return new MemoryBudget(1L << 50, 1L << 50);
  }

  public MemoryPool pool(MemoryUse use) {
    return Objects.requireNonNull(pools.get(use));
  }

  /// Returns the bytes currently reserved in all pools.
  public long reservedBytes() {
    return pools.values().stream().mapToLong(MemoryPool::reservedBytes).sum();
  }
}
