package io.elanus.engine.segment;

import io.elanus.base.column.Column;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/// Formats column values as strings for comparison in assertions.
public final class TestColumns {
  private TestColumns() {}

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
