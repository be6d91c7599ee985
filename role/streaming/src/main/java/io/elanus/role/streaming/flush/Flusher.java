package io.elanus.role.streaming.flush;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.FaultHandler;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Duty;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Tasks;
import io.elanus.base.time.Clock;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.engine.log.WalErrors;
import io.elanus.engine.log.WalLog;
import io.elanus.role.streaming.memory.WalMemory;
import io.elanus.role.streaming.recovery.FlushPoint;
import io.elanus.role.streaming.recovery.ReplayHorizon;
import io.elanus.role.streaming.shard.ChannelState;
import io.elanus.role.streaming.shard.ShardState;
import io.elanus.role.streaming.tail.ChannelTail;
import io.elanus.role.streaming.tail.TailCursor;
import io.elanus.role.streaming.tail.UnitListener;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.BroadcastService;
import io.elanus.wire.service.BroadcastService.AckCopy;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DataCoordService.FindChannelRecovery;
import io.micrometer.core.instrument.Meter;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Consumes the WAL of one PChannel and flushes its rows and deletes to the object store.
///
/// Messages are processed in order. One that triggers a flush (a seal, a ManualFlush, or a full
/// delete buffer) suspends consumption until the [SegmentUploader] is done. While the object store
/// fails, the flusher therefore stalls and the data stays in the WAL.
///
/// After a crash, consumption resumes at the lowest flush point that the [FlushCheckpointer] saved.
/// For each VChannel it skips the messages before that channel's point, as well as the segments and
/// deletes that are already flushed.
///
/// The flusher also acknowledges broadcasts that require a consumer's acknowledgment (rule B-13).
/// It does so once their effect is applied and checkpointed, and before it processes the next
/// message.
///
/// If a record is missing or corrupt, the channel is [damaged][#damage], and the flusher keeps
/// trying to read it. The writes and reads of other channels continue.
///
/// A *unit* ([WalUnit]) is a single message or a whole committed transaction.
///
/// Confined to its own event loop, which may block; the public methods are thread-safe.
public final class Flusher {
  private static final Logger LOG = LoggerFactory.getLogger(Flusher.class);
  private static final int MAILBOX_CAPACITY = 4096;

  /// Maximum number of segments that are flushed concurrently.
  private static final int MAX_PARALLEL_UPLOADS = 4;

  /// A channel with more unflushed shards than this delays its replay by [#REPLAY_DELAY]. No read
  /// depends on the replay, which would take the processors from the start of the server.
  private static final int MAX_SHARDS_WITHOUT_DELAY = 64;

  private static final Duration REPLAY_DELAY = Duration.ofSeconds(2);
  private static final Duration DAMAGE_RETRY_DELAY = Duration.ofSeconds(5);

  private final FlushConfig config;
  private final WalLog log;
  private final ChannelTail tail;
  private final ReplayHorizon horizon;

  private final DataCoordService dataCoord;

  private final BroadcastService broadcasts;
  private final FaultHandler faults;
  private final WalMemory memory;
  private final FlushMetrics metrics;
  private final Clock clock;
  private final Timers timers;
  private final Loop loop;

  private final String name;
  private final FlushRetrier retry;
  private final SegmentUploader uploader;
  private final FlushCheckpointer checkpointer;
  private final ReplayLimiter limiter;

  private volatile HybridTs processedTick = HybridTs.ZERO;

  /// Like `processedTick`, but zero while a flush or a checkpoint is in progress.
  private volatile HybridTs idleTick = HybridTs.ZERO;

  private volatile @Nullable DbException damage;

  // The remaining fields are confined to the loop.
  private final TreeMap<VChannel, ShardFlushState> shards = new TreeMap<>();

  /// The VChannels that existed at `recoveredEnd`, the end of the log when the channel was opened,
  /// and the positions at which they were created. A resync creates a VChannel for a second time.
  private final TreeMap<VChannel, MessageId> recoveredShards = new TreeMap<>();

  /// The recovered shards that have messages after their flush points, until the flusher starts.
  private final List<VChannel> replayed = new ArrayList<>();

  private final boolean isReplayDelayed;
  private final MessageId recoveredEnd;

  private final ArrayDeque<PendingMessage> pending = new ArrayDeque<>();

