package io.elanus.engine.segment.memory;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;

/// Epoch-based reclamation: defers freeing a replaced buffer until the readers that may have seen
/// it are done. Readers that start later see only its replacement and do not delay it.
///
/// Thread-safe.
public final class ReadEpochs {
  /// The number of open pins by the epoch in which they were taken.
  @GuardedBy("this")
  private final TreeMap<Long, Integer> pins = new TreeMap<>();

  @GuardedBy("this")
  private final ArrayDeque<Retired> retired = new ArrayDeque<>();

  @GuardedBy("this")
  private long epoch;

  private record Retired(long epoch, Runnable free) {}

  /// Keeps the buffers that a reader can reach valid.
  public interface Pin extends AutoCloseable {
    /// Ends the read, and may free buffers on the calling thread. Must be called exactly once.
    @Override
    void close();
  }

  /// Starts a read. The pin may be closed on any thread.
  public synchronized Pin pin() {
    long pinned = epoch;
    pins.merge(pinned, 1, Integer::sum);
    return () -> unpin(pinned);
  }

  private void unpin(long pinned) {
    synchronized (this) {
      pins.computeIfPresent(pinned, (_, count) -> count == 1 ? null : count - 1);
      if (retired.isEmpty()) {
        return;
      }
    }
    reclaim();
  }

  /// Runs `free` once all pins that are open now have been closed.
  public void retire(Runnable free) {
    synchronized (this) {
      retired.add(new Retired(epoch++, free));
    }
    reclaim();
  }

  private void reclaim() {
    List<Retired> unreachable = new ArrayList<>();
    synchronized (this) {
      long oldest = pins.isEmpty() ? epoch : pins.firstKey();
      while (!retired.isEmpty() && retired.getFirst().epoch < oldest) {
        unreachable.add(retired.removeFirst());
      }
    }
    unreachable.forEach(buffer -> buffer.free.run());
  }
}
