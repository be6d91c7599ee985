package io.elanus.role.streaming.pchannel;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.FaultHandler;
import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.engine.log.WalLog;
import io.elanus.role.streaming.recovery.IdempotencyWindow;
import io.elanus.role.streaming.recovery.LogSizes;
import io.elanus.role.streaming.shard.ChannelState;
import io.elanus.role.streaming.shard.SegmentAssigner;
import io.elanus.role.streaming.shard.ShardState;
import io.elanus.role.streaming.tail.ChannelTail;
import io.elanus.role.streaming.timetick.TickWatermark;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.message.WriteHeader;
import io.elanus.wire.message.WriteReceipt;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.StreamingService.AppendRequest;
import io.elanus.wire.service.StreamingService.AppendResponse;
import io.elanus.wire.service.StreamingService.UnflushedSegments;
import io.elanus.wire.service.TsoService.ChannelTerm;
import io.micrometer.core.instrument.Meter;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The single writer of a PChannel for one term.
///
/// Appends wait in a bounded [AppendQueue]. The sequencer obtains timestamps for a batch of them
/// from [TimestampGrants], validates and stamps them against the *working state*, and appends the
/// batch to the log. [InFlightBatches] then confirms batches in log order: each is applied to the
/// *confirmed state*, published to the tail and acknowledged.
///
/// The working state is the confirmed state plus the batches in flight. When a batch fails, its
/// callers receive the error, and the working state is rebuilt once nothing is in flight.
///
/// | State | Appends | Left on |
/// | --- | --- | --- |
/// | open | accepted | close, a fenced log, an invariant violation |
/// | closed | rejected with CHANNEL_NOT_AVAILABLE; those in flight complete | never |
///
/// Confined to its own event loop; the public methods are thread-safe.
public final class PChannelSequencer {
  private static final int MAILBOX_CAPACITY = 1 << 16;
  private static final Duration TSO_TIMEOUT = Duration.ofSeconds(5);

  /// The size at which a batch is closed. Its last request may exceed it.
  private static final long MAX_BATCH_BYTES = 16 << 20;

  /// Maximum timestamps per grant, unless a single append needs more.
  private static final int MAX_GRANT = 1 << 14;

  /// The TSO's limit on timestamps per request.
  private static final int MAX_TSO_COUNT = 1 << 18;

  private final SequencerConfig config;
  private final WalLog log;
  private final ChannelTail tail;
  private final LogSizes sizes;

  private final SegmentAssigner assigner;
  private final AutoSealer sealer;
  private final FaultHandler faults;
  private final SequencerMetrics metrics;
  private final Clock clock;
  private final Timers timers;
  private final Loop loop;
  private final String name;

  private final AppendQueue queue;
  private final AtomicBoolean pumpQueued = new AtomicBoolean();
  private final AtomicBoolean hasAbandoned = new AtomicBoolean();

  private final CompletableFuture<Throwable> closed = new CompletableFuture<>();
  private final CompletableFuture<Void> drained = new CompletableFuture<>();
  private volatile @Nullable Throwable closeReason;

  // Written only on the loop.
  private volatile int vchannelCount;
  private final AtomicLong appendedBytes = new AtomicLong();

  // The remaining fields are confined to the loop.
  private final ChannelState confirmed;
  private ChannelState working;
  private final TickWatermark ticks;
  private final TickPublisher publisher;
  private final LogWatch watch;
  private final WriteConflicts conflicts;
  private final IdempotencyWindow window;
  private final Set<WriteReceipt.Key> receiptsInFlight = new HashSet<>();
  private final FinishedBroadcasts finished = new FinishedBroadcasts();
  private final TimestampGrants grants;
  private final InFlightBatches inFlight;
  private final List<Meter> gauges;
  private final Timers.Cancellable sealTimer;
  private Timers.@Nullable Cancellable tickTimer;
  private boolean pumping;
  private boolean pumpAgain;

  private boolean crashed;

  /// Whether `working` includes a failed batch and must be rebuilt from `confirmed`.
  private boolean workingStale;

  /// Whether the next batch should start with the seals that the [AutoSealer] selects.
  private boolean sealDue;

  /// Counts the changes of `confirmed`, so that an unchanged state is not persisted again.
  private long version;