  private @Nullable TailCursor cursor;
  private Timers.Cancellable timer = () -> {};
  private List<Meter> gauges = List.of();
  private Runnable onHorizonAdvanced = () -> {};

  /// With `pendingNext`, the time tick and position that are reached once `pending` is processed.
  private HybridTs pendingTick = HybridTs.ZERO;

  private MessageId pendingNext = MessageId.NONE;

  private long cachedBytes;
  private boolean suspended;
  private boolean timerDue;
  private boolean stopped;

  /// A message awaiting processing; `last` marks the final message of its unit.
  private record PendingMessage(WalMessage message, MessageId id, WalUnit unit, boolean last) {}

  /// Creates a flusher that resumes from the persisted flush points.
  ///
  /// @param recovered the channel state at the end of the log
  /// @param points the flush points by VChannel; a VChannel without one is consumed from its
  ///   creation
  public Flusher(FlusherDeps deps, ChannelState recovered, SortedMap<VChannel, FlushPoint> points) {
    FlusherDeps.Services services = deps.services();
    this.config = deps.config();
    this.log = deps.channel().log();
    this.tail = deps.channel().tail();
    this.horizon = deps.channel().horizon();
    this.dataCoord = services.coordinator().dataCoord();
    this.broadcasts = services.coordinator().broadcasts();
    this.faults = services.faults();
    this.memory = services.memory().wal();
    this.metrics = services.memory().metrics();
    this.clock = services.threads().clock();
    this.timers = services.threads().timers();
    this.name = "streaming/flusher/" + pchannel();
    this.loop = services.threads().blockingLoop(name, MAILBOX_CAPACITY);
    this.retry =
        new FlushRetrier(name, loop, services.threads(), services.rng().split(name), metrics);
    this.uploader = new SegmentUploader(services, retry, tail);
    this.limiter = new ReplayLimiter(horizon, shards.values(), config.sealSizeMb() << 20);
    MessageId from = recovered.position().next();
    for (ShardState shard : recovered.shards()) {
      FlushPoint point = points.get(shard.vchannel());
      if (point != null && shard.createdAt().isAfter(point.position())) {
        point = null; // It belongs to the collection that a resync replaced.
      }
      MessageId start = point == null ? shard.createdAt() : point.position();
      from = MessageId.min(from, start);
      recoveredShards.put(shard.vchannel(), shard.createdAt());
      if (point != null) {
        shards.put(
            shard.vchannel(), ShardFlushState.recovered(point, recovered.position(), memory));
        if (!start.isAfter(shard.lastMessage())) {
          replayed.add(shard.vchannel());
        }
      }
    }
    for (MessageId copy : recovered.unacknowledgedCopies()) {
      from = MessageId.min(from, isInLog(copy) ? copy : from);
    }
    this.isReplayDelayed =
        recovered.shards().stream().filter(shard -> !shard.growing().isEmpty()).count()
            > MAX_SHARDS_WITHOUT_DELAY;
    this.recoveredEnd = recovered.position();
    HybridTs tick = from.isAfter(recoveredEnd) ? recovered.lastTick() : HybridTs.ZERO;
    this.checkpointer =
        new FlushCheckpointer(dataCoord, deps.channel().store(), retry, shards, from, tick);
    for (VChannel vchannel : points.keySet()) {
      if (recovered.shard(vchannel) == null) {
        checkpointer.markDropped(vchannel);
      }
    }
  }

  private PChannel pchannel() {
    return log.pchannel();
  }

  /// Returns whether a broadcast copy is still in the log. A truncated copy has been acknowledged.
  private boolean isInLog(MessageId copy) {
    return !log.firstId().isNone() && !log.firstId().isAfter(copy);
  }

  /// Fetches the flushed segments from the coordinator, then starts consuming. Does not block.
  ///
  /// @param horizonListener called when the flusher has advanced the [ReplayHorizon]; must not
  ///   block
  public void start(Runnable horizonListener) {
    loop.execute(() -> {
      onHorizonAdvanced = horizonListener;
      gauges =
          metrics.registerGauges(
              pchannel(),
              () -> checkpointer.consumedTick().physicalMs(),
              this::backlogObjects,
              this::backlogBytes);
      if (isReplayDelayed) {
        timer = timers.after(REPLAY_DELAY, loop, this::prepareReplay);
      } else {
        prepareReplay();
      }
    });
  }

