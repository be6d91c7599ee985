package io.elanus.engine.index.vector.sparse;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.VectorIndex;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.junit.jupiter.api.Test;

/// Tests that [TermStatistics] counts the same with and without postings.
class TermStatisticsTest {
  /// The last two terms are negative as signed integers.
  private static final int[] TERMS = {7, 0xF0000000, 0xF0000001};

  /// Returns 100 rows of length 4. Every second row has the first of [#TERMS], every fifth the
  /// second, and none the third. They are followed by 28 rows without terms, as null texts yield.
  private static Column rows() {
    ColumnBuilder out = new ColumnBuilder(DataType.SPARSE_FLOAT_VECTOR, 0, 100);
    for (int i = 0; i < 100; i++) {
      ByteBuffer row = ByteBuffer.allocate(16).order(ByteOrder.LITTLE_ENDIAN);
      row.putInt(i % 2 == 0 ? 7 : 8).putFloat(1);
      row.putInt(i % 5 == 0 ? 0xF0000000 : 0xF0000002).putFloat(3);
      out.addBytes(row.array());
    }
    for (int i = 0; i < 28; i++) {
      out.addBytes(new byte[0]);
    }
    return out.build();
  }

  private static void assertStatistics(TermStatistics actual, int docCount, long... docFreqs) {
    assertThat(actual.docCount()).isEqualTo(docCount);
    assertThat(actual.sumTotalTermFreq()).isEqualTo(4L * docCount);
    assertThat(actual.docFreqs()).isEqualTo(docFreqs);
  }

  @Test
  void postingsAndScanYieldSameStatistics() {
    VectorIndex index =
        VectorIndexBuilder.build(
            BuildParams.sparse(),
            MetricType.BM25,
            rows(),
            BuildContext.singleThreaded(/* seed= */ 1));
    RowSet firstTen = RowSet.of(new long[] {1023, 1L << 63}, 128);
    RowSet mostRows = RowSet.of(new long[] {-1, -1L >>> 20}, 128);

    TermStatistics byIndex = new TermStatistics(TERMS);
    byIndex.add(index, null);
    TermStatistics byScan = new TermStatistics(TERMS);
    byScan.add(VectorIndexBuilder.exact(rows(), MetricType.BM25), null);
    TermStatistics filteredByIndex = new TermStatistics(TERMS);
    filteredByIndex.add(index, firstTen);
    TermStatistics filteredByScan = new TermStatistics(TERMS);
    filteredByScan.add(rows(), 0, firstTen);

    TermStatistics mostByIndex = new TermStatistics(TERMS);
    mostByIndex.add(index, mostRows);

    assertStatistics(mostByIndex, 100, 50, 20, 0);
    assertStatistics(byIndex, 100, 50, 20, 0);
    assertStatistics(byScan, 100, 50, 20, 0);
    assertStatistics(filteredByIndex, 10, 5, 2, 0);
    assertStatistics(filteredByScan, 10, 5, 2, 0);
  }
}
