package io.elanus.role.query.delegator;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorReason;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Tasks;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.base.trace.FilterProfile;
import io.elanus.base.trace.Span;
import io.elanus.base.work.Execution;
import io.elanus.base.work.WorkCounts;
import io.elanus.engine.segment.ReadPoint;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.memory.ReadEpochs;
import io.elanus.role.query.search.ParallelRunner;
import io.elanus.role.query.search.SegmentPins;
import io.elanus.role.query.search.SegmentTarget;
import io.elanus.role.query.search.SegmentWork;
import io.elanus.wire.meta.History;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.QueryNodeService.QuerySegments;
import io.elanus.wire.service.QueryNodeService.ReadSnapshot;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import io.elanus.wire.service.ReadResponse.Cost;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/// The life cycle of one read on a shard. Subclasses supply the per-segment work and the merge.
///
/// ServiceTime (Milvus's tSafe) is the time tick up to which the shard has applied its WAL.
///
/// | state | activity | next |
/// | --- | --- | --- |
/// | waiting | ServiceTime is below the required timestamp | ready |
/// | ready | queued as one task on the read pool | running |
/// | running | pins a view, calls remote nodes, reads local segments in parallel | merging |
/// | merging | the last part to finish triggers the merge and output fetch | completed |
///
/// A small search whose segments are all remote only forwards a request and merges a few hits. It
/// does so on the calling thread, because waking a pool thread costs more than either step.
///
/// Thread-safe. State is handed between threads through the pool or an atomic counter.
abstract class ShardRead implements GuaranteeWaitQueue.Waiter {
  /// Caps the caller's deadline for the time before execution starts.
  private static final Duration MAX_WAIT = Duration.ofMinutes(10);

  private final ShardDelegator shard;
  private final CallContext context;
  private final Cancellation callerCancellation;
  private final Execution execution;
  private final ReadRequest request;
  private final HybridTs requiredTs;
  private final Deadline deadline;
  private final Clock clock;
  private final CompletableFuture<ReadResponse> result = new CompletableFuture<>();
  private final long arrivedNanos;

  /// The time at which the guarantee wait ended, or 0 if it has not.
  private long readyNanos;

  private Span waitSpan = Span.NONE;
  private Span mergeSpan = Span.NONE;

  /// The number of unfinished parts: one for all local segments and one per remote node.
  private final AtomicInteger pendingParts = new AtomicInteger();

  private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
  private final AtomicReference<WorkCounts> remoteWork = new AtomicReference<>(WorkCounts.NONE);
  private @Nullable ShardReadView view;
  private ReadEpochs.Pin growingRowsPin = () -> {};
  private SegmentPins segmentPins = SegmentPins.NONE;
  private Cancellation.Registration callerRegistration = () -> {};
  private HybridTs readTs = HybridTs.ZERO;
  private String filter = "";

  ShardRead(ShardDelegator shard, CallContext context, ReadRequest request, HybridTs caughtUpAt) {
    this.shard = shard;
    this.callerCancellation = context.cancellation();
    this.context = context.withCancellation(new Cancellation());
    this.execution =
        this.context
            .execution(shard.deps().pool(), request.scope().collectionId())
            .countingDiskReads();
    this.request = request;
    this.clock = shard.deps().threads().clock();
    this.arrivedNanos = clock.nanoTime();
    this.deadline = context.deadline().earlier(Deadline.after(clock, MAX_WAIT));
    HybridTs minTs = HybridTs.max(request.guarantee().guaranteeTs(), caughtUpAt);
    HybridTs snapshotTs = request.guarantee().readTs();
    this.requiredTs = snapshotTs == null ? minTs : HybridTs.max(minTs, snapshotTs);
  }

  /// Creates the read for a request. It does not run before ServiceTime reaches `caughtUpAt`.
  static ShardRead of(
      ShardDelegator shard, CallContext context, ReadRequest request, HybridTs caughtUpAt) {
    return switch (request) {
      case ReadRequest.Search search -> new SearchRead(shard, context, search, caughtUpAt);
      case ReadRequest.Query query -> new QueryRead(shard, context, query, caughtUpAt);
      case ReadRequest.Count count -> new CountRead(shard, context, count, caughtUpAt);
      case ReadRequest.ExpandTerms terms ->
          new TermExpansionRead(shard, context, terms, caughtUpAt);
      case ReadRequest.CountTerms terms -> new TermStatsRead(shard, context, terms, caughtUpAt);
    };
  }

