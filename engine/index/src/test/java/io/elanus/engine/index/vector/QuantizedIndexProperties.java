package io.elanus.engine.index.vector;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.IndexParams;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.testkit.Scale;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Compares the quantized index types with brute-force search.
///
/// Each data set is split into the indexed rows (`base`) and a few trailing rows that serve as
/// queries.
@Tag("compute")
class QuantizedIndexProperties {
  private static final List<MetricType> METRICS =
      List.of(MetricType.L2, MetricType.IP, MetricType.COSINE);

  private static final Map<String, String> SIZES =
      Map.of("nlist", "16", "M", "8", "efConstruction", "80");

  /// An index configuration with its minimum recall without refinement and with `refine_k = 3`.
  private record IndexCase(
      IndexType type, Map<String, String> params, double recall, double refined) {
    BuildParams build() {
      Map<String, String> all = new TreeMap<>(SIZES);
      all.putAll(params);
      all.put("refine", "true");
      return IndexParams.parseBuild(type, all);
    }

    @Override
    public String toString() {
      return type + " " + params;
    }
  }

  private static final List<IndexCase> CASES = cases();

  private static List<IndexCase> cases() {
    List<IndexCase> cases = new ArrayList<>();
    for (IndexType type : List.of(IndexType.IVF_SQ8, IndexType.HNSW_SQ)) {
      cases.add(new IndexCase(type, Map.of("sq_type", "SQ4U"), 0.55, 0.9));
      cases.add(new IndexCase(type, Map.of("sq_type", "SQ6"), 0.87, 0.97));
      cases.add(new IndexCase(type, Map.of("sq_type", "SQ8"), 0.94, 0.98));
      cases.add(new IndexCase(type, Map.of("sq_type", "BF16"), 0.97, 0.98));
      cases.add(new IndexCase(type, Map.of("sq_type", "FP16"), 0.98, 0.98));
    }
    // IVF_PQ and DISKANN ignore refine_k, so their two thresholds are equal.
    cases.add(new IndexCase(IndexType.IVF_PQ, Map.of("m", "16"), 0.7, 0.7));
    cases.add(new IndexCase(IndexType.IVF_RABITQ, Map.of(), 0.98, 0.98));
    cases.add(new IndexCase(IndexType.SCANN, Map.of(), 0.35, 0.65));
    cases.add(new IndexCase(IndexType.HNSW_PQ, Map.of("m", "16", "nbits", "6"), 0.45, 0.8));
    cases.add(new IndexCase(IndexType.HNSW_PQ, Map.of("m", "8", "nbits", "12"), 0.5, 0.85));
    cases.add(new IndexCase(IndexType.DISKANN, Map.of("max_degree", "16"), 0.97, 0.97));
    cases.add(new IndexCase(IndexType.HNSW_PRQ, Map.of("m", "8", "nrq", "3"), 0.85, 0.98));
    return cases;
  }

  private static VectorIndex build(IndexCase indexCase, MetricType metric, TestVectors vectors) {
    return VectorIndexBuilder.build(
        indexCase.build(), metric, vectors.column(), BuildContext.singleThreaded(/* seed= */ 7));
  }

  private static SearchParams highRecallParams() {
    return new SearchParams(/* ef= */ 200, /* nprobe= */ 12, Float.NaN, Float.NaN);
  }

  @Test
  @Tag("full")
  void reachesExpectedRecallWithAndWithoutRefinement() {
    TestVectors all =
        TestVectors.clustered(/* seed= */ 3, /* count= */ 6060, /* dim= */ 32, /* clusters= */ 40);
    TestVectors base = all.slice(0, 6000);
    TestVectors queries = all.slice(6000, 6060);
    // Unless the run is long, the cases take turns with the metrics.
    for (int round = 0; round < Scale.of(1, METRICS.size()); round++) {
      for (IndexCase indexCase : CASES) {
        MetricType metric = METRICS.get((round + CASES.indexOf(indexCase)) % METRICS.size());
        VectorIndex index = build(indexCase, metric, base);
        assertThat(index.type()).isEqualTo(indexCase.type);
        double recall =
            TestVectors.recall(index, base, queries, /* k= */ 10, highRecallParams(), null);
        SearchParams deeper = highRecallParams().withRefineK(3);
        double refined = TestVectors.recall(index, base, queries, /* k= */ 10, deeper, null);
        assertThat(recall).as("%s %s", indexCase, metric).isGreaterThan(indexCase.recall);
        assertThat(refined).as("%s %s refined", indexCase, metric).isGreaterThan(indexCase.refined);
      }
    }
  }

