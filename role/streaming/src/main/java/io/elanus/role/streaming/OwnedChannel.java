package io.elanus.role.streaming;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Duty;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.role.streaming.flush.Flusher;
import io.elanus.role.streaming.flush.FlusherDeps;
import io.elanus.role.streaming.pchannel.PChannelSequencer;
import io.elanus.role.streaming.pchannel.SequencerDeps;
import io.elanus.role.streaming.recovery.IdempotencyWindow;
import io.elanus.role.streaming.recovery.LogReplay;
import io.elanus.role.streaming.recovery.RecoveryStore;
import io.elanus.role.streaming.recovery.RecoveryStore.Checkpoint;
import io.elanus.role.streaming.recovery.RepairedLog;
import io.elanus.role.streaming.recovery.ReplayHorizon;
import io.elanus.role.streaming.shard.ChannelState;
import io.elanus.role.streaming.tail.ChannelTail;
import io.elanus.role.streaming.tail.FollowerCursors;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The components of a PChannel that is open on this node. Opening claims ownership in the metadata
/// store, reads the checkpoint, opens the log, which fences the previous owner, and replays the
/// records after the checkpoint.
///
/// Thread-safe.
final class OwnedChannel {
  private static final Logger LOG = LoggerFactory.getLogger(OwnedChannel.class);

  /// A replay up to both of these sizes is about as fast as the flush that would avoid it, and that
  /// would create small segments.
  private static final long SMALL_REPLAY_BYTES = 16 << 20;

  private static final int SMALL_REPLAY_OBJECTS = 100;
  private static final Duration FLUSH_POLL_INTERVAL = Duration.ofMillis(100);

  private final Threads threads;
  private final WalLog log;
  private final ReplayHorizon horizon;
  private final ChannelTail tail;
  private final PChannelSequencer sequencer;
  private final Flusher flusher;
  private final IdempotencyWindow window;
  private final AppendAdmission admission;
  private final LogScanner scanner;
  private final FollowerCursors followers;
  private final RecoveryCheckpointer checkpointer;
  private final HybridTs lastTick;
  private final AtomicBoolean closing = new AtomicBoolean();
  private final CompletableFuture<Void> closed = new CompletableFuture<>();

  private OwnedChannel(ChannelDeps node, RecoveryStore store, WalLog log, Recovered recovered) {
    this.threads = node.threads();
    ChannelState state = recovered.state();
    this.horizon = new ReplayHorizon(log, state.position());
    this.log = log;
    this.window = recovered.window();
    this.lastTick = state.lastTick();
    MessageId end = state.position();
    this.tail =
        new ChannelTail(
            log, end, lastTick, threads, node.config().tail(), node.tailMetrics(), node.memory());
    state.shards().forEach(shard -> tail.recoverLastUnit(shard.vchannel(), shard.lastMessage()));
    this.flusher =
        new Flusher(
            new FlusherDeps(
                new FlusherDeps.Channel(log, tail, store, horizon),
                node.flushServices(),
                node.config().flush()),
            state,
            recovered.stored().flushPoints());
    this.sequencer =
        new PChannelSequencer(
            new SequencerDeps(
                new SequencerDeps.Channel(log, state, tail, window, horizon),
                node.sequencerServices(),
                node.config().sequencer()));
    this.admission =
        new AppendAdmission(
            node.memory(),
            node.deps().storage().objects().disk(),
            tail,
            sequencer,
            flusher,
            threads);
    this.scanner = new LogScanner(log, sequencer.watch(), node.memory().logReads(), threads);
    this.followers =
        new FollowerCursors(tail, threads, sequencer::ensurePeriodicTicks, sequencer::demandTick);
    MessageId storedPosition = recovered.stored().state().position();
    this.checkpointer =
        new RecoveryCheckpointer(
            new RecoveryCheckpointer.Deps(
                log,
                sequencer,
                tail,
                flusher,
                store,
                window,
                node.deps().coordinator().retention()),
            storedPosition,
            storedPosition.equals(end),
            threads.blockingLoop(
                "streaming/checkpoint/" + log.pchannel(), /* mailboxBound= */ 1024),
            threads,
            node.config().recovery());
  }

  /// The persisted checkpoint, and the state after replaying the log on top of it.
  private record Recovered(Checkpoint stored, ChannelState state, IdempotencyWindow window) {}

