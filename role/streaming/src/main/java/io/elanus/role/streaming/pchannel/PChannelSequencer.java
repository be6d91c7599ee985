package io.elanus.role.streaming.pchannel;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.FaultHandler;
import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.engine.log.WalLog;
import io.elanus.role.streaming.shard.ChannelState;
import io.elanus.role.streaming.shard.SegmentAssigner;
import io.elanus.role.streaming.tail.ChannelTail;
import io.elanus.role.streaming.timetick.TickDemand;
import io.elanus.role.streaming.timetick.TickWatermark;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.message.WriteHeader;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.StreamingService.AppendReply;
import io.elanus.wire.service.StreamingService.AppendRequest;
import io.elanus.wire.service.TsoService;
import io.elanus.wire.service.TsoService.AllocTimestamp;
import io.elanus.wire.service.TsoService.ChannelTerm;
import io.elanus.wire.service.TsoService.TimestampRange;
import io.elanus.wire.service.TxnService;
import io.micrometer.core.instrument.Meter;
import java.util.ArrayDeque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// The single writer of one PChannel under one term.
///
/// Appends wait in a bounded queue. A pump takes what is there, asks the TSO for the ticks of one
/// batch (one grant at a time, so grants are used in order), stamps the appends against the working
/// state and gives the batch to the log. Several batches may be in flight, but none behind a batch
/// that changed more than rows; completions are confirmed in order: applied to the confirmed state,
/// published to the tail, answered. When a batch fails, nothing of it is in the log: its callers
/// get the error and the working state is made anew from the confirmed one once nothing is in
/// flight.
///
/// | state | appends | leaves by |
/// | --- | --- | --- |
/// | open | taken | close, a fenced log, a broken invariant |
/// | closed | refused with 503; what is in flight is still answered | – |
///
/// Owned by: its loop; public methods may be called from anywhere.
public final class PChannelSequencer {
  private static final int MAILBOX_CAPACITY = 1 << 16;

  /// Ticks asked for at once, save for a single append that needs more.
  private static final int MAX_GRANT = 1 << 14;

  /// What the TSO grants at most.
  private static final int MAX_TSO_COUNT = 1 << 18;

  private final SequencerConfig config;
  private final WalLog log;
  private final ChannelTail tail;
  private final TsoService tso;
  private final SegmentAssigner assigner;
  private final AutoSealer sealer;
  private final FaultHandler faults;
  private final SequencerMetrics metrics;
  private final Clock clock;
  private final Timers timers;
  private final Loop loop;
  private final String name;
  private final ChannelTerm owner;
  private final AppendQueue queue;
  private final TxnManager txns;
  private final AtomicBoolean pumpQueued = new AtomicBoolean();
  private final AtomicLong demanded = new AtomicLong();
  private final CompletableFuture<Throwable> closed = new CompletableFuture<>();
  private final CompletableFuture<Void> drained = new CompletableFuture<>();
  private volatile @Nullable Throwable closeReason;

  // Everything below is touched on the loop only.
  private final ChannelState confirmed;
  private ChannelState working;
  private final TickWatermark ticks;
  private final TickDemand demand = new TickDemand();
  private final WriteConflicts conflicts;
  private final SegmentIdPool segmentIds;
  private final ArrayDeque<AppendBatch> inFlight = new ArrayDeque<>();
  private final List<Meter> gauges;
  private final Timers.Cancellable sealTimer;
  private Timers.@Nullable Cancellable tickTimer;
  private boolean pumping;
  private boolean pumpAgain;
  private boolean confirming;
  private boolean crashed;
  private boolean asking;
  private @Nullable Grant grant;
  private boolean workingStale;
  private boolean sealDue;
  private boolean wakeAllDue;
  private long syncedAtNanos;
  private boolean hadSubscribers;
  private long version;

  /// Ticks from the TSO, and whether they are for appends and for one to publish.
  private record Grant(TimestampRange range, boolean appends, boolean tick) {}

