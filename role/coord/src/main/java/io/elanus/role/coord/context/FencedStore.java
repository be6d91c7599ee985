package io.elanus.role.coord.context;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.storage.meta.Compare;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.RangeResult;
import io.elanus.engine.storage.meta.Txn;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;

/// The metadata store as the active coordinator writes it: every transaction compares the
/// coordinator's term, so that a deposed one can't write (rules R-20, B-33).
///
/// Thread-safe: the term is taken once before use.
public final class FencedStore {
  static final String TERM_KEY = "coord/term";
  private static final int ID_DIGITS = 20;

  /// Largest value to store, with room for what a record gains later: etcd refuses requests above
  /// 1.5 MB.
  public static final int MAX_VALUE_BYTES = 1 << 20;

  private final MetaStore store;
  private volatile long term;
  private volatile byte[] termValue = new byte[0];
  private final CompletableFuture<Void> lost = new CompletableFuture<>();

  public FencedStore(MetaStore store) {
    this.store = store;
  }

  /// An id within a key: of fixed width, so that ranges are in numeric order.
  public static String idInKey(long id) {
    String digits = Long.toString(id);
    return "0".repeat(ID_DIGITS - digits.length()) + digits;
  }

  /// Becomes the active coordinator under the next term; answers it. Every earlier one is deposed.
  public CompletableFuture<Long> acquireTerm() {
    return store
        .get(TERM_KEY)
        .thenCompose(current -> {
          long next = current.map(FencedStore::termOf).orElse(0L) + 1;
          byte[] value = Long.toString(next).getBytes(StandardCharsets.UTF_8);
          Txn.Builder txn = Txn.builder().put(TERM_KEY, value);
          current.ifPresentOrElse(
              kv -> txn.ifModRevision(TERM_KEY, kv.modRevision()), () -> txn.ifAbsent(TERM_KEY));
          return store
              .txn(txn.build())
              .thenApply(result -> {
                if (!result.succeeded()) {
                  throw deposedError("another coordinator took term " + next);
                }
                term = next;
                termValue = value;
                return next;
              });
        });
  }

  private static long termOf(KeyValue entry) {
    return Long.parseLong(new String(entry.value(), StandardCharsets.UTF_8));
  }

  private static DbException deposedError(String detail) {
    return DbException.described(ErrorCode.SERVICE_UNAVAILABLE, "coordinator deposed: " + detail);
  }

  public long term() {
    return term;
  }

  /// True once a write was refused because a later coordinator is active.
  public boolean isDeposed() {
    return lost.isDone();
  }

  /// Fails once this coordinator [#isDeposed]; never completes otherwise.
  public CompletableFuture<Void> lost() {
    return lost;
  }

  /// Applies `txn` under this coordinator's term; `txn` must not have compares of its own, and may
  /// be committed again. Error 2 (SERVICE_UNAVAILABLE) when deposed: then nothing was written and
  /// nothing will be.
  public CompletableFuture<Void> commit(Txn.Builder txn) {
    return commit(txn.build());
  }

  private CompletableFuture<Void> commit(Txn changes) {
    if (isDeposed() || term == 0) {
      return CompletableFuture.failedFuture(
          deposedError(term == 0 ? "no term taken" : "term " + term + " is over"));
    }
    List<Compare> ownTerm = List.of(new Compare.Value(TERM_KEY, termValue));
    return store
        .txn(new Txn(ownTerm, changes.puts(), changes.deletes()))
        .thenAccept(result -> {
          if (!result.succeeded()) {
            DbException error = deposedError("term " + term + " is over");
            lost.completeExceptionally(error);
            throw new CompletionException(error);
          }
        });
  }

  /// Applies `bulk` and `last`: as one transaction when that can hold both, otherwise `bulk` in
  /// several, its puts before its deletes, and then `last`. After a failure a part may be applied;
  /// both may be committed again. Goes on from one to the next on `executor`.
  public CompletableFuture<Void> commit(Txn.Builder bulk, Txn.Builder last, Executor executor) {
    List<Txn> txns = TxnSplitter.split(bulk.build(), last.build());
    CompletableFuture<Void> committed = commit(txns.getFirst());
    for (Txn next : txns.subList(1, txns.size())) {
      committed = committed.thenComposeAsync(_ -> commit(next), executor);
    }
    return committed;
  }

  public CompletableFuture<Void> put(String key, byte[] value) {
    return commit(Txn.builder().put(key, value));
  }

  public CompletableFuture<Void> delete(String key) {
    return commit(Txn.builder().delete(key));
  }

  public CompletableFuture<Optional<KeyValue>> get(String key) {
    return store.get(key);
  }

  /// At most `limit` entries of `range`, in key order.
  public CompletableFuture<RangeResult> range(KeyRange range, int limit) {
    return store.range(range, limit);
  }

  /// Every entry whose key starts with `prefix`, in key order.
  public CompletableFuture<RangeResult> prefix(String prefix) {
    return store.range(KeyRange.prefix(prefix));
  }
}
