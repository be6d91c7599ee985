package io.elanus.role.coord.broadcast;

import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.RetryPolicy;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.StreamingService.AppendRequest;
import io.elanus.wire.service.StreamingService.AppendResult;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Gatherers;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The Append phase: writes every copy of a broadcast to the WAL (rule B-12). Failed appends are
/// retried with exponential backoff. Retrying after a lost response is safe because the WAL
/// deduplicates by broadcast id and returns the original position.
///
/// A *copy* is the broadcast's message on one of its target VChannels.
///
/// Confined to the broadcaster's event loop.
final class AppendScheduler {
  private static final Logger log = LoggerFactory.getLogger(AppendScheduler.class);

  /// The maximum is low because it adds to the time for which a channel's failover blocks DDL.
  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(10), Duration.ofMillis(500));

  private static final Duration APPEND_TIMEOUT = Duration.ofSeconds(10);

  /// The number of recovered broadcasts that the WAL is told to forget per [#FORGET_INTERVAL].
  private static final int FORGET_BATCH = 64;

  private static final Duration FORGET_INTERVAL = Duration.ofSeconds(1);

  private final BroadcasterDeps deps;
  private final StreamingService wal;
  private final Loop loop;
  private final Scheduler scheduler;
  private final int parallelTasks;
  private final Consumer<BroadcastTask> onAppended;
  private final ArrayDeque<BroadcastTask> waiting = new ArrayDeque<>();

  /// The number of tasks with appends in flight; at most `parallelTasks`.
  private int running;

  private boolean stopped;

  /// Creates a scheduler that calls `onAppended` once all copies of a task are in the WAL.
  AppendScheduler(
      BroadcasterDeps deps, Loop loop, int parallelTasks, Consumer<BroadcastTask> onAppended) {
    this.deps = deps;
    this.wal = deps.services().wal();
    this.loop = loop;
    this.scheduler = Scheduler.onLoop(deps.threads(), loop);
    this.parallelTasks = parallelTasks;
    this.onAppended = onAppended;
  }

  void submit(BroadcastTask task) {
    waiting.add(task);
    startWaiting();
  }

  /// Lets the WAL drop the deduplication entries of a finished broadcast. Best effort: recovery
  /// repeats the call.
  void forget(BroadcastId id, List<VChannel> targets) {
    Futures.onComplete(
        wal.forgetBroadcast(
            CallContext.background("forget-" + id),
            new StreamingService.ForgetBroadcast(id, targets)),
        (_, failure) -> {
          if (failure != null) {
            log.atDebug()
                .addKeyValue("broadcast", id)
                .setCause(failure)
                .log("failed to drop the WAL deduplication entries of a broadcast");
          }
        });
  }

  /// Repeats [#forget] for recovered `tombstones`, given oldest first. Nearly all of these calls
  /// are redundant, so they are paced to stay out of the way of recovery. The newest go first,
  /// because the previous coordinator is most likely to have missed those.
  void forgetGradually(List<BroadcastTaskCodec.Tombstone> tombstones) {
    Futures.detach(
        "forgetting the recovered broadcasts",
        Futures.forEach(
            tombstones.reversed().stream().gather(Gatherers.windowFixed(FORGET_BATCH)).toList(),
            batch -> stopped ? Futures.done() : forgetAndPause(batch)));
  }

  private CompletableFuture<Void> forgetAndPause(List<BroadcastTaskCodec.Tombstone> batch) {
    for (BroadcastTaskCodec.Tombstone tombstone : batch.reversed()) {
      forget(
          tombstone.id(), tombstone.copies().stream().map(AckedBroadcast.Copy::vchannel).toList());
    }
    return scheduler.delay(FORGET_INTERVAL);
  }

  void stop() {
    stopped = true;
    waiting.clear();
  }

  private void startWaiting() {
    while (!stopped && running < parallelTasks && !waiting.isEmpty()) {
      running++;
      appendMissingCopies(waiting.poll());
    }
  }

  private void appendMissingCopies(BroadcastTask task) {
    Deadline deadline = Deadline.after(deps.threads().clock(), APPEND_TIMEOUT);
    CallContext context =
        new CallContext(deadline, "broadcast-" + task.id())
            .withSpan(task.message().header().resumeTrace(deps.telemetry().tracer()));
    List<BroadcastTask.Copy> missing =
        task.copies().stream().filter(copy -> !copy.appended).toList();
    Futures.detach(
        "appending a broadcast",
        Futures.allOf(missing, copy -> append(context, task, copy))
            .thenRun(() -> onAttempted(task)));
  }

  /// Appends one copy. The future completes on the loop once the outcome is recorded in `task`.
  private CompletableFuture<Void> append(
      CallContext context, BroadcastTask task, BroadcastTask.Copy copy) {
    AppendRequest request =
        new AppendRequest(copy.vchannel, List.of(task.copyFor(copy.vchannel)), /* atomic= */ false);
    return scheduler
        .withDeadline(context.deadline(), Futures.call(() -> wal.append(context, request)))
        .handleAsync(
            (response, failure) -> {
              if (failure == null) {
                AppendResult result = response.results().getFirst();
                copy.markAppended(result.id(), result.timeTick());
              } else {
                task.lastError = Futures.unwrap(failure);
              }
              return null;
            },
            loop);
  }

  /// Frees the task's slot, and either reports the task as appended or schedules a retry.
  private void onAttempted(BroadcastTask task) {
    running--;
    if (stopped) {
      return;
    }
    if (task.isAppended()) {
      task.lastError = null;
      onAppended.accept(task);
    } else {
      retryLater(task);
    }
    startWaiting();
  }

  private void retryLater(BroadcastTask task) {
    Duration delay = BACKOFF.jitteredDelay(task.appendAttempts, deps.rng());
    task.appendAttempts++;
    deps.telemetry().metrics().appendRetried();
    if (RetryPolicy.isWorthLogging(task.appendAttempts)) {
      log.atWarn()
          .addKeyValue("broadcast", task.id())
          .addKeyValue("type", task.type())
          .addKeyValue("attempt", task.appendAttempts)
          .setCause(task.lastError)
          .log("failed to append broadcast to all targets, retrying");
    }
    scheduler.schedule(delay, () -> submit(task));
  }
}