  /// Rescoring must use the vectors in the node blocks, to avoid a second disk read per candidate.
  @Test
  void diskAnnSearchDoesNotReadColumn() {
    TestVectors all =
        TestVectors.clustered(/* seed= */ 5, /* count= */ 6100, /* dim= */ 32, /* clusters= */ 40);
    Column heap = all.slice(0, 6000).column();
    MemorySegment data = Arena.ofAuto().allocate(heap.data().byteSize(), 64).copyFrom(heap.data());
    Column column = Column.fixed(DataType.FLOAT_VECTOR, 32, 6000, data, null);
    BuildParams build = IndexParams.parseBuild(IndexType.DISKANN, Map.of("max_degree", "16"));
    VectorIndex index =
        VectorIndexBuilder.build(
            build, MetricType.L2, column, BuildContext.singleThreaded(/* seed= */ 7));
    List<List<Integer>> before = hits(index, all.slice(6000, 6100));

    data.fill((byte) 0);

    assertThat(hits(index, all.slice(6000, 6100))).isEqualTo(before);
  }

  private static List<List<Integer>> hits(VectorIndex index, TestVectors queries) {
    List<List<Integer>> hits = new ArrayList<>();
    TopK out = new TopK();
    for (float[] query : queries.rows) {
      index.search(
          TestVectors.column(query), 0, /* k= */ 5, SearchParams.DEFAULT.withEf(5), null, out);
      hits.add(TestVectors.rowsOf(out));
    }
    return hits;
  }

  @Test
  void filtersRangesAndScoresAreExact() {
    int rows = Scale.small(1000, 6000);
    TestVectors all =
        TestVectors.clustered(/* seed= */ 8, /* count= */ 6010, /* dim= */ 16, /* clusters= */ 30);
    TestVectors base = all.slice(0, rows);
    TestVectors queries = all.slice(6000, 6010);
    RowSet filter = TestVectors.randomSet(/* seed= */ 4, rows, /* fraction= */ 0.5);
    SearchParams range = highRecallParams().withRange(8, 4);
    for (IndexCase indexCase : CASES) {
      VectorIndex index = build(indexCase, MetricType.L2, base);
      TopK out = new TopK();
      for (float[] query : queries.rows) {
        index.search(TestVectors.column(query), 0, /* k= */ 20, highRecallParams(), filter, out);
        assertThat(out.size()).as("%s", indexCase).isEqualTo(20);
        for (int i = 0; i < out.size(); i++) {
          double score = TestVectors.score(MetricType.L2, query, base.rows[out.rowAt(i)]);
          assertThat((double) out.scoreAt(i)).as("%s", indexCase).isCloseTo(score, within(1e-3));
          assertThat(filter.contains(out.rowAt(i))).isTrue();
        }
      }
      double recall = TestVectors.recall(index, base, queries, /* k= */ 50, range, filter);
      assertThat(recall).as("%s range", indexCase).isGreaterThan(0.93);
    }
  }

  /// Rows 0 to 19 are zero vectors, and rows 20 to 39 all equal the query.
  @Test
  void handlesDuplicateAndEmptyInput() {
    float[][] rows = new float[40][16];
    for (int i = 0; i < rows.length; i++) {
      rows[i][0] = i < 20 ? 0 : 1;
    }
    for (IndexCase indexCase : CASES) {
      VectorIndex index = build(indexCase, MetricType.COSINE, TestVectors.of(rows));
      TopK out = new TopK();
      index.search(TestVectors.column(rows[30]), 0, /* k= */ 100, SearchParams.DEFAULT, null, out);
      assertThat(TestVectors.rowsOf(out)).as("%s", indexCase).hasSize(40).startsWith(20, 21);
      Column none = new ColumnBuilder(DataType.FLOAT_VECTOR, 16, 1).build();
      VectorIndex empty =
          VectorIndexBuilder.build(
              indexCase.build(), MetricType.L2, none, BuildContext.singleThreaded(/* seed= */ 1));
      empty.search(TestVectors.column(rows[0]), 0, 10, SearchParams.DEFAULT, null, out);
      assertThat(out.size()).isZero();
    }
  }
}
