package io.elanus.engine.index.vector.dense;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TestVectors;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.FloatBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests how a [MaxSimSearcher] uses its index, and how much work that takes.
class MaxSimSearcherTest {
  private static final int K = 10;
  private static final SearchParams ADAPTIVE = SearchParams.DEFAULT.withRefineK(0);

  private final SplittableRandom random = new SplittableRandom(1);

  /// Poses as an approximate index, and records the `ef` of each search.
  private record RecordingIndex(DenseIndex exhaustive, List<Integer> efs) implements DenseIndex {
    @Override
    public IndexType type() {
      return IndexType.AUTOINDEX;
    }

    @Override
    public VectorRows vectorRows() {
      return exhaustive.vectorRows();
    }

    @Override
    public long sizeBytes() {
      return 0;
    }

    @Override
    public void search(
        Column queries, int query, int k, SearchParams params, @Nullable RowSet filter, TopK out) {
      efs.add(params.ef());
      exhaustive.search(queries, query, k, params, filter, out);
    }
  }

  /// The hits of a search, and the share of a scan's pairs of vectors that it scored.
  private record Result(List<Integer> rows, double scoredShare) {}

  private static Column lists(float[][]... rows) {
    int dim = rows[rows.length - 1][0].length;
    ColumnBuilder builder = new ColumnBuilder(DataType.ARRAY_OF_VECTOR, dim, rows.length);
    for (float[][] row : rows) {
      ByteBuffer bytes = ByteBuffer.allocate(Float.BYTES * dim * row.length);
      FloatBuffer values = bytes.order(ByteOrder.LITTLE_ENDIAN).asFloatBuffer();
      Arrays.stream(row).forEach(values::put);
      builder.addBytes(bytes.array());
    }
    return builder.build();
  }

  private static Result search(
      Column lists, VectorIndex index, float[][] query, int ef, @Nullable RowSet filter) {
    return search(lists, index, query, ADAPTIVE.withEf(ef), filter);
  }

  private static Result search(
      Column lists,
      VectorIndex index,
      float[][] query,
      SearchParams params,
      @Nullable RowSet filter) {
    TopK[] outs = {new TopK()};
    outs[0].reset(K, index.metric());
    try (var _ = WorkScope.detached()) {
      MaxSimSearcher.of(lists, index)
          .search(lists(query), 0, 1, params, /* firstRow= */ 0, filter, outs);
      outs[0].finish();
      double pairs = (double) index.rows() * query.length;
      return new Result(TestVectors.rowsOf(outs[0]), WorkScope.counts().rescoredRows() / pairs);
    }
  }

  private static VectorIndex build(BuildParams params, MetricType metric, Column lists) {
    return VectorIndexBuilder.build(
        params,
        metric,
        lists.elements(DataType.FLOAT_VECTOR),
        BuildContext.singleThreaded(/* seed= */ 1));
  }

  /// Returns noisy copies of words with Zipf's distribution.
  private float[][] passage(float[][] words, int length) {
    float[][] tokens = new float[length][];
    for (int i = 0; i < length; i++) {
      double rank = Math.pow(random.nextDouble(), -5);
      tokens[i] = words[rank < words.length ? (int) rank : random.nextInt(words.length)].clone();
      for (int d = 0; d < tokens[i].length; d++) {
        tokens[i][d] += 0.3f * (float) random.nextGaussian();
      }
    }
    return tokens;
  }

