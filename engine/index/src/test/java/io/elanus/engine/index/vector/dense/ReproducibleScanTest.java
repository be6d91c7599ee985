package io.elanus.engine.index.vector.dense;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.HostileVectors;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TestVectors;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.flat.FlatIndex;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests that reproducible scores equal a sequential float64 computation bit for bit, and that
/// codes rule out no hit.
class ReproducibleScanTest {
  private static final int DIM = 37;
  private static final int ROWS = 200;

  private static float expected(MetricType metric, float[] a, float[] b) {
    double ab = 0;
    double aa = 0;
    double bb = 0;
    double distance = 0;
    for (int i = 0; i < DIM; i++) {
      double x = a[i];
      double y = b[i];
      ab += x * y;
      aa += x * x;
      bb += y * y;
      distance += (x - y) * (x - y);
    }
    double cosine = ab / (Math.sqrt(aa) * Math.sqrt(bb));
    return (float) (metric == MetricType.L2 ? distance : metric == MetricType.IP ? ab : cosine);
  }

  @ParameterizedTest
  @CsvSource({"L2,FLOAT_VECTOR", "IP,FLOAT_VECTOR", "COSINE,FLOAT_VECTOR", "COSINE,FLOAT16_VECTOR"})
  void singleScoreRangeFindsRowDespiteKernelRounding(MetricType metric, DataType type) {
    SplittableRandom random = new SplittableRandom(1);
    ColumnBuilder builder = new ColumnBuilder(type, DIM, ROWS);
    float[] vector = new float[DIM];
    for (int row = 0; row < ROWS; row++) {
      for (int i = 0; i < DIM; i++) {
        vector[i] = (float) random.nextGaussian();
      }
      builder.addFloatVector(vector, 0);
    }
    Column vectors = builder.build();
    FlatIndex index = FlatIndex.of(vectors, metric);
    TopK out = new TopK();

    for (int row = 0; row < ROWS; row++) {
      float score = expected(metric, vectors.floatVectorAt(0), vectors.floatVectorAt(row));
      // The radius is exclusive and the range filter inclusive, so only this exact score matches.
      float radius = metric.isLargerBetter() ? Math.nextDown(score) : Math.nextUp(score);
      index.search(
          vectors,
          0,
          /* k= */ 5,
          SearchParams.DEFAULT.withReproducibleScores().withRange(radius, score),
          null,
          out);

      assertThat(out.size()).isEqualTo(1);
      assertThat(out.rowAt(0)).isEqualTo(row);
    }
  }

  private static DenseIndex autoIndex(MetricType metric, Column vectors) {
    return (DenseIndex)
        VectorIndexBuilder.build(
            BuildParams.auto(), metric, vectors, BuildContext.singleThreaded(/* seed= */ 1));
  }

  private static List<String> describe(TopK hits) {
    return IntStream.range(0, hits.size())
        .mapToObj(i -> hits.rowAt(i) + "=" + hits.scoreAt(i))
        .toList();
  }

  /// Compares two pages for every 40th row with a full scan, and returns the share that used codes.
  private static double prunedShare(DenseIndex index, @Nullable RowSet filter) {
    float worse =
        index.metric().isLargerBetter() ? Float.NEGATIVE_INFINITY : Float.POSITIVE_INFINITY;
    TopK expected = new TopK();
    TopK actual = new TopK();
    int pages = 0;
    int pruned = 0;
    for (int row = 0; row < index.rows(); row += 40) {
      Column query = TestVectors.column(index.vectors().floatVectorAt(row));
      SearchParams params = SearchParams.DEFAULT.withReproducibleScores();
      for (int page = 0; page < 2; page++, pages++) {
        index.exhaustive().search(query, 0, /* k= */ 20, params, filter, expected);
        if (ReproducibleScan.searchPruned(index, query, /* k= */ 20, params, filter, actual)) {
          pruned++;
          assertThat(describe(actual)).as("row %d", row).isEqualTo(describe(expected));
          assertThat(actual.tied()).containsExactlyInAnyOrder(expected.tied());
        }
        params = params.withRange(worse, expected.scoreAt(19));
      }
    }
    return (double) pruned / pages;
  }

  @ParameterizedTest
  @EnumSource(names = {"L2", "COSINE", "IP"})
  @Tag("full")
  void prunedPagesOfHostileVectorsEqualThoseOfAScan(MetricType metric) {
    DenseIndex index = autoIndex(metric, HostileVectors.mixed(/* seed= */ 1, 6000).column());

    assertThat(prunedShare(index, null)).isGreaterThan(0.3);
    assertThat(prunedShare(index, TestVectors.randomSet(1, index.rows(), 0.5))).isGreaterThan(0.3);
  }

  /// The rotation mixes 3,072 dimensions incompletely, so the errors of these rows are not random.
  @Test
  void strictBoundsHoldForSparseVectors() {
    SplittableRandom random = new SplittableRandom(1);
    float[][] sparse = new float[250][3072];
    for (float[] vector : sparse) {
      vector[2048 + random.nextInt(20)] += 1;
      vector[random.nextInt(2048)] += random.nextBoolean() ? 1 : -1;
    }
    DenseIndex index = autoIndex(MetricType.IP, TestVectors.column(sparse));
    CodeBounds codes = Objects.requireNonNull(index.openCodeBounds());
    QueryBatch batch = new QueryBatch();

    for (int q = 0; q < 50; q++) {
      batch.set(index.vectorRows(), index.vectors(), q, TopK.NONE);
      assertThat(codes.prepare(batch, 0)).isTrue();
      codes.scan(
          CodeBounds.STRICT_MARGIN,
          Float.NEGATIVE_INFINITY,
          (row, bound) ->
              assertThat(index.vectorRows().preciseSimilarity(batch.address(0), row))
                  .isLessThan(bound));
    }
  }
}
