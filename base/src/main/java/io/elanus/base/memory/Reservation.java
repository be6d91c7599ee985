package io.elanus.base.memory;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.Invariant;
import io.elanus.base.memory.MemoryPool.Waiter;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// The bytes that one request, task or structure holds in a [MemoryPool].
///
/// Growing fails with the retriable `RATE_LIMIT` while others hold the memory, with the
/// non-retriable `MEMORY_LIMIT_EXCEEDED` above [MemoryPool#limitBytes], and with `CANCELED` once
/// the reservation is closed, so work that outlives its request cannot leak bytes.
///
/// Thread-safe.
public final class Reservation implements AutoCloseable {
  /// Grants everything and counts nothing, for internal calls whose size no client controls.
  public static final Reservation UNTRACKED =
      MemoryBudget.unlimited().pool(MemoryUse.REQUESTS).open("the request");

  private static final long MIN_CREDIT_BYTES = 1 << 20;

  private final MemoryPool pool;
  private final MemoryRegion region;
  private final String purpose;
  private final long sequence;
  private long heldBytes;
  private boolean closed;
  private MemoryShare share;

  /// The size up to which a reservation [for a retry][#openForRetry] may overdraw the pool, or 0.
  private long creditBytes;

  /// The number of pending calls of [#growWhenFree].
  private int waits;

  private boolean grewBeyondShare;

  Reservation(
      MemoryPool pool, MemoryRegion region, MemoryShare share, String purpose, long sequence) {
    this.share = share;
    this.pool = pool;
    this.region = region;
    this.purpose = purpose;
    this.sequence = sequence;
  }

  public MemoryPool pool() {
    return pool;
  }

  /// Opens a reservation for repeating work that this one was granted memory for. It never waits:
  /// it overdraws the pool by up to this one's size, and beyond that takes only what is free.
  public Reservation openForRetry() {
    Reservation retry = pool.open(purpose);
    synchronized (region) {
      retry.creditBytes = heldBytes + MIN_CREDIT_BYTES;
    }
    return retry;
  }

  /// Returns the bytes held.
  public long bytes() {
    synchronized (region) {
      return heldBytes;
    }
  }

  /// Counts this reservation toward the share of `owner`, which limits its further growth. It must
  /// not be waiting. Does nothing once closed.
  ///
  /// @param owner identifies a user or a client address by `equals`
  public void assignTo(Object owner) {
    synchronized (region) {
      Invariant.check(waits == 0, "a waiting reservation cannot change its owner");
      if (!closed) {
        long bytes = heldBytes;
        add(-bytes);
        pool.leave(share);
        share = pool.join(owner);
        add(bytes);
      }
    }
  }

  /// Returns a key that is equal for all reservations of one owner.
  public Object ownerKey() {
    synchronized (region) {
      return share.owner == null ? pool : share.owner;
    }
  }

  /// Returns the bytes that all reservations of this one's owner hold in the pool.
  public long ownerBytes() {
    synchronized (region) {
      return share.bytes;
    }
  }

  /// Returns whether this reservation's owner holds much of the pool while another owner waits.
  public boolean isDelayingOthers() {
    synchronized (region) {
      return pool.isDelayingOthers(share);
    }
  }

  /// Adds `bytes` if they are free now, ahead of any waiters, and returns whether they were.
  public boolean tryGrow(long bytes) {
    Invariant.check(bytes >= 0, "a reservation cannot grow by a negative size");
    synchronized (region) {
      boolean granted =
          !closed && (bytes == 0 || bytes <= creditBytes - heldBytes || pool.fits(this, bytes));
      if (granted) {
        add(bytes);
      }
      return granted;
    }
  }

  /// Adds `bytes` without waiting.
  ///
  /// @throws DbException `RATE_LIMIT`, `MEMORY_LIMIT_EXCEEDED` or `CANCELED`, as described for the
  ///   class
  public void grow(long bytes) {
    synchronized (region) {
      if (!tryGrow(bytes)) {
        throw rejection(bytes);
      }
    }
  }

