package io.elanus.server.storage;

import io.elanus.base.fs.DiskBudget;
import io.elanus.base.random.Rng;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Comparator;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Measures the free space of a data directory for its [DiskBudget], and maintains the *ballast*: a
/// file that holds space against other programs. Half of it is released while a running server
/// finds the disk full, and the rest for a start.
///
/// Thread-safe. Methods block.
public final class DiskSpace implements AutoCloseable {
  public static final Duration INTERVAL = Duration.ofMillis(500);

  private static final Logger log = LoggerFactory.getLogger(DiskSpace.class);
  private static final int MB = 1 << 20;
  private static final long BALLAST_BYTES = 16L * MB;
  private static final long STARTUP_BYTES = 8L * MB;

  /// With more free space there is time to write the ballast later, so most servers never do.
  private static final long AMPLE_BYTES = 8L << 30;

  private final DataDirectory directory;
  private final int minFreeMb;
  private final Rng rng;

  /// Makes room for opening the stores.
  ///
  /// @param minFreeMb the watermark, or 0 to derive it from the size of the disk
  public DiskSpace(DataDirectory directory, int minFreeMb, Rng rng) {
    this.directory = directory;
    this.minFreeMb = minFreeMb;
    this.rng = rng;
    adjustBallast(STARTUP_BYTES, /* keptBytes= */ 0, /* growAboveBytes= */ AMPLE_BYTES);
  }

  /// Updates `budget` from the fullest file system, since each store may be a mount of its own.
  public void measure(DiskBudget budget) {
    Stream.of(directory.meta(), directory.wal(), directory.objects())
        .map(path -> usageOf(path, minFreeMb))
        .flatMap(Optional::stream)
        .min(Comparator.comparingLong(usage -> usage.freeBytes() - usage.watermarkBytes()))
        .ifPresent(usage -> budget.update(usage.freeBytes(), usage.watermarkBytes()));
  }

  /// Releases or restores the ballast of a running server.
  public void maintainBallast() {
    usageOf(directory.root(), minFreeMb)
        .ifPresent(usage -> adjustBallast(MB, STARTUP_BYTES, usage.watermarkBytes()));
  }

  record Usage(long freeBytes, long watermarkBytes) {}

  /// Returns nothing for a file system that does not report its size.
  static Optional<Usage> usageOf(Path path, int minFreeMb) {
    long sizeBytes = path.toFile().getTotalSpace();
    long watermarkBytes =
        minFreeMb > 0 ? (long) minFreeMb * MB : Math.clamp(sizeBytes / 50, 16L * MB, 1024L * MB);
    return sizeBytes <= 0
        ? Optional.empty()
        : Optional.of(new Usage(path.toFile().getUsableSpace(), watermarkBytes));
  }

  /// Shrinks the ballast, down to `keptBytes`, until `wantedBytes` are free, or lets it grow into
  /// the free space above `growAboveBytes`.
  private synchronized void adjustBallast(long wantedBytes, long keptBytes, long growAboveBytes) {
    Path path = directory.root().resolve(DataDirectory.BALLAST);
    long size = path.toFile().length();
    long free = directory.root().toFile().getUsableSpace();
    long target = size;
    if (free < wantedBytes) {
      target = Math.min(size, Math.max(keptBytes, size - (wantedBytes - free)));
    } else if (free > growAboveBytes && free < AMPLE_BYTES) {
      target = Math.min(BALLAST_BYTES, size + free - growAboveBytes);
    }
    if (target == size) {
      return;
    }
    try (FileChannel file =
        FileChannel.open(path, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      file.truncate(target);
      ByteBuffer block = ByteBuffer.allocate(64 << 10);
      while (size < target) {
        // A file system that compresses would allocate nothing for zeros.
        block.clear();
        while (block.hasRemaining()) {
          block.putLong(rng.nextLong());
        }
        size +=
            file.write(block.flip().limit((int) Math.min(block.capacity(), target - size)), size);
      }
      file.force(true); // Freed blocks become available only after a commit.
    } catch (IOException e) {
      log.atDebug().setCause(e).log("cannot resize the ballast");
    }
  }

  /// Takes back the space that the closed stores have released, for the next start.
  @Override
  public void close() {
    adjustBallast(/* wantedBytes= */ 0, /* keptBytes= */ 0, /* growAboveBytes= */ 0);
  }

  /// Registers the size and the free space of the file system that contains `directory`.
  public static void registerMeters(MeterRegistry registry, String disk, Path directory) {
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
