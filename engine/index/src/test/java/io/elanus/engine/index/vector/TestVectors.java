package io.elanus.engine.index.vector;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/// Seeded float32 test vectors with a brute-force reference search.
public final class TestVectors {
  public final int dim;
  public final float[][] rows;

  private TestVectors(int dim, float[][] rows) {
    this.dim = dim;
    this.rows = rows;
  }

  /// Returns points drawn from a mixture of `clusters` Gaussians.
  public static TestVectors clustered(long seed, int count, int dim, int clusters) {
    SplittableRandom random = new SplittableRandom(seed);
    float[][] centers = new float[clusters][dim];
    for (float[] center : centers) {
      for (int i = 0; i < dim; i++) {
        center[i] = (float) random.nextGaussian();
      }
    }
    float[][] rows = new float[count][dim];
    for (float[] row : rows) {
      float[] center = centers[random.nextInt(clusters)];
      for (int i = 0; i < dim; i++) {
        row[i] = center[i] + 0.6f * (float) random.nextGaussian();
      }
    }
    return new TestVectors(dim, rows);
  }

  public static TestVectors of(float[]... rows) {
    return new TestVectors(rows[0].length, rows);
  }

  public TestVectors slice(int from, int to) {
    return new TestVectors(dim, Arrays.copyOfRange(rows, from, to));
  }

  /// Returns a copy in which a random fraction of all components is replaced by `value`.
  TestVectors withOutliers(long seed, double fraction, float value) {
    SplittableRandom random = new SplittableRandom(seed);
    float[][] changed = new float[rows.length][];
    for (int row = 0; row < rows.length; row++) {
      changed[row] = rows[row].clone();
      for (int i = 0; i < dim; i++) {
        if (random.nextDouble() < fraction) {
          changed[row][i] = value;
        }
      }
    }
    return new TestVectors(dim, changed);
  }

  public Column column() {
    return column(rows);
  }

  public static Column column(float[]... vectors) {
    int dim = vectors[0].length;
    ColumnBuilder builder = new ColumnBuilder(DataType.FLOAT_VECTOR, dim, vectors.length);
    for (float[] vector : vectors) {
      builder.addFloatVector(vector, 0);
    }
    return builder.build();
  }

  static double score(MetricType metric, float[] a, float[] b) {
    double dot = 0;
    double l2 = 0;
    double na = 0;
    double nb = 0;
    for (int i = 0; i < a.length; i++) {
      dot += (double) a[i] * b[i];
      l2 += ((double) a[i] - b[i]) * ((double) a[i] - b[i]);
      na += (double) a[i] * a[i];
      nb += (double) b[i] * b[i];
    }
    return switch (metric) {
      case L2 -> l2;
      case IP -> dot;
      case COSINE -> na == 0 || nb == 0 ? 0 : dot / Math.sqrt(na * nb);
      default -> throw new IllegalArgumentException(metric.name());
    };
  }

  /// Returns the exact top `k` rows within the filter and range, best first; ties go to the lower
  /// row.
  List<Integer> groundTruth(
      MetricType metric, float[] query, int k, SearchParams params, @Nullable RowSet filter) {
    double[] scores = new double[rows.length];
    Comparator<Integer> byScore = Comparator.comparingDouble(row -> scores[row]);
    Comparator<Integer> bestFirst =
        (metric.isLargerBetter() ? byScore.reversed() : byScore)
            .thenComparing(Comparator.naturalOrder());
    // Sorting all rows would take longer than the searches under test.
    PriorityQueue<Integer> best = new PriorityQueue<>(bestFirst.reversed());
    for (int row = 0; row < rows.length; row++) {
      if (filter != null && !filter.contains(row)) {
        continue;
      }
      scores[row] = score(metric, query, rows[row]);
      if (!params.inRange((float) scores[row], metric)) {
        continue;
      }
      if (best.size() < k) {
        best.add(row);
      } else if (k > 0 && bestFirst.compare(row, best.element()) < 0) {
        best.remove();
        best.add(row);
      }
    }
    List<Integer> sorted = new ArrayList<>(best);
    sorted.sort(bestFirst);
    return sorted;
  }

  public static RowSet randomSet(long seed, int rows, double fraction) {
    SplittableRandom random = new SplittableRandom(seed);
    long[] words = new long[(rows + 63) / 64];
    for (int row = 0; row < rows; row++) {
      if (random.nextDouble() < fraction) {
        words[row >> 6] |= 1L << row;
      }
    }
    return RowSet.of(words, rows);
  }

  public static List<Integer> rowsOf(TopK hits) {
    List<Integer> found = new ArrayList<>();
    for (int i = 0; i < hits.size(); i++) {
      found.add(hits.rowAt(i));
    }
    return found;
  }

  /// Returns the recall at `k` over all queries.
  public static double recall(
      VectorIndex index,
      TestVectors base,
      TestVectors queries,
      int k,
      SearchParams params,
      @Nullable RowSet filter) {
    TopK out = new TopK();
    int hits = 0;
    int expected = 0;
    for (float[] query : queries.rows) {
      List<Integer> groundTruth = base.groundTruth(index.metric(), query, k, params, filter);
      index.search(column(query), 0, k, params, filter, out);
      for (int row : rowsOf(out)) {
        hits += groundTruth.contains(row) ? 1 : 0;
      }
      expected += groundTruth.size();
    }
    return expected == 0 ? 1 : (double) hits / expected;
  }
}
