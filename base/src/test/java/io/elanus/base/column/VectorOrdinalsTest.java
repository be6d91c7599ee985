package io.elanus.base.column;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.schema.DataType;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/// Tests the mapping between rows and ordinals, including at word boundaries.
final class VectorOrdinalsTest {
  /// Builds a column whose row `i` is null or `(i, -i)`, and adds the non-null rows to `present`.
  private static Column column(
      SplittableRandom random, int rows, int presentTenths, List<Integer> present) {
    ColumnBuilder out = new ColumnBuilder(DataType.FLOAT_VECTOR, 2, 0);
    for (int row = 0; row < rows; row++) {
      if (random.nextInt(10) < presentTenths) {
        out.addFloatVector(new float[] {row, -row}, 0);
        present.add(row);
      } else {
        out.addNull();
      }
    }
    return out.build();
  }

  @Test
  void mapsBetweenRowsAndOrdinals() {
    SplittableRandom random = new SplittableRandom(3);
    for (int rows : new int[] {1, 7, 63, 64, 65, 128, 1000}) {
      for (int presentTenths : new int[] {0, 1, 5, 9}) {
        List<Integer> present = new ArrayList<>();
        Column built = column(random, rows, presentTenths, present);
        ByteWriter bytes = new ByteWriter(64);
        ColumnCodec.write(built, bytes);
        Column column = ColumnCodec.readColumn(new ByteReader(bytes.toArray()));

        assertThat(column.data().byteSize()).isEqualTo(8L * present.size());
        assertThat(column.ordinalAt(rows)).isEqualTo(present.size());
        assertThat(column.vectors().rows()).isEqualTo(present.size());
        VectorOrdinals ordinals = column.ordinals(); // Null if the column has no nulls.
        for (int ordinal = 0; ordinal < present.size(); ordinal++) {
          int row = present.get(ordinal);
          assertThat(ordinals == null ? ordinal : ordinals.rowAt(ordinal)).isEqualTo(row);
          assertThat(column.ordinalAt(row)).isEqualTo(ordinal);
          assertThat(column.floatVectorAt(row)).containsExactly(row, -row);
        }
      }
    }
  }

  @Test
  void convertsRowBitsToOrdinalBits() {
    SplittableRandom random = new SplittableRandom(4);
    List<Integer> present = new ArrayList<>();
    int rows = 777;
    VectorOrdinals ordinals = Objects.requireNonNull(column(random, rows, 6, present).ordinals());
    // The column's bits start at word 2, to exercise the firstWord parameter.
    long[] rowBits = new long[2 + (rows + 63) / 64];
    for (int row = 0; row < rows; row++) {
      rowBits[2 + (row >> 6)] |= (random.nextInt(3) == 0 ? 1L : 0) << row;
    }

    long[] ordinalBits = ordinals.toOrdinalBits(rowBits, 2);

    for (int ordinal = 0; ordinal < present.size(); ordinal++) {
      int row = present.get(ordinal);
      boolean isSet = (rowBits[2 + (row >> 6)] >>> row & 1) != 0;
      assertThat((ordinalBits[ordinal >> 6] >>> ordinal & 1) != 0).isEqualTo(isSet);
    }
  }
}
