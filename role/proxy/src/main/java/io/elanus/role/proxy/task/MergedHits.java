package io.elanus.role.proxy.task;

import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.role.proxy.api.SearchReply;
import io.elanus.role.proxy.reduce.Ranked;
import java.util.stream.IntStream;

/// The hits of one search, merged over all shards.
///
/// Immutable.
///
/// @param metric the metric of the searched index, which defines the order of the scores
/// @param readTs the latest read timestamp of any shard
record MergedHits(Ranked hits, MetricType metric, SearchReply.Effort effort, HybridTs readTs)
    implements Requery.Result<MergedHits> {
  @Override
  public Ranked rows() {
    return hits;
  }

  @Override
  public MergedHits withRows(Ranked rows) {
    return new MergedHits(rows, metric, effort, readTs);
  }

  /// Returns the best `count` hits of a search with a single query.
  MergedHits first(int count) {
    return withRows(hits.take(IntStream.range(0, count).toArray()));
  }
}
