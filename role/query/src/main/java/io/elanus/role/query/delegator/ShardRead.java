package io.elanus.role.query.delegator;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.base.trace.Span;
import io.elanus.base.work.Execution;
import io.elanus.engine.segment.ReadPoint;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.role.query.search.ParallelRunner;
import io.elanus.role.query.search.SegmentWork;
import io.elanus.role.query.search.Target;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.QueryNodeService.Moment;
import io.elanus.wire.service.QueryNodeService.QuerySegments;
import io.elanus.wire.service.ReadReply;
import io.elanus.wire.service.ReadReply.Cost;
import io.elanus.wire.service.ReadRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/// One read of a shard, from its arrival to its answer:
///
/// | state | what happens | next |
/// | --- | --- | --- |
/// | waiting | ServiceTime is below what is needed | ready |
/// | ready | queued for the pool, one task | running |
/// | running | pins a view; other nodes are asked, local segments read here and on idle threads | merging |
/// | merging | whoever ends last merges and fetches outputs | answered |
///
/// Thread-safe: each state hands over to the next through the pool or an atomic count.
abstract class ShardRead implements WaitQueue.Waiter {
  /// The bound of a read whose caller gave none.
  private static final Duration LONGEST_WAIT = Duration.ofMinutes(10);

  private final ShardDelegator shard;
  private final CallContext context;
  private final Cancellation caller;
  private final Execution execution;
  private final ReadRequest request;
  private final HybridTs needed;
  private final Deadline deadline;
  private final Clock clock;
  private final CompletableFuture<ReadReply> answer = new CompletableFuture<>();
  private final long arrived;
  private long readyAt;
  private Span waiting = Span.NONE;
  private Span merging = Span.NONE;
  private final AtomicInteger partsLeft = new AtomicInteger();
  private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
  private @Nullable ShardView view;
  private Cancellation.Registration link = () -> {};
  private HybridTs readTs = HybridTs.ZERO;
  private String filter = "";

  ShardRead(ShardDelegator shard, CallContext context, ReadRequest request, HybridTs caughtUpAt) {
    this.shard = shard;
    this.caller = context.cancellation();
    this.context = context.cancelledBy(new Cancellation());
    this.execution = this.context.execution(shard.deps().pool(), request.scope().collectionId());
    this.request = request;
    this.clock = shard.deps().threads().clock();
    this.arrived = clock.nanoTime();
    this.deadline = context.deadline().earlier(Deadline.after(clock, LONGEST_WAIT));
    HybridTs least = HybridTs.max(request.guarantee().guaranteeTs(), caughtUpAt);
    HybridTs fixed = request.guarantee().readTs();
    this.needed = fixed == null ? least : HybridTs.max(least, fixed);
  }

  /// The read for a request. Nothing is read before ServiceTime has passed `caughtUpAt`.
  static ShardRead of(
      ShardDelegator shard, CallContext context, ReadRequest request, HybridTs caughtUpAt) {
    return switch (request) {
      case ReadRequest.Search search -> new SearchRead(shard, context, search, caughtUpAt);
      case ReadRequest.Query query -> new RowsRead(shard, context, query, caughtUpAt);
      case ReadRequest.Count count -> new CountRead(shard, context, count, caughtUpAt);
      case ReadRequest.CountTerms terms -> new TermsRead(shard, context, terms, caughtUpAt);
    };
  }

