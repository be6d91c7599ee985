package io.elanus.server.node;

import com.sun.management.OperatingSystemMXBean;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.BaseUnits;
import java.io.File;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;

/// Publishes the resources that the operating system accounts to the process.
final class ProcessMeters {
  private ProcessMeters() {}

  /// Registers CPU time and resident memory under the names that all Prometheus clients use.
  static void register(MeterRegistry registry) {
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
              Long bytes = NodeStateCollector.residentBytes();
              return bytes == null ? Double.NaN : bytes;
            })
        .baseUnit(BaseUnits.BYTES)
        .description("Resident memory, including mapped files; NaN except on Linux")
        .register(registry);
  }

  /// Registers the size and the free space of the file system that contains `directory`.
  static void registerDisk(MeterRegistry registry, String disk, Path directory) {
    File file = directory.toFile();
    Gauge.builder("elanus_disk_size_bytes", file::getTotalSpace)
        .tag("disk", disk)
        .description("Size of the file system with the data, local or cache directory")
        .register(registry);
    Gauge.builder("elanus_disk_free_bytes", file::getUsableSpace)
        .tag("disk", disk)
        .description("Usable space of the file system with the data, local or cache directory")
        .register(registry);
  }
}
