package io.elanus.engine.segment.memory;

import io.elanus.base.error.Invariant;
import java.util.concurrent.atomic.AtomicInteger;

/// A reference count that starts at 1 and frees a segment when it reaches zero.
///
/// Thread-safe.
public final class SegmentRefCount {
  private final AtomicInteger count = new AtomicInteger(1);
  private final Runnable closer;

  public SegmentRefCount(Runnable closer) {
    this.closer = closer;
  }

  /// Adds a reference, or returns false if the count has already reached zero.
  public boolean retain() {
    return count.getAndUpdate(current -> current == 0 ? 0 : current + 1) != 0;
  }

  /// Drops a reference. The last release runs the closer on the calling thread.
  public void release() {
    int remaining = count.decrementAndGet();
    Invariant.check(remaining >= 0, "segment was released more often than retained");
    if (remaining == 0) {
      closer.run();
    }
  }
}
