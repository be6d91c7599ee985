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
final class InnerProductComparison {
  /// The postings of a term.
  private record Postings(int[] rows, float[] values) {}

  private static final int ENTRY_BYTES = Integer.BYTES + Float.BYTES;
  private static final double K1 = 1.2;
  private static final double B = 0.75;

  private final int k;
  private final Column queries;
  private final VectorIndex index;
  private final Map<Integer, Postings> postings = new HashMap<>();

  /// The score accumulators of the exhaustive search, indexed by row.
  private final float[] sums;

  /// Builds both variants from the term frequency vectors of the documents and the queries.
  InnerProductComparison(Column documentTerms, Column queryTerms, int k) {
    this.k = k;
    TermStatistics statistics = new TermStatistics(TermStatistics.termsOf(queryTerms));
    statistics.add(documentTerms, 0, null);
    queries = statistics.applyIdf(queryTerms);
    double averageLength = statistics.averageLength();
    ColumnBuilder weighted =
        new ColumnBuilder(DataType.SPARSE_FLOAT_VECTOR, 0, documentTerms.rows());
    Map<Integer, Integer> docFreqs = new HashMap<>();
    for (int row = 0; row < documentTerms.rows(); row++) {
      byte[] bytes = documentTerms.bytesAt(row);
      ByteBuffer entries = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
      float length = 0;
      for (int offset = 0; offset < entries.limit(); offset += ENTRY_BYTES) {
        length += entries.getFloat(offset + Integer.BYTES);
      }
      for (int offset = 0; offset < entries.limit(); offset += ENTRY_BYTES) {
        float frequency = entries.getFloat(offset + Integer.BYTES);
        double denominator = frequency + K1 * (1 - B + B * length / averageLength);
        entries.putFloat(offset + Integer.BYTES, (float) (frequency * (K1 + 1) / denominator));
        docFreqs.merge(entries.getInt(offset), 1, Integer::sum);
      }
      weighted.addBytes(bytes);
    }
    Column vectors = weighted.build();
    buildPostings(vectors, docFreqs);
    sums = new float[vectors.rows()];
    index =
        VectorIndexBuilder.build(
            BuildParams.sparse(), MetricType.IP, vectors, BuildContext.singleThreaded(1));
  }

  private static ByteBuffer entries(Column column, int row) {
    return ByteBuffer.wrap(column.bytesAt(row)).order(ByteOrder.LITTLE_ENDIAN);
  }

  private void buildPostings(Column vectors, Map<Integer, Integer> docFreqs) {
    docFreqs.forEach((term, n) -> postings.put(term, new Postings(new int[n], new float[n])));
    Map<Integer, Integer> next = new HashMap<>();
    for (int row = 0; row < vectors.rows(); row++) {
      ByteBuffer entries = entries(vectors, row);
      for (int offset = 0; offset < entries.limit(); offset += ENTRY_BYTES) {
        int term = entries.getInt(offset);
        int position = next.merge(term, 1, Integer::sum) - 1;
        Postings termPostings = Objects.requireNonNull(postings.get(term));
        termPostings.rows[position] = row;
        termPostings.values[position] = entries.getFloat(offset + Integer.BYTES);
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
  TopK searchExhaustively(int query) {
    Arrays.fill(sums, 0);
    ByteBuffer entries = entries(queries, query);
    for (int offset = 0; offset < entries.limit(); offset += ENTRY_BYTES) {
      Postings termPostings = postings.get(entries.getInt(offset));
      float weight = entries.getFloat(offset + Integer.BYTES);
      if (termPostings != null) {
        for (int i = 0; i < termPostings.rows.length; i++) {
          sums[termPostings.rows[i]] += weight * termPostings.values[i];
        }
      }
    }
    TopK out = new TopK();
    out.reset(k, MetricType.IP);
    float threshold = 0;
    for (int row = 0; row < sums.length; row++) {
      if (sums[row] > threshold) {
        out.offer(row, sums[row]);
        threshold = out.size() == k ? minScore(out) : 0;
      }
    }
    out.finish();
    return out;
  }

  /// Returns the score at the root of the unfinished heap, which is its worst hit.
  private static float minScore(TopK heap) {
    return heap.scoreAt(0);
  }

  /// Returns the number of queries for which the two variants return different scores.
  int countMismatches() {
    int mismatches = 0;
    for (int query = 0; query < queries.rows(); query++) {
      TopK actual = search(query);
      TopK expected = searchExhaustively(query);
      boolean same = actual.size() == expected.size();
      for (int i = 0; same && i < actual.size(); i++) {
        same = Math.abs(actual.scoreAt(i) - expected.scoreAt(i)) <= 1e-5 * expected.scoreAt(i);
      }
      mismatches += same ? 0 : 1;
    }
    return mismatches;
  }
}
