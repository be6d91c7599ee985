package io.elanus.role.query.delegator;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.merge.HitSource;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.role.query.search.RowSlice;
import io.elanus.role.query.search.SearchStrategy;
import io.elanus.role.query.search.SegmentSearch;
import io.elanus.role.query.search.SegmentTarget;
import io.elanus.role.query.search.SegmentWork;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.QueryNodeService.SearchSegments;
import io.elanus.wire.service.QueryNodeService.SegmentHits;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Runs a vector search on a shard. See [ShardRead] for threading.
final class SearchRead extends ShardRead {
  /// The most hits that are merged on an RPC thread.
  private static final int MAX_CHEAP_HITS = 1024;

  private record Call(NodeId node, CompletableFuture<SegmentHits> result) {}

  private final ReadRequest.Search search;
  private final SearchSpec spec;
  private final List<Call> calls = new ArrayList<>();
  private List<SegmentTarget> targets = List.of();
  private @Nullable SegmentSearch work;

  SearchRead(
      ShardDelegator shard, CallContext context, ReadRequest.Search search, HybridTs caughtUpAt) {
    super(shard, context, search, caughtUpAt);
    this.search = search;
    this.spec = SearchStrategy.spec(search);
  }

  private SegmentSearch work() {
    return Objects.requireNonNull(work);
  }

  @Override
  boolean isCheapToStart() {
    return search.filter().isEmpty() && isCheapFor(/* sources= */ 1);
  }

  @Override
  boolean isCheapToMerge() {
    // Without a remote source, the output fields are read during the merge.
    return !calls.isEmpty() && isCheapFor(targets.size() + calls.size());
  }

  private boolean isCheapFor(int sources) {
    return search.grouping() == null
        && search.boosting() == null
        && (long) search.target().queries().rows() * search.target().k() * sources
            <= MAX_CHEAP_HITS;
  }

  @Override
  SegmentWork prepare(List<SegmentTarget> local, @Nullable SegmentFilter filter) {
    view().schema().requireField(spec.field());
    IndexType type = view().schema().indexType(spec.field());
    if (type != null) {
      spec.paramsFor(type); // Validates the parameters even if no segment is indexed yet.
    }
    targets = RowSlice.restrict(search, local);
    ShardSchema schema = view().schema();
    SegmentSearch.checkBackfilled(schema.schema(), spec.field(), local);
    SearchStrategy strategy = SearchStrategy.of(search, this::compile, shard().deps().windows());
    int threads = shard().deps().pool().threads();
    work =
        new SegmentSearch(
            spec, schema.schema(), strategy, filter, targets, threads, context().span());
    return work;
  }

  @Override
  CompletableFuture<?> callRemote(NodeId id, QueryNodeService node, List<SegmentId> segments) {
    CompletableFuture<SegmentHits> call =
        node.search(
            context(), new SearchSegments(segments, readSnapshot(), search.withFilter(filter())));
    calls.add(new Call(id, call));
    return call;
  }

  @Override
  CompletableFuture<ReadResponse> merge() {
    // Local segments come first, then remote nodes, which is how OutputFetcher numbers them.
    List<HitSource> sources = work().hits();
    long searched = work().searchedRows();
    List<OutputFetcher.Remote> remote = new ArrayList<>(calls.size());
    for (Call call : calls) {
      SegmentHits hits = call.result.join();
      sources.add(new RemoteHits(hits));
      remote.add(new OutputFetcher.Remote(call.node, hits.rows()));
      searched += hits.searched();
      addRemoteWork(hits.work());
    }
    long visible = searched;
    OutputFetcher outputs =
        new OutputFetcher(this, search.outputs(), targets, remote, search.outputLimit());
    return execution()
        .run(
            work().mergeBytes(sources),
            () -> work().merge(sources, outputs::partitionOf, view().schema().hasStringKeys()))
        .thenCompose(merged ->
            outputs
                .fetch(merged.sources(), merged.rows())
                .thenApply(fields ->
                    new ReadResponse.Hits(
                        merged.counts(),
                        merged.keys(),
                        merged.scores(),
                        merged.withElements(fields),
                        visible,
                        cost())));
  }

  @Override
  void dropIntermediates() {
    if (work != null) {
      work.clear();
    }
    calls.clear();
  }
}
