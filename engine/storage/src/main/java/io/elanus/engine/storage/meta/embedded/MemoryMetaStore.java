package io.elanus.engine.storage.meta.embedded;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Timers;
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
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/// A heap-based [MetaStore] for tests and disposable databases. All returned futures are already
/// complete.
///
/// Thread-safe: guarded by `lock`.
public final class MemoryMetaStore implements MetaStore {
  private final Object lock = new Object();
  private final LeaseTable leases;
  private final WatchRegistry watches = new WatchRegistry();

  @GuardedBy("lock")
  private final TreeMap<String, KeyValue> entries = new TreeMap<>(MetaStoreKeys::compare);

  @GuardedBy("lock")
  private final TxnCommitter committer;

  @GuardedBy("lock")
  private boolean closed;

  /// Creates an empty store that uses `clock` and `timers` to expire leases.
  public MemoryMetaStore(Clock clock, Timers timers) {
    this.leases =
        new LeaseTable(
            clock,
            timers,
            lease -> Futures.detach("revoking an expired lease", revokeLease(lease)));
    this.committer = new TxnCommitter(new MapEntryStore(), leases, watches, /* revision= */ 0);
  }

  /// Adapts the entry map for the committer. Always called with `lock` held.
  @SuppressWarnings("GuardedBy")
  private final class MapEntryStore implements EntryStore {
    @Override
    public @Nullable KeyValue get(String key) {
      return entries.get(key);
    }

    @Override
    public List<KeyValue> range(KeyRange range, int limit) {
      List<KeyValue> found = new ArrayList<>();
      for (KeyValue entry : entries.tailMap(range.from()).values()) {
        if (found.size() >= limit || !range.contains(entry.key())) {
          break;
        }
        found.add(entry);
      }
      return found;
    }

    @Override
    public void write(SortedMap<String, CommitGroup.Change> changes, long revision) {
      changes.forEach((key, change) -> {
        KeyValue entry = change.entry();
        if (entry == null) {
          entries.remove(key);
        } else {
          entries.put(key, entry);
        }
      });
    }
  }

  @GuardedBy("lock")
  private void checkOpen() {
    if (closed) {
      throw DbException.withMessageSuffix(
          ErrorCode.SERVICE_UNAVAILABLE, "metadata store is closed");
    }
  }

  @Override
  public CompletableFuture<Optional<KeyValue>> get(String key) {
    return ImmediateFutures.of(() -> {
      synchronized (lock) {
        checkOpen();
        return Optional.ofNullable(entries.get(MetaStoreKeys.validate(key)));
      }
    });
  }

  @Override
  public CompletableFuture<RangeResult> range(KeyRange range, int limit) {
    return ImmediateFutures.of(() -> {
      synchronized (lock) {
        checkOpen();
        // One extra entry reveals whether there are more.
        int fetchLimit = limit == Integer.MAX_VALUE ? limit : limit + 1;
        List<KeyValue> found = new MapEntryStore().range(range, fetchLimit);
        boolean more = found.size() > limit;
        return new RangeResult(more ? found.subList(0, limit) : found, committer.revision(), more);
      }
    });
  }

  @Override
  public CompletableFuture<TxnResult> txn(Txn txn) {
    CompletableFuture<TxnResult> future = new CompletableFuture<>();
    return run(new TxnCommitter.TxnOp(txn, future));
  }

  private CompletableFuture<TxnResult> run(TxnCommitter.Op op) {
    List<Runnable> completions;
    synchronized (lock) {
      if (closed) {
        return CompletableFuture.failedFuture(
            DbException.withMessageSuffix(
                ErrorCode.SERVICE_UNAVAILABLE, "metadata store is closed"));
      }
      completions = committer.commit(List.of(op));
    }
    completions.forEach(Runnable::run);
    return op.future();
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
    return run(new TxnCommitter.RevokeOp(lease, new CompletableFuture<>())).thenAccept(_ -> {});
  }

  @Override
  public void close() {
    synchronized (lock) {
      closed = true;
    }
    leases.close();
  }
}