  /// Starts a sequencer that accepts appends immediately. Stop it with [#close], then [#dispose].
  public PChannelSequencer(SequencerDeps deps) {
    SequencerDeps.Services services = deps.services();
    this.config = deps.config();
    this.log = deps.channel().log();
    this.tail = deps.channel().tail();
    this.sizes = deps.channel().horizon().sizes();
    this.window = deps.channel().window();
    this.assigner = services.sealing().assigner();
    this.faults = services.faults();
    this.metrics = services.metrics();
    this.clock = services.threads().clock();
    this.timers = services.threads().timers();
    this.name = "streaming/sequencer/" + log.pchannel();
    this.loop = services.threads().loop(name, MAILBOX_CAPACITY);
    this.queue = new AppendQueue(config.maxQueuedAppends());
    this.confirmed = deps.channel().recovered();
    this.working = confirmed.copy();
    this.watch = new LogWatch(confirmed.logState(), timers);
    this.vchannelCount = confirmed.shards().size();
    this.ticks = new TickWatermark(confirmed.lastTick());
    this.sealer =
        new AutoSealer(services.sealing(), clock, ticks, deps.channel().horizon(), confirmed);
    this.conflicts =
        new WriteConflicts(
            confirmed.lastTick(),
            (delay, task) -> timers.after(delay, loop, guarded(() -> runAndPump(task))));
    this.publisher = new TickPublisher(tail, ticks, clock, metrics);
    this.grants =
        new TimestampGrants(
            services.tso(),
            new ChannelTerm(log.pchannel(), log.term()),
            purpose -> new CallContext(Deadline.after(clock, TSO_TIMEOUT), name + "/" + purpose),
            this::runOnLoop,
            this::onTsoResponse);
    this.inFlight =
        new InFlightBatches(log.maxAppendsInFlight(), this::confirm, this::onBatchFailed);
    this.gauges = metrics.registerGauges(log.pchannel(), ticks, window);
    this.sealTimer = timers.every(config.sealCheckInterval(), loop, guarded(this::checkSeals));
  }

  /// Returns the confirmed tick: every message up to it is durable or has permanently failed.
  public HybridTs lastTick() {
    return ticks.confirmed();
  }

  /// Returns the observer of the confirmed end of the log.
  public LogWatch watch() {
    return watch;
  }

  /// Returns the number of shards on the channel.
  public int vchannelCount() {
    return vchannelCount;
  }

  /// Returns the encoded size of all messages that this sequencer has written.
  public long appendedBytes() {
    return appendedBytes.get();
  }

  /// Returns a future that completes with the cause when the channel stops accepting appends.
  public CompletableFuture<Throwable> closed() {
    return closed;
  }

  /// Queues an append and completes once it is durable. See
  /// [io.elanus.wire.service.StreamingService#append] for the errors.
  public CompletableFuture<AppendResponse> append(CallContext context, AppendRequest request) {
    CompletableFuture<AppendResponse> response = new CompletableFuture<>();
    try {
      AppendValidator.checkShape(request);
      AppendRequest fitted = RecordSplitter.fit(request, log.maxRecordBytes());
      PendingAppend append =
          new PendingAppend(
              context, fitted, response, PendingAppend.sizeOf(fitted), clock.nanoTime());
      Throwable reason = closeReason;
      DbException rejected = reason != null ? notAvailable(reason) : queue.offer(append);
      if (rejected != null) {
        response.completeExceptionally(rejected);
        return response;
      }
    } catch (DbException e) {
      response.completeExceptionally(e);
      return response;
    }
    requestPump();
    return response;
  }

  /// Completes the queued appends that have expired or were cancelled, even if the log is stalled.
  public void dropAbandoned() {
    hasAbandoned.set(true);
    requestPump();
  }

  /// Seals the segments that are due without waiting for the periodic check.
  public void sealDueSegments() {
    runOnLoop(this::checkSeals);
  }

  /// Returns the confirmed [ChannelState#replayBytes].
  public CompletableFuture<Long> replayBytes() {
    return callOnLoop(confirmed::replayBytes);
  }

  /// Releases the key locks that `write` holds for its retry, if any.
  public CompletableFuture<Done> unlockKeys(WriteHeader write) {
    return callOnLoop(() -> runAndPump(() -> conflicts.unlock(write)));
  }

