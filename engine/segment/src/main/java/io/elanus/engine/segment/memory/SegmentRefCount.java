package io.elanus.engine.segment.memory;

import java.util.concurrent.atomic.AtomicInteger;

/// A count of holders; the last one to let go runs the closer.
///
/// Thread-safe: by the atomic count.
public final class SegmentRefCount {
  private final AtomicInteger count = new AtomicInteger(1);
  private final Runnable closer;

  public SegmentRefCount(Runnable closer) {
    this.closer = closer;
  }

  public boolean retain() {
    while (true) {
      int current = count.get();
      if (current == 0) {
        return false;
      }
      if (count.compareAndSet(current, current + 1)) {
        return true;
      }
    }
  }

  public void release() {
    int remaining = count.decrementAndGet();
    io.elanus.base.error.Invariant.check(remaining >= 0, "segment released too often");
    if (remaining == 0) {
      closer.run();
    }
  }
}
