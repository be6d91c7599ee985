package io.elanus.role.query.delegator;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.role.query.search.SegmentTarget;
import io.elanus.role.query.search.SegmentWork;
import io.elanus.role.query.search.TermExpansionScan;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.QueryNodeService.SegmentExpansions;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Finds the terms that fuzzy words and prefixes match in a shard. See [ShardRead] for threading.
final class TermExpansionRead extends ShardRead {
  private final ReadRequest.ExpandTerms request;
  private final List<CompletableFuture<SegmentExpansions>> calls = new ArrayList<>();
  private @Nullable TermExpansionScan work;

  TermExpansionRead(
      ShardDelegator shard,
      CallContext context,
      ReadRequest.ExpandTerms request,
      HybridTs caughtUpAt) {
    super(shard, context, request, caughtUpAt);
    this.request = request;
  }

  @Override
  SegmentWork prepare(List<SegmentTarget> targets, @Nullable SegmentFilter filter) {
    work = new TermExpansionScan(request, view().schema().schema(), filter, targets);
    return work;
  }

  @Override
  CompletableFuture<?> callRemote(NodeId id, QueryNodeService node, List<SegmentId> segments) {
    CompletableFuture<SegmentExpansions> call =
        node.expandTerms(
            context(),
            new QueryNodeService.ExpandSegmentTerms(
                segments, readSnapshot(), request.withFilter(filter())));
    calls.add(call);
    return call;
  }

  @Override
  CompletableFuture<ReadResponse> merge() {
    try (var _ = execution().enter()) {
      var remote = calls.stream().map(call -> call.join().words()).toList();
      return CompletableFuture.completedFuture(
          new ReadResponse.Expansions(Objects.requireNonNull(work).merge(remote), cost()));
    }
  }
}
