package io.elanus.role.streaming;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.loop.Duty;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Tasks;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Timers;
import io.elanus.engine.log.WalLog;
import io.elanus.role.streaming.flush.Flusher;
import io.elanus.role.streaming.pchannel.PChannelSequencer;
import io.elanus.role.streaming.pchannel.PChannelSequencer.VersionedState;
import io.elanus.role.streaming.recovery.IdempotencyWindow;
import io.elanus.role.streaming.recovery.RecoveryStore;
import io.elanus.role.streaming.tail.ChannelTail;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.WalRetention;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Periodically persists a PChannel's state and truncates the prefix of the log that recovery, the
/// flusher, the readers and the secondary clusters no longer need. The steps must run in this
/// order: persist the high-water mark, the receipts and the state, then truncate.
///
/// Confined to its own event loop.
final class RecoveryCheckpointer {
  private static final Logger LOG = LoggerFactory.getLogger(RecoveryCheckpointer.class);

  private static final Duration RETENTION_TIMEOUT = Duration.ofSeconds(30);

  private final WalLog log;
  private final PChannelSequencer sequencer;
  private final ChannelTail tail;
  private final Flusher flusher;
  private final RecoveryStore store;
  private final IdempotencyWindow window;
  private final WalRetention retention;
  private final Scheduler timeouts;
  private final Loop loop;
  private final Timers.Cancellable timer;
  private final Duty checkpoints;
  private final Duty truncations;

  /// The sequencer's state version that was last persisted. Versions start at 0, so -1 forces a
  /// write.
  private long persistedVersion;

  private MessageId persistedPosition;
  private MessageId truncatedBefore = MessageId.NONE;
  private CompletableFuture<Void> persisting = CompletableFuture.completedFuture(null);
  private CompletableFuture<Void> truncating = CompletableFuture.completedFuture(null);
  private volatile boolean closed;

  /// The channel components that take part in a checkpoint.
  record Deps(
      WalLog log,
      PChannelSequencer sequencer,
      ChannelTail tail,
      Flusher flusher,
      RecoveryStore store,
      IdempotencyWindow window,
      WalRetention retention) {}

  /// Starts the checkpoint timer.
  ///
  /// @param storedPosition the position of the snapshot from which the channel was recovered
  /// @param isStored whether that snapshot is current, because recovery replayed nothing
  RecoveryCheckpointer(
      Deps deps,
      MessageId storedPosition,
      boolean isStored,
      Loop loop,
      Threads threads,
      RecoveryConfig config) {
    this.log = deps.log();
    this.sequencer = deps.sequencer();
    this.tail = deps.tail();
    this.flusher = deps.flusher();
    this.store = deps.store();
    this.window = deps.window();
    this.retention = deps.retention();
    this.timeouts = Scheduler.on(threads, Runnable::run);
    this.persistedPosition = storedPosition;
    this.loop = loop;
    this.persistedVersion = isStored ? 0 : -1;
    this.checkpoints = new Duty(Duty.Kind.WAL_CHECKPOINT, threads.clock());
    this.truncations = new Duty(Duty.Kind.WAL_TRUNCATION, threads.clock());
    this.timer = threads.timers().every(config.persistInterval(), loop, this::onTimer);
  }

  /// Starts a checkpoint without waiting for the timer, unless one is running. Thread-safe.
  void runNow() {
    Tasks.tryExecute(loop, this::onTimer);
  }

  /// May be called on any thread.
  List<Duty> duties() {
    return List.of(checkpoints, truncations);
  }

  private void onTimer() {
    if (!closed && persisting.isDone()) {
      persisting =
          logFailure(
              checkpoints.track(this, persistState()).thenRunAsync(this::startTruncation, loop));
    }
  }

  /// Truncation waits for the coordinator, so neither checkpoints nor a handover wait for it.
  private void startTruncation() {
    if (truncating.isDone()) {
      truncating = truncations.track(this, truncate());
    }
  }

  private CompletableFuture<Void> persistState() {
    sequencer.forgetSealed(flusher.processedTick());
    return sequencer.stateSince(persistedVersion).thenComposeAsync(this::persist, loop);
  }

  /// Returns a future that never fails: errors are logged and the next checkpoint retries.
  private CompletableFuture<Void> logFailure(CompletableFuture<Void> checkpoint) {
    return checkpoint.exceptionally(e -> {
      onFailure(e);
      return null;
    });
  }

  private void onFailure(Throwable failure) {
    Throwable cause = Futures.unwrap(failure);
    LOG.atWarn()
        .addKeyValue("pchannel", log.pchannel())
        .log("checkpoint failed: {}", String.valueOf(cause));
    if (cause instanceof DbException e && e.code() == ErrorCode.CHANNEL_NOT_AVAILABLE) {
      sequencer.close(e); // Another owner took over.
    }
  }

  private CompletableFuture<Void> persist(@Nullable VersionedState state) {
    if (state == null) {
      return window.checkpoint(store);
    }
    return log.persistHighWater()
        .thenComposeAsync(_ -> window.checkpoint(store), loop)
        .thenComposeAsync(_ -> store.saveState(state.snapshot()), loop)
        .thenRunAsync(
            () -> {
              persistedVersion = state.version();
              persistedPosition = state.snapshot().position();
            },
            loop);
  }

  private CompletableFuture<Void> truncate() {
    MessageId before = persistedPosition.next();
    before = MessageId.min(before, flusher.retentionPosition());
    before = MessageId.min(before, tail.retentionPosition());
    if (!before.isAfter(truncatedBefore)) {
      return CompletableFuture.completedFuture(null);
    }
    MessageId unneeded = before;
    return retainedForSecondaries()
        .thenComposeAsync(retained -> truncate(MessageId.min(unneeded, retained.from())), loop);
  }

  private CompletableFuture<Void> truncate(MessageId before) {
    return !closed && before.isAfter(truncatedBefore)
        ? log.truncate(before)
            .thenRunAsync(() -> truncatedBefore = before, loop)
            .whenComplete((_, failure) -> {
              if (failure != null && !closed) {
                onFailure(failure);
              }
            })
        : CompletableFuture.completedFuture(null);
  }

  /// Fails if the coordinator does not permit deletions, or does not respond.
  private CompletableFuture<WalRetention.Retained> retainedForSecondaries() {
    CompletableFuture<WalRetention.Retained> retained =
        retention.retained(
            CallContext.background("truncate " + log.pchannel()),
            new WalRetention.FindRetained(log.pchannel()));
    return timeouts.withTimeout(
        RETENTION_TIMEOUT, retained, () -> DbException.of(ErrorCode.DEADLINE_EXCEEDED));
  }

  /// Stops the timer and attempts a final checkpoint, after which the future completes. Truncation
  /// is left to the next owner, which is waiting.
  CompletableFuture<Void> close() {
    closed = true;
    timer.cancel();
    CompletableFuture<Void> last = new CompletableFuture<>();
    loop.execute(() ->
        Futures.onComplete(
            persisting.thenComposeAsync(_ -> logFailure(persistState()), loop),
            (_, _) -> last.complete(null)));
    return last.thenRun(loop::close);
  }
}
