package io.elanus.engine.index.vector;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.elanus.base.error.InvariantViolation;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.VectorIndexBuilder;
import org.junit.jupiter.api.Test;

/// Tests membership and bounds validation in [RowSet].
class RowSetTest {
  @Test
  void reportsCardinalityAndMembership() {
    RowSet accepted = RowSet.of(new long[] {1L << 63, 0b101}, 67);

    assertThat(accepted.cardinality()).isEqualTo(3);
    assertThat(accepted.contains(63)).isTrue();
    assertThat(accepted.contains(64)).isTrue();
    assertThat(accepted.contains(65)).isFalse();
    assertThat(accepted.isFull()).isFalse();
  }

  @Test
  void fullSetContainsExactlyAllRows() {
    for (int rows : new int[] {0, 1, 63, 64, 65, 128}) {
      RowSet all = RowSet.all(rows);
      assertThat(all.cardinality()).isEqualTo(rows);
      assertThat(RowSet.of(all.words(), rows).isFull()).isTrue();
    }
  }

  @Test
  void rejectsBitsBeyondRowCount() {
    for (long[] words : new long[][] {{0b1000}, {0, 1}, {0, 0, 1L << 63}}) {
      assertThatExceptionOfType(InvariantViolation.class).isThrownBy(() -> RowSet.of(words, 3));
    }
    assertThatExceptionOfType(InvariantViolation.class)
        .isThrownBy(() -> RowSet.of(new long[1], 65));
  }

  @Test
  void indexesRejectFilterOfWrongSize() {
    TestVectors base =
        TestVectors.clustered(/* seed= */ 1, /* count= */ 100, /* dim= */ 4, /* clusters= */ 3);
    for (BuildParams buildParams :
        new BuildParams[] {
          BuildParams.flat(),
          BuildParams.hnsw(/* m= */ 4, /* efConstruction= */ 20),
          BuildParams.ivfFlat(/* nlist= */ 2)
        }) {
      VectorIndex index =
          VectorIndexBuilder.build(
              buildParams,
              MetricType.L2,
              base.column(),
              BuildContext.singleThreaded(/* seed= */ 1));
      assertThatExceptionOfType(InvariantViolation.class)
          .isThrownBy(() ->
              index.search(
                  base.column(), 0, /* k= */ 1, SearchParams.DEFAULT, RowSet.all(101), new TopK()));
    }
  }
}
