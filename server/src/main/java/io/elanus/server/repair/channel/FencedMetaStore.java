package io.elanus.server.repair.channel;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.storage.meta.Compare;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.LeaseId;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.RangeResult;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.TxnResult;
import io.elanus.engine.storage.meta.Watch;
import io.elanus.engine.storage.meta.WatchListener;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.wire.codec.WireJson;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.Stream;

/// A metadata store whose transactions fail with SERVICE_UNAVAILABLE unless `term` is that of the
/// latest coordinator. It does not own `store`.
///
/// Thread-safe.
record FencedMetaStore(MetaStore store, long term) implements MetaStore {
  @Override
  public CompletableFuture<TxnResult> txn(Txn txn) {
    Compare isCurrent = new Compare.Value(FencedStore.TERM_KEY, WireJson.write(term));
    List<Compare> compares = Stream.concat(Stream.of(isCurrent), txn.compares().stream()).toList();
    // Callers do not look at the result of a transaction that has no conditions of their own.
    return store
        .txn(new Txn(compares, txn.puts(), txn.deletes()))
        .thenApply(result -> {
          if (!result.succeeded() && txn.compares().isEmpty()) {
            throw DbException.withMessageSuffix(
                ErrorCode.SERVICE_UNAVAILABLE, "coordinator deposed");
          }
          return result;
        });
  }

  @Override
  public CompletableFuture<Optional<KeyValue>> get(String key) {
    return store.get(key);
  }

  @Override
  public CompletableFuture<RangeResult> range(KeyRange range, int limit) {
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
  public void close() {}
}