  @ParameterizedTest
  @EnumSource(names = {"L2", "COSINE", "IP"})
  @Tag("full")
  void codesRuleOutMostPassagesDespiteCommonWords(MetricType metric) {
    float[][] words =
        TestVectors.clustered(/* seed= */ 1, 2000, /* dim= */ 192, /* clusters= */ 2000).rows;
    float[][][] passages = new float[2500][][];
    Arrays.setAll(passages, row -> passage(words, row % 40));
    Column lists = lists(passages);
    VectorIndex index = build(BuildParams.auto(), metric, lists);
    RowSet most = TestVectors.randomSet(/* seed= */ 1, passages.length, 0.95);
    int found = 0;
    double scored = 0;
    double scoredWithEffort = 0;
    SearchParams thorough = ADAPTIVE.withEffort(Float.POSITIVE_INFINITY);

    for (int q = 0; q < 20; q++) {
      float[][] query = passage(words, 2 + q % 10);
      RowSet filter = q % 2 == 0 ? null : most;
      Result actual = search(lists, index, query, /* ef= */ 0, filter);
      List<Integer> expected = search(lists, index.exhaustive(), query, /* ef= */ 0, filter).rows;
      assertThat(actual.rows)
          .doesNotHaveDuplicates()
          .allMatch(row -> filter == null || filter.contains(row));
      assertThat(actual.scoredShare).isLessThanOrEqualTo(1);
      found += (int) actual.rows.stream().filter(expected::contains).count();
      scored += actual.scoredShare;
      scoredWithEffort += search(lists, index, query, thorough, filter).scoredShare;
    }

    assertThat(found / (20.0 * K)).isGreaterThanOrEqualTo(0.98);
    assertThat(scored / 20).isLessThan(0.4);
    assertThat(scoredWithEffort).isGreaterThan(scored);
  }

  @ParameterizedTest
  @ValueSource(ints = {16, 32})
  void theRetrievalRatioIsOnlyALowerBoundForARecallTarget(int dim) {
    float[][] origin = new float[1][dim];
    float[][][] passages = new float[1000][][];
    Arrays.setAll(passages, _ -> passage(origin, /* length= */ 4));
    Column lists = lists(passages);
    BuildContext context = BuildContext.singleThreaded(/* seed= */ 1);
    VectorIndex ivf = build(BuildParams.ivfFlat(/* nlist= */ 2), MetricType.IP, lists);
    VectorIndex index = VectorIndexBuilder.addCodes(ivf, context);
    float[][] query = passage(origin, /* length= */ 4);
    SearchParams few = SearchParams.DEFAULT.withRefineK(1);
    List<Integer> expected = search(lists, index.exhaustive(), query, few, null).rows;

    assertThat(search(lists, ivf, query, few, null).rows).isNotEqualTo(expected);
    assertThat(search(lists, index, query, few.withEffort(1), null).rows).isEqualTo(expected);
  }

  private static Column points() {
    float[][] points =
        TestVectors.clustered(/* seed= */ 1, 30_000, /* dim= */ 4, /* clusters= */ 5).rows;
    return lists(
        Arrays.stream(points).map(point -> new float[][] {point}).toArray(float[][][]::new));
  }

  @Test
  @Tag("full")
  void scoresOnlyTheRowsOfNeighborsFromAGraph() {
    Column lists = points();
    VectorIndex index =
        build(BuildParams.hnsw(/* m= */ 6, /* efConstruction= */ 16), MetricType.L2, lists);
    float[][] query = new float[2][4];

    Result actual = search(lists, index, query, /* ef= */ 0, null);

    assertThat(actual.rows)
        .isEqualTo(search(lists, index.exhaustive(), query, /* ef= */ 0, null).rows);
    assertThat(actual.scoredShare).isLessThan(0.1);
  }

  /// An `ef` of 0 must reach the index, whose default is usually above the number of neighbors.
  @ParameterizedTest
  @ValueSource(ints = {0, 200})
  void leavesEfUnchangedAndAbandonsACostlyIndex(int ef) {
    Column lists = points();
    VectorIndex exact =
        VectorIndexBuilder.exact(lists.elements(DataType.FLOAT_VECTOR), MetricType.L2);
    RecordingIndex index = new RecordingIndex((DenseIndex) exact, new ArrayList<>());
    float[][] query = new float[8][4];

    Result actual = search(lists, index, query, ef, null);

    assertThat(index.efs()).containsExactly(ef);
    assertThat(actual.rows).isEqualTo(search(lists, exact, query, ef, null).rows);
  }
}
