package io.elanus.server.identity;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorReason;
import io.elanus.base.error.FaultHandler;
import io.elanus.base.id.StoreIdentity;
import io.elanus.base.loop.Duty;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Threads;
import io.elanus.base.random.Rng;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.WalIdentity;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.coord.context.ClusterVersionStore;
import io.elanus.role.coord.context.MetadataGuard;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.identity.StoreCheck.DataStore;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Maintains the store identity for one term of a coordinator.
///
/// A *round* compares the stores and then advances the generation: first in the metadata, then in
/// the object store and the WAL, and last it confirms that in the metadata. A crash at any step
/// leaves stores that match. A round follows every start and every change of the catalog, and
/// precedes every deletion, so an earlier copy of the metadata has a lower generation than the
/// other stores.
///
/// In a cluster, a round also writes the [checkpoint][MetadataCheckpointer] before the other
/// stores. Nothing that the checkpoint needs is therefore deleted, and a data store of a higher
/// generation shows that it is outdated.
///
/// Thread-safe: `this` guards the scheduling, and rounds do not overlap.
public final class StoreGuard implements MetadataGuard {
  /// The component under which a mismatch is reported to the [FaultHandler].
  public static final String COMPONENT = "store/identity";

  private static final Logger log = LoggerFactory.getLogger(StoreGuard.class);
  private static final Set<DataStore> ALL = Set.of(DataStore.values());

  /// Bounds the cost of rounds, and the age up to which a copy of the metadata passes as current.
  private static final Duration PAUSE = Duration.ofMillis(250);

  private static final Duration RETRY_DELAY = Duration.ofSeconds(2);

  /// The stores to guard.
  ///
  /// @param standalone whether this process is their only user
  /// @param versionMarker records a cluster version outside the stores; blocks
  public record Stores(
      MetaStore meta,
      WalBackend wal,
      ObjectStore objects,
      boolean standalone,
      IntConsumer versionMarker) {}

  private final Stores stores;
  private final NodeSettings settings;
  private final Threads threads;
  private final Rng rng;
  private final FaultHandler faults;
  private final Executor blocking;
  private final WalIdentity wal;
  private final StoreCheck check;
  private final StoredVersion version;
  private final Duty rounds;

  /// Null in a standalone server.
  private final @Nullable MetadataCheckpointer checkpointer;

  /// Held while the identities of the data stores are written.
  private final Object writeLock = new Object();

  private volatile boolean keepsOrphans = true;
  private volatile boolean started;
  private volatile boolean sawMismatch;
  private volatile boolean closed;

  /// The round that is due but has not begun, if any.
  @GuardedBy("this")
  private @Nullable CompletableFuture<Void> due;

  /// Whether a round, or the pause after it, is in progress.
  @GuardedBy("this")
  private boolean busy;

  /// Creates a guard that reports a mismatch that appears after startup to `faults`.
  public StoreGuard(
      Stores stores, NodeSettings settings, Threads threads, Rng rng, FaultHandler faults) {
    this.stores = stores;
    this.settings = settings;
    this.threads = threads;
    this.rng = rng.split("store-identity");
    this.faults = faults;
    this.rounds = new Duty(Duty.Kind.STORE_IDENTITY, threads.clock());
    this.blocking = threads.blocking("store/identity");
    this.wal = stores.wal().identity(settings.coord().channels().prefix());
    this.check =
        new StoreCheck(stores.meta(), () -> wal, stores::objects, blocking, stores.standalone());
    this.version =
        new StoredVersion(stores.meta(), settings.cluster().maxVersion(), this::requestRound);
    this.checkpointer =
        stores.standalone()
            ? null
            : new MetadataCheckpointer(
                stores.meta(),
                stores.objects(),
                threads,
                this::admitAllWriters,
                this::onCatalogChanged,
                this::reportIfMismatch);
  }

