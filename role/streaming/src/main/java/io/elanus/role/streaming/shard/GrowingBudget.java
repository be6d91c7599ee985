package io.elanus.role.streaming.shard;

import java.util.concurrent.atomic.AtomicLong;

/// Bounds the bytes in the growing segments of all PChannels of a node, since growing rows are
/// searched from memory. Above the high watermark, each PChannel seals its largest segments until
/// the total is below the low watermark, which is half as large.
///
/// Thread-safe.
public final class GrowingBudget {

  private static final int GRANULARITY_DIVISOR = 32;

  private static final long MAX_GRANULARITY_BYTES = 8 << 20;

  private final long highBytes;
  private final long lowBytes;
  private final AtomicLong totalBytes = new AtomicLong();

  public GrowingBudget(long highBytes) {
    this.highBytes = highBytes;
    this.lowBytes = highBytes / 2;
  }

  /// Returns the accounting granularity. Smaller segments are not sealed to free memory, and a
  /// PChannel may append this much before it updates its share.
  public long granularityBytes() {
    return Math.min(MAX_GRANULARITY_BYTES, highBytes / GRANULARITY_DIVISOR);
  }

  /// Adjusts the total by a change in one PChannel's share, which may be negative.
  public void add(long bytes) {
    totalBytes.addAndGet(bytes);
  }

  /// Returns whether the total is above the high watermark.
  public boolean isExceeded() {
    return totalBytes.get() > highBytes;
  }

  /// Returns the bytes to seal to reach the low watermark, or 0 if the budget is not exceeded.
  long excessBytes() {
    return isExceeded() ? totalBytes.get() - lowBytes : 0;
  }
}
