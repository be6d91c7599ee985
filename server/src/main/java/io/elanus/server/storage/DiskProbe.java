package io.elanus.server.storage;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.fs.DiskBudget;
import io.elanus.base.fs.LocalDirectory;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/// Watches one disk of a cluster process (rule S-04): measures it for its budget, publishes its
/// metrics, and fails its check while it is below the watermark, read-only, failing or stalled.
///
/// @param name the value of the metrics' label `disk`
/// @param minFreeMb the watermark, or 0 to derive it from the size of the disk
public record DiskProbe(String name, Path directory, DiskBudget budget, int minFreeMb) {
  /// Adds the check `the <name> disk` to `monitor`.
  public void start(StorageMonitor monitor, MeterRegistry metrics) {
    directory.toFile().mkdirs(); // For the metrics. The probe reports a failure.
    DiskSpace.registerMeters(metrics, name, directory);
    monitor.probe(monitor.add("the " + name + " disk"), this::run);
  }

  private void run() throws IOException {
    Files.createDirectories(directory);
    DiskSpace.Usage usage = DiskSpace.usageOf(directory, minFreeMb).orElse(null);
    if (usage != null) {
      budget.update(usage.freeBytes(), usage.watermarkBytes());
      if (usage.freeBytes() < usage.watermarkBytes()) {
        throw DbException.withExactMessage(
            ErrorCode.DISK_LIMIT_EXCEEDED,
            "%s has %d MB of free space, and %d MB must stay free (%s)"
                .formatted(
                    directory,
                    usage.freeBytes() >> 20,
                    usage.watermarkBytes() >> 20,
                    DiskBudget.SETTING));
      }
    }
    LocalDirectory.probe(directory);
  }
}
