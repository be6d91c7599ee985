package io.elanus.common.ingest;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.stream.IntStream;

/// Normalizes the ways in which clients encode nulls in a column.
final class NullNormalizer {
  private static final byte[] JSON_NULL = "null".getBytes(StandardCharsets.UTF_8);

  private NullNormalizer() {}

  /// Returns `column` itself unless it uses one of these forms:
  ///
  /// - all rows are null and the column has no type of its own;
  /// - a JSON value of zero bytes, which becomes null, or the JSON literal `null` if the field is
  ///   not nullable;
  /// - the literal `null` in the dynamic field, which becomes an empty object.
  static Column normalize(FieldSchema field, Column column) {
    if (column.type() != field.type()) {
      boolean optional = field.isNullable() || field.defaultValue() != null || field.isDynamic();
      return optional && column.hasNulls() && rows(column).allMatch(column::isNull)
          ? nulls(field, column.rows())
          : column;
    }
    if (field.type() != DataType.JSON
        || rows(column).noneMatch(row -> isBlank(field, column, row))) {
      return column;
    }
    ColumnBuilder out = new ColumnBuilder(DataType.JSON, /* dim= */ 0, column.rows());
    for (int row = 0; row < column.rows(); row++) {
      if (!isBlank(field, column, row)) {
        out.addFrom(column, row);
      } else if (field.isDynamic()) {
        out.addString("{}");
      } else if (field.isNullable()) {
        out.addNull();
      } else {
        out.addBytes(JSON_NULL);
      }
    }
    return out.build();
  }

  private static IntStream rows(Column column) {
    return IntStream.range(0, column.rows());
  }

  /// Returns whether a value is the literal `null` in the dynamic field, or zero bytes in another
  /// JSON field.
  private static boolean isBlank(FieldSchema field, Column json, int row) {
    if (json.isNull(row)) {
      return false;
    }
    int length = json.lengthBytesAt(row);
    return field.isDynamic()
        ? length == JSON_NULL.length && Arrays.equals(json.bytesAt(row), JSON_NULL)
        : length == 0;
  }

  private static Column nulls(FieldSchema field, int rows) {
    ColumnBuilder out = new ColumnBuilder(field.type(), field.dim(), /* expectedRows= */ 1);
    for (int row = 0; row < rows; row++) {
      out.addNull();
    }
    return out.build();
  }
}
