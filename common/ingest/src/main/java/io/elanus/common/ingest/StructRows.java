package io.elanus.common.ingest;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.StructSchema;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Utilities for arrays of structs, which are stored as one column per member (see [StructSchema]).
public final class StructRows {
  private StructRows() {}

  /// Returns `struct` for a column name `struct[member]`, or null for any other name.
  public static @Nullable String structOf(String column) {
    int bracket = column.indexOf('[');
    // The name of an aggregate can contain a JSON path, as `sum(meta["n"])` does.
    return bracket < 0 || !column.endsWith("]") ? null : column.substring(0, bracket);
  }

  /// Returns `member` for a column name `struct[member]`.
  public static String memberOf(String column) {
    return column.substring(column.indexOf('[') + 1, column.length() - 1);
  }

  /// Returns the number of elements in one row of a member's column.
  public static int length(FieldSchema member, Column column, int row) {
    if (member.type() == DataType.ARRAY_OF_VECTOR) {
      return column.lengthBytesAt(row) / member.arrayElement().widthBytes(member.dim());
    }
    byte[] array = column.bytesAt(row);
    return ArrayRows.length(member.arrayElement(), array, 0, array.length);
  }

  /// Rejects rows in which the members of a struct differ in length or are only partly null.
  static void check(CollectionSchema schema, ColumnBatch rows) {
    for (StructSchema struct : schema.structs()) {
      List<FieldSchema> members = schema.membersOf(struct);
      for (FieldSchema other : members.subList(1, members.size())) {
        checkAligned(struct, members.getFirst(), other, rows);
      }
    }
  }

  private static void checkAligned(
      StructSchema struct, FieldSchema first, FieldSchema other, ColumnBatch rows) {
    Column firstColumn = RowPartitioner.column(rows, first);
    Column otherColumn = RowPartitioner.column(rows, other);
    for (int row = 0; row < rows.rows(); row++) {
      if (firstColumn.isNull(row) != otherColumn.isNull(row)) {
        throw DbException.invalid(
            "struct '%s' at row %d: either all of its fields are null or none, but '%s' and '%s' differ"
                .formatted(struct.name(), row, struct.memberName(first), struct.memberName(other)));
      }
      int expected = length(first, firstColumn, row);
      int actual = length(other, otherColumn, row);
      if (expected != actual) {
        throw DbException.invalid(
            ("inconsistent struct element count in struct '%s' at row %d: '%s' has %d, '%s' has"
                    + " %d")
                .formatted(
                    struct.name(),
                    row,
                    struct.memberName(first),
                    expected,
                    struct.memberName(other),
                    actual));
      }
    }
  }
}
