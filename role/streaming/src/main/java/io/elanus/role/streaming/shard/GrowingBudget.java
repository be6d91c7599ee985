package io.elanus.role.streaming.shard;

import java.util.concurrent.atomic.AtomicLong;

/// Bytes of growing rows of all PChannels of a node. Growing rows are kept in memory by those who
/// search them, so their sum is bounded: above the high mark each PChannel seals its largest
/// segments until the sum is below the low one.
///
/// Thread-safe: one atomic counter.
public final class GrowingBudget {

  /// A segment below this part of the high mark is not worth sealing for its memory, and each
  /// PChannel may append as much before it counts its growing rows again.
  private static final int GRANULARITY_DIVISOR = 32;

  private static final long MAX_GRANULARITY_BYTES = 8 << 20;

  private final long highBytes;
  private final long lowBytes;
  private final AtomicLong totalBytes = new AtomicLong();

  public GrowingBudget(long highBytes) {
    this.highBytes = highBytes;
    this.lowBytes = highBytes / 2;
  }

  /// The smallest amount that matters.
  public long granularityBytes() {
    return Math.min(MAX_GRANULARITY_BYTES, highBytes / GRANULARITY_DIVISOR);
  }

  /// A PChannel's share has changed by `bytes`.
  public void add(long bytes) {
    totalBytes.addAndGet(bytes);
  }

  public long totalBytes() {
    return totalBytes.get();
  }

  public boolean isExceeded() {
    return totalBytes.get() > highBytes;
  }

  /// What has to go.
  long excessBytes() {
    return isExceeded() ? totalBytes.get() - lowBytes : 0;
  }
}
