package io.elanus.base.fs;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/// Keeps data from taking the last free space of a disk, which deletes, DDL and recovery need.
/// Inserts stop at the *watermark*. Work that can free space may go below it.
///
/// The owner measures the disk periodically. In between, the claims are subtracted from the last
/// measurement.
///
/// Thread-safe. No method blocks.
public final class DiskBudget {
  /// The setting for the watermark.
  public static final String SETTING = "elanus.disk.minFreeMb";

  /// The budget of a store that is remote or in memory. It must not be updated.
  public static final DiskBudget UNLIMITED = new DiskBudget();

  /// The space that even a flush leaves to the WAL and the metadata.
  private static final long FLUSH_FLOOR_BYTES = 4 << 20;

  /// The number of measurements after which a rejected write is forgotten.
  private static final int MAX_REJECTION_AGE = 60;

  private static final int LOW_UPDATES = 6;

  private final AtomicLong freeBytes = new AtomicLong(Long.MAX_VALUE);
  private volatile long watermarkBytes;

  /// The size of the last rejected write, until there is room for it or another one succeeds.
  private volatile long wantedBytes;

  private final AtomicInteger updatesSinceRejection = new AtomicInteger(MAX_REJECTION_AGE + 1);

  /// The number of measurements for which a rejected file still makes the disk [low][#isLow].
  private final AtomicInteger lowUpdates = new AtomicInteger();

  /// Claims the space for one file, part by part. Fails like a write to a full disk.
  @FunctionalInterface
  public interface FileClaim {
    void grow(long bytes) throws IOException;
  }

  /// Records a measurement. Before the first one, every claim succeeds.
  public void update(long usableBytes, long newWatermarkBytes) {
    watermarkBytes = newWatermarkBytes;
    freeBytes.set(usableBytes);
    lowUpdates.updateAndGet(left -> Math.max(0, left - 1));
    if (updatesSinceRejection.incrementAndGet() > MAX_REJECTION_AGE || !isExhausted()) {
      wantedBytes = 0;
    }
  }

  /// Returns the watermark, or 0 before the first measurement.
  public long watermarkBytes() {
    return watermarkBytes;
  }

  /// Claims space for new rows. Throws DISK_LIMIT_EXCEEDED if they would go below the watermark.
  ///
  /// @param isReplicated halves the watermark, so that a secondary with the same disk as its
  ///   primary still gets to the drop that follows these rows
  public void claimForRows(long bytes, boolean isReplicated) {
    boolean isGranted = tryClaim(bytes, isReplicated ? watermarkBytes / 2 : watermarkBytes);
    wantedBytes = isGranted ? 0 : bytes;
    if (!isGranted) {
      updatesSinceRejection.set(0);
      throw DbException.withMessageSuffix(ErrorCode.DISK_LIMIT_EXCEEDED, shortage());
    }
  }

  /// Returns the claim of a flush, which frees the WAL and which some DDL waits for.
  public FileClaim forFlush() {
    return claimAbove(Math.min(FLUSH_FLOOR_BYTES, watermarkBytes / 2));
  }

  /// Returns the claim of a background task. It stops short of the watermark, so that a file which
  /// cannot fit does not interrupt inserts. If they have all but stopped already, it may use half
  /// of the watermark, because a compaction frees deleted rows.
  public FileClaim forTask() {
    long watermark = watermarkBytes;
    return claimAbove(
        freeBytes.get() > watermark + watermark / 4 ? watermark + watermark / 8 : watermark / 2);
  }

  /// Returns the space of a claimed file that is about to be deleted.
  public void release(long bytes) {
    if (watermarkBytes > 0) {
      freeBytes.addAndGet(bytes);
    }
  }

  private FileClaim claimAbove(long floorBytes) {
    return bytes -> {
      if (!tryClaim(bytes, floorBytes)) {
        lowUpdates.set(LOW_UPDATES);
        throw new IOException(shortage());
      }
    };
  }

  private boolean tryClaim(long bytes, long floorBytes) {
    return floorBytes == 0
        || freeBytes.getAndUpdate(free -> free - bytes < floorBytes ? free : free - bytes) - bytes
            >= floorBytes;
  }

  /// Returns whether writes are being rejected or soon will be, so that dispensable data should be
  /// deleted.
  public boolean isLow() {
    // A drop that follows the advice of a rejection frees space even if a flush has just freed
    // some.
    int margin = updatesSinceRejection.get() > MAX_REJECTION_AGE ? 2 : 4;
    return freeBytes.get() - wantedBytes < margin * watermarkBytes || lowUpdates.get() > 0;
  }

  /// Returns the space that optional work can take before the disk is [low][#isLow], which may be
  /// negative.
  public long spareBytes() {
    return freeBytes.get() - 2 * watermarkBytes;
  }

  private boolean isExhausted() {
    return freeBytes.get() - wantedBytes < watermarkBytes;
  }

  /// Returns whether rows are being rejected, and freeing `bytes` would end that for more than a
  /// moment.
  public boolean isExhaustedBy(long bytes) {
    return isExhausted()
        && bytes >= watermarkBytes / 4
        && freeBytes.get() + bytes - wantedBytes >= watermarkBytes;
  }

  /// Describes the shortage while rows are being rejected.
  public Optional<String> problem() {
    return isExhausted() ? Optional.of(shortage()) : Optional.empty();
  }

  private String shortage() {
    return "the disk of the data directory has %d MB of free space, and %d MB must stay free (%s); free space or drop a collection"
        .formatted(freeBytes.get() >> 20, watermarkBytes >> 20, SETTING);
  }
}
