package io.elanus.engine.index.vector;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.base.schema.Scores;
import io.elanus.engine.index.IndexFamilies;
import io.elanus.engine.index.IndexParams;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.VectorIndexFormat;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.Channels;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Compares searches among vectors whose squares overflow or underflow with float64 arithmetic.
class ExtremeVectorsTest {
  private static final int DIM = 32;
  private static final int ROWS = 600;
  private static final int K = 5;
  private static final List<MetricType> METRICS =
      List.of(MetricType.L2, MetricType.IP, MetricType.COSINE);

  /// The largest component of each of the first rows.
  private static final float[] SCALES = {
    3.3e38f, 1e30f, 1e19f, 1e12f, 1e4f, 1e-20f, 1e-25f, 1e-39f, 0
  };

  private static final SearchParams PARAMS =
      new SearchParams(/* ef= */ 64, /* nprobe= */ 3, Float.NaN, Float.NaN).withRefineK(8);

  static Stream<IndexType> denseTypes() {
    return Stream.of(IndexType.values())
        .filter(type -> IndexFamilies.of(type).supports(type, DataType.FLOAT_VECTOR));
  }

  /// Scales a vector and truncates it to bfloat16, so that both types hold the same values.
  private static float[] scaled(float[] vector, double largest) {
    double max = 0;
    for (float value : vector) {
      max = Math.max(max, Math.abs(value));
    }
    float[] out = new float[DIM];
    for (int i = 0; i < DIM; i++) {
      out[i] =
          Float.intBitsToFloat(
              Float.floatToIntBits((float) (vector[i] / max * largest)) & 0xFFFF0000);
    }
    return out;
  }

  private static float[][] rows(double scale) {
    float[][] rows = TestVectors.clustered(/* seed= */ 1, ROWS, DIM, /* clusters= */ 12).rows;
    Arrays.setAll(rows, i -> scaled(rows[i], i < SCALES.length ? SCALES[i] : scale));
    return rows;
  }

  private static Column column(DataType type, float[]... rows) {
    ColumnBuilder builder = new ColumnBuilder(type, DIM, rows.length);
    for (float[] row : rows) {
      builder.addFloatVector(row, 0);
    }
    return builder.build();
  }

  private static VectorIndex buildAndReopen(IndexType type, MetricType metric, Column vectors)
      throws IOException {
    Map<String, String> params =
        Map.of(
            "nlist",
            "8",
            "M",
            "8",
            "efConstruction",
            "48",
            "m",
            "16",
            "nbits",
            "5",
            "refine",
            "true");
    ByteArrayOutputStream file = new ByteArrayOutputStream();
    VectorIndexFormat.write(
        VectorIndexBuilder.build(
            IndexParams.parseBuild(type, params),
            metric,
            vectors,
            BuildContext.singleThreaded(/* seed= */ 1)),
        /* isEmbeddingList= */ false,
        Channels.newChannel(file));
    return VectorIndexFormat.open("index", MemorySegment.ofArray(file.toByteArray()), vectors);
  }

  /// Asserts that all scores are right, and that the hits are almost as good as the true ones.
  private static void assertSearches(VectorIndex index, float[][] rows, SearchParams params) {
    MetricType metric = index.metric();
    float[][] queries = Arrays.copyOf(rows, SCALES.length + 20);
    TopK[] outs = new TopK[queries.length];
    Arrays.setAll(outs, _ -> new TopK());
    index.searchAll(
        column(index.vectors().type(), queries), 0, queries.length, K, params, null, outs);
    int good = 0;
    for (int q = 0; q < queries.length; q++) {
      String label = "%s %s query %d".formatted(index.type(), metric, q);
      float[] query = queries[q];
      List<Integer> truth = TestVectors.of(rows).groundTruth(metric, query, K, params, null);
      double kth = Scores.saturate(TestVectors.score(metric, query, rows[truth.getLast()]));
      assertThat(TestVectors.rowsOf(outs[q])).as(label).hasSize(K).doesNotHaveDuplicates();
      for (int i = 0; i < K; i++) {
        double score = Scores.saturate(TestVectors.score(metric, query, rows[outs[q].rowAt(i)]));
        double error = 1e-4 * Math.abs(score) + 1e-42;
        assertThat((double) outs[q].scoreAt(i)).as(label).isCloseTo(score, within(error));
        good += (metric.isLargerBetter() ? score - kth : kth - score) >= -error ? 1 : 0;
      }
    }
    assertThat(good).as("%s %s", index.type(), metric).isGreaterThan(K * queries.length * 9 / 10);
  }

  @ParameterizedTest
  @MethodSource("denseTypes")
  void extremeRowsAndQueriesAreScoredAndSpoilNoOthers(IndexType type) throws IOException {
    float[][] rows = rows(/* scale= */ 1);
    for (MetricType metric : METRICS) {
      VectorIndex index = buildAndReopen(type, metric, column(DataType.FLOAT_VECTOR, rows));
      assertThat(index.type()).isEqualTo(type);
      assertSearches(index, rows, PARAMS);
    }
  }

  @Test
  void scoresBfloat16AndReproducibly() throws IOException {
    float[][] rows = rows(/* scale= */ 1);
    for (MetricType metric : METRICS) {
      VectorIndex index =
          buildAndReopen(IndexType.IVF_FLAT, metric, column(DataType.BFLOAT16_VECTOR, rows));
      assertSearches(index, rows, PARAMS);
      assertSearches(index.exhaustive(), rows, PARAMS.withReproducibleScores());
    }
  }

  @Test
  void scansSegmentsOfOnlyExtremeRows() throws IOException {
    for (double scale : new double[] {1e25, 1e-25}) {
      float[][] rows = rows(scale);
      for (MetricType metric : METRICS) {
        assertSearches(
            buildAndReopen(IndexType.HNSW_PQ, metric, column(DataType.FLOAT_VECTOR, rows)),
            rows,
            PARAMS);
      }
    }
  }

  private static Column sparse(float... values) {
    ColumnBuilder builder = new ColumnBuilder(DataType.SPARSE_FLOAT_VECTOR, 0, values.length);
    for (float value : values) {
      builder.addBytes(
          ByteBuffer.allocate(8).order(ByteOrder.LITTLE_ENDIAN).putInt(7).putFloat(value).array());
    }
    return builder.build();
  }

  @Test
  void sparseScoresStayFiniteAndPositive() throws IOException {
    Column rows = sparse(1e-30f, 1e-30f, 1e-30f, 1e-30f, 1e-30f, 1e30f);
    for (VectorIndex index :
        List.of(
            VectorIndexBuilder.exact(rows, MetricType.IP),
            buildAndReopen(IndexType.SPARSE_INVERTED_INDEX, MetricType.IP, rows))) {
      TopK out = new TopK();
      index.search(sparse(1e30f), 0, /* k= */ 2, SearchParams.DEFAULT, null, out);
      assertThat(out.scoreAt(0)).isEqualTo(Float.MAX_VALUE);
      index.search(sparse(1e-30f), 0, /* k= */ 2, SearchParams.DEFAULT, null, out);
      assertThat(TestVectors.rowsOf(out)).containsExactly(5, 0);
    }
  }
}
