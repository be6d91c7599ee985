package io.elanus.base.schema;

import io.elanus.base.id.FieldId;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;

/// The definition of an array of structs. Each member is stored as an ARRAY or ARRAY_OF_VECTOR
/// field named `struct[member]`. Within a row, all members have the same number of elements.
///
/// @param id allocated from the collection's field ids
/// @param name unique among the collection's fields and structs
/// @param description free text supplied by the user
/// @param typeParams the client's unparsed parameters
public record StructSchema(
    FieldId id, String name, String description, Map<String, String> typeParams) {
  public StructSchema {
    typeParams = Collections.unmodifiableMap(new TreeMap<>(typeParams));
  }

  /// Returns the name of the field that stores `member`.
  public String fieldName(String member) {
    return name + "[" + member + "]";
  }

  /// Returns whether `field` stores a member of this struct.
  public boolean hasMember(FieldSchema field) {
    return field.name().startsWith(name) && field.name().startsWith("[", name.length());
  }

  /// Returns the name of the member that `field` stores.
  public String memberName(FieldSchema field) {
    return field.name().substring(name.length() + 1, field.name().length() - 1);
  }

  public StructSchema withId(FieldId newId) {
    return new StructSchema(newId, name, description, typeParams);
  }
}
