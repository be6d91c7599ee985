package io.elanus.engine.index.vector.hnsw;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.Column;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TestVectors;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Tests the construction and the traversal of the graph of an [HnswIndex].
class HnswIndexTest {
  private static VectorIndex build(BuildParams params, MetricType metric, Column vectors) {
    return VectorIndexBuilder.build(
        params, metric, vectors, BuildContext.singleThreaded(/* seed= */ 7));
  }

  private static List<Integer> search(VectorIndex index, int row, int k, SearchParams params) {
    TopK out = new TopK();
    index.search(index.vectors(), row, k, params, null, out);
    return TestVectors.rowsOf(out);
  }

  @Test
  void singleThreadedBuildIsDeterministic() {
    Column base =
        TestVectors.clustered(/* seed= */ 8, /* count= */ 3000, /* dim= */ 10, /* clusters= */ 30)
            .column();
    HnswIndex first =
        (HnswIndex)
            build(BuildParams.hnsw(/* m= */ 6, /* efConstruction= */ 50), MetricType.L2, base);
    HnswIndex second =
        (HnswIndex)
            build(BuildParams.hnsw(/* m= */ 6, /* efConstruction= */ 50), MetricType.L2, base);

    assertThat(first.graph().links0.verifyAll().mismatch(second.graph().links0.verifyAll()))
        .isEqualTo(-1);
    assertThat(first.graph().upperLinks.mismatch(second.graph().upperLinks)).isEqualTo(-1);
  }

  /// Most of these rows are unreachable before the repair, because longer ones are better matches.
  @Test
  @Tag("full")
  void repairKeepsRecallOfInnerProductWithVaryingNorms() {
    SplittableRandom random = new SplittableRandom(1);
    float[][] rows = new float[4000][24];
    for (float[] row : rows) {
      double scale = Math.exp(0.5 * random.nextGaussian());
      for (int i = 0; i < row.length; i++) {
        row[i] = (float) (scale * (1 + random.nextGaussian()));
      }
    }
    VectorIndex index = build(BuildParams.hnsw(16, 100), MetricType.IP, TestVectors.column(rows));

    long found = 0;
    for (int row = 0; row < 100; row++) {
      List<Integer> expected = search(index.exhaustive(), row, 10, SearchParams.DEFAULT);
      List<Integer> actual = search(index, row, 10, SearchParams.DEFAULT.withEf(32));
      found += actual.stream().filter(expected::contains).count();
    }
    assertThat(found).isGreaterThan(900);
  }

  /// The way from one axis to another leads through many rows at the same distance from the query.
  @Test
  void rangeSearchExpandsTiedCandidates() {
    SplittableRandom random = new SplittableRandom(1);
    float[][] rows = new float[1500][32];
    for (float[] row : rows) {
      row[random.nextInt(row.length)] = 1 + random.nextInt(50);
    }
    VectorIndex index = build(BuildParams.hnsw(8, 40), MetricType.L2, TestVectors.column(rows));

    SearchParams params = SearchParams.DEFAULT.withRange(100, Float.NaN);
    for (int row = 0; row < 100; row++) {
      assertThat(search(index, row, 1, params)).as("row %d", row).isNotEmpty();
    }
  }
}