  CompletableFuture<ReadReply> answer() {
    return answer;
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

  /// Is cancelled by the caller, and by the shard when the data is released or dropped.
  @Override
  public final Cancellation cancellation() {
    return context.cancellation();
  }

  final ReadRequest.Scope scope() {
    return request.scope();
  }

  /// Makes the read cancellable until it ends; to be called before it waits or is queued.
  final void register() {
    shard.activeReads().add(this);
    link = caller.onCancel(cancellation()::cancel);
  }

  final ShardView view() {
    return java.util.Objects.requireNonNull(view);
  }

  @Override
  public final HybridTs needed() {
    return needed;
  }

  @Override
  public final Deadline deadline() {
    return deadline;
  }

  /// The shard has only reached `serviceTime`: to be called before the read is queued for more.
  final void waits(HybridTs serviceTime) {
    waiting =
        context
            .span()
            .child("Delegator-waitTSafe")
            .with("message.vchannel", shard.vchannel().name())
            .with("guarantee.timetick", needed.value())
            .with("service.timetick", serviceTime.value());
  }

  @Override
  public final void ready() {
    readyAt = clock.nanoTime();
    waiting.end();
    try {
      execution.execute(this::begin);
    } catch (RejectedExecutionException e) {
      failed(DbException.of(ErrorCode.TOO_MANY_REQUESTS).causedBy(e));
    }
  }

  @Override
  public final void failed(Throwable reason) {
    waiting.failed(reason).end();
    finished(false);
    answer.completeExceptionally(reason);
  }

  private void begin() {
    try {
      cancellation().check();
      if (deadline.hasPassed(clock)) {
        throw DbException.of(ErrorCode.DEADLINE_EXCEEDED, "read waited too long for a thread");
      }
      pinView();
    } catch (RuntimeException e) {
      failed(e);
      return;
    }
    try {
      checkPartitionsOfIterator();
      ShardSchema schema = view().schema();
      filter = RowExpiry.alive(request.filter(), schema.schema(), schema.expiryField(), readTs);
      SegmentFilter compiled;
      try (var _ = execution.enter()) {
        compiled = shard.deps().filters().get(schema.collection(), schema.schema(), filter);
      }
      SegmentWork prepared = prepare(targets(compiled), compiled);

      askOthers();
      ParallelRunner.run(execution, prepared, this::partEnded);
    } catch (RuntimeException | Error e) {
      partEnded(e);
    }
  }

  /// The moment is chosen before the view, which then has every row up to it. But a view that took
  /// its place between may lack rows that were deleted since: then a later moment is chosen.
  private void pinView() {
    HybridTs fixed = request.guarantee().readTs();
    while (true) {
      readTs = fixed == null ? shard.serviceTime() : fixed;
      ShardView current = shard.pin();
      if (readTs.isAtLeast(current.readableFrom())) {
        view = current;
        return;
      }
      current.unpin();
      if (fixed == null && !shard.serviceTime().isAfter(readTs)) {
        throw shard.unavailable(); // It reads the log first.
      }
      if (fixed != null) {
        throw DbException.described(
            ErrorCode.INCONSISTENT_REQUERY,
            "the read's timestamp "
                + fixed
                + " is older than a compaction or truncation at "
                + current.readableFrom()
                + "; an iterator's snapshot expires after elanus.iterator.idleTimeout"
                + " without a page, start a new iterator");
      }
    }
  }

  /// Partitions that a request names are checked by the proxy.
  private void checkPartitionsOfIterator() {
    if (request.guarantee().iterating()
        && scope().partitions().isEmpty()
        && shard.partitionRemovedAt().isAfter(readTs)) {
      throw DbException.described(
          ErrorCode.INCONSISTENT_REQUERY,
          "a partition was released or dropped after the iterator started; start a new iterator");
    }
  }

  /// That of the request, less the rows that have expired.
  final String filter() {
    return filter;
  }

  /// For other nodes.
  Moment moment() {
    ShardSchema schema = view().schema();
    return new Moment(readTs, schema.truncatedTo(readTs), schema.schema(), schema.ttlMs());
  }

  /// The rows of segments of another node that this read is after.
  final QuerySegments remoteRequest(List<SegmentId> segments, long limit, boolean countOnly) {
    List<Long> partitions = request.scope().partitions().stream().map(PartitionId::value).toList();
    return new QuerySegments(segments, moment(), filter, partitions, limit, countOnly);
  }

  /// The local segments that may have what is asked for.
  private List<Target> targets(@Nullable SegmentFilter compiled) {
    ShardSchema schema = view().schema();
    ReadPoint at = ReadPoint.of(readTs, schema.ttlMs()).after(schema.truncatedTo(readTs));
    List<PartitionId> partitions = request.scope().partitions();
    List<Target> targets = new ArrayList<>(view().local().size());
    int skipped = 0;
    for (ShardSegment segment : view().local()) {
      boolean isWanted =
          partitions.isEmpty()
              ? schema.isLoaded(segment.partition())
              : partitions.contains(segment.partition());
      if (isWanted && !(segment.isGrowing() && request.scope().ignoreGrowing())) {
        if (segment.segment().mayMatch(compiled)) {
          segment.segment().updateSchema(schema.schema());
          targets.add(new Target(segment.id(), segment.segment(), at));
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

  /// Calls other nodes; the local work counts as one part.
  private void askOthers() {
    RemoteSegments remote = view().remote();
    SortedMap<NodeId, List<SegmentId>> route =
        remote.copies().isEmpty() ? remote.copies() : remote.route(shard.deps().nodes().nodes());
    partsLeft.set(1 + route.size());
    route.forEach((node, segments) -> {
      CompletableFuture<?> call;
      try {
        call = ask(node, shard.deps().nodes().node(node), segments);
      } catch (RuntimeException e) {
        call = CompletableFuture.failedFuture(e);
      }
      call.whenComplete((done, thrown) -> partEnded(thrown));
    });
  }

  private void partEnded(@Nullable Throwable thrown) {
    if (thrown != null) {
      failure.compareAndSet(null, Futures.unwrap(thrown));
    }
    if (partsLeft.get() == 0 || partsLeft.decrementAndGet() == 0) {
      if (view().remote().copies().isEmpty() || failure.get() != null) {
        mergeAll();
      } else {
        // The last reply came on a thread of the link: merging belongs on the pool.
        onPool(this::mergeAll);
      }
    }
  }

  private void onPool(Runnable task) {
    try {
      execution.execute(task);
    } catch (RejectedExecutionException e) {
      endWith(
          CompletableFuture.failedFuture(DbException.of(ErrorCode.TOO_MANY_REQUESTS).causedBy(e)));
    }
  }

  private void mergeAll() {
    Throwable thrown = failure.get();
    if (thrown != null) {
      endWith(CompletableFuture.failedFuture(thrown));
      return;
    }
    merging = context.span().child("Delegator-Merge");
    CompletableFuture<ReadReply> reply;
    try {
      cancellation().check();
      reply = merge();
    } catch (RuntimeException | Error e) {
      // Whatever it was, the caller is answered and the view let go.
      reply = CompletableFuture.failedFuture(e);
    }
    endWith(reply);
  }

  private void endWith(CompletableFuture<ReadReply> reply) {
    execution.finishAfter(reply, ReadReply::heapBytes).whenComplete(this::end);
  }

  /// Answers and lets go of the view.
  private void end(@Nullable ReadReply reply, @Nullable Throwable thrown) {
    dropIntermediates();
    view().unpin();
    merging.end();
    finished(reply != null);
    if (reply != null) {
      answer.complete(reply);
    } else {
      answer.completeExceptionally(
          thrown == null
              ? new IllegalStateException("read ended without an answer")
              : Futures.unwrap(thrown));
    }
  }

  private void finished(boolean succeeded) {
    link.close();
    shard.activeReads().remove(this);
    long now = clock.nanoTime();
    long waited = readyAt == 0 ? now - arrived : readyAt - arrived;
    shard
        .deps()
        .metrics()
        .readEnded(request instanceof ReadRequest.Search, succeeded, now - arrived, waited);
  }

  final Cost cost() {
    long now = clock.nanoTime();
    return new Cost(
        readTs,
        (now - readyAt) / 1000,
        new ReadReply.Wait(shard.vchannel(), needed, (readyAt - arrived) / 1000),
        shard.deps().pool().queued());
  }

  /// What is to be done with `targets`, the local segments; nothing is read yet.
  abstract SegmentWork prepare(List<Target> targets, @Nullable SegmentFilter filter);

  /// Asks another node for its segments.
  abstract CompletableFuture<?> ask(NodeId id, QueryNodeService node, List<SegmentId> segments);

  /// Merges the results of all parts and fetches the output fields.
  abstract CompletableFuture<ReadReply> merge();

  /// Makes intermediate results unreachable. Their memory has been released, but the caller builds
  /// its response while this read is still on the stack.
  void dropIntermediates() {}
}
