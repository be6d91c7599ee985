package io.elanus.role.proxy.task;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.reduce.GroupReduce;
import io.elanus.role.proxy.reduce.Ranked;
import io.elanus.role.proxy.reduce.SearchReduce;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Searches whose hits are grouped. Shards first say which groups are best, by one hit each. If a
/// group may have more hits, they are asked again at the same moment for the hits of the groups
/// that won: only then is known of which groups every segment has to give all.
///
/// Thread-safe.
final class GroupedReads {
  private final ShardSearcher shards;
  private final ReadSteps steps;

  GroupedReads(ShardSearcher shards, ReadSteps steps) {
    this.shards = shards;
    this.steps = steps;
  }

  CompletableFuture<MergedHits> run(
      CallContext context,
      CachedCollection collection,
      SearchPlan plan,
      GroupPlan grouping,
      List<FieldId> outputs,
      ReadRequest.Guarantee guarantee) {
    List<FieldId> ofKey = grouping.key().fields().stream().map(FieldSchema::id).toList();
    List<FieldId> all = new ArrayList<>(outputs);
    ofKey.stream().filter(field -> !all.contains(field)).forEach(all::add);
    boolean single = grouping.size() == 1;
    return shards
        .ask(
            context, collection, plan, single ? all : ofKey, shard -> guarantee, grouping.leaders())
        .thenCompose(
            answers -> reduce(context, collection, answers, () -> leaders(plan, grouping, answers)))
        .thenCompose(leaders -> {
          ReadRequest.Groups winners = leaders.winners();
          if (winners == null) {
            return CompletableFuture.completedFuture(leaders.best());
          }
          return shards
              .ask(
                  context,
                  collection,
                  plan,
                  all,
                  shard ->
                      new ReadRequest.Guarantee(
                          guarantee.guaranteeTs(), leaders.moments().get(shard)),
                  grouping.members(winners))
              .thenCompose(members ->
                  reduce(
                      context,
                      collection,
                      members,
                      () -> merged(plan, grouping, members, grouping.size(), 0)));
        });
  }

  /// The result of the first round; `winners` is null if no second one is needed.
  private record Leaders(
      MergedHits best, ReadRequest.@Nullable Groups winners, Map<VChannel, HybridTs> moments) {}

  private static Leaders leaders(
      SearchPlan plan, GroupPlan grouping, ShardSearcher.Answers answers) {
    MergedHits best = merged(plan, grouping, answers, 1, plan.window().offset());
    boolean isComplete = grouping.size() == 1 || best.hits().scores().length == 0;
    return new Leaders(
        best,
        isComplete ? null : groupsOf(best.hits(), grouping),
        ShardReads.moments(answers.hits()));
  }

  private <T> CompletableFuture<T> reduce(
      CallContext context,
      CachedCollection collection,
      ShardSearcher.Answers answers,
      Supplier<T> step) {
    return steps.merge(context, collection, SearchReduce.count(answers.hits()), step);
  }

  private static ReadRequest.Groups groupsOf(Ranked hits, GroupPlan grouping) {
    var values = grouping.key().valuesOf(hits::column);
    return new ReadRequest.Groups(
        hits.counts(), new ColumnBatch(values.rows(), Map.of(grouping.key().field().id(), values)));
  }

  private static MergedHits merged(
      SearchPlan plan, GroupPlan grouping, ShardSearcher.Answers answers, int size, int offset) {
    Ranked hits =
        GroupReduce.merge(
            answers.hits(),
            answers.metric(),
            plan.nq(),
            grouping.key(),
            new GroupReduce.Cut(size, offset, plan.window().topK()));
    return answers.merged(hits);
  }
}
