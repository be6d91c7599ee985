package io.elanus.role.coord.context;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Duty;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Clock;
import io.elanus.base.time.SystemClock;
import io.elanus.engine.storage.meta.Compare;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.RangeResult;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.TxnSplitter;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;

/// A view of the metadata store in which every write is conditional on the coordinator's term, so a
/// deposed coordinator cannot write (rules R-20, B-33). Reads are not fenced.
///
/// The *term* is an epoch that each new coordinator increments; it is 0 until acquired. A
/// coordinator is *deposed* once a higher term is stored, or once it violates one of its
/// [#invariants]: its memory can then no longer be trusted, so nothing more of it may be stored.
///
/// Thread-safe. [#acquireTerm] must complete before the first write.
public final class FencedStore {
  public static final String TERM_KEY = "coord/term";

  /// The keys whose changes a client or the WAL learns of. Any other change can be derived again
  /// from the WAL, or is background work that can be repeated.
  private static final List<String> CHECKPOINTED_PREFIXES =
      List.of("broadcast/task/", "import/job/", "coord/backup-origin");

  /// These keys reach the checkpoint in the background, because allocations must not wait for the
  /// object store.
  private static final Set<String> SOON_CHECKPOINTED_KEYS = Set.of("tso/id", "tso/timeline");

  private static final int ID_DIGITS = 20;

  /// Maximum value size. It leaves headroom for records to grow below etcd's 1.5 MiB request limit.
  public static final int MAX_VALUE_BYTES = 1 << 20;

  private final MetaStore store;
  private final MetadataGuard guard;
  private final MetadataBudget budget;
  private final Duty writes;
  private final Invariants invariants = new Invariants();
  private volatile long term;
  private volatile byte[] termValue = new byte[0];
  private final CompletableFuture<Void> lost = new CompletableFuture<>();

  /// Creates a view whose [MetadataBudget] is unlimited, and whose [#writes] follow the system
  /// clock.
  public FencedStore(MetaStore store) {
    this(store, MetadataGuard.NONE, Long.MAX_VALUE, SystemClock.INSTANCE);
  }

  /// Creates a view that reports changes of the catalog and the segment catalog to `guard`, and
  /// whose [MetadataBudget] has a limit of `maxMetadataBytes`.
  public FencedStore(MetaStore store, MetadataGuard guard, long maxMetadataBytes, Clock clock) {
    this.writes = new Duty(Duty.Kind.METADATA_WRITES, clock);
    this.guard = guard;
    this.store = store;
    this.budget = new MetadataBudget(maxMetadataBytes);
    invariants.onViolation(lost::completeExceptionally);
  }

  /// Returns the checks whose violation deposes this coordinator.
  public Invariants invariants() {
    return invariants;
  }

  /// Returns the budget, which counts the records that are written or read by [#prefix].
  public MetadataBudget budget() {
    return budget;
  }

  /// Returns the duty of writing. All writes are one task, because not each is repeated, whereas
  /// the TSO writes every few seconds.
  public Duty writes() {
    return writes;
  }

  /// Zero-pads a non-negative id so that keys sort in numeric order.
  public static String idInKey(long id) {
    String digits = Long.toString(id);
    return "0".repeat(ID_DIGITS - digits.length()) + digits;
  }

  /// Increments the stored term, which deposes all earlier coordinators.
  ///
  /// @return the new term. Fails with SERVICE_UNAVAILABLE if another coordinator wins the race.
  public CompletableFuture<Long> acquireTerm() {
    return store.get(TERM_KEY).thenCompose(this::incrementTerm);
  }

  private CompletableFuture<Long> incrementTerm(Optional<KeyValue> current) {
    long next = current.map(FencedStore::termOf).orElse(0L) + 1;
    byte[] value = Long.toString(next).getBytes(StandardCharsets.UTF_8);
    Txn.Builder txn = Txn.builder().put(TERM_KEY, value);
    current.ifPresentOrElse(
        kv -> txn.ifModRevision(TERM_KEY, kv.modRevision()), () -> txn.ifAbsent(TERM_KEY));
    return store
        .txn(txn.build())
        .thenApply(result -> {
          if (!result.succeeded()) {
            throw deposedError("another coordinator acquired term " + next);
          }
          term = next;
          termValue = value;
          return next;
        });
  }

  private static long termOf(KeyValue entry) {
    return Long.parseLong(new String(entry.value(), StandardCharsets.UTF_8));
  }

  private static DbException deposedError(String detail) {
    return DbException.withMessageSuffix(
        ErrorCode.SERVICE_UNAVAILABLE, "coordinator deposed: " + detail);
  }

