package io.elanus.role.query.delegator;

import io.elanus.base.column.Column;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.reduce.Reducer;
import io.elanus.base.reduce.Reduction;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.reduce.SegmentReduction;
import io.elanus.role.query.search.OutputMaterializer;
import io.elanus.role.query.search.SegmentScan;
import io.elanus.role.query.search.SegmentTarget;
import io.elanus.role.query.search.SegmentWork;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.QueryNodeService.ReducedRows;
import io.elanus.wire.service.QueryNodeService.SegmentRows;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Counts the rows of a shard that match a filter, and sorts or groups them on request. See
/// [ShardRead] for threading.
final class CountRead extends ShardRead {
  private final @Nullable Reduction reduction;
  private final List<CompletableFuture<SegmentRows>> calls = new ArrayList<>();
  private @Nullable SegmentScan work;

  CountRead(
      ShardDelegator shard, CallContext context, ReadRequest.Count request, HybridTs caughtUpAt) {
    super(shard, context, request, caughtUpAt);
    this.reduction = request.reduction();
  }

  private SegmentScan work() {
    return Objects.requireNonNull(work);
  }

  @Override
  SegmentWork prepare(List<SegmentTarget> targets, @Nullable SegmentFilter filter) {
    work =
        new SegmentScan(filter, targets, /* limit= */ -1, /* countOnly= */ true, context().span());

    if (reduction != null) {
      // Fails if a field has been dropped.
      OutputMaterializer.fields(
          view().schema().schema(), reduction.fields().stream().map(FieldSchema::id).toList());
      work.keepMatches();
    }
    return work;
  }

  @Override
  CompletableFuture<?> callRemote(NodeId id, QueryNodeService node, List<SegmentId> segments) {
    var request = remoteRequest(segments, /* limit= */ -1, /* countOnly= */ true);
    CompletableFuture<SegmentRows> call = node.query(context(), request.withReduction(reduction));
    calls.add(call);
    return call;
  }

  @Override
  CompletableFuture<ReadResponse> merge() {
    long total = work().count();
    for (CompletableFuture<SegmentRows> call : calls) {
      total += call.join().count();
      addRemoteWork(call.join().work());
    }
    long rows = total;
    Reduction wanted = reduction;
    return wanted == null
        ? CompletableFuture.completedFuture(new ReadResponse.Counted(rows, cost()))
        : execution()
            .run(/* expectedBytes= */ 0, () -> Optional.ofNullable(reduce(wanted)))
            .thenApply(reduced -> new ReadResponse.Counted(rows, cost(), reduced.orElse(null)));
  }

  /// Merges the partial results of the nodes, or returns null if one has declined. In a sort, each
  /// node has resolved the repeated keys among its own segments, but none can do so for a key that
  /// matches on another node as well.
  private ReadResponse.@Nullable Reduced reduce(Reduction wanted) {
    List<List<Column>> parts = new ArrayList<>();
    for (CompletableFuture<SegmentRows> call : calls) {
      ReducedRows remote = call.join().reduced();
      if (call.join().count() > 0) {
        if (remote == null) {
          return null;
        }
        parts.add(remote.columns());
      }
    }
    boolean mayRepeatKeys = wanted.sortsRows() && parts.size() + Long.signum(work().count()) > 1;
    List<Column> local = SegmentReduction.run(wanted, work().matches(view()::partitionOf));
    if (local == null) {
      return null;
    }
    parts.add(local);
    return new ReadResponse.Reduced(Reducer.merge(wanted, parts), mayRepeatKeys);
  }
}