  private void prepareReplay() {
    CompletableFuture<?>[] fetches =
        replayed.stream()
            .map(shards::get)
            .filter(Objects::nonNull)
            .map(this::fetchFlushedSegments)
            .toArray(CompletableFuture[]::new);
    replayed.clear();
    continueAfter(CompletableFuture.allOf(fetches), this::subscribe);
  }

  private CompletableFuture<?> fetchFlushedSegments(ShardFlushState shard) {
    return retry
        .callCoordinator(
            "fetching the flushed segments of " + shard.vchannel(),
            FlushRetrier::isCollectionMissing,
            context ->
                dataCoord.channelRecovery(context, new FindChannelRecovery(shard.vchannel())))
        .thenAccept(recovery ->
            shard.markFlushed(recovery.segments().stream().map(SegmentMeta::id).toList()))
        .exceptionally(e -> {
          // The collection is dropped or not yet in the catalog, so it has no flushed segments.
          return null;
        });
  }

  private void subscribe() {
    if (!stopped) {
      timer = timers.every(config.checkpointInterval(), loop, this::onTimer);
      openCursor();
    }
  }

  private void openCursor() {
    if (!stopped) {
      TailCursor opened =
          tail.openCursor(
              /* filter= */ null, checkpointer.nextPosition(), loop, new TailListener());
      cursor = opened;
      opened.wake();
    }
  }

  /// Returns why the unflushed part of the log cannot be read, or null if it can.
  public @Nullable DbException damage() {
    return damage;
  }

  /// Returns the number of objects that a replay would download; see [WalLog#downloadsFrom].
  public long backlogObjects() {
    return log.downloadsFrom(retentionPosition());
  }

  /// Returns the bytes that a replay would read. After a takeover, they are too few until the
  /// flusher has finished its own replay.
  public long backlogBytes() {
    return horizon.sizes().bytesFrom(retentionPosition());
  }

  /// Runs a periodic round without waiting for its timer.
  public void runRound() {
    Tasks.tryExecute(
        loop,
        () -> {
          if (cursor != null) {
            onTimer();
          }
        });
  }

  /// Returns the first log position that the flusher would need after a crash.
  public MessageId retentionPosition() {
    return checkpointer.retentionPosition();
  }

  /// Returns a time tick such that the coordinator knows every segment that was sealed up to it.
  public HybridTs processedTick() {
    return processedTick;
  }

  public Duty duty() {
    return retry.duty();
  }

  /// Returns whether a replay, a flush or a checkpoint is running or due.
  public boolean isBusy() {
    return tail.dueTick().isAfter(idleTick);
  }

  /// Stops consuming and discards unflushed data, which the next owner replays from the log. The
  /// future completes when the loop has stopped.
  public CompletableFuture<Void> close() {
    CompletableFuture<Void> done = new CompletableFuture<>();
    loop.execute(() -> {
      stop();
      done.complete(null);
    });
    return done.thenRun(loop::close);
  }

  private void stop() {
    stopped = true;
    retry.stop();
    timer.cancel();
    if (cursor != null) {
      cursor.cancel();
    }
    metrics.removeGauges(gauges);
    gauges = List.of();
    shards.values().forEach(ShardFlushState::discard);
    shards.clear();
    pending.clear();
    uncachePending();
  }

  private void uncachePending() {
    memory.uncache(cachedBytes);
    cachedBytes = 0;
  }

  /// Queues delivered messages and pauses the cursor until they have been processed.
  private final class TailListener implements UnitListener {
    @Override
    public void onUnits(List<WalUnit> units, HybridTs tick, MessageId position) {
      for (WalUnit unit : units) {
        int count = unit.messages().size();
        for (int i = 0; i < count; i++) {
          pending.add(
              new PendingMessage(unit.messages().get(i), unit.ids().get(i), unit, i == count - 1));
        }
      }
      if (damage != null && position.isAfter(checkpointer.nextPosition())) {
        damage = null;
        LOG.atInfo().addKeyValue("pchannel", pchannel()).log("the WAL is readable again");
      }
      pendingTick = tick;
      pendingNext = position;
      if (cursor != null) {
        cursor.pause();
      }
      processPending();
    }

