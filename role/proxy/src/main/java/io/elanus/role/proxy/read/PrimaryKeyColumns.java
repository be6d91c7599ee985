package io.elanus.role.proxy.read;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.schema.FieldSchema;

/// Converts primary keys to a column.
public final class PrimaryKeyColumns {
  private PrimaryKeyColumns() {}

  /// Returns `keys` as a column of the type of the field `key`.
  public static Column of(FieldSchema key, PrimaryKeys keys) {
    ColumnBuilder column = new ColumnBuilder(key.type(), /* dim= */ 0, keys.size());
    switch (keys) {
      case PrimaryKeys.Longs(long[] values) -> {
        for (long value : values) {
          column.addInteger(value);
        }
      }
      case PrimaryKeys.Strings(String[] values) -> {
        for (String value : values) {
          column.addString(value);
        }
      }
    }
    return column.build();
  }
}
