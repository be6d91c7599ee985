package io.elanus.role.coord.broadcast;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.InvariantViolation;
import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.broadcast.BroadcasterDeps.ClusterRole;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.context.Waits;
import io.elanus.wire.message.BroadcastHeader;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.message.ResourceKey;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.StreamingService.ForgetBroadcast;
import io.elanus.wire.service.TsoService.AllocId;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The cluster's broadcaster: Lock, Persist, Append, FastAck, AckCallback, Tombstone (rules B-01 to
/// B-33).
///
/// Thread-safe: every step runs on one loop, which owns all state.
public final class Broadcaster implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(Broadcaster.class);
  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(10), Duration.ofSeconds(5));

  /// Requests that wait or run; one more is refused with error 4.
  private static final int MAX_ACTIVE = 16_384;

  /// Tasks read at once when a coordinator starts.
  private static final int RECOVERY_PAGE = 4096;

  /// The WAL may not have heard that these tombstones are done; it drops older ones by itself.
  private static final int FORGET_AGAIN = 8192;

  /// Appends wait for disks, not for CPUs: below this many in flight they can't share fsyncs.
  private static final int MIN_PARALLEL = 256;

  private final BroadcasterDeps deps;
  private final Loop loop;
  private final ResourceLockTable locks = new ResourceLockTable();
  private final TreeMap<BroadcastId, BroadcastTask> tasks = new TreeMap<>();
  private final ConcurrentSkipListMap<BroadcastId, CollectionId> changing =
      new ConcurrentSkipListMap<>();
  private final Set<Waiter> waiting = new LinkedHashSet<>();
  private final AppendScheduler appends;
  private final CallbackScheduler callbacks;
  private final TombstoneKeeper tombstones;
  private final ForcePromotion promotion;
  private final IdempotencyIndex idempotency;
  private final AtomicInteger active = new AtomicInteger();
  private volatile boolean stopped;
  private final CompletableFuture<Void> recoveredApplied = new CompletableFuture<>();
  private boolean isRecovered;

  public Broadcaster(BroadcasterDeps deps, CoordConfig.Broadcasts config, AckCallbacks registry) {
    this.deps = deps;
    this.loop = deps.threads().loop("coord/broadcast", 1 << 20);
    int cpus = Runtime.getRuntime().availableProcessors();
    int parallel = Math.max(MIN_PARALLEL, cpus * config.concurrencyRatio());
    this.appends = new AppendScheduler(deps, loop, parallel, this::onAppended);
    this.callbacks = new CallbackScheduler(deps, loop, registry, this::onFinished, this::onDeposed);
    this.idempotency = new IdempotencyIndex(deps.store());
    this.tombstones = new TombstoneKeeper(deps, config, loop, idempotency::removeTombstone);
    this.promotion = new ForcePromotion(appends, callbacks, loop);
  }

  /// Where callbacks run; checks against the catalog under a handle belong here too.
  public Loop executor() {
    return loop;
  }

  /// Takes `keys` and a shared cluster key, in their documented order, and answers on the loop with
  /// a handle. Errors: 10001 when the channels or the keys are not free before the deadline, 4 when
  /// too many wait, 65535 on a cluster that is not primary.
  public CompletableFuture<BroadcastHandle> withResourceKeys(
      CallContext context, Collection<ResourceKey> keys) {
    return open(context, ResourceKeys.normalize(keys), ClusterRole.PRIMARY);
  }

  /// The same for the force promote of a secondary cluster: takes the exclusive cluster key.
  public CompletableFuture<BroadcastHandle> withSecondaryClusterResourceKey(CallContext context) {
    return open(context, List.of(ResourceKey.exclusiveCluster()), ClusterRole.SECONDARY);
  }

  private CompletableFuture<BroadcastHandle> open(
      CallContext context, List<ResourceKey> keys, ClusterRole wanted) {
    if (active.incrementAndGet() > MAX_ACTIVE) {
      active.decrementAndGet();
      return CompletableFuture.failedFuture(
          DbException.withFields(ErrorCode.TOO_MANY_REQUESTS, "limit", MAX_ACTIVE));
    }
    CompletableFuture<BroadcastHandle> opened = new CompletableFuture<>();
    opened.whenComplete((_, failure) -> {
      if (failure != null) {
        active.decrementAndGet();
      }
    });
    CompletableFuture<Void> ready = deps.services().ready().get();
    Waits.until(context.deadline(), deps.threads(), Waits.unlessClosed(loop), ready)
        .whenComplete((_, failure) -> {
          if (failure != null) {
            opened.completeExceptionally(Futures.unwrap(failure));
          } else {
            onLoop(opened, () -> lock(context, keys, wanted, opened));
          }
        });
    return opened;
  }

  private void onLoop(CompletableFuture<?> future, Runnable step) {
    try {
      loop.execute(step);
    } catch (RejectedExecutionException e) {
      future.completeExceptionally(closed().causedBy(e));
    }
  }

  private static DbException closed() {
    return DbException.described(ErrorCode.SERVICE_UNAVAILABLE, "broadcaster is closed");
  }

  /// A lock request with its time-out. The request is set before a grant can use it, save for a
  /// grant within `acquire`, which finds it null and lets `lock` go on.
  private static final class Waiter {
    final CallContext context;
    final long sinceNanos;
    final CompletableFuture<BroadcastHandle> opened;
    ResourceLockTable.@Nullable Request request;
    Timers.@Nullable Cancellable timer;
    boolean granted;

    Waiter(CallContext context, long sinceNanos, CompletableFuture<BroadcastHandle> opened) {
      this.context = context;
      this.sinceNanos = sinceNanos;
      this.opened = opened;
    }
  }

  private void lock(
      CallContext context,
      List<ResourceKey> keys,
      ClusterRole wanted,
      CompletableFuture<BroadcastHandle> opened) {
    if (stopped || context.deadline().hasPassed(deps.threads().clock())) {
      opened.completeExceptionally(
          stopped ? closed() : DbException.of(ErrorCode.DEADLINE_EXCEEDED));
      return;
    }
    Waiter waiter = new Waiter(context, deps.threads().clock().nanoTime(), opened);
    waiter.request =
        locks.acquire(
            keys,
            context.requestId(),
            () -> {
              waiter.granted = true;
              if (waiter.request != null) {
                grant(waiter, wanted);
              }
            });
    if (waiter.granted) {
      grant(waiter, wanted);
      return;
    }
    waiting.add(waiter);
    if (!context.deadline().isNone()) {
      waiter.timer =
          deps.threads()
              .timers()
              .after(
                  context.deadline().left(deps.threads().clock()),
                  Waits.unlessClosed(loop),
                  () -> timeOut(waiter));
    }
  }

  private void timeOut(Waiter waiter) {
    ResourceLockTable.Request request = waiter.request;
    if (!waiter.granted && request != null) {
      waiting.remove(waiter);
      request.release();
      waiter.opened.completeExceptionally(DbException.of(ErrorCode.DEADLINE_EXCEEDED));
    }
  }

  private void grant(Waiter waiter, ClusterRole wanted) {
    ResourceLockTable.Request request = waiter.request;
    if (request == null) {
      throw new IllegalStateException("granted a request that doesn't exist");
    }
    waiting.remove(waiter);
    if (waiter.timer != null) {
      waiter.timer.cancel();
    }
    // Checked with the locks held, so a switch of roles can't slip between (rule B-02).
    if (stopped || deps.role().get() != wanted) {
      request.release();
      waiter.opened.completeExceptionally(stopped ? closed() : wrongRole(wanted));
      return;
    }
    deps.telemetry()
        .metrics()
        .recordLockWait(deps.threads().clock().nanoTime() - waiter.sinceNanos);
    waiter.opened.complete(new BroadcastHandle(this, request, waiter.context));
  }

  private static DbException wrongRole(ClusterRole wanted) {
    return DbException.verbatim(
        ErrorCode.UNEXPECTED,
        switch (wanted) {
          case PRIMARY -> "cluster is not primary, cannot do any DDL/DCL";
          case SECONDARY -> "cluster is not secondary, cannot force promote";
        });
  }

  void release(ResourceLockTable.Request guard) {
    active.decrementAndGet();
    try {
      loop.execute(guard::release);
    } catch (RejectedExecutionException e) {
      log.debug("lock not freed, the broadcaster is closed", e);
    }
  }

  CompletableFuture<BroadcastResult> broadcast(
      ResourceLockTable.Request guard, Deadline deadline, BroadcastMessage message) {
    CompletableFuture<BroadcastResult> result = new CompletableFuture<>();
    result.whenComplete((_, _) -> active.decrementAndGet());
    onLoop(
        result,
        () -> {
          try {
            create(guard, deadline, message, result);
          } catch (RuntimeException e) {
            guard.release();
            result.completeExceptionally(e);
          }
        });
    return result;
  }

  private void create(
      ResourceLockTable.Request guard,
      Deadline deadline,
      BroadcastMessage message,
      CompletableFuture<BroadcastResult> result) {
    if (stopped) {
      throw closed();
    }
    checkAgainstTable(message, guard.keys());
    VChannel control = controlChannel(message);
    deps.services()
        .tso()
        .allocId(CallContext.background("broadcast"), new AllocId(1))
        .whenCompleteAsync(
            (ids, failure) -> {
              if (failure != null || stopped) {
                guard.release();
                result.completeExceptionally(failure == null ? closed() : Futures.unwrap(failure));
                return;
              }
              try {
                register(new BroadcastId(ids.first()), control, guard, deadline, message, result);
              } catch (RuntimeException e) {
                guard.release();
                result.completeExceptionally(e);
              }
            },
            loop)
        .whenComplete((_, rejected) -> {
          if (rejected != null) {
            result.completeExceptionally(closed().causedBy(rejected)); // The loop ended meanwhile.
          }
        });
  }

  /// Look-up and registration in one step: two requests under one key can't both be new.
  private void register(
      BroadcastId id,
      VChannel control,
      ResourceLockTable.Request guard,
      Deadline deadline,
      BroadcastMessage message,
      CompletableFuture<BroadcastResult> result) {
    CompletableFuture<BroadcastResult> original =
        idempotency.find(message.body().type(), message.properties());
    if (original == null) {
      register(newTask(id, control, guard, message), result);
    } else {
      guard.release();
      answerAs(original, deadline, result);
    }
  }

  @Nullable CompletableFuture<BroadcastResult> findOriginal(
      MessageType type, Map<String, String> properties, Deadline deadline) {
    CompletableFuture<BroadcastResult> original = idempotency.find(type, properties);
    if (original == null) {
      return null;
    }
    CompletableFuture<BroadcastResult> result = new CompletableFuture<>();
    answerAs(original, deadline, result);
    return result;
  }

  /// The original's answer once it is done; its locks may be those of another name, or none.
  private void answerAs(
      CompletableFuture<BroadcastResult> original,
      Deadline deadline,
      CompletableFuture<BroadcastResult> result) {
    Waits.until(deadline, deps.threads(), Waits.unlessClosed(loop), original)
        .whenComplete((value, failure) -> {
          if (failure == null) {
            result.complete(value);
          } else {
            result.completeExceptionally(Futures.unwrap(failure));
          }
        });
  }

  /// Targets and keys must be those of the message's type (rule B-05).
  private static void checkAgainstTable(BroadcastMessage message, List<ResourceKey> keys) {
    MessageType type = message.body().type();
    if (!type.targets().fits(message.targets())) {
      throw new IllegalArgumentException(
          "broadcast of " + type + " goes to " + type.targets() + ", not " + message.targets());
    }
    if (type.keys().stream().noneMatch(shape -> shape.fits(keys))) {
      throw new IllegalArgumentException(
          "broadcast of " + type + " takes " + type.keys() + ", not " + keys);
    }
  }

  private static VChannel controlChannel(BroadcastMessage message) {
    for (VChannel target : message.targets()) {
      if (target.isControlChannel()) {
        return target;
      }
    }
    throw new IllegalArgumentException("broadcast without the control channel");
  }

  private static BroadcastTask newTask(
      BroadcastId id, VChannel control, ResourceLockTable.Request guard, BroadcastMessage message) {
    BroadcastHeader broadcast =
        new BroadcastHeader(id, message.targets(), guard.keys(), message.ackSyncUp());
    MessageHeader header =
        new MessageHeader(
            control, HybridTs.ZERO, MessageId.NONE, 0, broadcast, null, message.properties());
    BroadcastTask task =
        new BroadcastTask(BroadcastTask.State.PENDING, new WalMessage(header, message.body()));
    task.guard = guard;
    return task;
  }

  private void register(BroadcastTask task, CompletableFuture<BroadcastResult> result) {
    byte[] stored = BroadcastTaskCodec.encode(task, BroadcastTask.State.PENDING);
    if (stored.length > FencedStore.MAX_VALUE_BYTES) {
      throw DbException.described(
          ErrorCode.PARAMETER_TOO_LARGE,
          "change of %d bytes to the metadata, the limit is %d"
              .formatted(stored.length, FencedStore.MAX_VALUE_BYTES));
    }
    hold(task);
    task.done.whenComplete((value, failure) -> {
      if (failure == null) {
        result.complete(value);
      } else {
        result.completeExceptionally(failure);
      }
    });
    persistNew(task, stored, 0);
  }

  private void hold(BroadcastTask task) {
    tasks.put(task.id(), task);
    if (task.body() instanceof Message.AlterCollection alter) {
      changing.put(task.id(), alter.after().id());
    } else if (task.body() instanceof Message.CreateCollection create) {
      changing.put(task.id(), create.collection().id());
    }
    task.startNanos = deps.threads().clock().nanoTime();
    idempotency.add(task);
    deps.telemetry().metrics().trackTask(task, deps.threads().clock());
  }

  /// Retried until its outcome is known: were the locks freed while the task may be stored, a
  /// restart could find two tasks with the same keys.
  private void persistNew(BroadcastTask task, byte[] bytes, int attempt) {
    if (stopped) {
      return;
    }
    deps.store()
        .put(BroadcastTaskCodec.key(task.id()), bytes)
        .whenCompleteAsync(
            (_, failure) -> {
              if (failure == null) {
                appends.submit(task);
                return;
              }
              Throwable cause = Futures.unwrap(failure);
              if (deps.store().isDeposed()) {
                onDeposed();
              } else if (attempt == 0
                  && cause instanceof DbException rejected
                  && rejected.code() == ErrorCode.TOO_MANY_REQUESTS) {
                abandon(task, rejected);
              } else {
                log.atWarn()
                    .addKeyValue("broadcast", task.id())
                    .setCause(cause)
                    .log("broadcast task not saved, retrying");
                deps.threads()
                    .timers()
                    .after(
                        BACKOFF.jitteredDelay(attempt, deps.rng()),
                        Waits.unlessClosed(loop),
                        () -> persistNew(task, bytes, attempt + 1));
              }
            },
            loop);
  }

  private void abandon(BroadcastTask task, DbException cause) {
    tasks.remove(task.id());
    changing.remove(task.id());
    idempotency.remove(task);
    task.done.completeExceptionally(cause);
    if (task.guard != null) {
      task.guard.release();
    }
  }

  private void onAppended(BroadcastTask task) {
    if (!task.header().ackSyncUp()) {
      task.copies().forEach(copy -> copy.acked = true);
    }
    onAcked(task);
  }

  private void onAcked(BroadcastTask task) {
    if (!task.isPromotion()) {
      callbacks.onAcked(task);
    } else if (task.isAcked()) {
      promotion.begin(task, tasks.values());
    }
  }

  private void onFinished(BroadcastTask task) {
    tasks.remove(task.id());
    changing.remove(task.id());
    String key = idempotency.finish(task);
    task.done.complete(new BroadcastResult(task.id(), task.positions(), null));
    if (task.guard != null) {
      task.guard.release();
    }
    tombstones.add(task.id(), task.tombstoneKind(), key);
    forget(task.id(), task.header().targets());
  }

  private void forget(BroadcastId id, List<VChannel> targets) {
    deps.services()
        .wal()
        .forgetBroadcast(CallContext.background("forget-" + id), new ForgetBroadcast(id, targets))
        .whenComplete((_, failure) -> {
          if (failure != null) {
            log.atDebug()
                .addKeyValue("broadcast", id)
                .setCause(failure)
                .log("append positions are remembered until the next start");
          }
        });
  }

  /// The store has told the process, which ends; the later coordinator goes on with the tasks.
  private void onDeposed() {
    if (!stopped) {
      stop();
    }
  }

  /// The consumer of a VChannel has seen its copy, at `position` of the log, of a broadcast with
  /// AckSyncUp or of another cluster's broadcast; answers when that is durable. Repeated and late
  /// calls change nothing. Error 1 until the tasks are recovered: "done" would lose it.
  ///
  /// Another cluster's broadcast becomes a task with the first of its copies, in whatever order
  /// they come (rule B-31). For the callbacks to keep the order of the control channel, its
  /// consumer acknowledges the next copy only after the answer for the one before.
  public CompletableFuture<Done> ack(CallContext context, WalMessage message, MessageId position) {
    BroadcastHeader header = message.header().broadcast();
    if (header == null) {
      return CompletableFuture.failedFuture(
          DbException.invalid("acknowledged message has no broadcast header"));
    }
    return ack(
        () -> taskOf(header.id(), message),
        new AckedBroadcast.Copy(message.vchannel(), position, message.timeTick()));
  }

  /// The form of earlier import messages, which are acknowledged by id.
  public CompletableFuture<Done> legacyAck(CallContext context, BroadcastId id, VChannel vchannel) {
    return ack(
        () -> tasks.get(id), new AckedBroadcast.Copy(vchannel, MessageId.NONE, HybridTs.ZERO));
  }

  private @Nullable BroadcastTask taskOf(BroadcastId id, WalMessage copy) {
    BroadcastTask task = tasks.get(id);
    if (task != null || copy.header().replicate() == null || tombstones.isReplicated(id)) {
      return task;
    }
    BroadcastTask replicated = BroadcastTask.replicated(copy);
    hold(replicated);
    return replicated;
  }

  private CompletableFuture<Done> ack(
      Supplier<@Nullable BroadcastTask> find, AckedBroadcast.Copy seen) {
    CompletableFuture<Done> answer = new CompletableFuture<>();
    onLoop(
        answer,
        () -> {
          if (stopped || !isRecovered) {
            answer.completeExceptionally(
                stopped ? closed() : DbException.of(ErrorCode.SERVICE_NOT_READY, "broadcaster"));
            return;
          }
          try {
            BroadcastTask task = find.get();
            if (task == null || !(task.header().ackSyncUp() || task.isReplicated())) {
              confirm(answer);
            } else {
              acknowledge(task, task.copy(seen.vchannel()), seen, answer);
            }
          } catch (RuntimeException e) {
            answer.completeExceptionally(DbException.invalid(String.valueOf(e.getMessage())));
          }
        });
    return answer;
  }

  private void acknowledge(
      BroadcastTask task,
      BroadcastTask.Copy copy,
      AckedBroadcast.Copy seen,
      CompletableFuture<Done> answer) {
    if (copy.acked) {
      confirm(answer);
      return;
    }
    if (!copy.appended && !seen.position().equals(MessageId.NONE)) {
      copy.position = seen.position();
      copy.tick = seen.tick();
      copy.appended = true;
    }
    copy.ackReceived = true;
    deps.store()
        .put(BroadcastTaskCodec.key(task.id()), BroadcastTaskCodec.encode(task, task.state()))
        .whenCompleteAsync(
            (_, failure) -> {
              if (failure != null) {
                answer.completeExceptionally(Futures.unwrap(failure)); // The consumer repeats it.
                return;
              }
              copy.acked = true;
              answer.complete(Done.INSTANCE);
              onAcked(task);
            },
            loop)
        .whenComplete((_, rejected) -> {
          if (rejected != null) {
            answer.completeExceptionally(closed().causedBy(rejected));
          }
        });
  }

  /// Answers that nothing is left to acknowledge, which only the active coordinator knows.
  private void confirm(CompletableFuture<Done> answer) {
    deps.store()
        .commit(Txn.builder())
        .whenComplete((_, failure) -> {
          if (failure == null) {
            answer.complete(Done.INSTANCE);
          } else {
            answer.completeExceptionally(Futures.unwrap(failure));
          }
        });
  }

  /// Reads all tasks and takes up where the last coordinator stopped (rule B-30). Completes when
  /// new requests may be served; the recovered broadcasts go on in the background.
  public CompletableFuture<Void> recover() {
    Recovered recovered = new Recovered(new ArrayList<>(), new ArrayDeque<>());
    return takeUp(KeyRange.prefix(BroadcastTaskCodec.PREFIX), recovered)
        .thenRunAsync(tombstones::start, loop);
  }

  /// Completes when the broadcasts of this cluster that [#recover] has found are applied; error 2
  /// when the broadcaster stops before.
  public CompletableFuture<Void> whenRecoveredTasksApplied() {
    return recoveredApplied.copy();
  }

  /// Unfinished broadcasts, and the youngest tombstones.
  private record Recovered(
      List<BroadcastTask> pending, ArrayDeque<BroadcastTaskCodec.Tombstone> youngest) {}

  /// Page after page, for there may be more tombstones than fit into memory as stored.
  private CompletableFuture<Void> takeUp(KeyRange range, Recovered recovered) {
    return deps.store()
        .range(range, RECOVERY_PAGE)
        .thenComposeAsync(
            page -> {
              page.entries().forEach(entry -> takeUp(BroadcastTaskCodec.decode(entry), recovered));
              if (page.more()) {
                return takeUp(range.after(page.entries().getLast().key()), recovered);
              }
              goOn(recovered);
              return CompletableFuture.completedFuture(null);
            },
            loop);
  }

  private void takeUp(BroadcastTaskCodec.Stored stored, Recovered recovered) {
    switch (stored) {
      case BroadcastTaskCodec.Unfinished(BroadcastTask task) -> {
        if (!task.isReplicated()) {
          retakeKeys(task);
        }
        hold(task);
        recovered.pending().add(task);
      }
      case BroadcastTaskCodec.Tombstone tombstone -> {
        String key = tombstone.key();
        if (key != null) {
          idempotency.addTombstone(key, tombstone.id());
        }
        tombstones.add(tombstone.id(), tombstone.kind(), key);
        recovered.youngest().add(tombstone);
        if (recovered.youngest().size() > FORGET_AGAIN) {
          recovered.youngest().remove();
        }
      }
    }
  }

  private void goOn(Recovered recovered) {
    if (!recovered.pending().isEmpty() || tombstones.size() > 0) {
      log.atInfo()
          .addKeyValue("unfinished", recovered.pending().size())
          .addKeyValue("tombstones", tombstones.size())
          .log("broadcasts recovered");
    }
    for (BroadcastTaskCodec.Tombstone tombstone : recovered.youngest()) {
      forget(
          tombstone.id(), tombstone.copies().stream().map(AckedBroadcast.Copy::vchannel).toList());
    }
    isRecovered = true;
    // Those that are in the callback queue enter it in their order.
    recovered.pending().sort(Comparator.comparing(task -> task.controlCopy().tick));
    recovered.pending().forEach(this::resume);
    CompletableFuture.allOf(
            recovered.pending().stream()
                .filter(task -> !task.isReplicated())
                .map(task -> task.done)
                .toArray(CompletableFuture<?>[]::new))
        .thenRun(() -> recoveredApplied.complete(null));
  }

  private void retakeKeys(BroadcastTask task) {
    task.guard = locks.tryAcquire(task.header().keys(), "recovered " + task.id());
    if (task.guard == null) {
      throw new InvariantViolation(
          "broadcast "
              + task.id()
              + " needs keys that another unfinished broadcast holds: "
              + task.header().keys());
    }
  }

  private void resume(BroadcastTask task) {
    if (task.isReplicated()) {
      callbacks.onAcked(task);
    } else if (task.isAppended()) {
      onAppended(task);
    } else {
      appends.submit(task);
    }
  }

  /// Whether the collection is being made or altered: consumers of its channels may know that
  /// already, the catalog does not. To be asked before the catalog, from anywhere.
  public boolean isChanging(CollectionId id) {
    return changing.containsValue(id);
  }

  /// What is going on, for operators (rule B-42): one view a task, by id.
  public CompletableFuture<List<BroadcastTaskView>> tasks() {
    return ask(this::views);
  }

  private <T> CompletableFuture<T> ask(Supplier<T> question) {
    CompletableFuture<T> answer = new CompletableFuture<>();
    onLoop(answer, () -> answer.complete(question.get()));
    return answer;
  }

  private List<BroadcastTaskView> views() {
    long now = deps.threads().clock().nanoTime();
    return tasks.values().stream().map(task -> BroadcastTaskView.of(task, now)).toList();
  }

  /// Requests that wait for their keys, the longest wait first.
  public CompletableFuture<List<LockWaitView>> lockWaits() {
    return ask(this::waits);
  }

  private List<LockWaitView> waits() {
    long now = deps.threads().clock().nanoTime();
    List<LockWaitView> views = new ArrayList<>(waiting.size());
    for (Waiter waiter : waiting) {
      ResourceLockTable.Request request = waiter.request;
      if (request != null) {
        views.add(LockWaitView.of(request, now - waiter.sinceNanos));
      }
    }
    return views;
  }

  /// Resource keys that somebody holds, by name.
  public CompletableFuture<List<LockView>> heldLocks() {
    return ask(locks::views);
  }

  private void stop() {
    stopped = true;
    appends.stop();
    callbacks.stop();
    tombstones.stop();
    tasks.values().forEach(task -> task.done.completeExceptionally(closed()));
    tasks.clear();
    recoveredApplied.completeExceptionally(closed());
    List.copyOf(waiting).forEach(waiter -> waiter.opened.completeExceptionally(closed()));
    waiting.clear();
  }

  /// Stops at once; unfinished broadcasts are taken up by the next start. Idempotent.
  @Override
  public void close() {
    try {
      loop.execute(this::stop);
    } catch (RejectedExecutionException e) {
      log.debug("closed before", e);
    }
    loop.close();
  }
}
