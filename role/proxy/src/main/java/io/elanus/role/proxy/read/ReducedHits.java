package io.elanus.role.proxy.read;

import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.WorkCounts;
import io.elanus.role.proxy.api.SearchResponse;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.wire.meta.IndexMeta;
import java.util.stream.IntStream;

/// The hits of one search, merged over all shards.
///
/// @param index the index of the searched field
/// @param metric the metric of the searched index, which defines the order of the scores
/// @param readTs the latest read timestamp of any shard
public record ReducedHits(
    RankedRows hits,
    IndexMeta index,
    MetricType metric,
    SearchResponse.Stats stats,
    HybridTs readTs)
    implements Requery.Result<ReducedHits> {
  @Override
  public RankedRows rows() {
    return hits;
  }

  @Override
  public ReducedHits withRows(RankedRows rows) {
    return new ReducedHits(rows, index, metric, stats, readTs);
  }

  /// Returns these hits with the work of an earlier round added to theirs.
  public ReducedHits plusWork(WorkCounts work) {
    var sum =
        new SearchResponse.Stats(
            stats.searchedRows(), stats.longestWait(), stats.work().plus(work), stats.recalls());
    return new ReducedHits(hits, index, metric, sum, readTs);
  }

  /// Returns the best `count` hits of a search with a single query.
  public ReducedHits first(int count) {
    return withRows(hits.take(IntStream.range(0, count).toArray()));
  }
}
