package io.elanus.engine.segment;

import io.elanus.base.column.Column;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Encodes column values, and formats them as strings for comparison in assertions.
public final class TestColumns {
  private TestColumns() {}

  /// Encodes one row of an array of float32 vectors.
  public static byte[] floats(List<Float> values) {
    ByteBuffer row = ByteBuffer.allocate(4 * values.size()).order(ByteOrder.LITTLE_ENDIAN);
    values.forEach(row::putFloat);
    return row.array();
  }

  public static String valueAt(@Nullable Column column, int row) {
    if (column == null) {
      return "no column";
    }
    if (column.isNull(row)) {
      return "null";
    }
    if (column.offsets() != null) {
      return Arrays.toString(column.bytesAt(row));
    }
    return Arrays.toString(column.sliceAt(row).toArray(ValueLayout.JAVA_BYTE));
  }
}