  /// Returns the unflushed segments of a shard in the confirmed state.
  public CompletableFuture<UnflushedSegments> unflushedSegments(VChannel vchannel) {
    return callOnLoop(() -> {
      ShardState shard = confirmed.shard(vchannel);
      return new UnflushedSegments(shard == null ? List.of() : shard.unflushed());
    });
  }

  /// Forgets the segments that were sealed up to `tick`, because they have been flushed.
  public void forgetSealed(HybridTs tick) {
    runOnLoop(() -> {
      confirmed.shards().forEach(shard -> shard.forgetSealed(tick));
      working.shards().forEach(shard -> shard.forgetSealed(tick));
    });
  }

  /// Removes the deduplication entries of a finished broadcast.
  public CompletableFuture<Boolean> forgetBroadcast(BroadcastId id, List<VChannel> vchannels) {
    return callOnLoop(() -> {
      for (VChannel vchannel : vchannels) {
        confirmed.forgetBroadcast(id, vchannel);
        working.forgetBroadcast(id, vchannel);
      }
      finished.add(id);
      version++;
      return true;
    });
  }

  /// Requests that readers of `vchannel` receive a tick of at least `atLeast` without waiting for
  /// the periodic tick.
  public void demandTick(VChannel vchannel, HybridTs atLeast) {
    if (publisher.demand(vchannel, atLeast)) {
      requestPump();
    }
  }

  /// Starts the periodic ticks unless they are running. Call this after a reader subscribes.
  public void ensurePeriodicTicks() {
    runOnLoop(() -> {
      if (tickTimer == null && closeReason == null) {
        schedulePeriodicTick();
      }
    });
  }

  /// A snapshot of the confirmed state and the number of changes since the channel was opened.
  public record VersionedState(ChannelState.Snapshot snapshot, long version) {}

  /// Returns the confirmed state, or null if it is still at `knownVersion` or is unreliable after a
  /// fault.
  public CompletableFuture<@Nullable VersionedState> stateSince(long knownVersion) {
    return callOnLoop(() ->
        crashed || version == knownVersion
            ? null
            : new VersionedState(confirmed.snapshot(), version));
  }

  /// Rejects further appends because of `reason`. The future completes when none is in flight.
  @CanIgnoreReturnValue // It never fails.
  public CompletableFuture<Void> close(Throwable reason) {
    runOnLoop(() -> shutDown(reason));
    return drained;
  }

  /// Stops the event loop. Call this after [#close] has completed.
  public void dispose() {
    loop.close();
  }

  // ---- Forming batches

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

  /// Advances the write path until it has to wait for the TSO, the log or a new request.
  private void pump() {
    if (pumping) {
      pumpAgain = true; // Reentrant call from a log or TSO that completed synchronously.
      return;
    }
    pumping = true;
    try {
      do {
        pumpAgain = false;
        publisher.collectDemands();
        boolean more = step(); // May set pumpAgain, so it must run before the |= below.
        pumpAgain |= more;
      } while (pumpAgain);
    } finally {
      pumping = false;
    }
  }

  /// Starts a granted batch or requests the next grant. Returns whether to step again immediately.
  private boolean step() {
    conflicts.requeue(queue);
    Throwable reason = closeReason;
    if (reason != null) {
      rejectQueued(notAvailable(reason));
      return false;
    }
    if (hasAbandoned.getAndSet(false)) {
      queue.removeIf(this::rejectIfAbandoned);
    }
    TimestampGrants.Grant grant = grants.take();
    if (grant != null) {
      startBatch(grant);
      return true;
    }
    if (grants.isWaiting() || (workingStale && !inFlight.isEmpty())) {
      return false;
    }
    if (workingStale) {
      working = confirmed.copy();
      workingStale = false;
    }
    boolean appends = inFlight.hasCapacity() && (sealDue || advanceToStampable());
    boolean tick = publisher.takeDemand();
    if (!appends && !tick) {
      return false;
    }
    int count = (appends ? ticksForBatch() : 0) + (tick ? 1 : 0);
    if (count == 0) {
      sealDue = false;
      return true;
    }
    grants.requestTimestamps(count, appends, tick);
    return false;
  }

  /// Completes the leading appends that need no write. Returns false if the queue is then empty, or
  /// if its head must wait for an in-flight duplicate.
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

  /// Returns whether `append` is a retry of an append that is stamped but not yet durable.
  private boolean duplicatesInFlight(PendingAppend append) {
    return receiptsInFlight.contains(append.receiptKey())
        || (working.findResponse(append.first()) != null
            && confirmed.findResponse(append.first()) == null);
  }

