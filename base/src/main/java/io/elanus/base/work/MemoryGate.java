package io.elanus.base.work;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.loop.Futures;
import io.elanus.base.memory.Reservation;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// A [fair][FairQueue] semaphore that admits tasks while memory can be reserved for them. One task
/// is always admitted, even if it overdraws the pool, because the memory may be held by requests
/// that are waiting for that task.
///
/// Thread-safe.
public final class MemoryGate {
  private final Reservation reservation;
  private final int maxHolders;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final FairQueue<Waiter> waiters = new FairQueue<>();

  @GuardedBy("lock")
  private int holders;

  @GuardedBy("lock")
  private boolean admitting;

  private record Waiter(long bytes, CompletableFuture<Permit> admitted) {}

  public MemoryGate(Reservation reservation, int maxHolders) {
    this.reservation = reservation;
    this.maxHolders = maxHolders;
  }

  /// Holds memory until it is closed.
  ///
  /// Confined to the work that it admits.
  public final class Permit implements AutoCloseable {
    private long bytes;

    private Permit(long bytes) {
      this.bytes = bytes;
    }

    /// Accounts for work that turned out larger than announced.
    public void growTo(long actualBytes) {
      if (actualBytes > bytes) {
        reservation.force(actualBytes - bytes);
        bytes = actualBytes;
      }
    }

    /// Releases the memory. Must be called exactly once.
    @Override
    public void close() {
      reservation.shrink(bytes);
      synchronized (lock) {
        holders--;
      }
      admit();
    }
  }

  /// Requests a permit for `bytes` of memory. The future may complete on a thread that releases
  /// another permit; cancel it to leave the queue.
  public CompletableFuture<Permit> acquire(FairKey key, long bytes) {
    Waiter waiter = new Waiter(bytes, new CompletableFuture<>());
    synchronized (lock) {
      waiters.add(key, waiter);
    }
    Futures.onComplete(
        waiter.admitted,
        (_, failure) -> {
          if (failure != null) {
            synchronized (lock) {
              waiters.remove(key, waiter);
            }
            admit();
          }
        });
    admit();
    return waiter.admitted;
  }

  /// Requests a permit for work of the server itself, which is admitted in order.
  public CompletableFuture<Permit> acquire(long bytes) {
    return acquire(FairKey.of(this), bytes);
  }

  /// Runs `work` on `executor` under a permit.
  public <T> CompletableFuture<T> run(long bytes, Executor executor, Supplier<T> work) {
    return acquire(bytes)
        .thenApplyAsync(
            permit -> {
              try (permit) {
                return work.get();
              }
            },
            executor);
  }

  /// Grants permits to waiters in order for as long as they fit.
  private void admit() {
    synchronized (lock) {
      if (admitting) {
        return; // The running loop sees the change; recursing could overflow the stack.
      }
      admitting = true;
    }
    for (Waiter next = next(); next != null; next = next()) {
      Permit permit = new Permit(next.bytes);
      if (!next.admitted.complete(permit)) {
        permit.close();
      }
    }
  }

  /// Reserves memory for the waiter whose turn it is and removes it. Returns null, ending the
  /// admission loop, if it must wait or there is none.
  private @Nullable Waiter next() {
    synchronized (lock) {
      Waiter head = waiters.peek();
      if (head != null && holders == 0) {
        reservation.force(head.bytes);
      } else if (head == null || holders >= maxHolders || !reservation.tryGrow(head.bytes)) {
        admitting = false;
        return null;
      }
      holders++;
      return waiters.poll();
    }
  }
}
