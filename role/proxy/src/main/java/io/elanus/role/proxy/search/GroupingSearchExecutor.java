package io.elanus.role.proxy.search;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.FieldSchema;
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
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Executes a grouping search in up to two rounds. The first round retrieves the best hit of each
/// group and selects the top groups. If the group size exceeds one, a second round retrieves the
/// hits of those groups at the same read timestamps. One round would not suffice, because a shard
/// cannot know which groups win globally.
///
/// Thread-safe.
final class GroupingSearchExecutor {
  private final ShardSearcher shards;
  private final ReadStepRunner steps;

  GroupingSearchExecutor(ShardSearcher shards, ReadStepRunner steps) {
    this.shards = shards;
    this.steps = steps;
  }

  CompletableFuture<ReducedHits> run(
      CallContext context,
      CachedCollection collection,
      SearchPlan plan,
      GroupPlan grouping,
      List<FieldId> outputs,
      ReadRequest.Guarantee guarantee) {
    List<FieldId> keyFields = grouping.key().fields().stream().map(FieldSchema::id).toList();
    List<FieldId> allFields = new ArrayList<>(outputs);
    keyFields.stream().filter(field -> !allFields.contains(field)).forEach(allFields::add);
    // With one hit per group, the first round is the last and must fetch the output fields.
    boolean single = grouping.size() == 1;
    return shards
        .search(
            context,
            collection,
            plan,
            single ? allFields : keyFields,
            shard -> guarantee,
            grouping.bestHitPerGroup())
        .thenCompose(responses ->
            reduce(context, collection, responses, () -> selectGroups(plan, grouping, responses)))
        .thenCompose(firstRound -> {
          ReadRequest.Groups winners = firstRound.winners();
          if (winners == null) {
            return CompletableFuture.completedFuture(firstRound.best());
          }
          return shards
              .search(
                  context,
                  collection,
                  plan,
                  allFields,
                  shard ->
                      new ReadRequest.Guarantee(
                          guarantee.guaranteeTs(), firstRound.readTimestamps().get(shard)),
                  grouping.hitsOfGroups(winners))
              .thenCompose(members ->
                  reduce(
                      context,
                      collection,
                      members,
                      () -> merge(plan, grouping, members, grouping.size(), /* offset= */ 0)))
              .thenApply(filled -> filled.plusWork(firstRound.best().stats().work()));
        });
  }

  /// The result of the first round; `winners` is null if no second one is needed.
  private record FirstRound(
      ReducedHits best,
      ReadRequest.@Nullable Groups winners,
      Map<VChannel, HybridTs> readTimestamps) {}

  private static FirstRound selectGroups(
      SearchPlan plan, GroupPlan grouping, ShardSearcher.Responses responses) {
    ReducedHits best = merge(plan, grouping, responses, /* size= */ 1, plan.window().offset());
    boolean isComplete = grouping.size() == 1 || best.hits().scores().length == 0;
    return new FirstRound(
        best,
        isComplete ? null : groupsOf(best.hits(), grouping),
        ShardReader.readTimestamps(responses.hits()));
  }

  private <T> CompletableFuture<T> reduce(
      CallContext context,
      CachedCollection collection,
      ShardSearcher.Responses responses,
      Supplier<T> step) {
    return steps.merge(context, collection, SearchReduce.count(responses.hits()), step);
  }

  /// Returns the group-by values of `hits`, which tell the shards the winning groups of each query.
  private static ReadRequest.Groups groupsOf(RankedRows hits, GroupPlan grouping) {
    var values = grouping.key().valuesOf(hits::column);
    return new ReadRequest.Groups(
        hits.counts(), new ColumnBatch(values.rows(), Map.of(grouping.key().field().id(), values)));
  }

  private static ReducedHits merge(
      SearchPlan plan,
      GroupPlan grouping,
      ShardSearcher.Responses responses,
      int size,
      int offset) {
    RankedRows hits =
        GroupReduce.merge(
            responses.hits(),
            responses.metric(),
            plan.nq(),
            grouping.key(),
            new GroupReduce.Page(size, offset, plan.window().topK()));
    return responses.toReducedHits(hits);
  }
}
