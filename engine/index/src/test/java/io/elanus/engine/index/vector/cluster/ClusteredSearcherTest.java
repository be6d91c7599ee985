package io.elanus.engine.index.vector.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.schema.MetricType;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.IndexParams;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TestVectors;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Tests when a search ends, on segments that are too large to be scanned whole.
@Tag("full")
class ClusteredSearcherTest {
  private static final int ROWS = 70_000;
  private static final int QUERIES = 100;
  private static final TestVectors SMOOTH = smooth();
  private static final VectorIndex INDEX = build(SMOOTH, BuildContext.singleThreaded(1));

  /// Returns rows without clusters, so that every list has a share of the hits, and then queries.
  private static TestVectors smooth() {
    SplittableRandom random = new SplittableRandom(1);
    float[][] rows = new float[ROWS + QUERIES][32];
    for (float[] row : rows) {
      for (int i = 0; i < row.length; i++) {
        row[i] = (float) random.nextGaussian() / (2 + i / 4f);
      }
    }
    return TestVectors.of(rows);
  }

  private static VectorIndex build(TestVectors data, BuildContext context) {
    return VectorIndexBuilder.build(
        BuildParams.auto(), MetricType.L2, data.slice(0, ROWS).column(), context);
  }

  private record Outcome(double recall, long scanned, long unguided) {}

  private static Outcome measure(VectorIndex index, TestVectors data, String target) {
    Map<String, String> raw = Map.of(PropertyKeys.SEARCH_RECALL, target);
    SearchParams params = IndexParams.parseSearch(IndexType.AUTOINDEX, MetricType.L2, raw);
    TestVectors queries = data.slice(ROWS, ROWS + QUERIES);
    try (var _ = WorkScope.cancelledBy(new Cancellation())) {
      double recall = TestVectors.recall(index, data.slice(0, ROWS), queries, 10, params, null);
      return new Outcome(
          recall, WorkScope.counts().scannedCandidates() / QUERIES, WorkScope.unguidedQueries());
    }
  }

  /// The lengths of the rows vary, so the lists of long rows are much wider than the central ones.
  @Test
  void findsAStoredRowInAWideList() {
    SplittableRandom random = new SplittableRandom(1);
    float[][] rows = new float[ROWS][96];
    for (int row = 0; row < ROWS; row++) {
      SplittableRandom cluster = new SplittableRandom(random.nextInt(400));
      for (int i = 0; i < rows[row].length; i++) {
        double noise = random.nextGaussian();
        rows[row][i] =
            (float) (row % 10 == 0 ? noise : 0.35 * cluster.nextGaussian() + 0.2 * noise);
      }
    }
    VectorIndex index = build(TestVectors.of(rows), BuildContext.singleThreaded(1));
    TopK out = new TopK();
    int misses = 0;

    for (int row = 0; row < 10_000; row += 10) {
      index.search(index.vectors(), row, 10, SearchParams.DEFAULT, null, out);
      misses += out.rowAt(0) == row ? 0 : 1;
    }

    assertThat(misses).isZero();
  }

  @Test
  void reachesEachTargetAndSpendsLessOnLowerOnes() {
    List<Long> scanned = new ArrayList<>();
    for (String target : List.of("0.9", "0.97", "0.99", "1")) {
      Outcome outcome = measure(INDEX, SMOOTH, target);
      assertThat(outcome.recall).as(target).isGreaterThan(Double.parseDouble(target) - 0.01);
      scanned.add(outcome.scanned);
    }

    assertThat(scanned).isSorted().doesNotHaveDuplicates();
    assertThat(scanned.get(1)).isLessThan(ROWS * 2 / 3);
    assertThat(scanned.getLast()).isGreaterThanOrEqualTo(ROWS);
  }

  /// A row is the sum of its source and its subject, which ten rows share. A query has no source.
  @Test
  void scansAllListsIfTheRowsClusterBySomethingThatTheQueryLacks() {
    SplittableRandom random = new SplittableRandom(2);
    float[][] parts = new float[200 + ROWS / 10][128];
    for (float[] part : parts) {
      for (int i = 0; i < part.length; i++) {
        part[i] = (float) random.nextGaussian();
      }
    }
    float[][] rows = new float[ROWS + QUERIES][];
    for (int row = 0; row < rows.length; row++) {
      rows[row] = parts[200 + (row < ROWS ? row / 10 : row - ROWS)].clone();
      float[] source = parts[random.nextInt(200)];
      for (int i = 0; i < source.length; i++) {
        rows[row][i] += (float) random.nextGaussian() / 2 + (row < ROWS ? source[i] : 0);
      }
    }
    TestVectors data = TestVectors.of(rows);

    VectorIndex index = build(data, BuildContext.singleThreaded(1));

    Outcome outcome = measure(index, data, "0.97");

    assertThat(outcome.recall).isGreaterThan(0.97);
    assertThat(outcome.unguided).isGreaterThan(QUERIES * 9 / 10);
    assertThat(recallBesideASegmentLikeTheQueries(index, data.slice(ROWS, ROWS + 20)))
        .isGreaterThan(0.97);
  }

