package io.elanus.role.proxy.search;

import io.elanus.engine.index.vector.sparse.TermStatistics;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Weights the terms of BM25 queries with global statistics. It sums the document counts and
/// document frequencies of all shards before the search, so a row's score does not depend on its
/// shard or segment (decision 0011). The statistics cover all loaded rows, even if the search reads
/// only some partitions or ignores growing segments.
///
/// Thread-safe.
final class Bm25QueryWeighter {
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
    int[] terms = TermStatistics.termsOf(plan.queries());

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
        .thenApply(responses -> combineStatistics(plan, terms, responses));
  }

  private static SearchPlan combineStatistics(
      SearchPlan plan, int[] terms, List<ReadResponse> responses) {
    TermStatistics total = new TermStatistics(terms);
    for (var counts : ShardReader.expect(ReadResponse.TermCounts.class, responses)) {
      // In Lucene's terms: docCount, sumTotalTermFreq and the docFreq of each term.
      total.add(counts.rows(), counts.length(), counts.rowsWithTerm());
    }
    return plan.withBm25Weights(total.applyIdf(plan.queries()), total.averageLength());
  }
}