    @Override
    public void onClosed(Throwable reason) {
      if (!stopped && !tail.isClosed()) {
        // Unflushed data is unreadable, unless a later owner has flushed it and truncated the log.
        continueAfter(checkpointer.checkOwnership(), () -> onUnreadable(reason));
      }
    }
  }

  private void onUnreadable(Throwable reason) {
    // Since this node still owns the channel, only Kafka's retention or an operator can have
    // truncated it.
    DbException error =
        reason.getCause() instanceof DbException cause
                && cause.code() == ErrorCode.IO_KEY_NOT_FOUND
                && Futures.errorOf(reason).code() == ErrorCode.CHANNEL_NOT_AVAILABLE
            ? WalErrors.asDamage(cause)
            : Futures.errorOf(reason);
    if (error.code() != ErrorCode.DATA_INTEGRITY) {
      faults.onFault(name, reason);
      return;
    }
    if (damage == null) {
      LOG.atError()
          .addKeyValue("pchannel", pchannel())
          .log("the WAL is damaged, so the channel rejects writes: {}", error.getMessage());
    }
    damage = error;
    metrics.recordRetry();
    timers.after(DAMAGE_RETRY_DELAY, loop.unlessClosed(), this::openCursor);
  }

  /// Processes messages until one has to wait. Once none is left, runs a due periodic flush or
  /// checkpoint, and then resumes the cursor.
  private void processPending() {
    while (!suspended && !stopped) {
      PendingMessage item = pending.poll();
      if (item == null) {
        break;
      }
      if (item.last()) {
        // Advance first, so that a flush point saved for this message includes it.
        markConsumed(item.unit());
      }
      CompletableFuture<?> work = process(item);
      // Suspending for finished work would resume recursively and overflow the stack on a backlog.
      if (work != null && (!work.isDone() || work.isCompletedExceptionally())) {
        suspendUntil(
            item.message().body() instanceof Message.Flush ? withConsecutiveFlushes(work) : work);
      }
    }
    if (suspended || stopped) {
      return;
    }
    checkpointer.advanceTo(pendingNext, pendingTick);
    processedTick = HybridTs.max(processedTick, pendingTick);
    if (limiter.advanceHorizon(retentionPosition(), checkpointer.nextPosition())) {
      onHorizonAdvanced.run();
      timerDue = true;
    }
    if (timerDue) {
      timerDue = false;
      suspendUntil(runPeriodicFlush());
      return;
    }
    if (checkpointer.hasDue()) {
      suspendUntil(checkpointer.saveDue());
      return;
    }
    idleTick = processedTick;
    if (cursor != null) {
      cursor.resume();
    }
  }

  private void markConsumed(WalUnit unit) {
    checkpointer.markConsumed(unit);
    horizon.sizes().onRead(unit);
  }

  /// Starts the Flush messages that directly follow, so that their segments upload in parallel.
  private CompletableFuture<?> withConsecutiveFlushes(CompletableFuture<?> first) {
    List<CompletableFuture<?>> all = new ArrayList<>(List.of(first));
    for (PendingMessage item = pending.peek();
        item != null
            && item.message().body() instanceof Message.Flush
            && all.size() < MAX_PARALLEL_UPLOADS;
        item = pending.peek()) {
      pending.poll();
      markConsumed(item.unit());
      CompletableFuture<?> work = process(item);
      if (work != null) {
        all.add(work);
      }
    }
    return Futures.allOf(all);
  }

  /// Keeps the pending messages during a wait only if there is memory for them; otherwise they are
  /// read again. Returns the bytes reserved.
  private long cachePending() {
    long bytes = pending.stream().mapToLong(item -> item.message().heapBytes()).sum();
    if (memory.tryCache(bytes)) {
      return bytes;
    }
    for (PendingMessage item : pending) {
      MessageId from = item.unit().first();
      boolean canBeLarge =
          item.message().body() instanceof Message.Insert
              || item.message().body() instanceof Message.Delete
              || item.message().body() instanceof Message.Broadcast;
      if (canBeLarge && cursor != null && item.id().equals(item.unit().ids().getFirst())) {
        cursor.rewind(from);
        pendingNext = from;
        pendingTick = HybridTs.ZERO;
        pending.removeIf(later -> !from.isAfter(later.id()));
        break;
      }
    }
    return 0;
  }

