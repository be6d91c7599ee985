package io.elanus.engine.index.vector.dense;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TestVectors;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.TypedVectors;
import io.elanus.engine.index.vector.flat.FlatIndex;
import io.elanus.engine.index.vector.util.ScratchPool;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests that the tiles which a batch of queries shares do not affect its results.
class ExactScanTest {
  /// More than one tile, with or without the filter.
  private static final int ROWS = 701;

  private static final int DIM = 131;

  /// Only the garbage collector frees the native memory of a scratch that its pool drops.
  @Test
  void scratchStaysReusableAtTheLargestDimension() {
    Column vectors =
        TypedVectors.clustered(DataType.INT8_VECTOR, /* seed= */ 1, 2, 32_768, /* clusters= */ 1);
    VectorRows rows = VectorRows.of(vectors, MetricType.L2);
    TopK[] batch = {new TopK(), new TopK()};
    Arrays.stream(batch).forEach(out -> out.reset(1, MetricType.L2));
    ScratchPool<SearchScratch> pool =
        new ScratchPool<>(SearchScratch::new, SearchScratch::sizeBytes);
    SearchScratch scratch = pool.acquire();
    scratch.queries.set(rows, vectors, 0, batch.length, batch);

    ExactScan.scan(rows, SearchParams.DEFAULT, /* filter= */ null, scratch);
    rows.keepAlive();
    pool.release(scratch);

    assertThat(pool.acquire()).isSameAs(scratch);
  }

  @ParameterizedTest
  @EnumSource(names = {"FLOAT_VECTOR", "FLOAT16_VECTOR", "BFLOAT16_VECTOR", "INT8_VECTOR"})
  void batchHasExactlyTheScoresOfSingleQueries(DataType type) {
    Column vectors = TypedVectors.clustered(type, /* seed= */ 1, ROWS, DIM, /* clusters= */ 4);
    RowSet half = TestVectors.randomSet(/* seed= */ 2, ROWS, /* fraction= */ 0.5);
    for (MetricType metric : List.of(MetricType.L2, MetricType.IP, MetricType.COSINE)) {
      FlatIndex index = FlatIndex.of(vectors, metric);
      for (RowSet filter : Arrays.asList(null, half)) {
        TopK[] batch = {new TopK(), new TopK()};
        index.searchAll(vectors, 0, batch.length, ROWS, SearchParams.DEFAULT, filter, batch);
        for (int q = 0; q < batch.length; q++) {
          TopK single = new TopK();
          index.search(vectors, q, ROWS, SearchParams.DEFAULT, filter, single);
          assertThat(TestVectors.rowsOf(batch[q]))
              .isNotEmpty()
              .isEqualTo(TestVectors.rowsOf(single));
          for (int rank = 0; rank < single.size(); rank++) {
            assertThat(batch[q].scoreAt(rank)).isEqualTo(single.scoreAt(rank));
          }
        }
      }
    }
  }
}
