package io.elanus.common.ingest;

import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import org.jspecify.annotations.Nullable;

/// A column by field name, as clients send and get it. `dynamic` marks the JSON column of dynamic
/// keys (name empty or `$meta` on the way in). `type` is what the client sees: the column's, but
/// for the fields of [StringEncodedTypes], whose values are texts here. `elementType` says what the
/// arrays of an ARRAY column hold; it is null for other columns, and for one on its way in without
/// any.
///
/// Immutable.
public record NamedColumn(
    String name, boolean dynamic, DataType type, Column column, @Nullable DataType elementType) {

  /// A column of another type than ARRAY.
  public NamedColumn(String name, boolean dynamic, Column column) {
    this(name, dynamic, column.type(), column, null);
  }

  /// Values of a field, in the stored form or as texts.
  public static NamedColumn of(FieldSchema field, Column column) {
    return new NamedColumn(
        field.name(), field.isDynamic(), field.type(), column, field.elementType());
  }
}
