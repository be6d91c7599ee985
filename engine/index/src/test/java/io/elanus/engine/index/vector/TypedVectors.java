package io.elanus.engine.index.vector;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import java.lang.foreign.ValueLayout;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;

/// Seeded test vectors of every dense type, with float64 reference scores.
public final class TypedVectors {
  static final List<DataType> NUMERIC_TYPES =
      List.of(
          DataType.FLOAT_VECTOR,
          DataType.FLOAT16_VECTOR,
          DataType.BFLOAT16_VECTOR,
          DataType.INT8_VECTOR);

  /// Signed zeros, subnormal and smallest normal float16 values, and large values.
  private static final float[] EDGE_VALUES = {
    0f, -0f, 0x1p-24f, -0x1p-24f, 0x3ffp-24f, 0x1p-14f, -0x1.ffcp-14f, 1f, -1f, 100f, -250f
  };

  private TypedVectors() {}

  static List<MetricType> metrics(DataType type) {
    return type == DataType.BINARY_VECTOR
        ? List.of(MetricType.HAMMING, MetricType.JACCARD)
        : List.of(MetricType.L2, MetricType.IP, MetricType.COSINE);
  }

  /// Returns clustered rows, of which every tenth contains some edge values.
  static Column withEdgeValues(DataType type, long seed, int rows, int dim, int clusters) {
    return clustered(type, seed, rows, dim, clusters, 10);
  }

  /// Returns clustered rows without edge values.
  public static Column clustered(DataType type, long seed, int rows, int dim, int clusters) {
    return clustered(type, seed, rows, dim, clusters, Integer.MAX_VALUE);
  }

  private static Column clustered(
      DataType type, long seed, int rows, int dim, int clusters, int edgeEvery) {
    SplittableRandom random = new SplittableRandom(seed);
    float[][] centers = new float[clusters][dim];
    for (float[] center : centers) {
      for (int i = 0; i < dim; i++) {
        center[i] = (float) random.nextGaussian();
      }
    }
    ColumnBuilder out = new ColumnBuilder(type, dim, rows);
    float[] row = new float[dim];
    for (int r = 0; r < rows; r++) {
      float[] center = centers[random.nextInt(clusters)];
      for (int i = 0; i < dim; i++) {
        boolean edge = (r + 1) % edgeEvery == 0 && random.nextInt(4) == 0;
        row[i] =
            edge
                ? EDGE_VALUES[random.nextInt(EDGE_VALUES.length)]
                : center[i] + 0.5f * (float) random.nextGaussian();
      }
      add(out, type, row);
    }
    return out.build();
  }

  /// Appends a row as `type`: scaled by 40 to span the int8 range, or as sign bits for binary
  /// vectors.
  private static void add(ColumnBuilder out, DataType type, float[] row) {
    switch (type) {
      case INT8_VECTOR -> {
        byte[] bytes = new byte[row.length];
        for (int i = 0; i < row.length; i++) {
          bytes[i] = (byte) Math.clamp(Math.round(40 * row[i]), -128, 127);
        }
        out.addBytes(bytes);
      }
      case BINARY_VECTOR -> {
        byte[] bits = new byte[row.length / 8];
        for (int i = 0; i < row.length; i++) {
          bits[i >> 3] |= (byte) (row[i] > 0 ? 1 << (i & 7) : 0);
        }
        out.addBytes(bits);
      }
      default -> out.addFloatVector(row, 0);
    }
  }

  /// Returns the score of two rows, or NaN if they do not match under a structure metric.
  static double score(MetricType metric, Column a, int row, Column b, int other) {
    return a.type() == DataType.BINARY_VECTOR
        ? bitScore(metric, bits(a, row), bits(b, other))
        : TestVectors.score(metric, a.floatVectorAt(row), b.floatVectorAt(other));
  }

  private static boolean[] bits(Column column, int row) {
    boolean[] bits = new boolean[column.dim()];
    for (int i = 0; i < bits.length; i++) {
      byte b = column.sliceAt(row).get(ValueLayout.JAVA_BYTE, i / 8);
      bits[i] = ((b >> (i % 8)) & 1) == 1;
    }
    return bits;
  }

  private static double bitScore(MetricType metric, boolean[] query, boolean[] row) {
    double differ = (double) IntStream.range(0, row.length).filter(i -> query[i] != row[i]).count();
    double both = (double) IntStream.range(0, row.length).filter(i -> query[i] && row[i]).count();
    double inQuery = (double) IntStream.range(0, row.length).filter(i -> query[i]).count();
    double inRow = (double) IntStream.range(0, row.length).filter(i -> row[i]).count();
    return switch (metric) {
      case HAMMING -> differ;
      case JACCARD -> inQuery + inRow == 0 ? 1 : 1 - both / (inQuery + inRow - both);
      case SUBSTRUCTURE -> both == inQuery ? 0 : Double.NaN;
      case SUPERSTRUCTURE -> both == inRow ? 0 : Double.NaN;
      default -> throw new IllegalArgumentException(metric.name());
    };
  }

  /// Returns the scores of all matching rows of `filter`, best first.
  static double[] sortedScores(
      MetricType metric, Column queries, int query, Column rows, RowSet filter) {
    double sign = metric.isLargerBetter() ? -1 : 1;
    return IntStream.range(0, rows.rows())
        .filter(filter::contains)
        .mapToDouble(row -> sign * score(metric, queries, query, rows, row))
        .filter(score -> !Double.isNaN(score))
        .sorted()
        .map(score -> sign * score)
        .toArray();
  }
}
