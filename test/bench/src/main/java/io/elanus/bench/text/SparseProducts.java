package io.elanus.bench.text;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.sparse.TermStatistics;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;

/// Sparse inner product search in two variants: the index with dynamic pruning, and an exhaustive
/// term-at-a-time baseline.
///
/// Document vectors hold BM25's term frequency component and query vectors hold IDF weights, so
/// their inner product is the BM25 score. A vector is a sequence of little-endian (int32 term,
/// float32 value) pairs.
///
/// Not thread-safe.
final class SparseProducts {
  /// The postings of a term.
  private record Postings(int[] rows, float[] values) {}

  private final int k;
  private final Column queries;
  private final VectorIndex index;
  private final Map<Integer, Postings> postings = new HashMap<>();
  private final float[] sums;

  /// Builds both variants from the term frequency vectors of the documents and the queries.
  SparseProducts(Column counted, Column asked, int k) {
    this.k = k;
    TermStatistics statistics = new TermStatistics(TermStatistics.termsOf(asked));
    statistics.add(counted, 0, null);
    queries = statistics.applyIdf(asked);
    double average = statistics.averageLength();
    ColumnBuilder weighed = new ColumnBuilder(DataType.SPARSE_FLOAT_VECTOR, 0, counted.rows());
    Map<Integer, Integer> frequencies = new HashMap<>();
    for (int row = 0; row < counted.rows(); row++) {
      byte[] bytes = counted.bytesAt(row);
      ByteBuffer entries = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
      float length = 0;
      for (int at = 0; at < entries.limit(); at += 8) {
        length += entries.getFloat(at + 4);
      }
      for (int at = 0; at < entries.limit(); at += 8) {
        float times = entries.getFloat(at + 4);
        double saturated = times + 1.2 * (0.25 + 0.75 * length / average);
        entries.putFloat(at + 4, (float) (times * 2.2 / saturated));
        frequencies.merge(entries.getInt(at), 1, Integer::sum);
      }
      weighed.addBytes(bytes);
    }
    Column vectors = weighed.build();
    fill(vectors, frequencies);
    sums = new float[vectors.rows()];
    index =
        VectorIndexBuilder.build(
            BuildParams.sparse(), MetricType.IP, vectors, BuildContext.singleThreaded(1));
  }

  private static ByteBuffer entries(Column column, int row) {
    return ByteBuffer.wrap(column.bytesAt(row)).order(ByteOrder.LITTLE_ENDIAN);
  }

  private void fill(Column vectors, Map<Integer, Integer> frequencies) {
    frequencies.forEach((term, n) -> postings.put(term, new Postings(new int[n], new float[n])));
    Map<Integer, Integer> next = new HashMap<>();
    for (int row = 0; row < vectors.rows(); row++) {
      ByteBuffer entries = entries(vectors, row);
      for (int at = 0; at < entries.limit(); at += 8) {
        int term = entries.getInt(at);
        int place = next.merge(term, 1, Integer::sum) - 1;
        Postings of = Objects.requireNonNull(postings.get(term));
        of.rows[place] = row;
        of.values[place] = entries.getFloat(at + 4);
      }
    }
  }

  /// Returns the top `k` found by the index.
  TopK search(int query) {
    TopK out = new TopK();
    index.search(queries, query, k, SearchParams.DEFAULT, null, out);
    return out;
  }

  /// Returns the top `k` after accumulating every posting of the query's terms.
  TopK exhaustive(int query) {
    Arrays.fill(sums, 0);
    ByteBuffer entries = entries(queries, query);
    for (int at = 0; at < entries.limit(); at += 8) {
      Postings of = postings.get(entries.getInt(at));
      float weight = entries.getFloat(at + 4);
      if (of != null) {
        for (int i = 0; i < of.rows.length; i++) {
          sums[of.rows[i]] += weight * of.values[i];
        }
      }
    }
    TopK out = new TopK();
    out.reset(k, MetricType.IP);
    float floor = 0;
    for (int row = 0; row < sums.length; row++) {
      if (sums[row] > floor) {
        out.offer(row, sums[row]);
        floor = out.size() == k ? worst(out) : 0;
      }
    }
    out.finish();
    return out;
  }

  private static float worst(TopK heap) {
    return heap.scoreAt(0);
  }

  /// Returns the number of queries for which the two variants return different scores.
  int differing() {
    int differing = 0;
    for (int query = 0; query < queries.rows(); query++) {
      TopK a = search(query);
      TopK b = exhaustive(query);
      boolean same = a.size() == b.size();
      for (int i = 0; same && i < a.size(); i++) {
        same = Math.abs(a.scoreAt(i) - b.scoreAt(i)) <= 1e-5 * b.scoreAt(i);
      }
      differing += same ? 0 : 1;
    }
    return differing;
  }
}
