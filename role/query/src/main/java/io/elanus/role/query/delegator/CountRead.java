package io.elanus.role.query.delegator;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.SegmentFilter;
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

/// Counts the rows of a shard that match a filter. See [ShardRead] for threading.
final class CountRead extends ShardRead {
  private final List<CompletableFuture<SegmentRows>> calls = new ArrayList<>();
  private @Nullable SegmentScan work;

  CountRead(
      ShardDelegator shard, CallContext context, ReadRequest.Count request, HybridTs caughtUpAt) {
    super(shard, context, request, caughtUpAt);
  }

  private SegmentScan work() {
    return Objects.requireNonNull(work);
  }

  @Override
  SegmentWork prepare(List<SegmentTarget> targets, @Nullable SegmentFilter filter) {
    work =
        new SegmentScan(filter, targets, /* limit= */ -1, /* countOnly= */ true, context().span());
    return work;
  }

  @Override
  CompletableFuture<?> callRemote(NodeId id, QueryNodeService node, List<SegmentId> segments) {
    CompletableFuture<SegmentRows> call =
        node.query(context(), remoteRequest(segments, /* limit= */ -1, /* countOnly= */ true));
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
    return CompletableFuture.completedFuture(new ReadResponse.Counted(total, cost()));
  }
}
