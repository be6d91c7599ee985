package io.elanus.engine.storage.meta.embedded;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.fs.OsError;
import io.elanus.base.fs.StoreHealth;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Threads;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.SystemClock;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.LeaseId;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.MetaStoreKeys;
import io.elanus.engine.storage.meta.RangeResult;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.TxnResult;
import io.elanus.engine.storage.meta.Watch;
import io.elanus.engine.storage.meta.WatchListener;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;
import org.rocksdb.RocksDBException;
import org.rocksdb.Status;

/// An embedded [MetaStore] on RocksDB. A commit thread evaluates queued transactions in order and
/// writes them as one batch, so concurrent callers share an fsync. Reads run on the calling thread.
///
/// The directory contains the database (`rocks`), the last committed revision (`revision.mark`,
/// which reveals lost writes) and the cached native library (`native`, which is safe to delete).
/// RocksDB locks it against other processes. Values are read in full and should not exceed a few
/// megabytes.
///
/// After a failed write, the store reopens the database and repeats the write: at once, and then
/// every second. It waits indefinitely for a full disk. If any other error lasts for 20 seconds, or
/// the files are corrupt, it reports a [permanent failure][StoreHealth#failPermanently].
///
/// Thread-safe: `queueLock` guards the queue; writes are confined to the commit thread.
public final class RocksMetaStore implements MetaStore {
  /// The maximum number of operations per group commit.
  private static final int MAX_GROUP = 1024;

  private static final Duration RECOVERY_INTERVAL = Duration.ofSeconds(1);
  private static final Duration RECOVERY_TIMEOUT = Duration.ofSeconds(20);

  private final Threads threads;
  private final StoreHealth health;
  private final RocksEntryStore entries;
  private final LeaseTable leases;
  private final WatchRegistry watches;
  private final TxnCommitter txnCommitter;
  private final WorkPool commitThread;
  private final int maxPending;
  private final Object queueLock = new Object();

  @GuardedBy("queueLock")
  private List<TxnCommitter.Op> queue = new ArrayList<>();

  @GuardedBy("queueLock")
  private boolean scheduled;

  @GuardedBy("queueLock")
  private boolean closed;

  /// When to give up on the current failure, or null without one. Confined to the commit thread.
  private @Nullable Deadline recoveryDeadline;

  private RocksMetaStore(
      RocksEntryStore entries, Threads threads, RocksOptions options, StoreHealth health) {
    this.threads = threads;
    this.health = health;
    this.entries = entries;
    this.maxPending = options.maxPendingTxns();
    this.leases =
        new LeaseTable(
            threads.clock(),
            threads.timers(),
            lease -> Futures.detach("revoking an expired lease", revokeLease(lease)));
    long revision = entries.revision();
    this.watches = new WatchRegistry();
    this.txnCommitter =
        new TxnCommitter(
            new CachingEntryStore(entries, CachingEntryStore.MAX_BYTES), leases, watches, revision);
    this.commitThread = threads.pool("meta/committer", /* threads= */ 1, /* queueBound= */ 16);
  }

  /// Opens the store in `directory`, creating it if necessary.
  ///
  /// @param health receives the outcome of each write
  /// @throws DbException DATA_INTEGRITY if its files are corrupt, OPERATION_UNSUPPORTED if a newer
  ///   version wrote them, IO_FAILED on any other failure
  public static RocksMetaStore open(
      Path directory, Threads threads, RocksOptions options, StoreHealth health) {
    RocksEntryStore entries = RocksEntryStore.open(directory, options, health);
    try {
      entries.dropLeasedKeys();
      return new RocksMetaStore(entries, threads, options, health);
    } catch (RuntimeException e) {
      entries.close();
      throw e;
    }
  }

  /// Verifies and opens an existing store without changing its database. The caller must only read
  /// from it.
  ///
  /// @throws DbException as [#open(Path, Threads)]
  public static RocksMetaStore openReadOnly(Path directory, Threads threads) {
    StoreHealth health = new StoreHealth("the metadata store", threads.clock());
    RocksEntryStore entries =
        RocksEntryStore.open(
            directory, RocksOptions.DEFAULT, health, RocksEntryStore.Mode.READ_ONLY);
    return new RocksMetaStore(entries, threads, RocksOptions.DEFAULT, health);
  }

  /// Makes a store that has lost writes open again, with the entries that remain.
  ///
  /// @throws DbException as [#open(Path, Threads)] if its files are unreadable
  public static void acceptLoss(Path directory) {
    StoreHealth unmonitored = new StoreHealth("the metadata store", SystemClock.INSTANCE);
    RocksEntryStore.open(
            directory, RocksOptions.DEFAULT, unmonitored, RocksEntryStore.Mode.ACCEPT_LOSS)
        .close();
  }

  /// Opens or creates the store with [RocksOptions#DEFAULT], without monitoring its health.
  public static RocksMetaStore open(Path directory, Threads threads) {
    return open(
        directory,
        threads,
        RocksOptions.DEFAULT,
        new StoreHealth("the metadata store", threads.clock()));
  }