  public long term() {
    return term;
  }

  /// Returns whether a write has been rejected because a later term exists, or an invariant has
  /// been violated.
  public boolean isDeposed() {
    return lost.isDone();
  }

  /// Returns a future that fails when [#isDeposed] becomes true. It never completes normally.
  public CompletableFuture<Void> lost() {
    return lost;
  }

  /// Commits a transaction under this coordinator's term.
  ///
  /// @param txn must have no compares; it is not modified and may be committed again
  /// @return completes when the write is durable, for a broadcast or an import job also in the
  ///   [checkpoint][#checkpoint]. Fails with SERVICE_UNAVAILABLE if the coordinator is deposed.
  public CompletableFuture<Void> commit(Txn.Builder txn) {
    return commit(txn.build());
  }

  private CompletableFuture<Void> commit(Txn changes) {
    if (isDeposed() || term == 0) {
      return CompletableFuture.failedFuture(
          deposedError(term == 0 ? "no term acquired" : "term " + term + " is over"));
    }
    // Counted now, in the order of the writes. One that fails is normally repeated.
    changes.puts().forEach(put -> budget.add(put.key(), put.value()));
    changes.deletes().forEach(delete -> budget.remove(delete.range()));
    List<Compare> ownTerm = List.of(new Compare.Value(TERM_KEY, termValue));
    return writes
        .track(this, store.txn(new Txn(ownTerm, changes.puts(), changes.deletes())))
        .thenCompose(result -> {
          if (!result.succeeded()) {
            DbException error = deposedError("term " + term + " is over");
            lost.completeExceptionally(error);
            throw new CompletionException(error);
          }
          if (changes.puts().stream().anyMatch(put -> isCatalogKey(put.key()))
              || changes.deletes().stream().anyMatch(gone -> isCatalogKey(gone.range().from()))) {
            guard.onCatalogChanged();
          }
          if (changes.puts().stream().anyMatch(put -> SOON_CHECKPOINTED_KEYS.contains(put.key()))) {
            Futures.detach("the metadata checkpoint", checkpoint());
          }
          return changes.puts().stream()
                  .anyMatch(put -> CHECKPOINTED_PREFIXES.stream().anyMatch(put.key()::startsWith))
              ? checkpoint()
              : Futures.done();
        });
  }

  /// Returns [MetadataGuard#checkpoint].
  public CompletableFuture<Void> checkpoint() {
    return guard.checkpoint();
  }

  /// The checkpoints of shards are left out, because they advance with the time even in an idle
  /// cluster.
  private static boolean isCatalogKey(String key) {
    return key.startsWith("catalog/")
        || (key.startsWith("segments/") && !key.startsWith("segments/checkpoint/"));
  }

  /// Commits a change that may be too large for one transaction. After a failure a prefix may have
  /// been applied, and the call may be repeated.
  ///
  /// @param bulk split across transactions if necessary, puts before deletes
  /// @param last committed atomically in the final transaction
  /// @param executor starts each transaction after the first
  public CompletableFuture<Void> commit(Txn.Builder bulk, Txn.Builder last, Executor executor) {
    List<Txn> txns = TxnSplitter.split(bulk.build(), last.build());
    CompletableFuture<Void> committed = commit(txns.getFirst());
    for (Txn next : txns.subList(1, txns.size())) {
      committed = committed.thenComposeAsync(_ -> commit(next), executor);
    }
    return committed;
  }

  /// Writes one key as by [#commit(Txn.Builder)].
  public CompletableFuture<Void> put(String key, byte[] value) {
    return commit(Txn.builder().put(key, value));
  }

  /// Deletes one key as by [#commit(Txn.Builder)].
  public CompletableFuture<Void> delete(String key) {
    return commit(Txn.builder().delete(key));
  }

  /// Returns the entry for `key`, if present.
  public CompletableFuture<Optional<KeyValue>> get(String key) {
    return store.get(key);
  }

  /// Returns up to `limit` entries of `range` in key order. A caller that retains them must add
  /// them to the [#budget].
  public CompletableFuture<RangeResult> range(KeyRange range, int limit) {
    return store.range(range, limit);
  }

  /// Loads all entries whose key starts with `prefix`, in key order, and adds them to the
  /// [#budget].
  public CompletableFuture<RangeResult> prefix(String prefix) {
    return store
        .range(KeyRange.prefix(prefix))
        .thenApply(loaded -> {
          loaded.entries().forEach(entry -> budget.add(entry.key(), entry.value()));
          return loaded;
        });
  }
}