  static CompletableFuture<OwnedChannel> open(ChannelDeps node, PChannel pchannel, long term) {
    RecoveryStore store = new RecoveryStore(node.storage().meta(), pchannel, term);
    long startNanos = node.threads().clock().nanoTime();
    return store
        .claim()
        .thenCompose(stored ->
            node.storage()
                .wal()
                .open(pchannel, term, new WalOpenOptions(stored.state().position()))
                .thenApply(log -> RepairedLog.of(log, stored.gaps()))
                .thenCompose(log -> {
                  Executor executor = node.threads().blocking("streaming/open/" + pchannel);
                  Supplier<OwnedChannel> recovery =
                      () -> recover(node, store, stored, log, startNanos);
                  // After a handover there is nothing to replay, so no need to queue behind reads.
                  return log.lastId().isAfter(stored.state().position())
                      ? node.memory().logReads().run(LogReplay.BATCH_BYTES, executor, recovery)
                      : CompletableFuture.supplyAsync(recovery, executor);
                }));
  }

  private static OwnedChannel recover(
      ChannelDeps node, RecoveryStore store, Checkpoint stored, WalLog log, long startNanos) {
    IdempotencyWindow window =
        new IdempotencyWindow(
            node.config().idempotency(),
            node.threads().clock(),
            node.memory().receipts(),
            stored.receipts());
    try {
      ChannelState state = LogReplay.run(stored.state(), log, window::apply);
      OwnedChannel channel =
          new OwnedChannel(node, store, log, new Recovered(stored, state, window));
      channel.flusher.start(channel::onHorizonAdvanced);
      LOG.atInfo()
          .addKeyValue("pchannel", log.pchannel())
          .addKeyValue("term", log.term())
          .addKeyValue("from", stored.state().position())
          .addKeyValue("end", log.lastId())
          .addKeyValue("vchannels", state.shards().size())
          .addKeyValue("ms", (node.threads().clock().nanoTime() - startNanos) / 1_000_000)
          .log("PChannel open");
      return channel;
    } catch (RuntimeException e) {
      window.clear();
      log.close();
      throw e;
    }
  }

  /// A bulk load can write gigabytes between two runs of the timers.
  private void onHorizonAdvanced() {
    sequencer.sealDueSegments();
    checkpointer.runNow();
  }

  HybridTs lastTick() {
    return lastTick;
  }

  FollowerCursors followers() {
    return followers;
  }

  long term() {
    return log.term();
  }

  PChannelSequencer sequencer() {
    return sequencer;
  }

  boolean isFlushing() {
    return flusher.isBusy();
  }

  List<Duty> duties() {
    List<Duty> duties = new ArrayList<>(checkpointer.duties());
    duties.add(flusher.duty());
    duties.addAll(log.duties());
    return duties;
  }

  @Nullable DbException damage() {
    return flusher.damage();
  }

  /// Flushes what the channel has received so far, unless there is little to replay. The future
  /// completes when that is done, or at `deadline`, and tells whether the channel has flushed.
  CompletableFuture<Boolean> flushBacklog(Deadline deadline) {
    // The sequencer knows the growing segments even before the flusher has replayed them.
    return sequencer
        .replayBytes()
        .thenApply(bytes -> Math.max(bytes, flusher.backlogBytes()))
        .thenCompose(bytes ->
            bytes <= SMALL_REPLAY_BYTES && flusher.backlogObjects() <= SMALL_REPLAY_OBJECTS
                ? CompletableFuture.completedFuture(false)
                : flushBefore(tail.end().next(), deadline));
  }

  private CompletableFuture<Boolean> flushBefore(MessageId end, Deadline deadline) {
    horizon.advanceTo(end);
    return Scheduler.on(threads, Runnable::run)
        .poll(
            FLUSH_POLL_INTERVAL,
            () -> {
              sequencer.sealDueSegments();
              flusher.runRound();
              return !end.isAfter(flusher.retentionPosition());
            },
            () -> closing.get() || damage() != null || deadline.hasPassed(threads.clock()));
  }

  AppendAdmission admission() {
    return admission;
  }

  IdempotencyWindow window() {
    return window;
  }

  LogScanner scanner() {
    return scanner;
  }

  ChannelTail tail() {
    return tail;
  }

  /// Rejects new appends, completes those in flight, persists the state and closes the log.
  /// Idempotent.
  CompletableFuture<Void> close(String reason) {
    if (closing.compareAndSet(false, true)) {
      DbException error =
          DbException.withMessageSuffix(
              ErrorCode.CHANNEL_NOT_AVAILABLE, log.pchannel() + " was closed: " + reason);
      Futures.onComplete(
          sequencer
              .close(error)
              .thenCompose(_ -> checkpointer.close())
              .thenCompose(_ -> flusher.close()),
          (_, failure) -> {
            scanner.close();
            window.clear();
            log.close();
            sequencer.dispose();
            Futures.complete(closed, /* value= */ null, failure);
          });
    }
    return closed;
  }
}
