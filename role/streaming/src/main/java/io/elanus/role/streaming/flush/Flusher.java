package io.elanus.role.streaming.flush;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.FaultHandler;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.engine.log.WalLog;
import io.elanus.role.streaming.memory.WalMemory;
import io.elanus.role.streaming.recovery.FlushPoint;
import io.elanus.role.streaming.recovery.RecoveryStore;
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
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import io.elanus.wire.service.DataCoordService.FindChannelRecovery;
import io.elanus.wire.service.TsoService;
import io.elanus.wire.service.TsoService.AllocId;
import io.micrometer.core.instrument.Meter;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Moves one PChannel's rows and deletes to the object store. It takes the confirmed units one
/// after another; a unit that makes it store something (a sealed segment, a ManualFlush, too many
/// deletes) is finished before the next is looked at, so a failing store stops it and the data
/// stays in the WAL.
///
/// After a crash it starts at the smallest flush point and skips, per VChannel, what lies before
/// that VChannel's point, segments that are stored already and deletes up to the stored tick.
///
/// It is the consumer that acknowledges copies of broadcasts (rule B-13): once what they ask for is
/// done and a restart begins behind them, and before it goes on.
///
/// Owned by: its loop, which may block; `needed` may be called from anywhere.
public final class Flusher {
  private static final Logger LOG = LoggerFactory.getLogger(Flusher.class);
  private static final int MAILBOX_CAPACITY = 4096;

  /// Segments stored at a time.
  private static final int MAX_PARALLEL_UPLOADS = 4;

  private final FlushConfig config;
  private final WalLog log;
  private final ChannelTail tail;
  private final RecoveryStore store;
  private final DataCoordService dataCoord;
  private final TsoService tso;
  private final BroadcastService broadcasts;
  private final FaultHandler faults;
  private final WalMemory memory;
  private final FlushMetrics metrics;
  private final Clock clock;
  private final Timers timers;
  private final Loop loop;
  private final Executor writers;
  private final String name;
  private final FlushRetrier retry;
  private final FlushFileWriter files;
  private volatile MessageId retentionPosition = MessageId.NONE;
  private volatile HybridTs consumedTick;

  // Everything below is touched on the loop only.
  private final TreeMap<VChannel, ShardFlushState> shards = new TreeMap<>();
  private final TreeSet<VChannel> recoveredShards = new TreeSet<>();
  private final MessageId recoveredEnd;
  private final List<VChannel> dropped = new ArrayList<>();
  private final ArrayDeque<PendingMessage> pending = new ArrayDeque<>();

  /// VChannels whose flush point should be saved when what is pending has been taken.
  private final TreeSet<VChannel> due = new TreeSet<>();

  private @Nullable TailCursor cursor;
  private Timers.Cancellable timer = () -> {};
  private @Nullable Meter gauge;
  private MessageId next;
  private HybridTs pendingTick = HybridTs.ZERO;
  private MessageId pendingNext = MessageId.NONE;

  /// The copy of a broadcast whose acknowledgement is not answered: the log has to keep it.
  private @Nullable MessageId acknowledging;

  private long cachedBytes;
  private boolean suspended;
  private boolean timerDue;
  private boolean stopped;

  /// A message, the unit that it is part of, and whether the unit ends with it.
  private record PendingMessage(WalMessage message, MessageId id, WalUnit unit, boolean last) {}