  /// The recovery that has left the challenge may have been killed after it had fenced the logs.
  private void admitAllWriters() {
    MetadataRecovery.admitAllWriters(stores)
        .exceptionally(failure -> {
          log.atWarn()
              .log(
                  "failed to undo the fences of a recovery; if channels stay fenced, stop the cluster and run 'elanus recover': {}",
                  Futures.errorOf(failure).getMessage());
          return null;
        });
  }

  /// Returns the cluster version, which the rounds store with the identity.
  public ClusterVersionStore version() {
    return version;
  }

  @Override
  public CompletableFuture<Void> start() {
    boolean forced = settings.server().forceStart();
    return stores
        .meta()
        .get(IdentityRecord.KEY)
        .thenApply(IdentityRecord::of)
        .thenCompose(record -> {
          version.load(record);
          boolean releases = record.keepsOrphans() && releasesOrphans();
          if (stores.standalone() || forced || releases || !record.isConfirmed()) {
            // A forced start would replace the checkpoint, and give up what a recovery can restore.
            return (forced ? check.requireNotOlderThanCheckpoint() : Futures.done())
                .thenCompose(_ -> check.compare(ALL))
                .thenCompose(result -> establish(result, forced));
          }
          return verifyEitherDataStore()
              .thenRun(this::onCatalogChanged)
              .thenApply(_ -> record.keepsOrphans());
        })
        .whenComplete((_, failure) -> {
          // A standalone server fails to start instead.
          if (failure != null && !stores.standalone()) {
            reportIfMismatch(failure);
          }
        })
        .thenAccept(keeps -> {
          keepsOrphans = keeps || forced;
          started = true;
          if (checkpointer != null) {
            checkpointer.startPolling();
          }
          if (forced) {
            log.atWarn().log("the stores are not protected; remove elanus.storage.forceStart");
          }
          if (keepsOrphans) {
            log.atWarn()
                .log(
                    "the orphan scan is off, because the metadata may have lost data that is still"
                        + " in the object store; see docs/guides/recovery.md");
          }
        });
  }

  private boolean releasesOrphans() {
    return settings.dataCoord().gc().forceOrphanRemoval();
  }

  /// Lets a failover proceed while one data store is slow or down. The process has compared both
  /// when it started, and the first round does so again.
  private CompletableFuture<Void> verifyEitherDataStore() {
    CompletableFuture<Void> verdict = new CompletableFuture<>();
    AtomicInteger unanswered = new AtomicInteger(ALL.size());
    for (DataStore store : DataStore.values()) {
      Futures.onComplete(
          check.verify(Set.of(store)),
          (_, failure) -> {
            if (failure == null) {
              verdict.complete(null);
            } else if (isMismatch(failure) || unanswered.decrementAndGet() == 0) {
              verdict.completeExceptionally(failure);
            }
          });
    }
    return verdict;
  }

  /// Runs a round that forces the stores if necessary, and returns whether orphans must be kept.
  private CompletableFuture<Boolean> establish(StoreCheck.Result result, boolean forced) {
    boolean overrides = forced && result.mismatch() != null;

    boolean keeps = overrides || (result.record().keepsOrphans() && (forced || !releasesOrphans()));
    CompletableFuture<Void> reconciled = CompletableFuture.completedFuture(null);
    if (overrides) {
      rejectForeignObjects(result);
      log.atWarn().log("starting although {}", result.mismatch());
      StoreIdentity logs = result.identities().get(DataStore.WAL);
      boolean isForeignWal =
          logs != null && !logs.equals(StoreIdentity.CORRUPT) && logs.id() != result.record().id();
      Reconciliation reconciliation =
          new Reconciliation(stores.meta(), stores.wal(), threads.clock(), isForeignWal);
      reconciled =
          CompletableFuture.runAsync(
              () -> reconciliation.run(settings.coord().channels()), blocking);
    } else {
      check.requireMatch(result);
    }
    return reconciled
        .thenCompose(_ -> rounds.track(this, advance(result, keeps)))
        .thenApply(_ -> keeps);
  }