  public PChannelSequencer(SequencerDeps deps) {
    SequencerDeps.Services services = deps.services();
    this.config = deps.config();
    this.log = deps.channel().log();
    this.tail = deps.channel().tail();
    this.tso = services.tso();
    this.assigner = services.sealing().assigner();
    this.faults = services.faults();
    this.metrics = services.metrics();
    this.clock = services.threads().clock();
    this.sealer = new AutoSealer(services.sealing(), clock);
    this.timers = services.threads().timers();
    this.name = "streaming/sequencer/" + log.pchannel();
    this.loop = services.threads().loop(name, MAILBOX_CAPACITY);
    this.owner = new ChannelTerm(log.pchannel(), log.term());
    this.queue = new AppendQueue(config.maxQueuedAppends());
    this.txns =
        new TxnManager(log.term(), services.threads(), config, services.memory(), this::append);
    this.confirmed = deps.channel().recovered();
    this.working = confirmed.copy();
    this.ticks = new TickWatermark(confirmed.lastTick());
    this.conflicts =
        new WriteConflicts(
            confirmed.lastTick(),
            (delay, task) -> timers.after(delay, loop, guarded(() -> runAndPump(task))));
    this.segmentIds = new SegmentIdPool(tso);
    this.gauges = metrics.registerGauges(log.pchannel(), ticks);
    this.sealTimer = timers.every(config.sealCheckInterval(), loop, guarded(this::checkSeals));
  }

  public PChannel pchannel() {
    return log.pchannel();
  }

  /// The largest tick that is decided: everything up to it is durable, or failed for good.
  public HybridTs lastTick() {
    return ticks.confirmed();
  }

  /// Completes with the reason when the channel stops taking appends.
  public CompletableFuture<Throwable> closed() {
    return closed;
  }

  /// See [io.elanus.wire.service.StreamingService#append].
  public CompletableFuture<AppendReply> append(CallContext context, AppendRequest request) {
    CompletableFuture<AppendReply> reply = new CompletableFuture<>();
    PendingAppend append =
        new PendingAppend(context, request, reply, PendingAppend.sizeOf(request), clock.nanoTime());
    try {
      AppendValidator.checkShape(request);
      Throwable reason = closeReason;
      DbException rejected = reason != null ? notAvailable(reason) : queue.offer(append);
      if (rejected != null) {
        reply.completeExceptionally(rejected);
        return reply;
      }
    } catch (DbException e) {
      reply.completeExceptionally(e);
      return reply;
    }
    requestPump();
    return reply;
  }

  /// See [io.elanus.wire.service.StreamingService#unlockKeys].
  public CompletableFuture<Done> unlockKeys(WriteHeader write) {
    return callOnLoop(() -> runAndPump(() -> conflicts.unlock(write)));
  }

  /// Transactions of several appends.
  public TxnService txns() {
    return txns;
  }

  /// See [io.elanus.wire.service.StreamingService#forgetBroadcast].
  public CompletableFuture<Boolean> forgetBroadcast(BroadcastId id, List<VChannel> vchannels) {
    return callOnLoop(() -> {
      for (VChannel vchannel : vchannels) {
        confirmed.forgetBroadcast(id, vchannel);
        working.forgetBroadcast(id, vchannel);
      }
      version++;
      return true;
    });
  }

  /// See [io.elanus.wire.service.WalTail#demandTick].
  public void demandTick(VChannel vchannel, HybridTs atLeast) {
    if (!tail.demand(vchannel, atLeast)) {
      demanded.accumulateAndGet(atLeast.value(), (a, b) -> Long.compareUnsigned(a, b) >= 0 ? a : b);
      requestPump();
    }
  }

  /// Starts the tick interval: to be called when a reader has joined.
  public void ensurePeriodicTicks() {
    runOnLoop(() -> {
      if (tickTimer == null && closeReason == null) {
        schedulePeriodicTick();
      }
    });
  }

  /// The confirmed state, and how often it has changed since the start.
  public record VersionedState(ChannelState.Snapshot snapshot, long version) {}

