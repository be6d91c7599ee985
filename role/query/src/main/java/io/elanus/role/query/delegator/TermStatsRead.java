package io.elanus.role.query.delegator;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.index.vector.sparse.TermStatistics;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.role.query.search.SegmentTarget;
import io.elanus.role.query.search.SegmentWork;
import io.elanus.role.query.search.TermStatsScan;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.QueryNodeService.SegmentTerms;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Collects a shard's BM25 statistics: row count, total length and document frequencies. See
/// [ShardRead] for threading.
final class TermStatsRead extends ShardRead {
  private final ReadRequest.CountTerms request;
  private final List<CompletableFuture<SegmentTerms>> calls = new ArrayList<>();
  private @Nullable TermStatsScan work;

  TermStatsRead(
      ShardDelegator shard,
      CallContext context,
      ReadRequest.CountTerms request,
      HybridTs caughtUpAt) {
    super(shard, context, request, caughtUpAt);
    this.request = request;
  }

  private TermStatsScan work() {
    return Objects.requireNonNull(work);
  }

  @Override
  SegmentWork prepare(List<SegmentTarget> targets, @Nullable SegmentFilter filter) {
    view().schema().requireField(request.field());
    work = new TermStatsScan(request, filter, targets);
    return work;
  }

  @Override
  CompletableFuture<?> callRemote(NodeId id, QueryNodeService node, List<SegmentId> segments) {
    CompletableFuture<SegmentTerms> call =
        node.countTerms(
            context(),
            new QueryNodeService.CountSegmentTerms(segments, readSnapshot(), request, filter()));
    calls.add(call);
    return call;
  }

  @Override
  CompletableFuture<ReadResponse> merge() {
    TermStatistics total = work().total();
    for (CompletableFuture<SegmentTerms> call : calls) {
      SegmentTerms counts = call.join();
      total.add(counts.rows(), counts.length(), counts.rowsWithTerm());
    }
    return CompletableFuture.completedFuture(
        new ReadResponse.TermCounts(
            total.docCount(), total.sumTotalTermFreq(), total.docFreqs(), cost()));
  }
}