  /// The metadata describes none of those objects, so a forced start could only stop their owner.
  /// Unconfirmed metadata is exempt, because an interrupted forced start leaves it behind.
  private static void rejectForeignObjects(StoreCheck.Result result) {
    StoreIdentity objects = result.identities().get(DataStore.OBJECTS);
    if (result.record().isConfirmed()
        && objects != null
        && !objects.equals(StoreIdentity.CORRUPT)
        && objects.id() != result.record().id()) {
      throw DbException.withExactMessage(
              ErrorCode.DATA_INTEGRITY,
              "the object store and the metadata belong to different deployments, and a forced start does not take over the objects of another; correct the settings or the directory, or force the start with an empty object store")
          .withReason(ErrorReason.STORE_MISMATCH);
    }
  }

  private CompletableFuture<Void> advance(StoreCheck.Result result, boolean keeps) {
    IdentityRecord old = result.record();
    long highest = old.generation();
    for (StoreIdentity identity : result.identities().values()) {
      highest = Math.max(highest, identity.generation());
    }
    // Following the clock keeps two copies of a directory from reaching the same generation.
    long generation = Math.max(highest + 1, threads.clock().wallMs());
    long id = old.exists() ? old.id() : rng.nextLong();
    int stored = version.next(old);
    IdentityRecord next = new IdentityRecord(id, generation, old.confirmed(), keeps, stored);
    return replace(result.entry().map(KeyValue::modRevision), next)
        .thenCompose(revision -> checkpointUnlessRecovered().thenApply(_ -> revision))
        .thenApplyAsync(
            revision -> {
              writeIdentities(next, result.identities().containsKey(DataStore.OBJECTS));
              version.onStored(stored);
              return revision;
            },
            blocking)
        .thenCompose(revision ->
            replace(
                Optional.of(revision),
                new IdentityRecord(id, generation, generation, keeps, stored)))
        .thenAccept(_ -> {});
  }

  /// A recovery may have begun since the stores were compared; see [MetadataRecovery].
  private CompletableFuture<Void> checkpointUnlessRecovered() {
    return checkpointer == null
        ? Futures.done()
        : checkpointer.checkpoint().thenCompose(_ -> check.requireNotOlderThanCheckpoint());
  }

  /// Stores `record` if the entry still has `revision`, and returns its new revision.
  private CompletableFuture<Long> replace(Optional<Long> revision, IdentityRecord record) {
    Txn.Builder txn = Txn.builder().put(IdentityRecord.KEY, record.encode());
    revision.ifPresentOrElse(
        expected -> txn.ifModRevision(IdentityRecord.KEY, expected),
        () -> txn.ifAbsent(IdentityRecord.KEY));
    return stores
        .meta()
        .txn(txn.build())
        .thenApply(result -> {
          if (!result.succeeded()) {
            throw interrupted();
          }
          return result.revision();
        });
  }

  private void writeIdentities(IdentityRecord record, boolean hasObject) {
    StoreIdentity identity = record.identity();
    byte[] text = (identity + "\n").getBytes(StandardCharsets.US_ASCII);
    synchronized (writeLock) {
      if (closed) {
        throw interrupted();
      }
      if (hasObject || stores.standalone()) {
        stores.objects().put(ObjectKeys.IDENTITY, text);
      } else if (!stores.objects().putIfAbsent(ObjectKeys.IDENTITY, text)) {
        throw interrupted(); // Another cluster may be claiming the same bucket.
      }
      wal.write(identity);
      stores.versionMarker().accept(record.version());
    }
  }

  private static DbException interrupted() {
    return DbException.withMessageSuffix(
        ErrorCode.SERVICE_UNAVAILABLE, "another coordinator is updating the store identity");
  }

  @Override
  public void onCatalogChanged() {
    requestRound();
  }

  @Override
  public CompletableFuture<Void> checkpoint() {
    return checkpointer == null ? Futures.done() : checkpointer.checkpoint();
  }

  @Override
  public void verifyCheckpoint() {
    if (checkpointer != null) {
      checkpointer.verifySoon();
    }
  }

