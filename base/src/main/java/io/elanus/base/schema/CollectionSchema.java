package io.elanus.base.schema;

import io.elanus.base.id.FieldId;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The fields of a collection, in the user's order; the dynamic field `$meta`, when there is one,
/// is last. System fields (row id 0, timestamp 1) are not listed. Ids of fields are never given
/// again: `lastDropped` is the greatest one when its field is gone, null while it is there.
///
/// Immutable.
public record CollectionSchema(
    String name,
    String description,
    boolean dynamicFieldEnabled,
    int version,
    List<FieldSchema> fields,
    @Nullable List<StructSchema> structs,
    List<FunctionSchema> functions,
    @Nullable FieldId lastDropped) {

  public static final FieldId TIMESTAMP = new FieldId(1);
  public static final long FIRST_USER_FIELD_ID = 100;

  /// Of hits that are elements of structs: which one of its row, from 0. No row has this field.
  public static final FieldSchema ELEMENT = FieldSchema.of(2, "$element", DataType.INT32);

  public static final String DYNAMIC_FIELD = "$meta";

  public CollectionSchema {
    description = SharedStrings.of(description);
    fields = List.copyOf(fields);
    structs = structs == null ? List.of() : List.copyOf(structs); // Catalogs of 0.1 may have none.
    // Schemas that were stored before there were functions have no list of them.
    functions = functions == null ? List.of() : List.copyOf(functions);
  }

  /// A schema that never lost a field.
  public CollectionSchema(
      String name,
      String description,
      boolean dynamicFieldEnabled,
      int version,
      List<FieldSchema> fields,
      @Nullable List<StructSchema> structs,
      List<FunctionSchema> functions) {
    this(name, description, dynamicFieldEnabled, version, fields, structs, functions, null);
  }

  /// A schema without functions.
  public CollectionSchema(
      String name,
      String description,
      boolean dynamicFieldEnabled,
      int version,
      List<FieldSchema> fields,
      List<StructSchema> structs) {
    this(name, description, dynamicFieldEnabled, version, fields, structs, List.of());
  }

  /// A schema without structs and functions.
  public CollectionSchema(
      String name,
      String description,
      boolean dynamicFieldEnabled,
      int version,
      List<FieldSchema> fields) {
    this(name, description, dynamicFieldEnabled, version, fields, List.of());
  }

  /// The arrays of structs, whose members are among the fields.
  @Override
  public List<StructSchema> structs() {
    return Objects.requireNonNull(structs);
  }

  public @Nullable StructSchema struct(String structName) {
    for (StructSchema struct : structs()) {
      if (struct.name().equals(structName)) {
        return struct;
      }
    }
    return null;
  }

  /// Whether a field or a struct has this name.
  public boolean hasFieldOrStruct(String name) {
    return field(name) != null || struct(name) != null;
  }

  public List<FieldSchema> membersOf(StructSchema struct) {
    return fields.stream().filter(struct::hasMember).toList();
  }

  /// Whether a row may have no array for `struct`: then all of its members are null.
  public boolean isNullable(StructSchema struct) {
    return fields.stream().anyMatch(field -> struct.hasMember(field) && field.isNullable());
  }

  /// The struct that a field is a member of; null for other fields.
  public @Nullable StructSchema structOf(FieldSchema field) {
    for (StructSchema struct : structs()) {
      if (struct.hasMember(field)) {
        return struct;
      }
    }
    return null;
  }

  /// The primary key; a checked schema has exactly one.
  public FieldSchema primaryKey() {
    for (FieldSchema field : fields) {
      if (field.isPrimaryKey()) {
        return field;
      }
    }
    throw new IllegalStateException("schema " + name + " has no primary key");
  }

  public @Nullable FieldSchema field(String fieldName) {
    for (FieldSchema field : fields) {
      if (field.name().equals(fieldName)) {
        return field;
      }
    }
    return null;
  }

  public @Nullable FieldSchema field(FieldId id) {
    for (FieldSchema field : fields) {
      if (field.id().equals(id)) {
        return field;
      }
    }
    return null;
  }

  public @Nullable FieldSchema dynamicField() {
    for (FieldSchema field : fields) {
      if (field.isDynamic()) {
        return field;
      }
    }
    return null;
  }

  public List<FieldSchema> vectorFields() {
    return fields.stream().filter(f -> f.type().isVector()).toList();
  }

  /// The function that computes a field; null when none does.
  public @Nullable FunctionSchema functionOf(FieldSchema output) {
    for (FunctionSchema function : functions) {
      if (function.outputs().contains(output.name())) {
        return function;
      }
    }
    return null;
  }

  /// The id of the field that is added next.
  public FieldId nextFieldId() {
    long last = lastDropped == null ? FIRST_USER_FIELD_ID - 1 : lastDropped.value();
    for (FieldSchema field : fields) {
      last = Math.max(last, field.id().value());
    }
    return new FieldId(last + 1);
  }

  /// The next version, with these in place of what it has.
  public CollectionSchema nextVersion(
      List<FieldSchema> newFields,
      List<StructSchema> newStructs,
      List<FunctionSchema> newFunctions) {
    FieldId last = new FieldId(nextFieldId().value() - 1);
    return new CollectionSchema(
        name,
        description,
        dynamicFieldEnabled || newFields.stream().anyMatch(FieldSchema::isDynamic),
        version + 1,
        newFields,
        newStructs,
        newFunctions,
        newFields.stream().anyMatch(field -> field.id().compareTo(last) >= 0) ? null : last);
  }

  /// The same version with these fields.
  public CollectionSchema withFields(List<FieldSchema> newFields) {
    return new CollectionSchema(
        name,
        description,
        dynamicFieldEnabled,
        version,
        newFields,
        structs,
        functions,
        lastDropped);
  }

  public CollectionSchema withName(String newName) {
    return new CollectionSchema(
        newName,
        description,
        dynamicFieldEnabled,
        version,
        fields,
        structs,
        functions,
        lastDropped);
  }

  public CollectionSchema withDescription(String newDescription) {
    return new CollectionSchema(
        name,
        newDescription,
        dynamicFieldEnabled,
        version,
        fields,
        structs,
        functions,
        lastDropped);
  }
}