  private void suspendUntil(CompletableFuture<?> work) {
    suspended = true;
    limiter.onFlush();
    idleTick = HybridTs.ZERO;
    cachedBytes = cachePending();
    continueAfter(
        work.whenComplete((_, _) -> {
          suspended = false;
          uncachePending();
        }),
        this::processPending);
  }

  /// Runs `next` once `work` succeeds, and stops the flusher if either fails.
  private void continueAfter(CompletableFuture<?> work, Runnable next) {
    Futures.onComplete(
        work.thenRun(next),
        (_, failure) -> {
          if (failure != null && !stopped) {
            onFailure(failure);
          }
        });
  }

  private void onFailure(Throwable failure) {
    Throwable cause = failure.getCause() == null ? failure : failure.getCause();
    if (cause instanceof DbException e && e.code() == ErrorCode.CHANNEL_NOT_AVAILABLE) {
      LOG.atWarn().addKeyValue("pchannel", pchannel()).log("flusher stopped: {}", e.getMessage());
    } else {
      faults.onFault(name, failure);
    }
    stop();
  }

  private void onTimer() {
    timerDue = true;
    if (cursor != null) {
      cursor.wake(); // The tail does not wake this cursor for small amounts of DML.
    }
    if (!suspended && pending.isEmpty()) {
      processPending();
    }
  }

  /// Flushes delete buffers that exceed their maximum age, are idle or are before the horizon, and
  /// saves the flush points that advanced.
  private CompletableFuture<?> runPeriodicFlush() {
    CompletableFuture<?> chain = CompletableFuture.completedFuture(null);
    MessageId firstNotDue = horizon.position();
    for (ShardFlushState shard : List.copyOf(shards.values())) {
      if (isStale(shard.deltas(), firstNotDue)) {
        chain = chain.thenCompose(_ -> uploader.flushDeltas(shard));
      }
    }
    return chain.thenCompose(_ -> checkpointer.saveRound(firstNotDue));
  }

  private boolean isStale(DeltaBuffer deltas, MessageId firstNotDue) {
    if (deltas.isEmpty()) {
      return false;
    }
    long nowMs = HybridTs.max(processedTick, pendingTick).atMs(clock.wallMs()).monotonicMs();
    return firstNotDue.isAfter(deltas.firstPosition())
        || nowMs - deltas.firstTick().monotonicMs() >= config.deltaMaxAge().toMillis()
        || (!config.idleTimeout().isZero()
            && nowMs - deltas.lastTick().monotonicMs() >= config.idleTimeout().toMillis());
  }

  /// Applies a message and acknowledges it if required. Returns the work to wait for, or null if
  /// there is none.
  private @Nullable CompletableFuture<?> process(PendingMessage item) {
    if (!item.message().header().requiresConsumerAck()) {
      return apply(item);
    }
    // If the node crashes before the acknowledgment, the next owner must find this message.
    checkpointer.pin(item.id());
    CompletableFuture<?> work = apply(item);
    return work == null ? acknowledge(item) : work.thenCompose(_ -> acknowledge(item));
  }

  private CompletableFuture<?> acknowledge(PendingMessage item) {
    return retry
        .callCoordinator(
            "acknowledging a " + item.message().type() + " on " + item.message().vchannel(),
            _ -> false,
            context -> broadcasts.ack(context, new AckCopy(item.message(), item.id())))
        .thenRun(checkpointer::unpin);
  }

  /// Applies a message unless it is already flushed or its shard is dropped. Returns the work to
  /// wait for, or null.
  private @Nullable CompletableFuture<?> apply(PendingMessage item) {
    WalMessage message = item.message();
    VChannel vchannel = message.vchannel();
    if (message.body() instanceof Message.FlushesAll) {
      return flushAllDeltas();
    }
    if (vchannel.isControlChannel()) {
      return null;
    }
    if (message.body() instanceof Message.DropCollection drop && !drop.retains()) {
      // Even if the shard is gone: a resync may create it again, and must not find it cancelled.
      tail.clearDropped(vchannel);
    }
    ShardFlushState shard = shards.get(vchannel);
    if (message.body() instanceof Message.CreateCollection create) {
      boolean droppedLater =
          !item.id().isAfter(recoveredEnd) && !item.id().equals(recoveredShards.get(vchannel));
      if (shard != null || droppedLater) {
        return null;
      }
      shards.put(
          vchannel, ShardFlushState.created(vchannel, item.id(), create.collection(), memory));
      return null;
    }
    if (shard == null || shard.start().isAfter(item.unit().first())) {
      return null;
    }
    return applyToShard(shard, item);
  }

