package io.elanus.engine.expr.tree;

import io.elanus.base.id.FieldId;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import java.util.List;

/// A reference to a field, a JSON path or an array element. The dynamic key `k` is the field
/// `$meta` with path `[k]`.
///
/// @param path object keys and decimal array indexes; empty for the field itself
public record FieldRef(FieldSchema field, List<String> path) {
  public FieldRef {
    path = List.copyOf(path);
  }

  public FieldRef(FieldSchema field) {
    this(field, List.of());
  }

  /// Returns the reference `$[member]`. It has the id of the ARRAY field that stores the member,
  /// but the type of a single element.
  public static FieldRef ofElement(FieldSchema member) {
    String name = "$" + member.name().substring(member.name().indexOf('['));
    return new FieldRef(member.element().withName(name));
  }

  public FieldId id() {
    return field.id();
  }

  public DataType type() {
    return field.type();
  }

  public boolean isJson() {
    return field.type() == DataType.JSON;
  }

  public boolean isArray() {
    return field.type() == DataType.ARRAY;
  }

  /// Returns the element type of an ARRAY field, otherwise the field's type.
  public DataType scalarType() {
    DataType element = field.elementType();
    return isArray() && element != null ? element : field.type();
  }

  /// Returns the type that constants are cast to: the element type for `array[i]`, otherwise the
  /// field's type.
  public DataType comparedType() {
    return path.isEmpty() ? field.type() : scalarType();
  }
}