  /// The confirmed state if it changed since `knownVersion` and can be trusted.
  public CompletableFuture<@Nullable VersionedState> stateSince(long knownVersion) {
    return callOnLoop(() ->
        crashed || version == knownVersion
            ? null
            : new VersionedState(confirmed.snapshot(), version));
  }

  /// Refuses further appends with `reason`; completes when those in flight are answered.
  public CompletableFuture<Void> close(Throwable reason) {
    runOnLoop(() -> shutDown(reason));
    return drained;
  }

  /// Ends the loop; to be called after `close` has completed.
  public void dispose() {
    loop.close();
  }

  // ---- the pump

  private void requestPump() {
    if (pumpQueued.compareAndSet(false, true)) {
      runOnLoop(() -> {
        pumpQueued.set(false);
        pump();
      });
    }
  }

  private Done runAndPump(Runnable task) {
    task.run();
    pump();
    return Done.INSTANCE;
  }

  private void pump() {
    if (pumping) {
      pumpAgain = true; // A log or TSO that answers inline calls back from within the loop below.
      return;
    }
    pumping = true;
    try {
      do {
        pumpAgain = false;
        takeDemands();
        boolean more = step(); // May set pumpAgain itself, so it is not read before.
        pumpAgain |= more;
      } while (pumpAgain);
    } finally {
      pumping = false;
    }
  }

  private void takeDemands() {
    HybridTs atLeast = new HybridTs(demanded.getAndSet(0));
    if (atLeast.isAfter(ticks.synced())) {
      demand.demand(atLeast);
    }
  }

  /// Starts one batch or tick, if one can be started; true when there may be more to do right away.
  private boolean step() {
    conflicts.requeue(queue);
    Throwable reason = closeReason;
    if (reason != null) {
      rejectQueued(notAvailable(reason));
      return false;
    }
    Grant unused = grant;
    if (unused != null) {
      grant = null;
      startBatch(unused);
      return true;
    }
    if (asking || (workingStale && !inFlight.isEmpty())) {
      return false;
    }
    if (workingStale) {
      working = confirmed.copy();
      workingStale = false;
    }
    boolean hasCapacity = inFlight.size() < config.maxInFlightBatches() && !barrierInFlight();
    boolean batch = hasCapacity && (sealDue || advanceToStampable());
    if (!batch && !demand.isPending()) {
      return false;
    }
    return ask(batch, demand.isPending());
  }

  private boolean barrierInFlight() {
    for (AppendBatch batch : inFlight) {
      if (batch.isBarrier()) {
        return true;
      }
    }
    return false;
  }

  /// Settles appends at the head that need no stamping; false when none is left, or the head has to
  /// wait for the first try of the same.
  private boolean advanceToStampable() {
    for (PendingAppend head = queue.peek(); head != null; head = queue.peek()) {
      if (duplicatesInFlight(head)) {
        return false;
      }
      if (!completeWithoutWrite(head)) {
        return true;
      }
      queue.poll();
    }
    return false;
  }

  /// Whether `append` repeats one that is stamped, but not durable yet.
  private boolean duplicatesInFlight(PendingAppend append) {
    return working.findReply(append.first()) != null && confirmed.findReply(append.first()) == null;
  }

  /// Answers an append that is late or a repetition; false when it has to be stamped.
  private boolean completeWithoutWrite(PendingAppend append) {
    if (append.context().deadline().hasPassed(clock)) {
      reject(append, DbException.of(ErrorCode.DEADLINE_EXCEEDED, "append waited too long"));
      return true;
    }
    AppendReply first = confirmed.findReply(append.first());
    if (first != null) {
      queue.release();
      append.reply().complete(first);
      return true;
    }
    if (working.isSettled(append.first())) {
      reject(
          append,
          DbException.of(
              ErrorCode.CANCELED, "append came after its end: it may be carried out or not"));
      return true;
    }
    return false;
  }