  /// Rejects an append that has expired or was cancelled, and returns whether it did.
  private boolean rejectIfAbandoned(PendingAppend append) {
    if (append.context().deadline().hasPassed(clock)) {
      reject(
          append,
          DbException.withMessagePrefix(
              ErrorCode.DEADLINE_EXCEEDED, "append timed out in the queue"));
      return true;
    }
    DbException cancelled = append.context().cancellation().reason();
    if (cancelled != null && append.first().header().write() != null) {
      reject(append, cancelled);
      return true;
    }
    return false;
  }

  /// Completes an abandoned, duplicate or stale append. Returns false if it has to be written.
  private boolean completeWithoutWrite(PendingAppend append) {
    if (rejectIfAbandoned(append)) {
      return true;
    }
    AppendResponse first = confirmed.findResponse(append.first());
    if (first != null) {
      queue.release(append);
      append.response().complete(first);
      return true;
    }
    WriteReceipt.Key key = append.receiptKey();
    if (key != null && window.contains(key)) {
      reject(
          append,
          DbException.withExactMessage(
              ErrorCode.UNEXPECTED,
              "a write with this idempotency key has been applied; retry to get its result"));
      return true;
    }
    if (working.isSettled(append.first()) || finished.contains(append.first())) {
      reject(
          append,
          DbException.withMessagePrefix(
              ErrorCode.CANCELED,
              "append arrived after its writer settled it; an earlier attempt may have been"
                  + " applied"));
      return true;
    }
    return false;
  }

  /// Returns the number of timestamps to request for the due seals and the queued appends that fit
  /// one batch.
  private int ticksForBatch() {
    long bytes = 0;
    int count = sealDue ? sealer.segmentsToSeal(working).size() : 0;
    for (PendingAppend append : queue.all()) {
      int need = BatchStamper.maxTicksFor(append, working);
      if (count > 0 && (count + need > MAX_GRANT || bytes > MAX_BATCH_BYTES)) {
        break;
      }
      count += need;
      bytes += append.bytes();
    }
    // The caller may add one for a time tick.
    return Math.min(count, MAX_TSO_COUNT - 1);
  }

  private void onTsoResponse(@Nullable DbException error, boolean fenced) {
    if (error != null && fenced) {
      shutDown(error);
    } else if (error != null) {
      rejectQueued(error.asRetriable());
    }
    pump();
  }

  /// Stamps a batch with the granted timestamps and sends it. A bare time tick skips the log but
  /// still waits for earlier batches.
  private void startBatch(TimestampGrants.Grant granted) {
    BatchStamper stamper =
        new BatchStamper(
            working,
            ticks,
            assigner,
            grants.segmentIds(),
            confirmed.position(),
            granted.messageRange());
    if (granted.appends() && !workingStale) {
      if (sealDue) {
        sealDue = false;
        sealer.stamp(stamper, working);
      }
      stampQueued(stamper);
    }
    AppendBatch batch = stamper.batch();
    if (granted.tick()) {
      ticks.allocate(granted.range().last());
      batch.grant(granted.range().last());
    }
    if (batch.size() > 0) {
      send(batch);
    } else if (granted.tick()) {
      batch.succeed(List.of());
      inFlight.add(batch);
      confirmFinished();
    }
  }