  /// Starts at what was stored: `points` by VChannel; VChannels of `recovered` without one are read
  /// from their creation on.
  public Flusher(FlusherDeps deps, ChannelState recovered, SortedMap<VChannel, FlushPoint> points) {
    FlusherDeps.Services services = deps.services();
    this.config = deps.config();
    this.log = deps.channel().log();
    this.tail = deps.channel().tail();
    this.store = deps.channel().store();
    this.dataCoord = services.coordinator().dataCoord();
    this.tso = services.coordinator().tso();
    this.broadcasts = services.coordinator().broadcasts();
    this.faults = services.faults();
    this.memory = services.memory().wal();
    this.metrics = services.memory().metrics();
    this.clock = services.threads().clock();
    this.timers = services.threads().timers();
    this.name = "streaming/flusher/" + pchannel();
    this.loop = services.threads().blockingLoop(name, MAILBOX_CAPACITY);
    this.writers = services.writers();
    this.retry =
        new FlushRetrier(
            name, loop, timers, services.rng().split(name), config.retryMax(), metrics);
    this.files = new FlushFileWriter(services.objects(), memory.budget());
    MessageId from = recovered.position().next();
    for (ShardState shard : recovered.shards()) {
      FlushPoint point = points.get(shard.vchannel());
      MessageId start = point == null ? shard.createdAt() : point.position();
      from = min(from, start);
      recoveredShards.add(shard.vchannel());
      if (point != null) {
        shards.put(shard.vchannel(), ShardFlushState.recovered(point, memory));
      }
    }
    for (VChannel vchannel : points.keySet()) {
      if (recovered.shard(vchannel) == null) {
        dropped.add(vchannel);
      }
    }
    for (MessageId copy : recovered.unacknowledgedCopies()) {
      from = min(from, isInLog(copy) ? copy : from);
    }
    this.recoveredEnd = recovered.position();
    this.next = from;
    this.retentionPosition = from;
    this.consumedTick = from.isAfter(recovered.position()) ? recovered.lastTick() : HybridTs.ZERO;
  }

  private PChannel pchannel() {
    return log.pchannel();
  }

  /// A copy stays in the log until it was acknowledged.
  private boolean isInLog(MessageId copy) {
    return !log.firstId().isNone() && !log.firstId().isAfter(copy);
  }

  /// Begins to read, as soon as the coordinator has said what is stored.
  public void start() {
    loop.execute(() -> {
      gauge = metrics.registerGauge(pchannel(), () -> consumedTick.physicalMs());
      List<CompletableFuture<?>> fetches = new ArrayList<>();
      for (ShardFlushState shard : shards.values()) {
        if (shard.start().compareTo(tail.end()) <= 0) {
          fetches.add(fetchFlushedSegments(shard));
        }
      }
      CompletableFuture.allOf(fetches.toArray(CompletableFuture[]::new))
          .thenRun(() -> onLoop(this::subscribe));
    });
  }

  private CompletableFuture<?> fetchFlushedSegments(ShardFlushState shard) {
    return retry
        .call(
            "asking what of " + shard.vchannel() + " is stored",
            FlushRetrier::isCollectionMissing,
            () -> dataCoord.channelRecovery(context(), new FindChannelRecovery(shard.vchannel())))
        .thenAccept(recovery ->
            shard.markFlushed(recovery.segments().stream().map(SegmentMeta::id).toList()))
        .exceptionally(e -> {
          // Gone, or not in the catalog yet: nothing of it is stored.
          return null;
        });
  }

  private void subscribe() {
    if (stopped) {
      return;
    }
    TailCursor opened = tail.openCursor(null, next, loop, new TailListener());
    cursor = opened;
    timer = timers.every(config.checkpointInterval(), loop, this::onTimer);
    opened.wake();
  }

  /// The first position that is still needed after a crash.
  public MessageId retentionPosition() {
    return retentionPosition;
  }