  CompletableFuture<ReadResponse> result() {
    return result;
  }

  final ShardDelegator shard() {
    return shard;
  }

  final CallContext context() {
    return context;
  }

  final Execution execution() {
    return execution;
  }

  /// Compiles a filter in this read's memory. Returns null if it matches all rows.
  final @Nullable SegmentFilter compile(String text) {
    ShardSchema schema = view().schema();
    try (var _ = execution.enter()) {
      return shard.deps().filters().get(schema.collection(), schema.schema(), text);
    }
  }

  /// Returns the read's cancellation, which the caller triggers, or the shard when its data is
  /// released or dropped.
  @Override
  public final Cancellation cancellation() {
    return context.cancellation();
  }

  final ReadRequest.Scope scope() {
    return request.scope();
  }

  /// Makes the read cancellable until it completes. Must be called before it waits or is queued.
  final void register() {
    shard.activeReads().add(this);
    callerRegistration = callerCancellation.onCancel(cancellation()::cancel);
  }

  final ShardReadView view() {
    return Objects.requireNonNull(view);
  }

  @Override
  public final HybridTs requiredTs() {
    return requiredTs;
  }

  @Override
  public final Deadline deadline() {
    return deadline;
  }

  /// Starts the trace span of the guarantee wait. Must be called before the read enters the wait
  /// queue.
  final void startWaitSpan(HybridTs serviceTime) {
    waitSpan =
        context
            .span()
            .child("Delegator-waitTSafe")
            .with("message.vchannel", shard.vchannel().name())
            .with("guarantee.timetick", requiredTs.value())
            .with("service.timetick", serviceTime.value());
  }

  /// Starts a read that did not have to wait.
  final void startNow() {
    if (isCheapToStart() && shard.isRemoteOnly()) {
      readyNanos = clock.nanoTime();
      begin(/* onPool= */ false);
    } else {
      onReady();
    }
  }

  @Override
  public final void onReady() {
    readyNanos = clock.nanoTime();
    waitSpan.end();
    Tasks.executeOrFail(execution::execute, () -> begin(/* onPool= */ true), this::onFailure);
  }

  @Override
  public final void onFailure(Throwable reason) {
    waitSpan.failed(reason).end();
    unregister(/* succeeded= */ false);
    result.completeExceptionally(reason);
  }

  /// Pins a view, compiles the filter and starts all parts. Segments are read only on the pool.
  private void begin(boolean onPool) {
    try {
      cancellation().check();
      if (deadline.hasPassed(clock)) {
        throw DbException.withMessagePrefix(
            ErrorCode.DEADLINE_EXCEEDED, "read waited too long for a thread");
      }
      pinView();
    } catch (RuntimeException e) {
      onFailure(e);
      return;
    }
    try {
      checkPartitions();
      ShardSchema schema = view().schema();

      filter =
          RowExpiry.excludeExpired(request.filter(), schema.schema(), schema.expiryField(), readTs);
      SegmentFilter compiled = compile(filter);
      List<SegmentTarget> targets = FilterProfile.bind(context.span(), () -> targets(compiled));
      segmentPins = new SegmentPins(targets.stream().map(SegmentTarget::segment));
      SegmentWork prepared = prepare(targets, compiled);

      callRemoteNodes();
      execution.whenReserved(
          /* expectedBytes= */ 0,
          /* inline= */ onPool || prepared.unitCount() == 0,
          () -> ParallelRunner.run(execution, prepared, this::onPartComplete),
          this::onPartComplete);
    } catch (RuntimeException | Error e) {
      onPartComplete(e);
    }
  }

