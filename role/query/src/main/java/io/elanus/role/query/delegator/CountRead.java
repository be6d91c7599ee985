package io.elanus.role.query.delegator;

import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.reduce.Reducer;
import io.elanus.base.reduce.Reduction;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.reduce.SegmentMatches;
import io.elanus.role.query.search.OutputMaterializer;
import io.elanus.role.query.search.SegmentReduction;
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
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Counts the rows of a shard that match a filter, and sorts or groups them on request. See
/// [ShardRead] for threading.
final class CountRead extends ShardRead {
  private @Nullable Reduction reduction;
  private @Nullable RepeatedKeys repeatedKeys;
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
    if (reduction != null && !reduction.sortsRows()) {
      repeatedKeys =
          new RepeatedKeys(
              shard().repeatedKeys().get(), view().remote().copies(), readSnapshot().readTs());
      // Grouping would be in vain.
      reduction = repeatedKeys.isOverLimit() ? null : reduction;
    }
    if (reduction != null) {
      // Fails if a field has been dropped.
      OutputMaterializer.fields(
          view().schema().schema(), reduction.inputs().stream().map(FieldSchema::id).toList());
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
            .run(/* expectedBytes= */ 0, () -> reduce(wanted, rows))
            .thenCompose(Function.identity())
            .thenApply(reduced -> new ReadResponse.Counted(rows, cost(), reduced.orElse(null)));
  }

  /// Merges the partial results of the nodes. Each node has resolved the repeated keys among its
  /// own segments, but none can do so for a key that matches on another node as well.
  private CompletableFuture<Optional<ReadResponse.Reduced>> reduce(Reduction wanted, long rows) {
    List<ReducedRows> parts = new ArrayList<>();
    for (CompletableFuture<SegmentRows> call : calls) {
      ReducedRows remote = call.join().reduced();
      if (call.join().count() > 0) {
        if (remote == null) {
          return CompletableFuture.completedFuture(Optional.empty());
        }
        parts.add(remote);
      }
    }
    boolean mayRepeatKeys = wanted.sortsRows() && parts.size() + Long.signum(work().count()) > 1;
    FieldSchema rangeKey = parts.isEmpty() ? null : view().schema().schema().primaryKey();
    List<SegmentMatches> matches = work().matches(view()::partitionOf);
    ReducedRows local = SegmentReduction.run(wanted, matches, rangeKey);
    if (local == null) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    parts.add(local);
    List<Column> columns = Reducer.merge(wanted, parts.stream().map(ReducedRows::columns).toList());
    if (columns == null || !keyRangesOverlap(parts)) {
      return CompletableFuture.completedFuture(
          Optional.ofNullable(columns)
              .map(all -> new ReadResponse.Reduced(all, mayRepeatKeys, /* repeatedKeys= */ null)));
    }
    RepeatedKeys repeated = Objects.requireNonNull(repeatedKeys);
    return repeated
        .complete(this, matches, rows)
        .thenApply(isComplete ->
            isComplete
                ? Optional.of(new ReadResponse.Reduced(columns, mayRepeatKeys, repeated.keys()))
                : Optional.empty());
  }

  /// Returns whether key ranges of two nodes overlap.
  private static boolean keyRangesOverlap(List<ReducedRows> parts) {
    for (int node = 0; node < parts.size(); node++) {
      for (PrimaryKeys a : parts.get(node).keyRanges()) {
        if (parts.subList(0, node).stream()
            .flatMap(other -> other.keyRanges().stream())
            .anyMatch(b ->
                PrimaryKeys.compare(a, 0, b, 1) <= 0 && PrimaryKeys.compare(b, 0, a, 1) <= 0)) {
          return true;
        }
      }
    }
    return false;
  }
}
