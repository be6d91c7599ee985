package io.elanus.role.proxy.search;

import io.elanus.base.id.FieldId;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.engine.index.vector.sparse.TermStatistics;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import io.elanus.wire.service.TermExpansion;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/// Weights the terms of BM25 queries with global statistics. It sums the document counts and
/// document frequencies of all shards before the search, so a row's score does not depend on its
/// shard or segment (decision 0011). The statistics cover all loaded rows, even if the search reads
/// only some partitions or ignores growing segments.
///
/// With [FuzzyQueries], an earlier round finds the terms of their words. That one does respect the
/// filter, so that the words of other rows change neither hits nor scores.
///
/// Thread-safe.
final class Bm25QueryWeighter {
  /// `elanus search` and the console drop their default fuzziness if an error names its key.
  private static final String FUZZY_SEARCH =
      "a search with " + PropertyKeys.FUZZINESS + " or " + PropertyKeys.PREFIX;

  private final ShardReader shardReader;

  Bm25QueryWeighter(ShardReader shardReader) {
    this.shardReader = shardReader;
  }

  /// Returns the plan with the term frequencies of its queries replaced by IDF weights.
  CompletableFuture<SearchPlan> applyWeights(
      CallContext context,
      CachedCollection collection,
      SearchPlan plan,
      ReadRequest.Guarantee guarantee) {
    FuzzyQueries fuzzy = plan.options().fuzzy();
    if (fuzzy == null) {
      return count(context, collection, plan, guarantee, TermStatistics.termsOf(plan.queries()))
          .thenApply(
              total -> plan.withBm25Weights(total.applyIdf(plan.queries()), total.averageLength()));
    }
    return shardReader
        .version()
        .require(context, ClusterVersion.TYPOS, FUZZY_SEARCH)
        .thenCompose(_ -> expand(context, collection, plan, guarantee, fuzzy))
        .thenCompose(found ->
            count(context, collection, plan, guarantee, found.termsToCount)
                .thenCompose(total ->
                    merge(
                        context,
                        collection,
                        fuzzy.termCount(found.words),
                        () ->
                            plan.withBm25Weights(
                                fuzzy.weigh(found.words, total), total.averageLength()))));
  }

  private record Expanded(List<TermExpansion> words, int[] termsToCount) {}

  private CompletableFuture<Expanded> expand(
      CallContext context,
      CachedCollection collection,
      SearchPlan plan,
      ReadRequest.Guarantee guarantee,
      FuzzyQueries fuzzy) {
    SearchPlan.Options options = plan.options();
    List<FieldId> inputs =
        Objects.requireNonNull(collection.functions().of(plan.field())).inputs().stream()
            .map(FieldSchema::id)
            .toList();
    // A legacy iterator excludes some returned rows from its next page by their keys. If that
    // changed the weights, the other rows would cross the score at which the page starts.
    // ShardReader restores a row policy of the same form.
    String filter =
        options.iterating() && plan.iterator() == null
            ? plan.filter().textWithoutExcludedKeys()
            : plan.filter().text();
    return shardReader
        .readAll(
            context,
            collection,
            options.partitions(),
            (_, shard) ->
                new ReadRequest.ExpandTerms(
                    new ReadRequest.Scope(
                        shard.vchannel(),
                        collection.id(),
                        options.partitions(),
                        options.ignoreGrowing()),
                    guarantee,
                    filter,
                    plan.field().id(),
                    inputs,
                    fuzzy.fuzzyWords()))
        .thenCompose(responses -> {
          List<List<TermExpansion>> shards =
              ShardReader.expect(ReadResponse.Expansions.class, responses).stream()
                  .map(ReadResponse.Expansions::words)
                  .toList();
          return merge(
              context,
              collection,
              shards.stream().mapToLong(fuzzy::termCount).sum(),
              () -> {
                List<TermExpansion> words = TermExpansion.merge(fuzzy.fuzzyWords().size(), shards);
                return new Expanded(words, fuzzy.termsToCount(words));
              });
        });
  }

  private <T> CompletableFuture<T> merge(
      CallContext context, CachedCollection collection, long terms, Supplier<T> step) {
    return shardReader.steps().merge(context, collection, terms, step);
  }

  private CompletableFuture<TermStatistics> count(
      CallContext context,
      CachedCollection collection,
      SearchPlan plan,
      ReadRequest.Guarantee guarantee,
      int[] terms) {
    return shardReader
        .readAll(
            context,
            collection,
            plan.options().partitions(),
            (route, shard) ->
                new ReadRequest.CountTerms(
                    new ReadRequest.Scope(
                        shard.vchannel(),
                        collection.id(),
                        /* partitions= */ List.of(),
                        /* ignoreGrowing= */ false),
                    guarantee,
                    plan.field().id(),
                    terms))
        .thenApply(responses -> combineStatistics(terms, responses));
  }

  private static TermStatistics combineStatistics(int[] terms, List<ReadResponse> responses) {
    TermStatistics total = new TermStatistics(terms);
    for (var counts : ShardReader.expect(ReadResponse.TermCounts.class, responses)) {
      // In Lucene's terms: docCount, sumTotalTermFreq and the docFreq of each term.
      total.add(counts.rows(), counts.length(), counts.rowsWithTerm());
    }
    return total;
  }
}