  private boolean ask(boolean batch, boolean tick) {
    int count = (batch ? ticksForBatch() : 0) + (tick ? 1 : 0);
    if (count == 0) {
      sealDue = false;
      return true;
    }
    if (tick) {
      demand.markRequested();
    }
    asking = true;
    CallContext context =
        new CallContext(Deadline.after(clock, config.tsoTimeout()), name + "/tick");
    tso.allocTimestamp(context, new AllocTimestamp(count, tick ? owner : null))
        .whenComplete((range, failure) ->
            runOnLoop(() -> {
              asking = false;
              if (failure != null) {
                tsoFailed(Futures.unwrap(failure), tick);
              } else {
                // Used by the pump alone: whatever else is answered inline while a batch is formed
                // can't have later ticks used before these.
                grant = new Grant(range, batch, tick);
              }
              pump();
            }));
    return false;
  }

  private int ticksForBatch() {
    long bytes = 0;
    int count = sealDue ? sealer.segmentsToSeal(working).size() : 0;
    for (PendingAppend append : queue.all()) {
      int need = BatchStamper.maxTicksFor(append, working);
      if (count > 0 && (count + need > MAX_GRANT || bytes > config.maxBatchBytes())) {
        break;
      }
      count += need;
      bytes += append.bytes();
    }
    return Math.min(count, MAX_TSO_COUNT - 1);
  }

  private void tsoFailed(Throwable failure, boolean tick) {
    if (failure instanceof DbException e && e.code() == ErrorCode.CHANNEL_NOT_AVAILABLE && tick) {
      shutDown(e);
      return;
    }
    DbException error =
        failure instanceof DbException e
            ? e
            : DbException.described(ErrorCode.SERVICE_UNAVAILABLE, "no timestamp: " + failure)
                .causedBy(failure);
    rejectQueued(error.asRetriable());
  }

  private void startBatch(Grant granted) {
    TimestampRange range = granted.range();
    int usable = range.count() - (granted.tick() ? 1 : 0);
    BatchStamper stamper =
        new BatchStamper(
            working,
            ticks,
            assigner,
            segmentIds,
            confirmed.position(),
            new TimestampRange(range.first(), usable));
    if (granted.appends() && !workingStale) {
      if (sealDue) {
        sealDue = false;
        sealer.stamp(stamper, working);
      }
      stampQueued(stamper);
    }
    AppendBatch batch = stamper.batch();
    if (granted.tick()) {
      ticks.allocate(range.last());
      batch.grant(range.last());
    }
    if (batch.size() > 0) {
      send(batch);
    } else if (granted.tick()) {
      batch.succeed(List.of());
      inFlight.add(batch);
      confirmDone();
    }
  }

  private void stampQueued(BatchStamper stamper) {
    AppendBatch batch = stamper.batch();
    for (PendingAppend head = queue.peek(); head != null; head = queue.peek()) {
      if (batch.bytes() > config.maxBatchBytes()
          || batch.excludes(head.vchannel())
          || duplicatesInFlight(head)
          || BatchStamper.maxTicksFor(head, working) > stamper.ticksLeft()) {
        return;
      }
      if (!completeWithoutWrite(head) && admit(head)) {
        int segments = stamper.segmentsFor(head);
        if (!segmentIds.has(segments)) {
          fetchIds(segments);
          return;
        }
        stamper.stamp(head);
        conflicts.recordWrite(head, working);
        if (batch.excludesAll()) {
          txns.abortAll();
        } else if (batch.excludes(head.vchannel())) {
          txns.abort(head.vchannel());
        }
      }
      queue.poll();
    }
  }

  /// Returns false if `append` was rejected, or set aside until its keys are unlocked.
  private boolean admit(PendingAppend append) {
    try {
      for (WalMessage message : append.request().messages()) {
        AppendValidator.checkState(message, working);
      }
      assigner.checkMemory(working.shard(append.vchannel()), append.request().messages());
      return conflicts.admit(append, working);
    } catch (DbException e) {
      reject(append, e);
      return false;
    }
  }

