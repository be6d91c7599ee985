package io.elanus.role.proxy.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.Invariant;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/// Merges the search responses of shards into the global top hits (rule R-12). Hits are ordered by
/// score, then by ascending primary key, and deduplicated within each query.
public final class SearchReduce {
  /// Estimated heap for a boxed key and its hash set entry.
  static final long SET_ENTRY_BYTES = 72;

  private SearchReduce() {}

  /// Returns up to `limit` hits per query after skipping `offset`.
  ///
  /// @param shards responses with `nq` hit lists each, sorted best first and free of duplicates
  public static RankedRows merge(
      List<ReadResponse.Hits> shards, MetricType metric, int nq, int offset, int limit) {
    for (ReadResponse.Hits hits : shards) {
      Invariant.check(
          hits.counts().length == nq, "expected hits for %s queries from every shard", nq);
    }
    int[] counts = new int[nq];
    int[] next = new int[shards.size()];
    RowReferences references = new RowReferences((int) Math.min((long) nq * limit, count(shards)));
    // For the deduplication set of mergeQuery, which a single shard does not need.
    long seenBytes =
        shards.size() > 1 ? SET_ENTRY_BYTES * Math.min((long) offset + limit, count(shards)) : 0;
    WorkScope.reserve(seenBytes);
    for (int query = 0; query < nq; query++) {
      WorkScope.checkCancelled();
      int[] end = ends(shards, next, query);
      counts[query] = mergeQuery(shards, metric, next, end, offset, limit, references);
      System.arraycopy(end, 0, next, 0, end.length);
    }
    WorkScope.release(seenBytes);
    return toRankedRows(shards, counts, references);
  }

  /// Returns the number of hits of all shards.
  public static long count(List<ReadResponse.Hits> shards) {
    long count = 0;
    for (ReadResponse.Hits hits : shards) {
      count += hits.scores().length;
    }
    return count;
  }

  /// Returns the exclusive end offset of a query's hits in each shard, given the start offsets
  /// `next`.
  static int[] ends(List<ReadResponse.Hits> shards, int[] next, int query) {
    int[] end = new int[next.length];
    for (int shard = 0; shard < end.length; shard++) {
      end[shard] = next[shard] + shards.get(shard).counts()[query];
    }
    return end;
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

  /// Merges one query's hits, which in shard `s` are the rows from `start[s]` to `end[s]`
  /// (exclusive). Appends the selected hits to `references` and returns their number.
  private static int mergeQuery(
      List<ReadResponse.Hits> shards,
      MetricType metric,
      int[] start,
      int[] end,
      int offset,
      int limit,
      RowReferences references) {
    int[] cursors = start.clone();
    Set<Object> seen = shards.size() > 1 ? new HashSet<>() : Set.of();
    int skipped = 0;
    int taken = 0;
    while (taken < limit) {
      int best = bestShard(shards, metric, cursors, end);
      if (best < 0) {
        break;
      }
      int row = cursors[best]++;
      if (shards.size() > 1 && !seen.add(identity(shards.get(best), row))) {
        continue;
      }
      if (skipped < offset) {
        skipped++;
      } else {
        references.add(best, row);
        taken++;
      }
    }
    return taken;
  }

  /// Returns the deduplication key of a hit: its primary key and, in an element-level search, its
  /// element index.
  static Object identity(ReadResponse.Hits hits, int row) {
    Object key = hits.keys().keyAt(row);
    Column elements = hits.fields().column(CollectionSchema.ELEMENT.id());
    return elements == null ? key : List.of(key, elements.integerAt(row));
  }

  /// Returns the shard whose next hit is best, or -1 if all are exhausted.
  static int bestShard(
      List<ReadResponse.Hits> shards, MetricType metric, int[] cursors, int[] end) {
    int best = -1;
    for (int shard = 0; shard < cursors.length; shard++) {
      if (cursors[shard] < end[shard]
          && (best < 0 || isBetter(shards, metric, shard, cursors[shard], best, cursors[best]))) {
        best = shard;
      }
    }
    return best;
  }

  /// Returns whether hit `i` of shard `a` ranks before hit `j` of shard `b`.
  private static boolean isBetter(
      List<ReadResponse.Hits> shards, MetricType metric, int a, int i, int b, int j) {
    float x = shards.get(a).scores()[i];
    float y = shards.get(b).scores()[j];
    if (x != y) {
      return metric.isLargerBetter() ? x > y : x < y;
    }
    return PrimaryKeys.compare(shards.get(a).keys(), i, shards.get(b).keys(), j) < 0;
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
