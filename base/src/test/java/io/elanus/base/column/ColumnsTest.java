package io.elanus.base.column;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.schema.DataType;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests slicing, concatenation and buffer growth of columns.
class ColumnsTest {
  private static byte[] encoded(Column column) {
    ByteWriter out = new ByteWriter(16);
    ColumnCodec.write(column, out);
    return out.toArray();
  }

  @Test
  void concatenatedSlicesEqualTheColumn() {
    for (DataType type : List.of(DataType.VARCHAR, DataType.INT64, DataType.FLOAT_VECTOR)) {
      ColumnBuilder builder = new ColumnBuilder(type, type.isVector() ? 2 : 0, 150);
      for (int row = 0; row < 150; row++) {
        // Both an INT64 and a vector of two floats take 8 bytes.
        byte[] value = new byte[type.isVariableWidth() ? row % 5 : 8];
        Arrays.fill(value, (byte) row);
        if (row % 7 == 3) {
          builder.addNull();
        } else {
          builder.addBytes(value);
        }
      }
      Column column = builder.build();
      for (int cut = 0; cut <= 150; cut++) {
        List<Column> slices =
            List.of(Columns.slice(column, 0, cut), Columns.slice(column, cut, 150));
        assertThat(encoded(Columns.concat(slices, Columns.HEAP))).isEqualTo(encoded(column));
      }
    }
  }

  @Test
  void builderAllocatesVectorsLazily() {
    // Allocating the expected million rows up front would take 131 GB.
    ColumnBuilder builder = new ColumnBuilder(DataType.FLOAT_VECTOR, 32_768, 1_000_000);
    for (int row = 0; row < 20; row++) {
      builder.addFloatVector(new float[32_768], 0);
    }

    assertThat(builder.build().sizeBytes()).isEqualTo(20 * 4 * 32_768);
  }
}
