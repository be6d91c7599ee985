package io.elanus.base.fs;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;

/// Keeps data from taking the last free space of a disk, which deletes, DDL and recovery need.
/// Inserts stop at the *watermark*. Flushes and background tasks stop at half of it, because they
/// free the WAL and deleted rows.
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

  private final AtomicLong freeBytes = new AtomicLong(Long.MAX_VALUE);
  private volatile long watermarkBytes;

  /// The size of the last write that was rejected, until there is room for it or another one
  /// succeeds.
  private volatile long wantedBytes;

  /// Records a measurement. Before the first one, every claim succeeds.
  public void update(long usableBytes, long newWatermarkBytes) {
    watermarkBytes = newWatermarkBytes;
    freeBytes.set(usableBytes);
    if (!isExhausted()) {
      wantedBytes = 0;
    }
  }

  /// Claims space for new rows. Throws DISK_LIMIT_EXCEEDED if they would go below the watermark.
  public void claimForRows(long bytes) {
    boolean isGranted = tryClaim(bytes, watermarkBytes);
    wantedBytes = isGranted ? 0 : bytes;
    if (!isGranted) {
      throw DbException.withMessageSuffix(ErrorCode.DISK_LIMIT_EXCEEDED, shortage());
    }
  }

  /// Claims space for a part of a segment, an index or a copy. Fails like a write to a full disk.
  public void claimForFile(long bytes) throws IOException {
    if (!tryClaim(bytes, watermarkBytes / 2)) {
      throw new IOException(shortage());
    }
  }

  private boolean tryClaim(long bytes, long floorBytes) {
    return floorBytes == 0
        || freeBytes.getAndUpdate(free -> free - bytes < floorBytes ? free : free - bytes) - bytes
            >= floorBytes;
  }

  private boolean isExhausted() {
    return freeBytes.get() - wantedBytes < watermarkBytes;
  }

  /// Returns whether rows are being rejected, and freeing `bytes` would end that for more than a
  /// moment.
  public boolean isExhaustedBy(long bytes) {
    return isExhausted()
        && freeBytes.get() + bytes >= watermarkBytes + watermarkBytes / 4
        && bytes >= Math.max(wantedBytes, watermarkBytes / 4);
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
