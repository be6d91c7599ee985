package io.elanus.server.status;

import com.sun.management.OperatingSystemMXBean;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.BaseUnits;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/// Publishes the resources that the operating system accounts to the process.
public final class ProcessMeters {
  private static final Path PROCESS_STATUS = Path.of("/proc/self/status");

  private ProcessMeters() {}

  /// Registers CPU time and resident memory under the names that all Prometheus clients use.
  public static void register(MeterRegistry registry) {
    FunctionCounter.builder(
            "process_cpu_seconds",
            ProcessMeters.class,
            _ ->
                ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class).getProcessCpuTime()
                    / 1e9)
        .description("User and system CPU time")
        .register(registry);
    Gauge.builder(
            "process_resident_memory",
            () -> {
              Long bytes = residentBytes();
              return bytes == null ? Double.NaN : bytes;
            })
        .baseUnit(BaseUnits.BYTES)
        .description("Resident memory, including mapped files; NaN except on Linux")
        .register(registry);
  }

  /// Returns the resident set size in bytes, parsed from a line such as `VmRSS: 123456 kB`.
  public static @Nullable Long residentBytes() {
    try {
      for (String line : Files.readAllLines(PROCESS_STATUS)) {
        if (line.startsWith("VmRSS:")) {
          return Long.parseLong(line.replaceAll("\\D", "")) << 10;
        }
      }
    } catch (IOException e) {
      return null; // Not Linux.
    }
    return null;
  }
}
