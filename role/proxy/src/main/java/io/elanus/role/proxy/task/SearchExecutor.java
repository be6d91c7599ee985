package io.elanus.role.proxy.task;

import io.elanus.base.id.FieldId;
import io.elanus.engine.text.function.Bm25Function;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.reduce.SearchReduce;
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

  private final ReadSteps steps;
  private final ShardSearcher shards;
  private final GroupedReads grouped;
  private final TermWeights weights;

  SearchExecutor(ShardReads reads) {
    this.steps = reads.steps();
    this.shards = new ShardSearcher(reads);
    this.grouped = new GroupedReads(shards, steps);
    this.weights = new TermWeights(reads);
  }

  /// Runs a planned search and merges its shards.
  CompletableFuture<MergedHits> search(
      CallContext context,
      CachedCollection collection,
      SearchPlan plan,
      List<FieldId> outputs,
      ReadRequest.Guarantee guarantee) {
    return collection.functions().of(plan.field()) instanceof Bm25Function
        ? weights
            .weigh(context, collection, plan, guarantee)
            .thenCompose(weighed -> searchVectors(context, collection, weighed, outputs, guarantee))
        : searchVectors(context, collection, plan, outputs, guarantee);
  }

  private CompletableFuture<MergedHits> searchVectors(
      CallContext context,
      CachedCollection collection,
      SearchPlan plan,
      List<FieldId> outputs,
      ReadRequest.Guarantee guarantee) {
    GroupPlan grouping = plan.grouping();
    if (grouping != null) {
      return grouped.run(context, collection, plan, grouping, outputs, guarantee);
    }
    return shards
        .ask(context, collection, plan, outputs, shard -> guarantee, null)
        .thenCompose(answers ->
            steps.merge(
                context,
                collection,
                SearchReduce.count(answers.hits()),
                () ->
                    answers.merged(
                        SearchReduce.merge(
                            answers.hits(),
                            answers.metric(),
                            plan.nq(),
                            plan.window().offset(),
                            plan.window().topK()))));
  }

  /// The same as [#search], or the next page of an iterator.
  CompletableFuture<MergedHits> page(
      CallContext context,
      CachedCollection collection,
      SearchPlan plan,
      List<FieldId> outputs,
      ReadRequest.Guarantee guarantee) {
    SearchIterator iterator = plan.iterator();
    if (iterator == null || plan.nq() != 1) {
      return search(context, collection, plan, outputs, guarantee);
    }
    SearchPlan deeper = plan.paged(iterator, iterator.batchSize() + 1);
    return search(context, collection, deeper, outputs, guarantee)
        .thenCompose(merged -> {
          float[] scores = merged.hits().scores();
          int end = iterator.pageEnd(scores);
          if (end > 0 || scores.length == 0) {
            return CompletableFuture.completedFuture(merged.first(end));
          }
          SearchPlan ties =
              plan.paged(iterator.allAt(scores[0]), Math.max(INITIAL_TIE_DEPTH, 2 * scores.length));
          return allTies(context, collection, ties, outputs, guarantee);
        });
  }

  /// Reads deeper until the hits of one score are complete: the next page starts behind that score.
  private CompletableFuture<MergedHits> allTies(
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
          context.memory().shrink(merged.hits().fetchedBytes());
          SearchPlan deeper =
              ties.paged(Objects.requireNonNull(ties.iterator()), Math.multiplyExact(4, depth));
          return allTies(context, collection, deeper, outputs, guarantee);
        });
  }
}
