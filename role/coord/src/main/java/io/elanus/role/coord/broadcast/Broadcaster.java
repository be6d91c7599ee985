package io.elanus.role.coord.broadcast;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.Shares;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.broadcast.BroadcasterDeps.ClusterRole;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.context.Invariants;
import io.elanus.wire.message.BroadcastHeader;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.message.ResourceKey;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.TsoService.AllocId;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Appends a DDL or DCL message to all its VChannels, then applies it to the catalog. Once
/// persisted, a broadcast completes even if the coordinator crashes.
///
/// A *copy* is the message on one target VChannel. *FastAck* treats a copy as acknowledged once it
/// is appended; a broadcast with the *AckSyncUp* flag waits for the WAL's consumers instead. A
/// *tombstone* is the record of a finished broadcast, kept to recognize retries.
///
/// | phase | class | rule |
/// | --- | --- | --- |
/// | Lock | [LockAcquirer] | B-10 |
/// | Persist | this class | B-11 |
/// | Append | [AppendScheduler] | B-12 |
/// | FastAck | [AckTracker] | B-13 |
/// | AckCallback | [CallbackScheduler] | B-14 |
/// | Tombstone | [TombstoneKeeper] | B-15 |
///
/// Call [#recover] first. After [#close], or once the coordinator is deposed, broadcasts and
/// acknowledgements fail with SERVICE_UNAVAILABLE.
///
/// Thread-safe: all phases run on one event loop.
public final class Broadcaster implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(Broadcaster.class);
  private static final int MAILBOX_CAPACITY = 1 << 20;
  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(10), Duration.ofSeconds(5));

  /// Maximum number of requests that are waiting for locks or in flight, apart from the
  /// [reserve][Shares] for users with few of them.
  private static final int MAX_ACTIVE = 16_384;

  /// Appends are I/O bound and must overlap to share fsyncs, even on a machine with few CPUs.
  private static final int MIN_PARALLEL_APPENDS = 256;

  private final BroadcasterDeps deps;
  private final Invariants invariants;
  private final AckCallbacks registry;
  private final Loop loop;
  private final Scheduler scheduler;
  private final IdempotencyIndex idempotency;
  private final BroadcastTaskTable tasks;
  private final LockAcquirer locks;
  private final TombstoneKeeper tombstones;
  private final AckTracker acks;
  private final AppendScheduler appends;
  private final CallbackScheduler callbacks;
  private final ForcePromotion promotion;
  private final Shares active = new Shares();
  private final CompletableFuture<Void> recoveredTasksApplied = new CompletableFuture<>();
  private volatile Consumer<BroadcastMessage> admission = _ -> {};
  private volatile boolean stopped;
  private boolean recovered;

  /// Creates a broadcaster. Callbacks may be added to `registry` until [#recover] is called.
  public Broadcaster(BroadcasterDeps deps, CoordConfig.Broadcasts config, AckCallbacks registry) {
    this.deps = deps;
    this.invariants = deps.store().invariants();
    this.registry = registry;
    this.loop = deps.threads().loop("coord/broadcast", MAILBOX_CAPACITY);
    this.scheduler = Scheduler.onLoop(deps.threads(), loop);
    int cpus = deps.threads().cores();
    int parallelAppends = Math.max(MIN_PARALLEL_APPENDS, cpus * config.concurrencyRatio());
    BroadcasterMetrics metrics = deps.telemetry().metrics();
    this.idempotency = new IdempotencyIndex(deps.store());
    this.tasks = new BroadcastTaskTable(deps.threads().clock(), idempotency, metrics);
    this.locks = new LockAcquirer(deps.threads(), loop, deps.role(), metrics, invariants);
    this.tombstones = new TombstoneKeeper(deps, config, loop, idempotency::removeTombstone);
    this.acks = new AckTracker(deps.store(), loop, tasks, tombstones::isFinished, this::onAcked);
    this.appends = new AppendScheduler(deps, loop, parallelAppends, this::onAppended);
    this.callbacks = new CallbackScheduler(deps, loop, registry, this::onFinished, this::onDeposed);
    this.promotion = new ForcePromotion(appends, callbacks, loop, invariants);
  }

  /// Sets a check that throws if a new broadcast could not finish. It runs on the event loop.
  public void admitBy(Consumer<BroadcastMessage> check) {
    admission = check;
  }

  /// Returns the event loop that runs ack callbacks. Requests must be validated against the catalog
  /// on this loop.
  public Loop executor() {
    return loop;
  }

  /// Returns the writes that the ack callback of `message` would commit now, with stand-ins for its
  /// positions and time ticks. Call this on the event loop, with the message's locks held.
  public List<Txn> preview(BroadcastMessage message) {
    HybridTs tick = HybridTs.of(deps.threads().clock().wallMs(), 0);
    List<AckedBroadcast.Copy> copies =
        message.targets().stream()
            .map(target -> new AckedBroadcast.Copy(target, MessageId.NONE, tick))
            .toList();
    AckCallback.Effect effect =
        registry.apply(new AckedBroadcast(new BroadcastId(0), message.body(), copies));
    return List.of(effect.bulkChanges().build(), effect.changes().build());
  }

  /// Waits until the cluster is ready for DDL, then locks `keys`.
  ///
  /// @param keys in any order; a shared cluster key is added unless one of them is a cluster key
  /// @return a handle that the caller must use or close. Fails with DEADLINE_EXCEEDED if the locks
  ///   are not granted in time, with TOO_MANY_REQUESTS under overload, or with UNEXPECTED if the
  ///   cluster is not primary.
  public CompletableFuture<BroadcastHandle> withResourceKeys(
      CallContext context, Collection<ResourceKey> keys) {
    return open(context, ResourceKeys.normalize(keys), ClusterRole.PRIMARY);
  }

  /// Locks the exclusive cluster key for a force promotion. Behaves like [#withResourceKeys], but
  /// requires a secondary cluster.
  public CompletableFuture<BroadcastHandle> withSecondaryClusterResourceKey(CallContext context) {
    return open(context, List.of(ResourceKey.exclusiveCluster()), ClusterRole.SECONDARY);
  }

  /// Locks `keys` for the DDL that installs an initial copy. Behaves like [#withResourceKeys], but
  /// requires a secondary cluster.
  public CompletableFuture<BroadcastHandle> withSecondaryResourceKeys(
      CallContext context, Collection<ResourceKey> keys) {
    return open(context, ResourceKeys.normalize(keys), ClusterRole.SECONDARY);
  }

  /// Admits a request against [#MAX_ACTIVE], waits until DDL may run, and then acquires the locks.
  private CompletableFuture<BroadcastHandle> open(
      CallContext context, List<ResourceKey> keys, ClusterRole requiredRole) {
    if (!active.tryAcquire(context.caller().user(), MAX_ACTIVE)) {
      return CompletableFuture.failedFuture(
          DbException.withFields(ErrorCode.TOO_MANY_REQUESTS, "limit", MAX_ACTIVE));
    }
    return scheduler
        .withDeadline(context.deadline(), deps.services().ready().get())
        .thenCompose(_ -> submit(() -> locks.acquire(context, keys, requiredRole)))
        .thenApply(guard -> new BroadcastHandle(this, guard, context))
        .whenComplete((_, failure) -> {
          if (failure != null) {
            active.add(context.caller().user(), -1);
          }
        });
  }

  /// Implements [BroadcastHandle#close].
  void release(ResourceLockTable.Request guard, CallContext context) {
    active.add(context.caller().user(), -1);
    unlock(guard);
  }

  private void unlock(ResourceLockTable.Request guard) {
    loop.post(guard::release, deps.threads().timers());
  }

  /// Implements [BroadcastHandle#broadcast].
  CompletableFuture<BroadcastResult> broadcast(
      ResourceLockTable.Request guard, CallContext context, BroadcastMessage message) {
    return submit(() -> Futures.call(() -> allocateId(guard, message)))
        .whenComplete((_, failure) -> {
          if (failure != null) {
            unlock(guard);
          }
        })
        .thenCompose(id -> submit(() -> registerOrUnlock(id, guard, context.deadline(), message)))
        .whenComplete((_, _) -> active.add(context.caller().user(), -1));
  }

  private CompletableFuture<BroadcastId> allocateId(
      ResourceLockTable.Request guard, BroadcastMessage message) {
    checkRunning();
    message.validate(guard.keys());
    admission.accept(message);
    return deps.services()
        .tso()
        .allocId(CallContext.background("broadcast"), new AllocId(1))
        .thenApply(ids -> new BroadcastId(ids.first()));
  }

  private CompletableFuture<BroadcastResult> registerOrUnlock(
      BroadcastId id,
      ResourceLockTable.Request guard,
      Deadline deadline,
      BroadcastMessage message) {
    try {
      checkRunning();
      return register(id, guard, deadline, message);
    } catch (RuntimeException e) {
      guard.release();
      return CompletableFuture.failedFuture(e);
    }
  }

  private void checkRunning() {
    if (stopped) {
      throw closedError();
    }
  }

  /// Looks up the idempotency key and registers the task in one step of the event loop, so two
  /// requests with the same key cannot both miss (rule B-21).
  private CompletableFuture<BroadcastResult> register(
      BroadcastId id,
      ResourceLockTable.Request guard,
      Deadline deadline,
      BroadcastMessage message) {
    CompletableFuture<BroadcastResult> original =
        idempotency.find(message.body().type(), message.properties());
    if (original != null) {
      guard.release();
      return scheduler.withDeadline(deadline, original);
    }
    BroadcastTask task = BroadcastTask.pending(id, message, guard);
    byte[] encoded = BroadcastTaskCodec.encode(task, BroadcastTask.State.PENDING);
    if (encoded.length > FencedStore.MAX_VALUE_BYTES) {
      throw DbException.withMessageSuffix(
          ErrorCode.PARAMETER_TOO_LARGE,
          "the metadata change has %d bytes, but the limit is %d"
              .formatted(encoded.length, FencedStore.MAX_VALUE_BYTES));
    }
    checkMayPersist(task);
    task.registeredAfter = callbacks.lastStartedTick();
    tasks.add(task);
    persist(task, encoded);
    return task.done;
  }

  /// This is the last point at which a broadcast can be refused. Two stored tasks with conflicting
  /// keys would abort every later start (rule B-30), and only the locks rule that out. They do so
  /// only once recovery has reacquired those of the stored tasks.
  private void checkMayPersist(BroadcastTask task) {
    invariants.check(
        recovered, "broadcast %s precedes the recovery of the stored tasks", task.id());
    invariants.check(task.holdsLocks(), "broadcast %s is stored without its locks", task.id());
    // The task would overwrite the other one, and the WAL would discard its copies as duplicates.
    invariants.check(tasks.get(task.id()) == null, "broadcast id %s is in use", task.id());
  }

  /// Implements [BroadcastHandle#findOriginal].
  @Nullable CompletableFuture<BroadcastResult> findOriginal(
      MessageType type, Map<String, String> properties, Deadline deadline) {
    CompletableFuture<BroadcastResult> original = idempotency.find(type, properties);
    return original == null ? null : scheduler.withDeadline(deadline, original);
  }

  /// Retries until the outcome is known. If the locks were released while the task might be stored,
  /// recovery could find two pending tasks with conflicting keys.
  private void persist(BroadcastTask task, byte[] encoded) {
    Futures.detach(
        "starting a broadcast",
        scheduler
            .retryWhile(
                () -> !stopped,
                () -> deps.store().put(BroadcastTaskCodec.key(task.id()), encoded),
                (cause, retries) -> onPersistFailed(task, cause, retries))
            .thenRun(() -> {
              tasks.completePhase(task, BroadcastTimeline.Phase.PERSIST);
              appends.submit(task);
            }));
  }

  /// Returns the delay before the next attempt, or null if there is none.
  private @Nullable Duration onPersistFailed(BroadcastTask task, Throwable cause, int retries) {
    if (deps.store().isDeposed()) {
      onDeposed();
      return null;
    }
    if (retries == 0
        && cause instanceof DbException rejected
        && rejected.code() == ErrorCode.TOO_MANY_REQUESTS) {
      // The store rejected the only attempt, so the task is certainly not stored. The rejection of
      // a retry proves nothing, because an earlier attempt may have taken effect.
      tasks.remove(task);
      task.done.completeExceptionally(rejected);
      task.releaseLocks();
      return null;
    }
    log.atWarn()
        .addKeyValue("broadcast", task.id())
        .setCause(cause)
        .log("failed to persist broadcast task, retrying");
    return BACKOFF.jitteredDelay(retries, deps.rng());
  }

  /// Acknowledges that a consumer has processed its copy of an AckSyncUp or replicated broadcast.
  /// Duplicate and late calls have no effect.
  ///
  /// The copies of a replicated broadcast may arrive in any order (rule B-31). To keep callbacks
  /// ordered, the control channel's consumer must await each response before it sends the next ack.
  ///
  /// @param message the copy as read from the WAL
  /// @param position its position in the WAL
  /// @return completes once the acknowledgement is durable. Fails with SERVICE_NOT_READY before
  ///   recovery, or with PARAMETER_INVALID if `message` is not a copy of a broadcast.
  public CompletableFuture<Done> ack(CallContext context, WalMessage message, MessageId position) {
    BroadcastHeader header = message.header().broadcast();
    if (header == null) {
      return CompletableFuture.failedFuture(
          DbException.invalid("acknowledged message has no broadcast header"));
    }
    return submitAck(() -> acks.ack(header.id(), message, position));
  }

  /// Acknowledges a copy by broadcast id alone, as Milvus 2.6.0 does for import messages (rule
  /// B-01). Behaves like [#ack], but cannot create a replicated task or supply a WAL position.
  public CompletableFuture<Done> legacyAck(CallContext context, BroadcastId id, VChannel vchannel) {
    return submitAck(() -> acks.legacyAck(id, vchannel));
  }

  private CompletableFuture<Done> submitAck(Supplier<CompletableFuture<Done>> ack) {
    return submit(() -> {
      // Before recovery the task would look finished, and the acknowledgement would be lost.
      if (stopped || !recovered) {
        return CompletableFuture.failedFuture(
            stopped
                ? closedError()
                : DbException.withMessagePrefix(ErrorCode.SERVICE_NOT_READY, "broadcaster"));
      }
      try {
        return ack.get();
      } catch (RuntimeException e) {
        return CompletableFuture.failedFuture(DbException.invalid(String.valueOf(e.getMessage())));
      }
    });
  }

  private void onAppended(BroadcastTask task) {
    tasks.completePhase(task, BroadcastTimeline.Phase.APPEND);
    acks.fastAck(task);
  }

  /// Passes a task with new acknowledgments to the callback scheduler. A force promotion first
  /// completes the partially replicated broadcasts.
  private void onAcked(BroadcastTask task) {
    if (task.isAcked()) {
      tasks.completePhase(task, BroadcastTimeline.Phase.FAST_ACK);
    }
    if (!task.isPromotion()) {
      callbacks.onAcked(task);
    } else if (task.isAcked()) {
      promotion.begin(task, tasks.all());
    }
  }

  private void onFinished(BroadcastTask task) {
    tasks.completePhase(task, BroadcastTimeline.Phase.ACK_CALLBACK);
    tasks.remove(task);
    // The key moves from the task to its tombstone before the locks are released. A retry that
    // waits for them looks it up next, and would run again if it found neither.
    String key = task.idempotencyKey();
    if (key != null) {
      idempotency.addTombstone(key, task.id());
    }
    task.done.complete(new BroadcastResult(task.id(), task.positions(), /* duplicated= */ null));
    task.releaseLocks();
    tombstones.add(task.id(), task.tombstoneKind(), key, task.storedMessageBytes, task.positions());
    // Until the tombstone was stored, a successor could append the copies again, and needed the WAL
    // to recognize them.
    appends.forget(task.id(), task.header().targets());
    tasks.completePhase(task, BroadcastTimeline.Phase.TOMBSTONE);
  }

  /// Loads the stored tasks and resumes the unfinished ones in the background (rule B-30).
  ///
  /// @return completes when new requests may be served. Fails with DATA_INTEGRITY if a task is
  ///   corrupt, or with OPERATION_UNSUPPORTED if a newer version wrote it.
  public CompletableFuture<Void> recover() {
    return new BroadcastRecovery(deps.store(), loop, tasks, locks, idempotency, tombstones)
        .run(this::resume)
        .thenRunAsync(tombstones::start, loop);
  }

  /// Continues each recovered task in the phase that its stored state calls for.
  private void resume(BroadcastRecovery.Backlog backlog) {
    appends.forgetGradually(backlog.recentTombstones());
    recovered = true;
    for (BroadcastTask task : backlog.unfinished()) {
      if (task.isReplicated()) {
        callbacks.onAcked(task);
      } else if (task.isAppended()) {
        acks.fastAck(task);
      } else {
        // The predecessor may have stopped between storing the task and its checkpoint. If the
        // metadata were recovered from that checkpoint, the WAL would have copies of a broadcast
        // that no coordinator ever completes (rule S-09).
        Futures.detach(
            "resuming a broadcast",
            deps.store().checkpoint().thenRunAsync(() -> appends.submit(task), loop::runOrExecute));
      }
    }
    Futures.onSuccess(
        Futures.allOf(
            backlog.unfinished().stream().filter(task -> !task.isReplicated()).toList(),
            task -> task.done),
        _ -> recoveredTasksApplied.complete(null));
  }

  /// Returns a future that completes when all recovered tasks, except replicated ones, have been
  /// applied to the catalog. It fails with SERVICE_UNAVAILABLE if the broadcaster stops first.
  public CompletableFuture<Void> whenRecoveredTasksApplied() {
    return recoveredTasksApplied.copy();
  }

  /// Returns whether a broadcast is creating or altering the collection, in which case WAL
  /// consumers may be ahead of the catalog. Call this before reading the catalog, or a broadcast
  /// that finishes between the two reads is missed.
  public boolean isChanging(CollectionId id) {
    return tasks.isChanging(id);
  }

  /// Returns whether a broadcast is changing the replication topology. Like [#isChanging], call
  /// this before reading the catalog.
  public boolean isChangingTopology() {
    return tasks.isChangingTopology();
  }

  /// Returns the unfinished tasks in id order (rule B-42).
  public CompletableFuture<List<BroadcastTaskView>> tasks() {
    return readOnLoop(tasks::views);
  }

  /// Returns the phases of the recently finished and the running broadcasts.
  public CompletableFuture<List<BroadcastTrace>> traces() {
    return readOnLoop(tasks::traces);
  }

  /// Returns the requests that are blocked on resource keys, longest wait first.
  public CompletableFuture<List<LockWaitView>> lockWaits() {
    return readOnLoop(locks::waits);
  }

  /// Returns the locked resource keys in name order.
  public CompletableFuture<List<LockView>> heldLocks() {
    return readOnLoop(locks::heldLocks);
  }

  /// Stops without draining; the next coordinator resumes unfinished broadcasts. Idempotent.
  @Override
  public void close() {
    loop.closeAfter(this::stop);
  }

  /// Stops the broadcaster without notifying anyone: the process learns of the lost term through
  /// [FencedStore#lost].
  private void onDeposed() {
    if (!stopped) {
      stop();
    }
  }

  private void stop() {
    stopped = true;
    appends.stop();
    callbacks.stop();
    tombstones.stop();
    tasks.stop();
    recoveredTasksApplied.completeExceptionally(closedError());
    locks.stop();
  }

  static DbException closedError() {
    return DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, "broadcaster is closed");
  }

  private <T> CompletableFuture<T> submit(Supplier<CompletableFuture<T>> step) {
    return loop.submit(step, Broadcaster::closedError);
  }

  private <T> CompletableFuture<T> readOnLoop(Supplier<T> read) {
    return submit(() -> CompletableFuture.completedFuture(read.get()));
  }
}