  /// Stamps queued appends until the batch is full, runs out of timestamps or segment ids, or
  /// reaches an append that must wait.
  private void stampQueued(BatchStamper stamper) {
    AppendBatch batch = stamper.batch();
    for (PendingAppend head = queue.peek(); head != null; head = queue.peek()) {
      if (batch.bytes() > MAX_BATCH_BYTES
          || batch.excludes(head.vchannel())
          || duplicatesInFlight(head)
          || BatchStamper.maxTicksFor(head, working) > stamper.ticksLeft()) {
        return;
      }
      if (!completeWithoutWrite(head) && admit(head)) {
        int segments = stamper.segmentsFor(head);
        if (!grants.segmentIds().has(segments)) {
          grants.requestSegmentIds(segments);
          return;
        }
        stamper.stamp(head);
        Optional.ofNullable(head.receiptKey()).ifPresent(receiptsInFlight::add);
        conflicts.recordWrite(head, working);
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

  // ---- Confirming batches

  private void send(AppendBatch batch) {
    inFlight.add(batch);
    CompletableFuture<List<MessageId>> appended = log.append(batch.encoded());
    Futures.onComplete(
        appended,
        (positions, failure) ->
            runOnLoop(() -> {
              if (failure != null) {
                batch.fail(Futures.unwrap(failure));
              } else {
                batch.succeed(positions);
              }
              confirmFinished();
              pump();
            }));
  }

  private void confirmFinished() {
    inFlight.confirmFinished();
    if (closeReason != null && inFlight.isEmpty()) {
      drained.complete(null);
    }
  }

  /// Applies a durable batch to the confirmed state, publishes it and completes its callers.
  private void confirm(AppendBatch batch) {
    ticks.confirm(batch.lastTick());
    List<WalUnit> units = batch.size() == 0 ? List.of() : batch.units();
    for (WalUnit unit : units) {
      confirmed.apply(unit);
      window.apply(unit);
      sizes.onAppended(unit);
      metrics.recordUnit(unit);
    }
    if (units.isEmpty()) {
      publisher.publishTick(batch.lastTick());
    } else {
      watch.publish(confirmed.logState());
      publisher.publish(units, batch.lastId(), batch.lastTick());
      version++;
      vchannelCount = confirmed.shards().size();
      appendedBytes.addAndGet(batch.bytes());
      metrics.recordBatch(batch.size(), batch.bytes());
      sealDue |= closeReason == null && sealer.recordAppend(batch.bytes());
    }
    batch.completeCallers();
    for (PendingAppend append : batch.appends()) {
      receiptsInFlight.remove(append.receiptKey());
      queue.release(append);
      metrics.recordLatency(clock.nanoTime() - append.arrivedNanos());
    }
  }

  /// Fails the batch's callers. Its time ticks still count as confirmed, which means resolved
  /// rather than written.
  private void onBatchFailed(AppendBatch batch, Throwable failure) {
    metrics.recordFailure();
    workingStale = true;
    ticks.confirm(batch.lastTick());
    for (PendingAppend append : batch.appends()) {
      receiptsInFlight.remove(append.receiptKey());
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
    HybridTs granted = batch.grantedTick();
    if (granted != null) {
      publisher.publishTick(granted);
    }
  }

  // ---- Timers

  private void checkSeals() {
    if (closeReason != null) {
      return;
    }
    sealer.reportUsage();
    // A channel without readers or writers would not notice a reset of the timestamps.
    if (ticks.allocatedMs() - clock.wallMs() > HybridTs.MAX_LEAD_MS
        && publisher.refreshReaders(config.tickInterval())) {
      pump();
    }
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
      return; // The next subscriber restarts the timer.
    }
    if (publisher.refreshReaders(config.tickInterval())) {
      pump();
    }
    schedulePeriodicTick();
  }

  // ---- Closing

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
    conflicts.unlockAll();
    conflicts.requeue(queue);
    rejectQueued(notAvailable(reason));
    tail.close(reason);
    watch.wakeAll();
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
    queue.release(append);
    append.response().completeExceptionally(error);
  }

  private DbException notAvailable(Throwable reason) {
    return DbException.withMessageSuffix(
            ErrorCode.CHANNEL_NOT_AVAILABLE,
            log.pchannel() + " is not open here: " + reason.getMessage())
        .causedBy(reason)
        .asRetriable();
  }

  // ---- Event loop

  /// Wraps `task` so that an unexpected exception is reported as a fault and closes the channel.
  private Runnable guarded(Runnable task) {
    return () -> {
      try {
        task.run();
      } catch (RuntimeException e) {
        // Only an invariant violation or another bug gets here, so the state is unreliable.
        faults.onFault(name, e);
        crash(e);
      }
    };
  }

  /// Closes the channel without persisting its state. In-flight appends fail with an unknown
  /// outcome.
  private void crash(RuntimeException cause) {
    crashed = true;
    shutDown(cause);
    log.close();
    inFlight.abandon(notAvailable(cause));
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
      // The mailbox is far larger than the number of possible tasks, so the loop must be closed.
      pumpQueued.set(false);
      queue.drainInbox(append -> append.response().completeExceptionally(notAvailable(e)));
    }
  }

  private <T extends @Nullable Object> CompletableFuture<T> callOnLoop(Supplier<T> task) {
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
