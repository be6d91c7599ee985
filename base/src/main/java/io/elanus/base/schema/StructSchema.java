package io.elanus.base.schema;

import io.elanus.base.id.FieldId;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;

/// An array of structs. Each of its members is a field of the collection, named `struct[member]`:
/// an ARRAY, or an ARRAY_OF_VECTOR, of as many elements as the others of its row.
///
/// Immutable.
public record StructSchema(
    FieldId id, String name, String description, Map<String, String> typeParams) {
  public StructSchema {
    typeParams = Collections.unmodifiableMap(new TreeMap<>(typeParams));
  }

  /// The name of a member's field.
  public String fieldName(String member) {
    return name + "[" + member + "]";
  }

  /// Whether a field is one of the members.
  public boolean hasMember(FieldSchema field) {
    return field.name().startsWith(name + "[");
  }

  /// What a member's field is called within its struct.
  public String memberName(FieldSchema field) {
    return field.name().substring(name.length() + 1, field.name().length() - 1);
  }

  public StructSchema withId(FieldId newId) {
    return new StructSchema(newId, name, description, typeParams);
  }
}
