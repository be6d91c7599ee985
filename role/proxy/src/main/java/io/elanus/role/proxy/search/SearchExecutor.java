package io.elanus.role.proxy.search;

import io.elanus.base.id.FieldId;
import io.elanus.engine.text.function.Bm25Function;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.read.ReducedHits;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/// Executes a [SearchPlan] and merges the hits of the shards. A plain search takes one round trip;
/// BM25 weighting, grouping and ties at the end of an iterator page add further rounds.
///
/// Thread-safe.
final class SearchExecutor {
  /// The initial top-k of a search for all hits with the same score.
  private static final int INITIAL_TIE_DEPTH = 16_384;

  private final PageSearcher pages;
  private final GroupingSearchExecutor grouped;
  private final Bm25QueryWeighter weights;

  SearchExecutor(ShardReader shardReader) {
    ShardSearcher shards = new ShardSearcher(shardReader);
    this.pages = new PageSearcher(shards, shardReader.steps());
    this.grouped = new GroupingSearchExecutor(shards, shardReader.steps());
    this.weights = new Bm25QueryWeighter(shardReader);
  }

  /// Searches all shards and merges their hits, which include the fields `outputs`.
  CompletableFuture<ReducedHits> search(
      CallContext context,
      CachedCollection collection,
      SearchPlan plan,
      List<FieldId> outputs,
      ReadRequest.Guarantee guarantee) {
    return collection.functions().of(plan.field()) instanceof Bm25Function
        ? weights
            .applyWeights(context, collection, plan, guarantee)
            .thenCompose(
                weighted -> searchVectors(context, collection, weighted, outputs, guarantee))
        : searchVectors(context, collection, plan, outputs, guarantee);
  }

  private CompletableFuture<ReducedHits> searchVectors(
      CallContext context,
      CachedCollection collection,
      SearchPlan plan,
      List<FieldId> outputs,
      ReadRequest.Guarantee guarantee) {
    GroupPlan grouping = plan.grouping();
    if (grouping != null) {
      return grouped.run(context, collection, plan, grouping, outputs, guarantee);
    }
    return pages
        .search(context, collection, plan, outputs, guarantee)
        .thenApply(PageSearcher.Page::merged);
  }

  /// Returns the next page of a v2 iterator. Any other plan is executed as by [#search].
  CompletableFuture<ReducedHits> searchPage(
      CallContext context,
      CachedCollection collection,
      SearchPlan plan,
      List<FieldId> outputs,
      ReadRequest.Guarantee guarantee) {
    SearchIterator iterator = plan.iterator();
    if (iterator == null || plan.nq() != 1) {
      return search(context, collection, plan, outputs, guarantee);
    }
    // One extra hit shows whether the page would end in the middle of equal scores.
    SearchPlan deeper = plan.forPage(iterator, iterator.batchSize() + 1);
    return search(context, collection, deeper, outputs, guarantee)
        .thenCompose(merged -> {
          float[] scores = merged.hits().scores();
          int end = iterator.pageEnd(scores);
          if (end > 0 || scores.length == 0) {
            return CompletableFuture.completedFuture(merged.first(end));
          }
          // All hits have the same score, so the page has to contain every hit with that score.
          SearchPlan ties =
              plan.forPage(
                  iterator.forTies(scores[0]), Math.max(INITIAL_TIE_DEPTH, 2 * scores.length));
          return searchAllTies(context, collection, ties, outputs, guarantee);
        });
  }

  /// Increases top-k until all hits with the tied score are found, because the next page starts
  /// after that score.
  private CompletableFuture<ReducedHits> searchAllTies(
      CallContext context,
      CachedCollection collection,
      SearchPlan ties,
      List<FieldId> outputs,
      ReadRequest.Guarantee guarantee) {
    int depth = ties.window().topK();
    return search(context, collection, ties, outputs, guarantee)
        .thenCompose(merged -> {
          if (merged.hits().scores().length < depth) {
            return CompletableFuture.completedFuture(merged);
          }
          // The result may be truncated. Release it and search four times as deep.
          context.memory().shrink(merged.hits().fetchedBytes());
          SearchPlan deeper =
              ties.forPage(Objects.requireNonNull(ties.iterator()), Math.multiplyExact(4, depth));
          return searchAllTies(context, collection, deeper, outputs, guarantee);
        });
  }
}
