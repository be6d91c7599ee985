package io.elanus.base.memory;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/// A group of pools that share one kind of memory, either heap or off-heap. Its capacity consists
/// of the pools' guaranteed shares and a *common part* from which all of them can borrow.
///
/// Thread-safe: its monitor guards the state of its pools and of their reservations.
final class MemoryRegion {
  private final long capacityBytes;
  private final List<MemoryPool> pools = new ArrayList<>();
  private final Queue<Runnable> completions = new ArrayDeque<>();
  private long commonBytes;

  /// Whether a thread is running the queued `completions`.
  private boolean completing;

  MemoryRegion(long capacityBytes) {
    this.capacityBytes = capacityBytes;
    this.commonBytes = capacityBytes;
  }

  /// Called only while the budget is constructed.
  MemoryPool addPool(MemoryUse use) {
    MemoryPool pool = new MemoryPool(use, this, capacityBytes * use.guaranteedPercent() / 100);
    commonBytes -= pool.guaranteedBytes();
    pools.add(pool);
    return pool;
  }

  /// Returns the size of the part that is guaranteed to no pool.
  long commonBytes() {
    return commonBytes;
  }

  /// Returns how much of the common part the other pools leave to `borrower`.
  long commonBytesFor(MemoryPool borrower) {
    long left = commonBytes;
    for (MemoryPool pool : pools) {
      if (!pool.equals(borrower)) {
        left -= Math.max(0, pool.reservedBytes() - pool.guaranteedBytes());
      }
    }
    return Math.max(0, left);
  }

  /// Returns how much of the common part is left to `borrower` once every reservation of the other
  /// pools that is not waiting has been released.
  long eventualCommonBytesFor(MemoryPool borrower) {
    long left = commonBytes;
    for (MemoryPool pool : pools) {
      if (!pool.equals(borrower)) {
        left -= Math.max(0, pool.blockedBytes() - pool.guaranteedBytes());
      }
    }
    return Math.max(0, left);
  }

  boolean hasWaiters() {
    for (MemoryPool pool : pools) {
      if (pool.waiters() > 0) {
        return true;
      }
    }
    return false;
  }

  /// Serves the waiters that fit now. Must be called without the monitor, because completing their
  /// futures runs foreign code.
  void serveWaiters() {
    if (!hasWaiters()) {
      return;
    }
    synchronized (this) {
      pools.forEach(pool -> pool.serveWaiters(completions));
      if (completing) {
        // A continuation released memory. Recursing here could overflow the stack.
        return;
      }
      completing = true;
    }
    for (Runnable next = nextCompletion(); next != null; next = nextCompletion()) {
      next.run();
    }
  }

  private synchronized @Nullable Runnable nextCompletion() {
    Runnable next = completions.poll();
    completing = next != null;
    return next;
  }
}
