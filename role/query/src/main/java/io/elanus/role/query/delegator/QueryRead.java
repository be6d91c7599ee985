package io.elanus.role.query.delegator;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.role.query.reduce.SortedRows;
import io.elanus.role.query.search.OutputMaterializer;
import io.elanus.role.query.search.SegmentScan;
import io.elanus.role.query.search.SegmentTarget;
import io.elanus.role.query.search.SegmentWork;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.QueryNodeService.SegmentRows;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Retrieves the rows of a shard that match a filter, in primary key order. See [ShardRead] for
/// threading.
final class QueryRead extends ShardRead {
  private record Call(NodeId node, CompletableFuture<SegmentRows> result) {}

  private final ReadRequest.Query query;
  private final List<Call> calls = new ArrayList<>();
  private List<SegmentTarget> targets = List.of();
  private @Nullable SegmentScan work;

  /// The maximum rows per segment or node: the request's limit (negative for none), capped by the
  /// output size limit.
  private long limit;

  QueryRead(
      ShardDelegator shard, CallContext context, ReadRequest.Query query, HybridTs caughtUpAt) {
    super(shard, context, query, caughtUpAt);
    this.query = query;
  }

  private SegmentScan work() {
    return Objects.requireNonNull(work);
  }

  @Override
  SegmentWork prepare(List<SegmentTarget> local, @Nullable SegmentFilter filter) {
    long rowBytes =
        OutputMaterializer.rowBytes(
            OutputMaterializer.fields(view().schema().schema(), query.outputs()));
    // One row beyond the output limit is enough to detect an oversized result.
    long maxRows = query.outputLimit().bytes() / rowBytes + 1;
    limit = query.limit() < 0 ? maxRows : Math.min(query.limit(), maxRows);
    targets = local;
    work = new SegmentScan(filter, local, limit, /* countOnly= */ false, context().span());
    return work;
  }

  @Override
  CompletableFuture<?> callRemote(NodeId id, QueryNodeService node, List<SegmentId> segments) {
    CompletableFuture<SegmentRows> call =
        node.query(context(), remoteRequest(segments, limit, /* countOnly= */ false));
    calls.add(new Call(id, call));
    return call;
  }

  @Override
  CompletableFuture<ReadResponse> merge() {
    List<SortedRows> sources = new ArrayList<>(calls.size());
    long remoteRows = 0;
    List<OutputFetcher.Remote> remote = new ArrayList<>(calls.size());
    for (Call call : calls) {
      SegmentRows rows = call.result.join();
      addRemoteWork(rows.work());
      // A remote row is identified by its index in the node's response.
      int[] indexes = new int[rows.rows().length];
      for (int i = 0; i < indexes.length; i++) {
        indexes[i] = i;
      }
      remoteRows += indexes.length;
      sources.add(new SortedRows(rows.keys(), rows.rowTs(), indexes));
      remote.add(new OutputFetcher.Remote(call.node, rows.rows()));
    }
    OutputFetcher outputs =
        new OutputFetcher(this, query.outputs(), targets, remote, query.outputLimit());
    return execution()
        .run(
            work().mergeBytes(remoteRows),
            () -> work().merge(sources, outputs::partitionOf, view().schema().hasStringKeys()))
        .thenCompose(merged ->
            outputs
                .fetch(merged.sources(), merged.rows())
                .thenApply(fields -> new ReadResponse.Rows(merged.keys(), fields, cost())));
  }

  @Override
  void dropIntermediates() {
    if (work != null) {
      work.clear();
    }
    calls.clear();
  }
}
