package io.elanus.engine.index.vector.dense;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TestVectors;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests how a [MaxSimSearcher] calls its index.
class MaxSimSearcherTest {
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

  /// An `ef` of 0 must reach the index, whose default is usually above the number of neighbors.
  @ParameterizedTest
  @ValueSource(ints = {0, 200})
  void leavesEfUnchanged(int ef) {
    Column vectors =
        TestVectors.clustered(/* seed= */ 1, 10_000, /* dim= */ 4, /* clusters= */ 5).column();
    ColumnBuilder builder =
        new ColumnBuilder(DataType.ARRAY_OF_VECTOR, vectors.dim(), vectors.rows());
    for (int row = 0; row < vectors.rows(); row++) {
      builder.addBytes(vectors.sliceAt(row).toArray(ValueLayout.JAVA_BYTE));
    }
    Column lists = builder.build();
    VectorIndex exact = VectorIndexBuilder.exact(vectors, MetricType.L2);
    RecordingIndex index = new RecordingIndex((DenseIndex) exact, new ArrayList<>());
    TopK[] outs = {new TopK()};
    outs[0].reset(/* newK= */ 5, MetricType.L2);

    MaxSimSearcher.of(lists, index)
        .search(
            lists,
            0,
            1,
            SearchParams.DEFAULT.withEf(ef).withRefineK(0),
            /* firstRow= */ 0,
            null,
            outs);

    assertThat(index.efs()).containsOnly(ef);
  }
}