  /// Handles FlushAll. The segments were already sealed by preceding Flush messages.
  private CompletableFuture<?> flushAllDeltas() {
    shards.keySet().forEach(checkpointer::markDue);
    return Futures.allOf(shards.values(), uploader::flushDeltas);
  }

  private @Nullable CompletableFuture<?> applyToShard(ShardFlushState shard, PendingMessage item) {
    WalUnit unit = item.unit();
    switch (item.message().body()) {
      case Message.Insert insert -> {
        CompletableFuture<?> buffered =
            buffer(shard, insert, item.message().header().rowTs(), unit);
        return buffered.isDone() ? flushDeltasIfFull(shard, item) : buffered;
      }
      case Message.Delete delete -> {
        shard.delete(delete, unit.tick(), unit.first());
        return flushDeltasIfFull(shard, item);
      }
      case Message.Flush flush -> {
        // A replacing insert deletes its keys, which would hold the checkpoint before its segment.
        CompletableFuture<?> flushed = flushSegment(shard, flush.segmentId());
        return flushed == null ? null : flushed.thenCompose(_ -> uploader.flushDeltas(shard));
      }
      case Message.ManualFlush _ -> {
        checkpointer.markDue(shard.vchannel());
        return uploader.flushDeltas(shard);
      }
      case Message.AlterCollection alter -> shard.alter(item.id(), alter.after());
      case Message.DropPartition drop -> shard.dropPartition(drop.partitionId());
      case Message.TruncateCollection _ -> {
        shard.truncate(unit.tick());
        return checkpointer.save(List.of(shard));
      }
      case Message.DropCollection drop when drop.retains() -> {
        return uploader.flushDeltas(shard);
      }
      case Message.DropCollection _ -> {
        shard.discard();
        shards.remove(shard.vchannel());
        checkpointer.markDropped(shard.vchannel());
        checkpointer.markDue(shard.vchannel());
      }
      default -> {}
    }
    return null;
  }

  /// Flushes only at the end of a unit: its deletes share one tick, and recovery identifies flushed
  /// deletes by tick.
  private @Nullable CompletableFuture<?> flushDeltasIfFull(
      ShardFlushState shard, PendingMessage item) {
    boolean full =
        shard.deltas().entries() >= config.deltaMaxRows()
            || shard.deltas().bytes() >= config.deltaMaxBytes();
    if (!item.last()) {
      return null;
    }
    return full ? uploader.flushDeltas(shard) : flushDeltasUnderMemoryPressure();
  }

  /// Flushes the largest delete buffer if the node's buffered deletes exceed their limit and this
  /// channel holds more than a sixteenth of that limit.
  private @Nullable CompletableFuture<?> flushDeltasUnderMemoryPressure() {
    ToLongFunction<ShardFlushState> size = shard -> shard.deltas().bytes();
    if (memory.deletes().bytes() <= memory.maxDeleteBytes()
        || shards.values().stream().mapToLong(size).sum() <= memory.maxDeleteBytes() / 16) {
      return null;
    }
    return uploader.flushDeltas(Collections.max(shards.values(), Comparator.comparingLong(size)));
  }

  /// Buffers an insert. Completes immediately unless both memory and the spill disk are full.
  private CompletableFuture<?> buffer(
      ShardFlushState shard, Message.Insert insert, HybridTs rowTs, WalUnit unit) {
    return uploader.ignoreIfDropped(
        shard,
        retry.call(
            "buffering rows",
            _ -> tail.isDropped(shard.vchannel()),
            () -> {
              shard.insert(insert, rowTs, unit);
              return CompletableFuture.completedFuture(true);
            }));
  }

  private @Nullable CompletableFuture<?> flushSegment(ShardFlushState shard, SegmentId id) {
    SegmentBuffer buffer = shard.buffer(id);
    if (buffer == null) {
      return null; // The segment is already flushed or is empty.
    }
    return uploader
        .flushSegment(shard, buffer)
        .thenRun(() -> checkpointer.markDue(shard.vchannel()));
  }
}
