package io.elanus.role.coord.broadcast;

import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.RetryPolicy;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.context.Invariants;
import io.elanus.wire.message.ResourceKey;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The AckCallback phase (rules B-14, B-15).
///
/// Runs the [AckCallback] that applies each broadcast to the catalog. A *copy* is the broadcast's
/// message on one target VChannel; a *tombstone* is the record of a finished broadcast.
///
/// A task is queued when its control channel copy is acknowledged. It runs when all copies are
/// acknowledged and its keys conflict with neither a running task nor a queued task with a smaller
/// control channel time tick. The scheduler has its own lock table, because local tasks still hold
/// their Lock phase keys and replicated tasks hold none.
///
/// The callback's change and the tombstone are committed in one fenced transaction, or in the last
/// of several for a bulk change. Failures are retried indefinitely and block only conflicting
/// tasks.
///
/// Confined to the broadcaster's event loop.
final class CallbackScheduler {
  private static final Logger log = LoggerFactory.getLogger(CallbackScheduler.class);
  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(10), Duration.ofSeconds(10));

  private final BroadcasterDeps deps;
  private final FencedStore store;
  private final Invariants invariants;
  private final Loop loop;
  private final Scheduler scheduler;
  private final AckCallbacks callbacks;
  private final Consumer<BroadcastTask> onFinished;
  private final Runnable onDeposed;

  /// The tasks whose callback has not started, by their time tick on the control channel.
  private final TreeMap<HybridTs, BroadcastTask> queue = new TreeMap<>();

  private final ResourceLockTable running;
  private HybridTs lastStartedTick = HybridTs.ZERO;
  private boolean stopped;

  /// Creates a scheduler that calls `onFinished` once a task's change is durable and visible.
  CallbackScheduler(
      BroadcasterDeps deps,
      Loop loop,
      AckCallbacks callbacks,
      Consumer<BroadcastTask> onFinished,
      Runnable onDeposed) {
    this.deps = deps;
    this.store = deps.store();
    this.invariants = store.invariants();
    this.running = new ResourceLockTable(invariants);
    this.loop = loop;
    this.scheduler = Scheduler.onLoop(deps.threads(), loop);
    this.callbacks = callbacks;
    this.onFinished = onFinished;
    this.onDeposed = onDeposed;
  }

  void stop() {
    stopped = true;
    queue.clear();
  }

  /// Returns the highest control channel tick among the callbacks that this scheduler has started.
  HybridTs lastStartedTick() {
    return lastStartedTick;
  }

  /// Must be called whenever a copy of `task` is acknowledged.
  void onAcked(BroadcastTask task) {
    BroadcastTask.Copy control = task.controlCopy();
    // A task is queued before its other copies are acknowledged, so that it holds back the later
    // tasks that conflict with it. A legacy acknowledgement lacks the tick, which the append
    // supplies.
    if (control.acked && control.appended && !task.queuedForCallback) {
      task.queuedForCallback = true;
      queue.put(control.tick, task);
    }
    startReady();
  }

  /// Turns `task` into a tombstone without waiting for acknowledgements or running its callback.
  void ignore(BroadcastTask task) {
    task.ignored = true;
    task.queuedForCallback = true;
    queue.remove(task.controlCopy().tick, task);
    run(task);
  }

  /// Starts the queued tasks that may run, in time tick order. A task that must wait also holds
  /// back the later tasks that conflict with it.
  private void startReady() {
    if (stopped || queue.isEmpty()) {
      return;
    }
    List<BroadcastTask> started = new ArrayList<>(1);
    List<List<ResourceKey>> skipped = new ArrayList<>(0);
    Iterator<BroadcastTask> tasks = queue.values().iterator();
    while (tasks.hasNext()) {
      BroadcastTask task = tasks.next();
      List<ResourceKey> keys = task.header().keys();
      boolean unblocked =
          skipped.stream().noneMatch(earlier -> ResourceKeys.conflict(earlier, keys));
      ResourceLockTable.Request held =
          unblocked && task.isAcked() ? running.tryAcquire(keys, task.id().toString()) : null;
      if (held == null) {
        skipped.add(keys);
        continue;
      }
      tasks.remove();
      task.callbackKeys = held;
      task.callbackSpan =
          task.message()
              .header()
              .resumeTrace(deps.telemetry().tracer())
              .child("wal.bc_callback")
              .with("broadcast.id", task.id().value());
      started.add(task);
    }
    started.forEach(this::run);
  }

  /// Checks what the order of callbacks rests on for a local task (rule B-14). The queue cannot
  /// establish it, because it knows nothing of a task that is still being appended. The locks do: a
  /// conflicting task is registered only after this one has finished, so it is appended later and
  /// gets a higher tick. With a lower one, a secondary would apply the two in the opposite order.
  private void checkOrder(BroadcastTask task) {
    HybridTs tick = task.controlCopy().tick;
    if (!task.isReplicated()) {
      invariants.check(
          task.holdsLocks(), "broadcast %s released its locks before its callback", task.id());
      invariants.check(
          tick.isAfter(task.registeredAfter),
          "broadcast %s has the control channel tick %s, but follows a callback at %s",
          task.id(),
          tick,
          task.registeredAfter);
    }
    lastStartedTick = HybridTs.max(lastStartedTick, tick);
  }

  /// Commits the callback's effect and then publishes it. A failure repeats only its own step.
  private void run(BroadcastTask task) {
    checkOrder(task);
    Futures.detach(
        "applying a broadcast",
        retry(task, () -> commit(task))
            .thenCompose(effect -> publish(task, effect))
            .thenRun(() -> finish(task)));
  }

  /// Computes the callback's effect and commits it with the tombstone. An attempt with an unknown
  /// outcome can be repeated, because the catalog in memory changes only after a confirmed commit.
  private CompletableFuture<AckCallback.Effect> commit(BroadcastTask task) {
    AckCallback.Effect effect =
        task.ignored ? AckCallback.Effect.none() : callbacks.apply(task.toAcked());
    BroadcastTaskCodec.putTombstone(effect, task);
    return store.commit(effect.bulkChanges(), effect.changes(), loop).thenApply(_ -> effect);
  }

  /// Runs the in-memory part of a committed effect.
  private CompletableFuture<Void> publish(BroadcastTask task, AckCallback.Effect effect) {
    task.transitionTo(BroadcastTask.State.TOMBSTONE, invariants);
    return retry(task, effect.afterDurable());
  }

  private void finish(BroadcastTask task) {
    task.callbackSpan.with("retries", task.callbackAttempts).end();
    ResourceLockTable.Request held = task.callbackKeys;
    onFinished.accept(task);
    if (held != null) {
      held.release();
    }
    startReady();
  }

  private <T> CompletableFuture<T> retry(BroadcastTask task, Supplier<CompletableFuture<T>> step) {
    return scheduler.retryWhile(() -> !stopped, step, (cause, _) -> onFailure(task, cause));
  }

  private @Nullable Duration onFailure(BroadcastTask task, Throwable cause) {
    if (store.isDeposed()) {
      onDeposed.run();
      return null;
    }
    task.lastError = cause;
    Duration delay = BACKOFF.jitteredDelay(task.callbackAttempts, deps.rng());
    task.callbackAttempts++;
    deps.telemetry().metrics().callbackRetried();
    if (RetryPolicy.isWorthLogging(task.callbackAttempts)) {
      log.atWarn()
          .addKeyValue("broadcast", task.id())
          .addKeyValue("type", task.type())
          .addKeyValue("attempt", task.callbackAttempts)
          .setCause(cause)
          .log("ack callback failed, retrying");
    }
    return delay;
  }
}
