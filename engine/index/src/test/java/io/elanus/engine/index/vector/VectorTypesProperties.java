package io.elanus.engine.index.vector;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.VectorIndexFormat;
import io.elanus.engine.index.vector.flat.FlatIndex;
import io.elanus.testkit.Scale;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.channels.Channels;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Compares every dense vector type, in each dense index family, with float64 reference scores.
class VectorTypesProperties {
  private static final int K = 10;

  private static List<DataType> types() {
    List<DataType> types = new ArrayList<>(TypedVectors.NUMERIC_TYPES);
    types.add(DataType.BINARY_VECTOR);
    return types;
  }

  private static VectorIndex build(BuildParams buildParams, MetricType metric, Column vectors) {
    return VectorIndexBuilder.build(
        buildParams, metric, vectors, BuildContext.singleThreaded(/* seed= */ 7));
  }

  /// Returns the rounding tolerance for a sum of `dim` products of values up to 250.
  private static double tolerance(MetricType metric, double score, int dim) {
    return metric == MetricType.COSINE ? 1e-5 : 1e-5 * Math.max(1, Math.abs(score)) + 1e-4 * dim;
  }

  private static void assertExact(VectorIndex index, Column queries, RowSet filter) {
    MetricType metric = index.metric();
    Column rows = index.vectors();
    TopK[] outs = new TopK[queries.rows()];
    Arrays.setAll(outs, i -> new TopK());
    index.searchAll(queries, 0, outs.length, K, SearchParams.DEFAULT, filter, outs);
    for (int q = 0; q < outs.length; q++) {
      double[] best = TypedVectors.sortedScores(metric, queries, q, rows, filter);
      String description = rows.type() + " " + metric + " dim " + rows.dim() + " query " + q;
      assertThat(outs[q].size()).as(description).isEqualTo(Math.min(K, best.length));
      assertThat(TestVectors.rowsOf(outs[q])).as(description).doesNotHaveDuplicates();
      for (int i = 0; i < outs[q].size(); i++) {
        int row = outs[q].rowAt(i);
        double tolerance = tolerance(metric, best[i], rows.dim());
        assertThat(filter.contains(row)).as(description).isTrue();
        assertThat((double) outs[q].scoreAt(i))
            .as(description)
            .isCloseTo(best[i], within(tolerance));
        double rowScore = TypedVectors.score(metric, queries, q, rows, row);
        assertThat((double) outs[q].scoreAt(i))
            .as(description)
            .isCloseTo(rowScore, within(tolerance));
      }
    }
  }

  @Test
  void exactSearchAgreesWithFloat64ForEveryTypeMetricAndDimension() {
    int count = Scale.small(150, 700);
    for (DataType type : types()) {
      int[] dims =
          type == DataType.BINARY_VECTOR
              ? new int[] {8, 16, 64, 72, 1000}
              : new int[] {2, 7, 16, 17, 40, 100};
      for (int dim : dims) {
        Column rows = TypedVectors.withEdgeValues(type, dim, count, dim, /* clusters= */ 6);
        Column queries =
            TypedVectors.withEdgeValues(type, dim + 1, /* rows= */ 9, dim, /* clusters= */ 6);
        for (MetricType metric : TypedVectors.metrics(type)) {
          for (double selectivity : new double[] {0.02, 0.6, 1}) {
            assertExact(
                FlatIndex.of(rows, metric),
                queries,
                TestVectors.randomSet(dim, count, selectivity));
          }
        }
      }
    }
  }

  @Test
  void structureMetricsReturnOnlyRowsThatMatch() {
    ColumnBuilder rows = new ColumnBuilder(DataType.BINARY_VECTOR, 16, 4);
    for (int bits : new int[] {0b1111, 0b0011, 0, 0b1000}) {
      rows.addBytes(new byte[] {(byte) bits, (byte) bits});
    }
    ColumnBuilder query = new ColumnBuilder(DataType.BINARY_VECTOR, 16, 1);
    query.addBytes(new byte[] {0b0011, 0b0011});
    Column queries = query.build();

    TopK out = new TopK();
    build(BuildParams.auto(), MetricType.SUBSTRUCTURE, rows.build())
        .search(queries, 0, K, SearchParams.DEFAULT, null, out);
    assertThat(TestVectors.rowsOf(out)).containsExactly(0, 1);
    assertThat(out.scoreAt(0)).isZero();

    FlatIndex.of(rows.build(), MetricType.SUPERSTRUCTURE)
        .search(queries, 0, K, SearchParams.DEFAULT, null, out);
    assertThat(TestVectors.rowsOf(out)).containsExactly(1, 2);
  }

