package io.elanus.common.ingest;

import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import org.jspecify.annotations.Nullable;

/// A column of a client request or response, identified by field name.
///
/// @param name the field name; in a request, the dynamic field's name is empty or `$meta`
/// @param dynamic whether this is the JSON column of the dynamic field
/// @param type the type reported to the client. It differs from the column's type for
///   [StringEncodedTypes], whose values are strings here.
/// @param column the values
/// @param elementType the element type of an array column; null for other columns and for a request
///   column without elements
public record NamedColumn(
    String name, boolean dynamic, DataType type, Column column, @Nullable DataType elementType) {

  /// Creates a column that has no element type.
  public NamedColumn(String name, boolean dynamic, Column column) {
    this(name, dynamic, column.type(), column, null);
  }

  /// Creates the column of a field from stored or string-encoded values.
  public static NamedColumn of(FieldSchema field, Column column) {
    return new NamedColumn(
        field.name(), field.isDynamic(), field.type(), column, field.elementType());
  }
}