  /// Chooses the read timestamp and then pins a view, so that the view has every row up to that
  /// timestamp. A view published in between may have compacted away rows that were visible then. In
  /// that case a later timestamp is tried, unless the request fixes it.
  private void pinView() {
    HybridTs snapshotTs = request.guarantee().readTs();
    while (true) {
      readTs = snapshotTs == null ? shard.serviceTime() : snapshotTs;
      ShardReadView current = shard.pin();
      if (readTs.isAtLeast(current.readableFrom()) || toleratesCompaction()) {
        view = current;
        growingRowsPin = shard.deps().rows().pin();
        return;
      }
      current.unpin();
      if (snapshotTs == null && !shard.serviceTime().isAfter(readTs)) {
        throw shard.unavailable(); // WAL consumption has not reached the view yet.
      }
      if (snapshotTs != null && !request.guarantee().iterating()) {
        throw snapshotExpired(
            History.tooOld(snapshotTs, current.readableFrom())
                + "; it is older than a compaction or truncation");
      }
      if (snapshotTs != null) {
        throw snapshotExpired(
            "the read's timestamp "
                + snapshotTs
                + " is older than a compaction or truncation at "
                + current.readableFrom()
                + "; an iterator's snapshot expires after elanus.iterator.idleTimeout"
                + " without a page and can be lost when the coordinator changes, start a new iterator");
      }
    }
  }

  private boolean toleratesCompaction() {
    return request instanceof ReadRequest.Search search
        && search.target().options().slice() != null;
  }

  /// Fails a read that a release of its partition has overtaken, and a collection-wide iterator
  /// whose snapshot has lost a partition.
  private void checkPartitions() {
    for (PartitionId partition : scope().partitions()) {
      if (!view().schema().isLoaded(partition)) {
        throw shard.unavailable();
      }
    }
    if (request.guarantee().iterating()
        && scope().partitions().isEmpty()
        && shard.partitionRemovedAt().isAfter(readTs)) {
      throw snapshotExpired(
          "a partition was released or dropped after the iterator's snapshot; start a new iterator, and name its partitions to read an earlier time");
    }
  }

  private static DbException snapshotExpired(String description) {
    return DbException.withMessageSuffix(ErrorCode.INCONSISTENT_REQUERY, description)
        .withReason(ErrorReason.SNAPSHOT_EXPIRED);
  }

  /// Returns the request's filter, extended to exclude expired rows.
  final String filter() {
    return filter;
  }

  /// Returns the snapshot that remote nodes must read at.
  ReadSnapshot readSnapshot() {
    ShardSchema schema = view().schema();
    return new ReadSnapshot(
        readTs, shard.hiddenUpTo(schema, readTs), schema.schema(), schema.ttlMs());
  }

  /// Builds the request to query `segments` on a remote node.
  final QuerySegments remoteRequest(List<SegmentId> segments, long limit, boolean countOnly) {
    List<Long> partitions = request.scope().partitions().stream().map(PartitionId::value).toList();
    return new QuerySegments(
        segments, readSnapshot(), filter, partitions, limit, countOnly, /* reduction= */ null);
  }

  /// Returns the local segments to read, after pruning by partition and filter.
  private List<SegmentTarget> targets(@Nullable SegmentFilter compiled) {
    ShardSchema schema = view().schema();
    ReadPoint readPoint =
        ReadPoint.of(readTs, schema.ttlMs()).hidingRowsUpTo(shard.hiddenUpTo(schema, readTs));
    List<PartitionId> partitions = request.scope().partitions();
    List<SegmentTarget> targets = new ArrayList<>(view().local().size());
    int skipped = 0;
    for (ShardSegment segment : view().local()) {
      boolean isSelected =
          partitions.isEmpty()
              ? schema.isLoaded(segment.partition())
              : partitions.contains(segment.partition());
      if (isSelected && !(segment.isGrowing() && request.scope().ignoreGrowing())) {
        if (segment.segment().mayMatch(compiled)) {
          segment.updateSchema(schema);
          targets.add(new SegmentTarget(segment.id(), segment.segment(), readPoint));
        } else {
          skipped++;
        }
      }
    }
    if (skipped > 0) {
      context.span().with("segments.skipped", skipped);
    }
    return targets;
  }

  /// Sends the remote requests. Each counts as one pending part, as does the local work.
  private void callRemoteNodes() {
    SortedMap<NodeId, List<SegmentId>> route = view().remote().copies();
    pendingParts.set(1 + route.size());
    route.forEach((node, segments) -> {
      Futures.onComplete(
          Futures.call(() -> callRemote(node, shard.nodeToRead(node), segments)),
          (done, error) -> onPartComplete(error));
    });
  }