  /// Adds `bytes` as soon as they are free.
  ///
  /// @param cancellation ends the wait with its reason
  /// @return a future that is already complete if there was no wait, and otherwise completes on a
  ///   thread that released memory: continue on an executor. It also fails when the wait would
  ///   deadlock, or when [#stopWaiting] is called.
  @SuppressWarnings("FutureReturnValueIgnored") // Its callback cannot fail.
  public CompletableFuture<Void> growWhenFree(long bytes, Cancellation cancellation) {
    Waiter waiter;
    synchronized (region) {
      if ((pool.waiters() == 0 || creditBytes > 0 || bytes <= 0 || pool.isSmall(heldBytes + bytes))
          && tryGrow(bytes)) {
        return CompletableFuture.completedFuture(null);
      }
      waiter = new Waiter(this, bytes, new CompletableFuture<>());
      if (closed || creditBytes > 0 || pool.canNeverFit(this, bytes) || !pool.enqueue(waiter)) {
        return CompletableFuture.failedFuture(rejection(bytes));
      }
    }
    Cancellation.Registration registration =
        cancellation.onCancel(reason -> abandon(waiter, reason));
    waiter.granted().whenComplete((_, _) -> registration.close());
    region.serveWaiters();
    return waiter.granted();
  }

  private void abandon(Waiter waiter, DbException reason) {
    synchronized (region) {
      if (!pool.dequeue(waiter)) {
        return;
      }
    }
    waiter.granted().completeExceptionally(reason);
    region.serveWaiters();
  }

  /// Fails the pending calls of [#growWhenFree] with a retriable error.
  public void stopWaiting() {
    List<Waiter> pending;
    synchronized (region) {
      pending = pool.dequeueAll(this);
    }
    for (Waiter waiter : pending) {
      waiter.granted().completeExceptionally(rejection(waiter.bytes()));
    }
    region.serveWaiters();
  }

  /// Adds `bytes` even if that overdraws the pool, for memory that is already allocated or work
  /// that must not fail. Others wait until the overdraft is repaid. Does nothing once closed.
  public void force(long bytes) {
    synchronized (region) {
      if (!closed) {
        add(bytes);
      }
    }
  }

  /// Returns `bytes` to the pool, or all that is held if that is less.
  public void shrink(long bytes) {
    synchronized (region) {
      add(-Math.min(bytes, heldBytes));
    }
    region.serveWaiters();
  }

  /// Returns everything to the pool and fails pending waits. Idempotent.
  @Override
  public void close() {
    synchronized (region) {
      if (!closed) {
        pool.leave(share);
      }
      // The shared UNTRACKED instance must stay usable.
      closed = !equals(UNTRACKED);
      add(-heldBytes);
    }
    stopWaiting();
  }

  private DbException rejection(long bytes) {
    synchronized (region) {
      return closed
          ? DbException.withMessageSuffix(ErrorCode.CANCELED, purpose + " has ended")
          : pool.rejection(this, bytes);
    }
  }

  /// Called under the region's monitor.
  void add(long bytes) {
    if (!equals(UNTRACKED)) {
      share.smallBytes -= smallBytes();
      grewBeyondShare |= bytes > 0 && !pool.isWithinShare(share, bytes);
      heldBytes += bytes;
      share.smallBytes += smallBytes();
      share.blockedBytes += waits > 0 ? bytes : 0;
      pool.resized(share, heldBytes - bytes, heldBytes);
    }
  }

  /// Counts a wait that starts (1) or ends (-1). Called under the region's monitor.
  void countWait(int change) {
    share.blockedBytes -= waits > 0 ? heldBytes : 0;
    share.smallBytes -= smallBytes();
    waits += change;
    share.smallBytes += smallBytes();
    share.waiters += change;
    share.blockedBytes += waits > 0 ? heldBytes : 0;
  }

  /// Returns the bytes that count toward the owner's limit for small requests. A large request is
  /// still small while it waits, and a queue of them would exhaust that limit. It therefore counts
  /// only if the owner's share has not already bounded it.
  private long smallBytes() {
    return pool.isSmall(heldBytes) && (waits == 0 || grewBeyondShare) ? heldBytes : 0;
  }

  /// Returns the bytes of the owner's other reservations that are not waiting. Called under the
  /// region's monitor.
  long siblingBytes() {
    return share.runningBytes() - (waits > 0 ? 0 : heldBytes);
  }

  MemoryShare share() {
    return share;
  }

  String purpose() {
    return purpose;
  }

  boolean isOlderThan(Reservation other) {
    return sequence < other.sequence;
  }
}
