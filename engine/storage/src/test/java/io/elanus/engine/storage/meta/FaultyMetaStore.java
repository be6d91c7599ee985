package io.elanus.engine.storage.meta;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/// A [MetaStore] decorator that can delay transactions or fail them before or after applying them.
/// It also enforces etcd's transaction size limits.
///
/// Thread-safe: guarded by `lock`. Held transactions run on the thread that releases them.
public final class FaultyMetaStore implements MetaStore {
  private static final int MAX_OPERATIONS = 127;

  /// etcd's request limit of 1.5 MiB.
  private static final int MAX_BYTES = 3 << 19;

  private final MetaStore store;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final List<Runnable> held = new ArrayList<>();

  @GuardedBy("lock")
  private boolean holding;

  @GuardedBy("lock")
  private int failures;

  @GuardedBy("lock")
  private @Nullable DbException failure;

  @GuardedBy("lock")
  private boolean failAfterApply;

  @GuardedBy("lock")
  private int txns;

  @GuardedBy("lock")
  private int ranges;

  public FaultyMetaStore(MetaStore store) {
    this.store = store;
  }

  /// Fails the next `count` transactions with `error` without applying them.
  public void failNext(int count, DbException error) {
    synchronized (lock) {
      failures = count;
      failure = error;
      failAfterApply = false;
    }
  }

  /// Applies the next `count` transactions but fails them with `error`, simulating a lost response.
  public void failNextAfterApply(int count, DbException error) {
    synchronized (lock) {
      failures = count;
      failure = error;
      failAfterApply = true;
    }
  }

  /// Holds back transactions until [#release].
  public void hold() {
    synchronized (lock) {
      holding = true;
    }
  }

  /// Applies the held transactions in order and stops holding.
  public void release() {
    List<Runnable> due;
    synchronized (lock) {
      holding = false;
      due = List.copyOf(held);
      held.clear();
    }
    due.forEach(Runnable::run);
  }

  /// Returns the number of transactions submitted.
  public int txnCount() {
    synchronized (lock) {
      return txns;
    }
  }

  /// Returns the number of range reads.
  public int rangeCount() {
    synchronized (lock) {
      return ranges;
    }
  }

  @Override
  public CompletableFuture<TxnResult> txn(Txn txn) {
    long bytes = txn.puts().stream().mapToLong(put -> put.value().length).sum();
    if (txn.puts().size() + txn.deletes().size() > MAX_OPERATIONS || bytes > MAX_BYTES) {
      return CompletableFuture.failedFuture(DbException.of(ErrorCode.PARAMETER_TOO_LARGE));
    }
    CompletableFuture<TxnResult> future = new CompletableFuture<>();
    DbException error = null;
    boolean after = false;
    synchronized (lock) {
      txns++;
      if (failures > 0) {
        failures--;
        error = failure;
        after = failAfterApply;
      }
      if (holding) {
        DbException heldError = error;
        boolean heldAfter = after;
        held.add(() -> run(txn, heldError, heldAfter, future));
        return future;
      }
    }
    run(txn, error, after, future);
    return future;
  }

  private void run(
      Txn txn, @Nullable DbException error, boolean after, CompletableFuture<TxnResult> future) {
    if (error != null && !after) {
      future.completeExceptionally(error);
      return;
    }
    store
        .txn(txn)
        .whenComplete((result, failed) -> {
          if (failed != null) {
            future.completeExceptionally(failed);
          } else if (error != null) {
            future.completeExceptionally(error);
          } else {
            future.complete(result);
          }
        });
  }

  @Override
  public CompletableFuture<Optional<KeyValue>> get(String key) {
    return store.get(key);
  }

  @Override
  public CompletableFuture<RangeResult> range(KeyRange range, int limit) {
    synchronized (lock) {
      ranges++;
    }
    return store.range(range, limit);
  }

  @Override
  public CompletableFuture<Watch> watch(String prefix, Executor executor, WatchListener listener) {
    return store.watch(prefix, executor, listener);
  }

  @Override
  public CompletableFuture<LeaseId> grantLease(Duration ttl) {
    return store.grantLease(ttl);
  }

  @Override
  public CompletableFuture<Void> keepAlive(LeaseId lease) {
    return store.keepAlive(lease);
  }

  @Override
  public CompletableFuture<Void> revokeLease(LeaseId lease) {
    return store.revokeLease(lease);
  }

  @Override
  public void close() {
    store.close();
  }
}