  @Override
  public CompletableFuture<Void> beforeDelete() {
    // Even without a change: etcd may have been restored under this coordinator, lease and all.
    return started
        ? requestRound()
        : CompletableFuture.failedFuture(DbException.of(ErrorCode.SERVICE_NOT_READY));
  }

  /// Runs a single round without starting, and does not retry it.
  CompletableFuture<Void> runRound() {
    return check
        .compare(ALL)
        .thenApply(check::requireMatch)
        .thenCompose(result -> {
          version.load(result.record());
          return advance(result, result.record().keepsOrphans());
        });
  }

  @CanIgnoreReturnValue // A round that fails is logged and repeated.
  private CompletableFuture<Void> requestRound() {
    CompletableFuture<Void> round;
    boolean begin;
    synchronized (this) {
      round = due == null ? new CompletableFuture<>() : due;
      due = round;
      begin = !busy;
      busy = true;
    }
    if (begin) {
      threads.timers().after(Duration.ZERO, blocking, this::runDueRound);
    }
    return round;
  }

  private void runDueRound() {
    CompletableFuture<Void> round;
    synchronized (this) {
      round = due;
      due = null;
      busy = round != null || closed;
    }
    if (round == null || closed) {
      return;
    }
    CompletableFuture<StoreCheck.Result> matched =
        check.compare(ALL).thenApply(check::requireMatch);
    Futures.onComplete(
        rounds.track(
            this, matched.thenCompose(result -> advance(result, result.record().keepsOrphans()))),
        (_, failure) -> {
          if (failure != null && !closed) {
            onRoundFailed(failure);
          }
          sawMismatch = failure != null && isMismatch(failure);
          if (failure != null
              && (matched.isCompletedExceptionally()
                  || checkpointer != null
                  || Futures.errorOf(failure).code() == ErrorCode.DATA_INTEGRITY)) {
            round.completeExceptionally(failure);
          } else {
            round.complete(null); // Even if a write failed: only deletions can free a full disk.
          }
          if (!closed) {
            threads
                .timers()
                .after(failure == null ? PAUSE : RETRY_DELAY, blocking, this::runDueRound);
          }
        });
  }

  /// Checks a mismatch a second time, because a Kafka broker may not know a new topic yet.
  private void onRoundFailed(Throwable failure) {
    if (!sawMismatch || !reportIfMismatch(failure)) {
      log.atWarn()
          .log(
              "failed to update the store identity, retrying: {}",
              Futures.unwrap(failure).getMessage());
      requestRound();
    }
  }

  /// Treats a mismatch as fatal: no further round runs, so nothing is deleted any more.
  private boolean reportIfMismatch(Throwable failure) {
    if (!isMismatch(failure)) {
      return false;
    }
    closed = true;
    if (checkpointer != null) {
      checkpointer.close();
    }
    faults.onFault(COMPONENT, Futures.unwrap(failure));
    return true;
  }

  /// Damage to other data says nothing about whether the stores belong together, so it only fails
  /// the round. A format that this process cannot read is as final as a mismatch.
  private static boolean isMismatch(Throwable failure) {
    return Futures.unwrap(failure) instanceof DbException error
        && (error.reason() == ErrorReason.STORE_MISMATCH
            || error.code() == ErrorCode.OPERATION_UNSUPPORTED);
  }

  @Override
  public boolean keepsOrphans() {
    return keepsOrphans;
  }

  @Override
  public List<Duty> duties() {
    List<Duty> duties = new ArrayList<>(List.of(rounds));
    if (checkpointer != null) {
      duties.addAll(checkpointer.duties());
    }
    return duties;
  }

  /// Stops the rounds. A standalone server waits for a running write, which must not reach the data
  /// directory after its next owner has started.
  @Override
  public void close() {
    if (checkpointer == null) {
      synchronized (writeLock) {
        closed = true;
      }
    } else {
      closed = true;
      checkpointer.close();
    }
  }
}
