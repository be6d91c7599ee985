package io.elanus.role.proxy.search;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.read.ReadStepRunner;
import io.elanus.role.proxy.read.ReducedHits;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.role.proxy.reduce.GroupReduce;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.role.proxy.reduce.SearchReduce;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/// Executes a grouping search in up to two rounds. The first round retrieves the best hit of each
/// group and selects the top groups. If the group size exceeds one, a second round retrieves the
/// hits of those groups at the same read timestamps. One round would not suffice, because a shard
/// cannot know which groups win globally.
///
/// Thread-safe.
final class GroupingSearchExecutor {
  private final ShardSearcher shards;
  private final PageSearcher pages;
  private final ReadStepRunner steps;

  GroupingSearchExecutor(ShardSearcher shards, ReadStepRunner steps) {
    this.shards = shards;
    this.pages = new PageSearcher(shards, steps);
    this.steps = steps;
  }

  CompletableFuture<ReducedHits> run(
      CallContext context,
      CachedCollection collection,
      SearchPlan plan,
      GroupPlan grouping,
      List<FieldId> outputs,
      ReadRequest.Guarantee guarantee) {
    List<FieldId> keyFields = grouping.fieldIds();
    List<FieldId> allFields = new ArrayList<>(outputs);
    keyFields.stream().filter(field -> !allFields.contains(field)).forEach(allFields::add);
    // With one hit per group, the first round is the last and must fetch the output fields.
    boolean single = grouping.size() == 1;
    return pages
        .search(context, collection, plan, single ? allFields : keyFields, guarantee)
        .thenCompose(firstRound -> {
          ReducedHits best = firstRound.merged();
          int winners = best.hits().scores().length;
          if (single || winners == 0) {
            return CompletableFuture.completedFuture(best);
          }
          Map<VChannel, HybridTs> readTimestamps =
              ShardReader.readTimestamps(firstRound.responses());
          return steps
              .merge(context, collection, winners, () -> groupsOf(best.hits(), grouping))
              .thenCompose(groups ->
                  shards.search(
                      context,
                      collection,
                      plan,
                      allFields,
                      shard ->
                          new ReadRequest.Guarantee(
                              guarantee.guaranteeTs(), readTimestamps.get(shard)),
                      grouping.hitsOfGroups(groups)))
              .thenCompose(members ->
                  steps.merge(
                      context,
                      collection,
                      SearchReduce.count(members.hits()),
                      () -> merge(plan, grouping, members)))
              .thenApply(filled -> filled.plusWork(best.stats().work()));
        });
  }

  /// Returns the group-by values of `hits`, which tell the shards the winning groups of each query.
  private static ReadRequest.Groups groupsOf(RankedRows hits, GroupPlan grouping) {
    var values = grouping.key().valuesOf(hits::column);
    return new ReadRequest.Groups(
        hits.counts(), new ColumnBatch(values.rows(), Map.of(grouping.key().field().id(), values)));
  }

  private static ReducedHits merge(
      SearchPlan plan, GroupPlan grouping, ShardSearcher.Responses responses) {
    RankedRows hits =
        GroupReduce.merge(
            responses.hits(),
            responses.metric(),
            plan.nq(),
            grouping.key(),
            new GroupReduce.Page(grouping.size(), /* offset= */ 0, plan.window().topK()));
    return responses.toReducedHits(hits);
  }
}
