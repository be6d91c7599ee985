package io.elanus.engine.storage.meta;

import io.elanus.base.error.HealthProblem;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/// The service provider interface of the metadata store: an ordered key-value map with conditional
/// transactions, watches and leases, modeled on etcd's v3 API.
///
/// Keys are strings of 1 to 4,096 characters, ordered by their UTF-8 bytes; values are opaque
/// bytes. The store has a single *revision* that increases as transactions modify it, and each
/// entry records the revisions of its creation and last modification. Reads are linearizable: they
/// observe every transaction whose future has completed.
///
/// ```java
/// KeyValue current = store.get(key).join().orElseThrow();
/// Txn txn = Txn.builder().ifModRevision(key, current.modRevision()).put(key, value).build();
/// boolean updated = store.txn(txn).join().succeeded();
/// ```
///
/// Futures fail with a [io.elanus.base.error.DbException]. In addition to the codes listed per
/// method:
///
/// - IO_FAILED: the disk or the connection failed. After a failed write, the embedded store rejects
///   all writes until it has reopened its files, because their state is unknown.
/// - SERVICE_UNAVAILABLE: the store is closed.
/// - PARAMETER_INVALID: a key is malformed.
///
/// Implementations must pass `MetaStoreContract`, and `PersistentMetaStoreContract` if they are
/// durable.
///
/// Thread-safe. Futures may complete on a store thread or before the call returns, so continuations
/// must not block and should switch to their own event loop.
public interface MetaStore extends AutoCloseable {
  /// Reads a single key.
  ///
  /// @return the entry, or an empty optional if the key does not exist
  CompletableFuture<Optional<KeyValue>> get(String key);

  /// Reads a range of keys from a consistent snapshot. Use [KeyRange#after] to read further pages,
  /// each of which has its own snapshot.
  ///
  /// @param limit the maximum number of entries; must be positive
  /// @return the entries in key order, with the revision of the snapshot
  CompletableFuture<RangeResult> range(KeyRange range, int limit);

  /// Reads all entries of `range`, in key order, from a consistent snapshot.
  default CompletableFuture<RangeResult> range(KeyRange range) {
    return range(range, Integer.MAX_VALUE);
  }

  /// Atomically evaluates the conditions of `txn` and, if all hold, applies its operations.
  /// Transactions submitted by one thread are applied in call order, so they can be pipelined.
  ///
  /// The future fails with:
  ///
  /// - TOO_MANY_REQUESTS if too many transactions are queued;
  /// - IO_KEY_NOT_FOUND if a put refers to an expired or unknown lease;
  /// - PARAMETER_TOO_LARGE if the transaction exceeds etcd's limits (see [Txn]);
  /// - IO_FAILED if the outcome is unknown. The transaction may have been applied, but it never
  ///   takes effect after a later transaction submitted to this instance.
  ///
  /// @return the outcome, once the changes are durable. A condition that does not hold is not an
  ///   error; see [TxnResult#succeeded].
  CompletableFuture<TxnResult> txn(Txn txn);

  /// Subscribes to all future changes of the keys under a prefix. See [Watch] for how to combine
  /// this with an initial read.
  ///
  /// @param prefix the key prefix; empty to watch all keys
  /// @param executor a serial executor, typically the caller's event loop
  /// @param listener receives the changes on `executor`, in revision order
  /// @return the established watch, which the caller must close
  CompletableFuture<Watch> watch(String prefix, Executor executor, WatchListener listener);

  /// Creates a lease. Keys written with it are deleted when it expires or is revoked. The leases of
  /// an embedded store also end with the process: their keys are deleted when the store is next
  /// opened.
  ///
  /// @param ttl the time to live, measured from the grant or the last [#keepAlive]; etcd rounds it
  ///   up to whole seconds and enforces a minimum
  /// @return the lease id; fails with PARAMETER_INVALID unless `ttl` is positive
  CompletableFuture<LeaseId> grantLease(Duration ttl);

  /// Renews a lease once, resetting its time to live.
  ///
  /// @return a future that fails with IO_KEY_NOT_FOUND if the lease has expired or was revoked
  CompletableFuture<Void> keepAlive(LeaseId lease);

  /// Revokes a lease. Idempotent: an expired or unknown lease is not an error.
  ///
  /// @return a future that completes when the lease's keys have been deleted
  CompletableFuture<Void> revokeLease(LeaseId lease);

  /// Returns a problem if the store has a quota of its own, and has reached or nearly reached it. A
  /// store that does not respond has none. Blocks for some seconds at most.
  default Optional<HealthProblem> checkSpace() {
    return Optional.empty();
  }

  /// Blocks until accepted transactions have completed, then releases the store. Idempotent.
  @Override
  void close();
}