  /// The other segment has a cluster in the direction of each query, but none of its hits.
  private static double recallBesideASegmentLikeTheQueries(VectorIndex index, TestVectors queries) {
    SplittableRandom random = new SplittableRandom(5);
    int count = queries.rows.length;
    float[][] rows = new float[128 * count][queries.dim];
    for (int row = 0; row < rows.length; row++) {
      for (int i = 0; i < queries.dim; i++) {
        rows[row][i] = queries.rows[row % count][i] + 2 * (float) random.nextGaussian();
      }
    }
    VectorIndex other =
        VectorIndexBuilder.build(
            BuildParams.auto(),
            MetricType.L2,
            TestVectors.column(rows),
            BuildContext.singleThreaded(1));
    List<ClusteredSearcher.Part> parts =
        List.of(
            new ClusteredSearcher.Part((ClusteredIndex) index, null),
            new ClusteredSearcher.Part((ClusteredIndex) other, null));
    int found = 0;
    TopK out = new TopK();
    try (ClusteredSearcher searcher = ClusteredSearcher.open(parts)) {
      for (int query = 0; query < count; query++) {
        searcher.search(queries.column(), query, 10, SearchParams.DEFAULT, out);
        for (int row : TestVectors.rowsOf(out)) {
          found += row / 10 == query ? 1 : 0;
        }
      }
    }
    return found / (10.0 * count);
  }

  /// Every query probes the list of the copies first, but learns nothing from its many rows.
  @Test
  void reachesTheTargetIfMostRowsAreCopiesOfAPlaceholder() {
    SplittableRandom random = new SplittableRandom(3);
    float[][] rows = new float[ROWS][32];
    for (int row = 0; row < ROWS; row += 5) {
      for (int i = 0; i < rows[row].length; i++) {
        rows[row][i] = (float) random.nextGaussian() / (2 + i / 4f);
      }
    }
    TestVectors data = TestVectors.of(rows);
    VectorIndex index =
        VectorIndexBuilder.build(
            BuildParams.auto(), MetricType.COSINE, data.column(), BuildContext.singleThreaded(1));

    TestVectors queries = SMOOTH.slice(ROWS, ROWS + 20);
    assertThat(TestVectors.recall(index, data, queries, 1000, SearchParams.DEFAULT, null))
        .isGreaterThan(0.96);
  }

  /// The other rows form clusters, near one of which each query lies.
  @Test
  void findsRareLongRowsInRandomDirectionsUnderIp() {
    SplittableRandom random = new SplittableRandom(4);
    float[][] rows = new float[ROWS + QUERIES][64];
    for (int row = 0; row < rows.length; row++) {
      boolean isLong = row < ROWS && row % 200 == 199;
      for (int i = 0; i < rows[row].length; i++) {
        float center = row < 100 || isLong ? 0 : rows[row % 100][i];
        float deviation = isLong ? 3.5f : row < 100 ? 1 : 0.5f;
        rows[row][i] = center + deviation * (float) random.nextGaussian();
      }
    }
    TestVectors data = TestVectors.of(rows).slice(0, ROWS);
    VectorIndex index =
        VectorIndexBuilder.build(
            BuildParams.auto(), MetricType.IP, data.column(), BuildContext.singleThreaded(1));

    TestVectors queries = TestVectors.of(rows).slice(ROWS, ROWS + QUERIES);
    assertThat(TestVectors.recall(index, data, queries, 10, SearchParams.DEFAULT, null))
        .isGreaterThan(0.97);
  }

  @Test
  void findsTheRowsJustBeyondTheInnerBoundOfARange() {
    int found = 0;
    TopK expected = new TopK();
    TopK actual = new TopK();
    Column queries = SMOOTH.slice(ROWS, ROWS + QUERIES).column();
    for (int query = 0; query < QUERIES; query++) {
      INDEX.exhaustive().search(queries, query, 512, SearchParams.DEFAULT, null, expected);
      float inner = (expected.scoreAt(499) + expected.scoreAt(500)) / 2;
      INDEX.search(
          queries, query, 10, SearchParams.DEFAULT.withRange(2 * inner, inner), null, actual);
      List<Integer> hits = TestVectors.rowsOf(expected).subList(500, 510);
      found += (int) TestVectors.rowsOf(actual).stream().filter(hits::contains).count();
    }

    assertThat(found).isGreaterThan(10 * QUERIES * 95 / 100);
  }

  @Test
  void keepsNoSecondCopiesOfRowsWhoseFirstListsSuffice() {
    assertThat(((ClusteredIndex) INDEX).copiesPerRow()).isEqualTo(1);
  }

  @Test
  void copiesOfOneVectorGetOneList() {
    float[][] rows = new float[ROWS][32];
    Arrays.setAll(rows, row -> row % 2 == 0 ? rows[0] : rows[1]);
    Arrays.fill(rows[0], 1);
    Arrays.fill(rows[1], 2);
    VectorIndex index = build(TestVectors.of(rows), BuildContext.singleThreaded(1));
    TopK out = new TopK();

    index.search(index.vectors(), /* query= */ 1, 10, SearchParams.DEFAULT, null, out);

    assertThat(((ClusteredIndex) index).lists().count()).isEqualTo(2);
    assertThat(TestVectors.rowsOf(out)).hasSize(10).allMatch(row -> row % 2 == 1);
  }

  @Test
  void parallelBuildReachesTheTarget() {
    try (ExecutorService pool = Executors.newFixedThreadPool(3)) {
      Outcome outcome = measure(build(SMOOTH, new BuildContext(1, pool, 4)), SMOOTH, "0.97");

      assertThat(outcome.recall).isGreaterThan(0.96);
      assertThat(outcome.scanned).isLessThan(ROWS * 2 / 3);
    }
  }
}
