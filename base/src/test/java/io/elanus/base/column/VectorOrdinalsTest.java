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

final class VectorOrdinalsTest {
  /// A column whose row `i` holds the vector `(i, -i)`, or none.
  private static Column column(
      SplittableRandom random, int rows, int share, List<Integer> present) {
    ColumnBuilder out = new ColumnBuilder(DataType.FLOAT_VECTOR, 2, 0);
    for (int row = 0; row < rows; row++) {
      if (random.nextInt(10) < share) {
        out.addFloatVector(new float[] {row, -row}, 0);
        present.add(row);
      } else {
        out.addNull();
      }
    }
    return out.build();
  }

  @Test
  void vectorsLieWithoutGapsAndAreFoundByRowAndByPlace() {
    SplittableRandom random = new SplittableRandom(3);
    for (int rows : new int[] {1, 7, 63, 64, 65, 128, 1000}) {
      for (int share : new int[] {0, 1, 5, 9}) {
        List<Integer> present = new ArrayList<>();
        Column built = column(random, rows, share, present);
        ByteWriter bytes = new ByteWriter(64);
        ColumnCodec.write(built, bytes);
        Column column = ColumnCodec.readColumn(new ByteReader(bytes.toArray()));

        assertThat(column.data().byteSize()).isEqualTo(8L * present.size());
        assertThat(column.placeAt(rows)).isEqualTo(present.size());
        assertThat(column.vectors().rows()).isEqualTo(present.size());
        VectorOrdinals places = column.places(); // None when no row is null.
        for (int place = 0; place < present.size(); place++) {
          int row = present.get(place);
          assertThat(places == null ? place : places.rowAt(place)).isEqualTo(row);
          assertThat(column.placeAt(row)).isEqualTo(place);
          assertThat(column.floatVectorAt(row)).containsExactly(row, -row);
        }
      }
    }
  }

  @Test
  void aSetOfRowsBecomesTheSetOfTheirPlaces() {
    SplittableRandom random = new SplittableRandom(4);
    List<Integer> present = new ArrayList<>();
    int rows = 777;
    VectorOrdinals places = Objects.requireNonNull(column(random, rows, 6, present).places());
    long[] chosen = new long[2 + (rows + 63) / 64];
    for (int row = 0; row < rows; row++) {
      chosen[2 + (row >> 6)] |= (random.nextInt(3) == 0 ? 1L : 0) << row;
    }

    long[] found = places.placesOf(chosen, 2);

    for (int place = 0; place < present.size(); place++) {
      int row = present.get(place);
      boolean isChosen = (chosen[2 + (row >> 6)] >>> row & 1) != 0;
      assertThat((found[place >> 6] >>> place & 1) != 0).isEqualTo(isChosen);
    }
  }
}
