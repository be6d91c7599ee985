package io.elanus.engine.index.vector.dense;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.flat.FlatIndex;
import java.util.SplittableRandom;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests that reproducible scores equal a sequential float64 computation bit for bit.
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
}
