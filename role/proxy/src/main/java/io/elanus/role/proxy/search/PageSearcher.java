package io.elanus.role.proxy.search;

import io.elanus.base.id.FieldId;
import io.elanus.base.loop.Futures;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.read.ReadStepRunner;
import io.elanus.role.proxy.read.ReducedHits;
import io.elanus.role.proxy.reduce.GroupReduce;
import io.elanus.role.proxy.reduce.PageReduce;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.role.proxy.reduce.SearchReduce;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Finds the hits within the window of a search, or the best hit of each group. With an offset, it
/// runs the [tiers][PageReduce] of the page concurrently.
///
/// Thread-safe.
final class PageSearcher {
  private final ShardSearcher shards;
  private final ReadStepRunner steps;

  PageSearcher(ShardSearcher shards, ReadStepRunner steps) {
    this.shards = shards;
    this.steps = steps;
  }

  /// The merged hits, and the shards' responses to the deepest search.
  record Page(ReducedHits merged, List<ReadResponse.Hits> responses) {}

  /// Returns the page with the fields `outputs`, which must include those that define the groups.
  CompletableFuture<Page> search(
      CallContext context,
      CachedCollection collection,
      SearchPlan plan,
      List<FieldId> outputs,
      ReadRequest.Guarantee guarantee) {
    if (!plan.hasTiers()) {
      return searchOnce(context, collection, plan, outputs, guarantee);
    }
    SearchPlan.Window window = plan.window();
    GroupPlan grouping = plan.grouping();
    List<FieldId> keyFields = grouping == null ? List.of() : grouping.fieldIds();
    List<CompletableFuture<Page>> tiers = new ArrayList<>();
    for (PageReduce.Tier tier : PageReduce.tiers(window.offset(), window.topK())) {
      // An earlier tier supplies hits of the page only if it ends after the offset.
      List<FieldId> fields = tier.end() > window.offset() ? outputs : keyFields;
      tiers.add(searchOnce(context, collection, plan.forTier(tier.depth()), fields, guarantee));
    }
    return Futures.allAsList(tiers)
        .thenCompose(results ->
            steps.merge(
                context,
                collection,
                SearchReduce.count(results.getLast().responses),
                () -> cut(plan, results)));
  }

  private static Page cut(SearchPlan plan, List<Page> tiers) {
    GroupPlan grouping = plan.grouping();
    GroupKey key = grouping == null ? null : grouping.key();
    List<RankedRows> results = tiers.stream().map(tier -> tier.merged.hits()).toList();
    RankedRows hits =
        PageReduce.cut(
            results,
            key,
            plan.window().offset(),
            plan.window().topK(),
            plan.options().boosting() != null);
    ReducedHits merged = tiers.getLast().merged.withRows(hits);
    for (Page earlier : tiers.subList(0, tiers.size() - 1)) {
      merged = merged.plusWork(earlier.merged.stats().work());
    }
    return new Page(merged, tiers.getLast().responses);
  }

  private CompletableFuture<Page> searchOnce(
      CallContext context,
      CachedCollection collection,
      SearchPlan plan,
      List<FieldId> outputs,
      ReadRequest.Guarantee guarantee) {
    GroupPlan grouping = plan.grouping();
    return shards
        .search(
            context,
            collection,
            plan,
            outputs,
            _ -> guarantee,
            grouping == null ? null : grouping.bestHitPerGroup())
        .thenCompose(responses ->
            steps.merge(
                context,
                collection,
                SearchReduce.count(responses.hits()),
                () -> new Page(responses.toReducedHits(merge(plan, responses)), responses.hits())));
  }

  private static RankedRows merge(SearchPlan plan, ShardSearcher.Responses responses) {
    GroupPlan grouping = plan.grouping();
    int offset = plan.window().offset();
    int limit = plan.window().topK();
    return grouping == null
        ? SearchReduce.merge(responses.hits(), responses.metric(), plan.nq(), offset, limit)
        : GroupReduce.merge(
            responses.hits(),
            responses.metric(),
            plan.nq(),
            grouping.key(),
            new GroupReduce.Page(/* size= */ 1, offset, limit));
  }
}