  @Override
  public CompletableFuture<Optional<KeyValue>> get(String key) {
    return ImmediateFutures.of(() -> Optional.ofNullable(entries.get(MetaStoreKeys.validate(key))));
  }

  @Override
  public CompletableFuture<RangeResult> range(KeyRange range, int limit) {
    return ImmediateFutures.of(() -> entries.rangeAtRevision(range, limit));
  }

  @Override
  public CompletableFuture<TxnResult> txn(Txn txn) {
    return submit(new TxnCommitter.TxnOp(txn, new CompletableFuture<>()), maxPending);
  }

  private CompletableFuture<TxnResult> submit(TxnCommitter.Op op, int bound) {
    synchronized (queueLock) {
      if (closed) {
        return CompletableFuture.failedFuture(
            DbException.withMessageSuffix(
                ErrorCode.SERVICE_UNAVAILABLE, "metadata store is closed"));
      }
      if (queue.size() >= bound) {
        return CompletableFuture.failedFuture(
            DbException.withMessagePrefix(ErrorCode.TOO_MANY_REQUESTS, "metadata transactions"));
      }
      queue.add(op);
      if (scheduled) {
        return op.future();
      }
      scheduled = true;
    }
    try {
      commitThread.execute(this::drain);
    } catch (RejectedExecutionException e) {
      failQueued(e);
    }
    return op.future();
  }

  private void failQueued(RejectedExecutionException cause) {
    List<TxnCommitter.Op> rejected;
    synchronized (queueLock) {
      rejected = queue;
      queue = new ArrayList<>();
      scheduled = false;
    }
    DbException error =
        DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, "metadata store is closing")
            .causedBy(cause);
    rejected.forEach(op -> op.future().completeExceptionally(error));
  }

  private void drain() {
    while (true) {
      List<TxnCommitter.Op> group;
      synchronized (queueLock) {
        if (queue.isEmpty()) {
          scheduled = false;
          return;
        }
        if (queue.size() <= MAX_GROUP) {
          group = queue;
          queue = new ArrayList<>();
        } else {
          group = List.copyOf(queue.subList(0, MAX_GROUP));
          queue.subList(0, MAX_GROUP).clear();
        }
      }
      txnCommitter.commit(group).forEach(Runnable::run);
      if (recoveryDeadline == null) {
        scheduleRecoveryIfFailed();
      }
    }
  }

  private void scheduleRecoveryIfFailed() {
    DbException failure = txnCommitter.failure();
    if (failure == null) {
      recoveryDeadline = null;
      return;
    }
    // A restart would not find more space either, and would interrupt reads.
    if (recoveryDeadline == null || isDiskFull(failure)) {
      recoveryDeadline = Deadline.after(threads.clock(), RECOVERY_TIMEOUT);
    }
    if (!failure.isRetriable() || recoveryDeadline.hasPassed(threads.clock())) {
      health.failPermanently(failure);
      return;
    }
    threads
        .timers()
        .after(
            RECOVERY_INTERVAL,
            this::executeUnlessClosed,
            () -> {
              txnCommitter.recover();
              scheduleRecoveryIfFailed();
            });
  }

  private boolean isDiskFull(DbException failure) {
    Throwable cause = failure;
    while (cause.getCause() != null) {
      cause = cause.getCause();
    }
    Status status = cause instanceof RocksDBException e ? e.getStatus() : null;
    return (status != null && status.getSubCode() == Status.SubCode.NoSpace)
        || OsError.ENOSPC.isReportedBy(cause)
        || OsError.EDQUOT.isReportedBy(cause)
        || entries.isLowOnSpace();
  }

  private void executeUnlessClosed(Runnable task) {
    synchronized (queueLock) {
      if (!closed) {
        commitThread.execute(task);
      }
    }
  }

  @Override
  public CompletableFuture<Watch> watch(String prefix, Executor executor, WatchListener listener) {
    return ImmediateFutures.of(() -> watches.add(prefix, executor, listener));
  }

  @Override
  public CompletableFuture<LeaseId> grantLease(Duration ttl) {
    return ImmediateFutures.of(() -> leases.grant(ttl));
  }

  @Override
  public CompletableFuture<Void> keepAlive(LeaseId lease) {
    return ImmediateFutures.run(() -> leases.keepAlive(lease));
  }

  @Override
  public CompletableFuture<Void> revokeLease(LeaseId lease) {
    // Bypass the queue limit, because the revocation of an expired lease is not retried.
    TxnCommitter.Op op = new TxnCommitter.RevokeOp(lease, new CompletableFuture<>());
    return submit(op, Integer.MAX_VALUE).thenAccept(_ -> {});
  }

  @Override
  public void close() {
    synchronized (queueLock) {
      if (closed) {
        return;
      }
      closed = true;
    }
    leases.close();
    commitThread.close();
    entries.close();
  }
}