  /// Stops; what is not stored is done again by the next owner. Completes when nothing runs any
  /// more.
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
    if (gauge != null) {
      metrics.removeGauge(gauge);
      gauge = null;
    }
    shards.values().forEach(ShardFlushState::discard);
    shards.clear();
    pending.clear();
    uncachePending();
  }

  private void uncachePending() {
    memory.uncache(cachedBytes);
    cachedBytes = 0;
  }

  /// Feeds the flusher; delivers nothing while units are pending.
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
        faults.onFault(name, reason); // What has to be stored can't be read.
      }
    }
  }

  private void processPending() {
    while (!suspended && !stopped) {
      PendingMessage item = pending.poll();
      if (item == null) {
        break;
      }
      if (item.last()) {
        // Before the message is taken: a point saved on its account includes it.
        next = item.unit().last().next();
        consumedTick = item.unit().tick();
      }
      CompletableFuture<?> work = process(item);
      if (work != null) {
        suspendUntil(
            item.message().body() instanceof Message.Flush ? withConsecutiveFlushes(work) : work);
      }
    }
    if (suspended || stopped) {
      return;
    }
    next = pendingNext.isAfter(next) ? pendingNext : next;
    consumedTick = HybridTs.max(consumedTick, pendingTick);
    refreshNeeded();
    if (timerDue) {
      timerDue = false;
      due.clear();
      suspendUntil(runPeriodicFlush());
      return;
    }
    if (!due.isEmpty()) {
      suspendUntil(saveDue());
      return;
    }
    if (cursor != null) {
      cursor.resume();
    }
  }

  /// Segments that are sealed one behind the other are stored side by side.
  private CompletableFuture<?> withConsecutiveFlushes(CompletableFuture<?> first) {
    List<CompletableFuture<?>> all = new ArrayList<>(List.of(first));
    for (PendingMessage item = pending.peek();
        item != null
            && item.message().body() instanceof Message.Flush
            && all.size() < MAX_PARALLEL_UPLOADS;
        item = pending.peek()) {
      pending.poll();
      next = item.unit().last().next();
      consumedTick = item.unit().tick();
      CompletableFuture<?> work = process(item);
      if (work != null) {
        all.add(work);
      }
    }
    return CompletableFuture.allOf(all.toArray(CompletableFuture[]::new));
  }

  /// Keeps the pending rows and deletes during a wait only if there is memory for them; otherwise
  /// they are read again. Returns the bytes reserved.
  private long cachePending() {
    long bytes = pending.stream().mapToLong(item -> item.message().heapBytes()).sum();
    if (memory.tryCache(bytes)) {
      return bytes;
    }
    for (PendingMessage item : pending) {
      MessageId from = item.unit().first();
      boolean isData =
          item.message().body() instanceof Message.Insert
              || item.message().body() instanceof Message.Delete;
      if (isData && cursor != null && item.id().equals(item.unit().ids().getFirst())) {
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
    cachedBytes = cachePending();
    work.whenComplete((_, failure) ->
        onLoop(() -> {
          suspended = false;
          uncachePending();
          if (failure == null) {
            processPending();
          } else if (!stopped) {
            onFailure(failure);
          }
        }));
  }

  private void onFailure(Throwable failure) {
    Throwable cause = failure.getCause() == null ? failure : failure.getCause();
    if (cause instanceof DbException e && e.code() == ErrorCode.CHANNEL_NOT_AVAILABLE) {
      LOG.atWarn().addKeyValue("pchannel", pchannel()).log("flusher stops: {}", e.getMessage());
    } else {
      faults.onFault(name, failure);
    }
    stop();
  }

  private void onTimer() {
    timerDue = true;
    if (cursor != null) {
      cursor.wake(); // The tail wakes it for a seal or a large amount only.
    }
    if (!suspended && pending.isEmpty()) {
      processPending();
    }
  }

  /// Old deletes are stored, checkpoints that moved are reported.
  private CompletableFuture<?> runPeriodicFlush() {
    CompletableFuture<?> chain = CompletableFuture.completedFuture(null);
    long oldestMs = clock.wallMs() - config.deltaMaxAge().toMillis();
    for (ShardFlushState shard : List.copyOf(shards.values())) {
      DeltaBuffer deltas = shard.deltas();
      if (!deltas.isEmpty() && deltas.firstTick().physicalMs() <= oldestMs) {
        chain = then(chain, () -> flushDeltas(shard));
      }
    }
    return then(chain, () -> savePoints(List.copyOf(shards.values())));
  }

  /// The points of shards that stored something, all at once.
  private CompletableFuture<?> saveDue() {
    List<ShardFlushState> moved = new ArrayList<>();
    for (VChannel vchannel : due) {
      ShardFlushState shard = shards.get(vchannel);
      if (shard != null) {
        moved.add(shard);
      }
    }
    due.clear();
    return savePoints(moved);
  }

  private interface Step {
    CompletableFuture<?> run();
  }

  private CompletableFuture<?> then(CompletableFuture<?> before, Step step) {
    return before.thenCompose(_ -> onLoopNow(step));
  }

  private CompletableFuture<?> onLoopNow(Step step) {
    if (loop.isCurrent()) {
      return step.run();
    }
    CompletableFuture<Object> result = new CompletableFuture<>();
    onLoop(() ->
        step.run()
            .whenComplete((value, failure) -> {
              if (failure != null) {
                result.completeExceptionally(failure);
              } else {
                result.complete(value);
              }
            }));
    return result;
  }

  private @Nullable CompletableFuture<?> process(PendingMessage item) {
    if (!item.message().header().requiresConsumerAck()) {
      return store(item);
    }
    acknowledging = item.id();
    CompletableFuture<?> work = store(item);
    return then(
        work == null ? CompletableFuture.completedFuture(null) : work,
        () ->
            retry
                .call(
                    "acknowledging a " + item.message().type() + " on " + item.message().vchannel(),
                    _ -> false,
                    () -> broadcasts.ack(context(), new AckCopy(item.message(), item.id())))
                .thenRun(() -> acknowledging = null));
  }

  private @Nullable CompletableFuture<?> store(PendingMessage item) {
    WalMessage message = item.message();
    VChannel vchannel = message.vchannel();
    if (message.body() instanceof Message.FlushAll) {
      return flushAllDeltas();
    }
    if (vchannel.isControlChannel()) {
      return null;
    }
    ShardFlushState shard = shards.get(vchannel);
    if (message.body() instanceof Message.CreateCollection create) {
      boolean droppedLater =
          !item.id().isAfter(recoveredEnd) && !recoveredShards.contains(vchannel);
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
    return store(shard, item);
  }

  /// The segments were sealed by messages before this one.
  private CompletableFuture<?> flushAllDeltas() {
    due.addAll(shards.keySet());
    return CompletableFuture.allOf(
        shards.values().stream().map(this::flushDeltas).toArray(CompletableFuture[]::new));
  }

  private @Nullable CompletableFuture<?> store(ShardFlushState shard, PendingMessage item) {
    WalUnit unit = item.unit();
    switch (item.message().body()) {
      case Message.Insert insert -> {
        CompletableFuture<?> buffered = buffer(shard, insert, unit);
        return buffered.isDone() ? flushDeltasIfFull(shard, item) : buffered;
      }
      case Message.Delete delete -> {
        shard.delete(delete, unit.tick(), unit.first());
        return flushDeltasIfFull(shard, item);
      }
      case Message.Flush flush -> {
        return flushSegment(shard, flush.segmentId());
      }
      case Message.ManualFlush _ -> {
        due.add(shard.vchannel());
        return flushDeltas(shard);
      }
      case Message.AlterCollection alter -> shard.alter(item.id(), alter.after());
      case Message.DropPartition drop -> shard.dropPartition(drop.partitionId());
      case Message.TruncateCollection _ -> {
        shard.truncate(unit.tick());
        return savePoints(List.of(shard));
      }
      case Message.DropCollection _ -> {
        shard.discard();
        tail.clearDropped(shard.vchannel());
        shards.remove(shard.vchannel());
        dropped.add(shard.vchannel());
        due.add(shard.vchannel());
      }
      default -> {}
    }
    return null;
  }

  /// Not within a unit: all its deletes have one tick, by which those that are stored are known.
  private @Nullable CompletableFuture<?> flushDeltasIfFull(
      ShardFlushState shard, PendingMessage item) {
    boolean full =
        shard.deltas().entries() >= config.deltaMaxRows()
            || shard.deltas().bytes() >= config.deltaMaxBytes();
    if (!item.last()) {
      return null;
    }
    return full ? flushDeltas(shard) : flushDeltasUnderMemoryPressure();
  }

  /// Flushes the largest delete buffer if the node holds too many deletes and this channel has a
  /// noticeable share of them.
  private @Nullable CompletableFuture<?> flushDeltasUnderMemoryPressure() {
    ToLongFunction<ShardFlushState> size = shard -> shard.deltas().bytes();
    if (memory.deletes().bytes() <= memory.maxDeleteBytes()
        || shards.values().stream().mapToLong(size).sum() <= memory.maxDeleteBytes() / 16) {
      return null;
    }
    return flushDeltas(Collections.max(shards.values(), Comparator.comparingLong(size)));
  }

  /// Completes at once, unless memory and disk are both full.
  private CompletableFuture<?> buffer(ShardFlushState shard, Message.Insert insert, WalUnit unit) {
    return ignoreIfDropped(
        shard,
        retry.call(
            "buffering rows",
            _ -> tail.isDropped(shard.vchannel()),
            () -> {
              shard.insert(insert, unit.tick(), unit.first());
              return CompletableFuture.completedFuture(true);
            }));
  }

  // ---- storing

  private @Nullable CompletableFuture<?> flushSegment(ShardFlushState shard, SegmentId id) {
    SegmentBuffer buffer = shard.buffer(id);
    if (buffer == null) {
      return null; // Stored before, or it never got a row.
    }
    return then(
        ignoreIfDropped(shard, store(shard, buffer, clock.nanoTime(), 0)),
        () -> {
          shard.release(buffer);
          due.add(shard.vchannel());
          return CompletableFuture.completedFuture(null);
        });
  }

  /// Stores and reports a segment. When that takes so long that the coordinator has removed its
  /// files as nobody's, it is written again, into a folder of its own: the removal may still go on.
  private CompletableFuture<?> store(
      ShardFlushState shard, SegmentBuffer buffer, long startedNanos, int lost) {
    return retry
        .call(
            "storing segment " + buffer.id(),
            _ -> tail.isDropped(shard.vchannel()),
            () ->
                memory
                    .flushes()
                    .run(buffer.writeBytes(), writers, () -> files.write(shard, buffer, lost)))
        .thenCompose(meta ->
            orAgain(
                retry
                    .call(
                        "reporting segment " + buffer.id(),
                        Flusher::isFinal,
                        () -> dataCoord.reportFlushed(context(), meta))
                    .thenAccept(_ -> flushed(meta, startedNanos)),
                () -> store(shard, buffer, startedNanos, lost + 1)));
  }

  private void flushed(SegmentMeta meta, long startedNanos) {
    metrics.recordSegmentFlush(meta.stats().rows(), meta.stats().sizeBytes());
    LOG.atInfo()
        .addKeyValue("vchannel", meta.location().vchannel())
        .addKeyValue("segment", meta.id())
        .addKeyValue("rows", meta.stats().rows())
        .addKeyValue("bytes", meta.stats().sizeBytes())
        .addKeyValue("ms", (clock.nanoTime() - startedNanos) / 1_000_000)
        .log("segment stored");
  }

  private CompletableFuture<?> flushDeltas(ShardFlushState shard) {
    DeltaBuffer deltas = shard.deltas();
    if (deltas.isEmpty()) {
      return CompletableFuture.completedFuture(null);
    }
    CompletableFuture<?> stored = CompletableFuture.completedFuture(null);
    for (DeltaBuffer part : deltas.split()) {
      stored = then(stored, () -> store(shard, part));
    }
    return then(
        ignoreIfDropped(shard, stored),
        () -> {
          metrics.recordDeltaFlush(deltas.entries());
          shard.markDeltasFlushed(deltas);
          return CompletableFuture.completedFuture(null);
        });
  }

  /// Stores and reports deletes, again when the coordinator has removed the file as nobody's.
  private CompletableFuture<?> store(ShardFlushState shard, DeltaBuffer deltas) {
    return retry
        .call("an id for a delta log", _ -> false, () -> tso.allocId(context(), new AllocId(1)))
        .thenCompose(range ->
            retry.call(
                "storing deletes of " + shard.vchannel(),
                _ -> tail.isDropped(shard.vchannel()),
                () ->
                    memory
                        .flushes()
                        .run(
                            deltas.writeBytes(),
                            writers,
                            () -> files.write(shard, deltas, range.first()))))
        .thenCompose(meta ->
            orAgain(
                retry.call(
                    "reporting deletes of " + shard.vchannel(),
                    Flusher::isFinal,
                    () -> dataCoord.reportDelta(context(), meta)),
                () -> store(shard, deltas)));
  }

  private static CompletableFuture<?> orAgain(CompletableFuture<?> report, Step again) {
    return report
        .<CompletableFuture<?>>handle((_, failure) ->
            failure != null
                    && Futures.unwrap(failure) instanceof DbException e
                    && e.code() == ErrorCode.IO_KEY_NOT_FOUND
                ? again.run()
                : report)
        .thenCompose(ended -> ended);
  }

  /// Reports and stores the flush points that moved; the log may be shortened up to them
  /// afterwards.
  private CompletableFuture<?> savePoints(List<ShardFlushState> of) {
    List<FlushPoint> moved = new ArrayList<>();
    List<CompletableFuture<Boolean>> reports = new ArrayList<>();
    for (ShardFlushState shard : of) {
      if (shard.start().isAfter(next)) {
        continue; // Nothing of it has been read yet.
      }
      FlushPoint point = shard.flushPoint(next, consumedTick);
      if (!shard.isSaved(point)) {
        moved.add(point);
        reports.add(report(point, shard.truncatedTo()));
      }
    }
    List<VChannel> gone = List.copyOf(dropped);
    return CompletableFuture.allOf(reports.toArray(CompletableFuture[]::new))
        .thenCompose(_ -> onLoopNow(() -> save(moved, reports, gone)));
  }

  /// True when the coordinator knows the point; false when it does not know the collection (yet).
  private CompletableFuture<Boolean> report(FlushPoint point, HybridTs truncatedTo) {
    return retry
        .call(
            "reporting the checkpoint of " + point.vchannel(),
            FlushRetrier::isCollectionMissing,
            () ->
                dataCoord.reportCheckpoint(
                    context(),
                    new ChannelCheckpoint(
                        point.vchannel(), point.position(), point.tick(), truncatedTo)))
        .handle((_, failure) -> failure == null);
  }

  private CompletableFuture<?> save(
      List<FlushPoint> moved, List<CompletableFuture<Boolean>> reports, List<VChannel> gone) {
    List<FlushPoint> known = new ArrayList<>();
    for (int i = 0; i < moved.size(); i++) {
      if (reports.get(i).join()) {
        known.add(moved.get(i));
      }
    }
    if (known.isEmpty() && gone.isEmpty()) {
      return CompletableFuture.completedFuture(null);
    }
    return then(
        retry.call(
            "saving flush points",
            e -> e.code() == ErrorCode.CHANNEL_NOT_AVAILABLE,
            () -> store.saveFlushPoints(known, gone)),
        () -> {
          for (FlushPoint point : known) {
            ShardFlushState shard = shards.get(point.vchannel());
            if (shard != null) {
              shard.markSaved(point);
            }
          }
          dropped.removeAll(gone);
          refreshNeeded();
          return CompletableFuture.completedFuture(null);
        });
  }

  private void refreshNeeded() {
    MessageId least = acknowledging == null ? next : acknowledging;
    for (ShardFlushState shard : shards.values()) {
      least = min(least, shard.savedPosition());
    }
    retentionPosition = least;
  }

  /// The same report would be refused again: the collection is gone, or the files are.
  private static boolean isFinal(DbException e) {
    return FlushRetrier.isCollectionMissing(e) || e.code() == ErrorCode.IO_KEY_NOT_FOUND;
  }

  private CompletableFuture<?> ignoreIfDropped(ShardFlushState shard, CompletableFuture<?> work) {
    return work.handle((value, failure) -> {
      Throwable cause = failure == null ? null : Futures.unwrap(failure);
      if (cause == null
          || (cause instanceof DbException e
              && (FlushRetrier.isCollectionMissing(e) || tail.isDropped(shard.vchannel())))) {
        return value;
      }
      throw new CompletionException(cause);
    });
  }

  private CallContext context() {
    return new CallContext(Deadline.after(clock, config.reportTimeout()), name);
  }

  private void onLoop(Runnable task) {
    if (loop.isCurrent()) {
      task.run();
    } else if (!stopped) {
      loop.execute(task);
    }
  }

  private static MessageId min(MessageId a, MessageId b) {
    return a.isAfter(b) ? b : a;
  }
}