  @Test
  @Tag("full")
  @Tag("long")
  void hnswAndIvfReachHighRecallForEveryType() {
    // With a larger ef, the planner would scan this few rows instead of searching the graph.
    SearchParams params = new SearchParams(/* ef= */ 64, /* nprobe= */ 12, Float.NaN, Float.NaN);
    List<BuildParams> indexParams =
        List.of(
            BuildParams.hnsw(/* m= */ 8, /* efConstruction= */ 80),
            BuildParams.ivfFlat(/* nlist= */ 16),
            BuildParams.auto());
    for (DataType type : types()) {
      Column rows =
          TypedVectors.clustered(
              type, /* seed= */ 3, /* rows= */ 3300, /* dim= */ 64, /* clusters= */ 40);
      // The same seed repeats the indexed rows; only the 30 additional ones serve as queries.
      Column queries =
          TypedVectors.clustered(
              type, /* seed= */ 3, /* rows= */ 3330, /* dim= */ 64, /* clusters= */ 40);
      for (MetricType metric : TypedVectors.metrics(type)) {
        for (BuildParams buildParams : indexParams) {
          double recall = recall(build(buildParams, metric, rows), queries, 3300, params);
          assertThat(recall).as("%s %s %s", type, metric, buildParams.type()).isGreaterThan(0.95);
        }
      }
    }
  }

  /// Returns the fraction of hits that score at least as well as the true k-th hit, so ties do not
  /// matter.
  private static double recall(VectorIndex index, Column queries, int from, SearchParams params) {
    TopK out = new TopK();
    int good = 0;
    for (int q = from; q < queries.rows(); q++) {
      RowSet all = RowSet.all(index.rows());
      double[] best = TypedVectors.sortedScores(index.metric(), queries, q, index.vectors(), all);
      index.search(queries, q, K, params, null, out);
      double tolerance = tolerance(index.metric(), best[K - 1], index.dim());
      for (int i = 0; i < out.size(); i++) {
        double difference = out.scoreAt(i) - best[K - 1];
        good += (index.metric().isLargerBetter() ? -difference : difference) <= tolerance ? 1 : 0;
      }
    }
    return (double) good / (K * (queries.rows() - from));
  }

  @Test
  void reopenedIndexReturnsSameHitsForEveryType() throws IOException {
    for (DataType type : types()) {
      Column rows =
          TypedVectors.clustered(
              type, /* seed= */ 5, Scale.small(200, 900), /* dim= */ 48, /* clusters= */ 9);
      for (MetricType metric : TypedVectors.metrics(type)) {
        for (BuildParams buildParams :
            List.of(
                BuildParams.flat(),
                BuildParams.hnsw(/* m= */ 6, /* efConstruction= */ 40),
                BuildParams.ivfFlat(/* nlist= */ 12),
                BuildParams.auto())) {
          VectorIndex built = build(buildParams, metric, rows);
          ByteArrayOutputStream bytes = new ByteArrayOutputStream();
          VectorIndexFormat.write(built, /* isEmbeddingList= */ false, Channels.newChannel(bytes));
          assertThat(bytes.size()).isEqualTo((int) VectorIndexFormat.sizeBytes(built));
          VectorIndex opened =
              VectorIndexFormat.open("index", MemorySegment.ofArray(bytes.toByteArray()), rows);
          TopK before = new TopK();
          TopK after = new TopK();
          for (int q = 0; q < rows.rows() / 45; q++) {
            built.search(rows, 40 * q, K, SearchParams.DEFAULT, null, before);
            opened.search(rows, 40 * q, K, SearchParams.DEFAULT, null, after);
            assertThat(TestVectors.rowsOf(after))
                .as("%s %s %s", type, metric, buildParams.type())
                .isEqualTo(TestVectors.rowsOf(before));
          }
        }
      }
    }
  }
}