  private void fetchIds(int count) {
    asking = true;
    CallContext context =
        new CallContext(Deadline.after(clock, config.tsoTimeout()), name + "/segment-ids");
    segmentIds
        .fetch(context, count)
        .whenComplete((range, failure) ->
            runOnLoop(() -> {
              asking = false;
              if (failure != null) {
                tsoFailed(Futures.unwrap(failure), false);
              } else {
                segmentIds.add(range);
              }
              pump();
            }));
  }

  // ---- in flight

  private void send(AppendBatch batch) {
    inFlight.add(batch);
    CompletableFuture<List<MessageId>> appended = log.append(batch.encoded());
    appended.whenComplete((positions, failure) ->
        runOnLoop(() -> {
          if (failure != null) {
            batch.fail(Futures.unwrap(failure));
          } else {
            batch.succeed(positions);
          }
          confirmDone();
          pump();
        }));
  }

  private void confirmDone() {
    if (confirming) {
      return; // A caller that was answered below has appended again: the loop below goes on.
    }
    confirming = true;
    try {
      for (AppendBatch head = inFlight.peek();
          head != null && head.isDone();
          head = inFlight.peek()) {
        Throwable failure = head.failure();
        if (failure == null) {
          confirm(head);
        } else {
          onBatchFailed(head, failure);
        }
        inFlight.poll();
      }
    } finally {
      confirming = false;
    }
    if (closeReason != null && inFlight.isEmpty()) {
      drained.complete(null);
    }
  }

  private void confirm(AppendBatch batch) {
    ticks.confirm(batch.lastTick());
    List<WalUnit> units = batch.size() == 0 ? List.of() : batch.units();
    for (WalUnit unit : units) {
      confirmed.apply(unit);
      count(unit);
    }
    publish(batch, units);
    if (!units.isEmpty()) {
      version++;
      metrics.recordBatch(batch.size(), batch.bytes());
      sealDue |= closeReason == null && sealer.recordAppend(batch.bytes(), confirmed);
    }
    batch.completeCallers();
    for (PendingAppend append : batch.appends()) {
      queue.release();
      metrics.recordLatency(clock.nanoTime() - append.arrivedNanos());
    }
  }

  private void publish(AppendBatch batch, List<WalUnit> units) {
    HybridTs tick = batch.lastTick();
    ticks.sync(tick);
    if (units.isEmpty()) {
      tail.publishTick(tick);
    } else {
      tail.publish(units, batch.lastId(), tick);
    }
    afterSync(tick);
  }

  private void afterSync(HybridTs tick) {
    long now = clock.nanoTime();
    boolean hasSubscribers = tail.hasSubscribers();
    if (hasSubscribers && hadSubscribers) {
      metrics.recordTickInterval(now - syncedAtNanos);
    }
    hadSubscribers = hasSubscribers;
    syncedAtNanos = now;
    demand.markPublished(tick);
    if (wakeAllDue) {
      wakeAllDue = false;
      tail.wakeAll();
    }
  }

  private void onBatchFailed(AppendBatch batch, Throwable failure) {
    metrics.recordFailure();
    workingStale = true;
    ticks.confirm(batch.lastTick());
    for (PendingAppend append : batch.appends()) {
      reject(append, failure);
    }
    boolean fatal =
        !(failure instanceof DbException e)
            || e.code() == ErrorCode.CHANNEL_NOT_AVAILABLE
            || e.code() == ErrorCode.DATA_INTEGRITY;
    if (fatal) {
      shutDown(failure);
      return;
    }
    HybridTs granted = batch.granted();
    if (granted != null) {
      ticks.sync(granted);
      tail.publishTick(granted);
      afterSync(granted);
    }
  }

  private void count(WalUnit unit) {
    for (WalMessage message : unit.messages()) {
      switch (message.body()) {
        case Message.Insert insert -> metrics.inserted(insert.rows().rows());
        case Message.Delete delete -> metrics.deleted(delete.keys().size());
        case Message.CreateSegment _ -> metrics.segmentCreated();
        default -> {}
      }
    }
  }