  private void onPartComplete(@Nullable Throwable error) {
    if (error != null && failure.compareAndSet(null, Futures.unwrap(error))) {
      // The other parts would delay the retry, by seconds if their data is not cached.
      cancellation().cancel(DbException.of(ErrorCode.SERVICE_UNAVAILABLE).causedBy(error));
    }
    // The count is still 0 if begin() failed before it started any part.
    if (pendingParts.get() == 0 || pendingParts.decrementAndGet() == 0) {
      if (view().remote().copies().isEmpty() || failure.get() != null || isCheapToMerge()) {
        mergeAll();
      } else {
        // The last part may have completed on an RPC thread, which must not run a long merge.
        runOnPool(this::mergeAll);
      }
    }
  }

  private void runOnPool(Runnable task) {
    Tasks.executeOrFail(
        execution::execute, task, error -> completeWith(CompletableFuture.failedFuture(error)));
  }

  private void mergeAll() {
    Throwable error = failure.get();
    if (error != null) {
      completeWith(CompletableFuture.failedFuture(error));
      return;
    }
    mergeSpan = context.span().child("Delegator-Merge");
    CompletableFuture<ReadResponse> response;
    try {
      cancellation().check();
      response = merge();
    } catch (RuntimeException | Error e) {
      // Even after an Error, the caller must get a response and the view must be unpinned.
      response = CompletableFuture.failedFuture(e);
    }
    completeWith(response);
  }

  private void completeWith(CompletableFuture<ReadResponse> response) {
    Futures.onComplete(
        execution.finishAfter(segmentPins.validate(response), ReadResponse::heapBytes),
        this::complete);
  }

  /// Unpins the view and completes the result.
  private void complete(@Nullable ReadResponse response, @Nullable Throwable error) {
    dropIntermediates();
    growingRowsPin.close();
    segmentPins.close();
    view().unpin();
    mergeSpan.end();
    shard.deps().metrics().recordWork(execution.counts());
    totalWork().describe(context.span()::with);
    unregister(response != null);
    if (response != null) {
      result.complete(response);
    } else {
      result.completeExceptionally(
          error == null
              ? new IllegalStateException("read completed without a result")
              : Futures.unwrap(error));
    }
  }

  private void unregister(boolean succeeded) {
    callerRegistration.close();
    shard.activeReads().remove(this);
    long now = clock.nanoTime();
    long waited = readyNanos == 0 ? now - arrivedNanos : readyNanos - arrivedNanos;
    shard
        .deps()
        .metrics()
        .recordRead(request instanceof ReadRequest.Search, succeeded, now - arrivedNanos, waited);
  }

  /// Adds the work that a remote node has reported to the read's [#cost].
  final void addRemoteWork(WorkCounts work) {
    remoteWork.accumulateAndGet(work, WorkCounts::plus);
  }

  private WorkCounts totalWork() {
    return execution.counts().plus(remoteWork.get());
  }

  /// Returns the read's execution and wait times, in microseconds, and the work of its finished
  /// steps.
  final Cost cost() {
    long now = clock.nanoTime();
    return new Cost(
        readTs,
        (now - readyNanos) / 1000,
        new ReadResponse.Wait(shard.vchannel(), requiredTs, (readyNanos - arrivedNanos) / 1000),
        shard.deps().pool().queued(),
        totalWork());
  }

  /// Returns whether [#prepare] and [#callRemote] take only microseconds without local segments.
  boolean isCheapToStart() {
    return false;
  }

  /// Returns whether [#merge] takes only microseconds until it first waits.
  boolean isCheapToMerge() {
    return false;
  }

  /// Creates the work for the local segments without starting it. A null filter matches all rows.
  abstract SegmentWork prepare(List<SegmentTarget> targets, @Nullable SegmentFilter filter);

  /// Starts the read of `segments` on a remote node and keeps the response for [#merge].
  abstract CompletableFuture<?> callRemote(
      NodeId id, QueryNodeService node, List<SegmentId> segments);

  /// Merges the results of all parts and fetches the output fields.
  abstract CompletableFuture<ReadResponse> merge();

  /// Makes intermediate results unreachable. Their memory has been released, but the caller builds
  /// its response while this read is still on the stack.
  void dropIntermediates() {}
}
