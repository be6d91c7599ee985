package io.elanus.role.proxy.reduce;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.merge.HitMerge;
import io.elanus.base.merge.RowPartitions;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayList;
import java.util.List;

/// Merges the search responses of shards into the global top hits (rule R-12). Hits are ordered by
/// score, then by ascending primary key, and deduplicated within each query.
public final class SearchReduce {
  /// An upper bound of the heap per hit for the hash table that detects duplicates.
  private static final long SLOT_BYTES = 16;

  private SearchReduce() {}

  /// Returns up to `limit` hits per query after skipping `offset`.
  ///
  /// @param shards responses with `nq` hit lists each, sorted best first and free of duplicates
  public static RankedRows merge(
      List<ReadResponse.Hits> shards, MetricType metric, int nq, int offset, int limit) {
    List<ShardHits> inputs = ShardHits.of(shards, nq, /* key= */ null);
    // Each query's skipped hits are written too, and then overwritten.
    int capacity = (int) Math.min((long) nq * limit + offset, count(shards));
    int depth = (int) Math.min((long) offset + limit, capacity);
    long tableBytes = shards.size() > 1 ? SLOT_BYTES * depth : 0;
    WorkScope.reserve(RowReferences.REFERENCE_BYTES * capacity + tableBytes);
    int[] sources = new int[capacity];
    int[] rows = new int[capacity];
    HitMerge merge =
        new HitMerge(inputs, RowPartitions.NONE, metric.isLargerBetter(), sources, rows);
    int[] counts = new int[nq];
    int size = 0;
    for (int query = 0; query < nq; query++) {
      int end = merge.merge(query, depth, /* groupSize= */ 0, size);
      int count = Math.max(0, end - size - offset);
      System.arraycopy(sources, end - count, sources, size, count);
      System.arraycopy(rows, end - count, rows, size, count);
      counts[query] = count;
      size += count;
    }
    WorkScope.release(tableBytes);
    return toRankedRows(shards, counts, new RowReferences(sources, rows, size));
  }

  /// Returns the number of hits of all shards.
  public static long count(List<ReadResponse.Hits> shards) {
    long count = 0;
    for (ReadResponse.Hits hits : shards) {
      count += hits.scores().length;
    }
    return count;
  }

  static RankedRows toRankedRows(
      List<ReadResponse.Hits> shards, int[] counts, RowReferences references) {
    List<PrimaryKeys> keys = new ArrayList<>();
    List<float[]> scores = new ArrayList<>();
    List<ColumnBatch> fields = new ArrayList<>();
    List<ReadResponse.Cost> origins = new ArrayList<>();
    for (ReadResponse.Hits hits : shards) {
      keys.add(hits.keys());
      scores.add(hits.scores());
      fields.add(hits.fields());
      origins.add(hits.cost());
    }
    return new RankedRows(
        counts,
        references.keys(keys),
        references.scores(scores),
        new RankedRows.Source(references, fields, origins));
  }

  /// Rounds in place to `digits` decimals; -1 leaves the scores as they are.
  public static void round(float[] scores, int digits) {
    if (digits < 0) {
      return;
    }
    double scale = Math.pow(10, digits);
    for (int i = 0; i < scores.length; i++) {
      double scaled = scores[i] * scale;
      if (!Double.isNaN(scaled) && !Double.isInfinite(scaled)) {
        scores[i] = (float) (Math.floor(scaled + 0.5) / scale);
      }
    }
  }
}