  // ---- timers

  private void checkSeals() {
    if (closeReason != null) {
      return;
    }
    sealer.reportUsage(confirmed);
    if (!workingStale && !sealer.segmentsToSeal(working).isEmpty()) {
      sealDue = true;
      pump();
    }
  }

  private void schedulePeriodicTick() {
    tickTimer = timers.after(config.tickInterval(), loop, guarded(this::onPeriodicTick));
  }

  private void onPeriodicTick() {
    tickTimer = null;
    if (closeReason != null || !tail.hasSubscribers()) {
      return; // Whoever joins later calls `follow` after it has joined.
    }
    if (clock.nanoTime() - syncedAtNanos < config.tickInterval().toNanos()) {
      tail.wakeAll();
    } else {
      demand.demand(ticks.allocated().plus(1));
      wakeAllDue = true;
      pump();
    }
    schedulePeriodicTick();
  }

  // ---- ending

  private void shutDown(Throwable reason) {
    if (closeReason != null) {
      return;
    }
    closeReason = reason;
    sealTimer.cancel();
    if (tickTimer != null) {
      tickTimer.cancel();
    }
    metrics.removeGauges(gauges);
    sealer.releaseUsage();
    txns.close(notAvailable(reason));
    conflicts.unlockAll();
    conflicts.requeue(queue);
    rejectQueued(notAvailable(reason));
    tail.close(reason);
    closed.complete(reason);
    if (inFlight.isEmpty()) {
      drained.complete(null);
    }
  }

  private void rejectQueued(Throwable error) {
    for (PendingAppend head = queue.peek(); head != null; head = queue.peek()) {
      queue.poll();
      reject(head, error);
    }
  }

  private void reject(PendingAppend append, Throwable error) {
    queue.release();
    append.reply().completeExceptionally(error);
  }

  private DbException notAvailable(Throwable reason) {
    return DbException.described(
            ErrorCode.CHANNEL_NOT_AVAILABLE,
            log.pchannel() + " is not open here: " + reason.getMessage())
        .causedBy(reason)
        .asRetriable();
  }

  // ---- the loop

  private Runnable guarded(Runnable task) {
    return () -> {
      try {
        task.run();
      } catch (RuntimeException e) {
        // Only a broken invariant or another bug comes here: the state can't be trusted any more.
        faults.onFault(name, e);
        crash(e);
      }
    };
  }

  /// Ends the channel without trusting its state: what is in flight is answered as unknown.
  private void crash(RuntimeException cause) {
    crashed = true;
    shutDown(cause);
    log.close();
    for (AppendBatch batch : inFlight) {
      for (PendingAppend append : batch.appends()) {
        append.reply().completeExceptionally(notAvailable(cause));
      }
    }
    inFlight.clear();
    drained.complete(null);
  }

  private void runOnLoop(Runnable task) {
    Runnable safe = guarded(task);
    if (loop.isCurrent()) {
      safe.run();
      return;
    }
    try {
      loop.execute(safe);
    } catch (RejectedExecutionException e) {
      // The mailbox is bounded far above what can be queued here, so the loop is closed.
      pumpQueued.set(false);
      rejectInbox(e);
    }
  }

  private void rejectInbox(RejectedExecutionException cause) {
    Consumer<PendingAppend> reject =
        append -> append.reply().completeExceptionally(notAvailable(cause));
    queue.drainInbox(reject);
  }

  private <T extends @Nullable Object> CompletableFuture<T> callOnLoop(
      java.util.function.Supplier<T> task) {
    CompletableFuture<T> result = new CompletableFuture<>();
    try {
      loop.execute(
          guarded(() -> {
            try {
              result.complete(task.get());
            } catch (RuntimeException e) {
              result.completeExceptionally(e);
              throw e;
            }
          }));
    } catch (RejectedExecutionException e) {
      result.completeExceptionally(notAvailable(e));
    }
    return result;
  }
}
