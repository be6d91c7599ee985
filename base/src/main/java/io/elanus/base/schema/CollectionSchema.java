package io.elanus.base.schema;

import io.elanus.base.id.FieldId;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// One version of a collection's schema.
///
/// @param name the collection name
/// @param description free text supplied by the user
/// @param dynamicFieldEnabled whether undeclared keys are stored in the JSON field `$meta`
/// @param version incremented by [#nextVersion]
/// @param fields the user's fields in declaration order, including struct members and `$meta`, but
///   not the system fields
/// @param structs the arrays of structs; null is read as empty
/// @param functions the functions that compute fields
/// @param lastDropped the highest field id ever assigned if that field was dropped, otherwise null.
///   It prevents the reuse of field ids.
public record CollectionSchema(
    String name,
    String description,
    boolean dynamicFieldEnabled,
    int version,
    List<FieldSchema> fields,
    List<StructSchema> structs,
    List<FunctionSchema> functions,
    @Nullable FieldId lastDropped) {

  /// The system field that holds each row's MVCC timestamp.
  public static final FieldId TIMESTAMP = new FieldId(1);

  /// The system field that holds when the primary cluster wrote a replicated row, in epoch
  /// milliseconds, and 0 for other rows. Only segments with replicated rows have it (rule T-06).
  public static final FieldSchema SOURCE_TIME =
      new FieldSchema(
          new FieldId(3),
          "$source_time",
          "",
          DataType.INT64,
          /* elementType= */ null,
          FieldSchema.Flags.NONE,
          Map.of(),
          new FieldSchema.DefaultValue.Integral(0));

  /// The id of the first user field. Lower ids are reserved for system fields.
  public static final long FIRST_USER_FIELD_ID = 100;

  /// A result-only pseudo-field: the zero-based index of the struct element that a hit refers to.
  public static final FieldSchema ELEMENT = FieldSchema.of(2, "$element", DataType.INT32);

  /// A result-only pseudo-field: the id of a row's partition.
  public static final FieldSchema PARTITION = FieldSchema.of(99, "$partition", DataType.INT64);

  /// The name of the JSON field that stores a row's undeclared keys.
  public static final String DYNAMIC_FIELD = "$meta";

  public CollectionSchema {
    description = SharedStrings.of(description);
    fields = List.copyOf(fields);
    structs = List.copyOf(structs);
    functions = List.copyOf(functions);
  }

  /// Creates a schema from which no field has been dropped.
  public CollectionSchema(
      String name,
      String description,
      boolean dynamicFieldEnabled,
      int version,
      List<FieldSchema> fields,
      List<StructSchema> structs,
      List<FunctionSchema> functions) {
    this(name, description, dynamicFieldEnabled, version, fields, structs, functions, null);
  }

  /// Creates a schema without functions.
  public CollectionSchema(
      String name,
      String description,
      boolean dynamicFieldEnabled,
      int version,
      List<FieldSchema> fields,
      List<StructSchema> structs) {
    this(name, description, dynamicFieldEnabled, version, fields, structs, List.of());
  }

  /// Creates a schema without structs and functions.
  public CollectionSchema(
      String name,
      String description,
      boolean dynamicFieldEnabled,
      int version,
      List<FieldSchema> fields) {
    this(name, description, dynamicFieldEnabled, version, fields, List.of());
  }

  /// Returns the arrays of structs, never null. Their members are part of [#fields].
  @Override
  public List<StructSchema> structs() {
    return Objects.requireNonNull(structs);
  }

  /// Returns the array of structs with this name, or null.
  public @Nullable StructSchema struct(String structName) {
    for (StructSchema struct : structs()) {
      if (struct.name().equals(structName)) {
        return struct;
      }
    }
    return null;
  }

  /// Returns whether a field or a struct has this name.
  public boolean hasFieldOrStruct(String name) {
    return field(name) != null || struct(name) != null;
  }

  /// Returns the fields that store the members of `struct`, in schema order.
  public List<FieldSchema> membersOf(StructSchema struct) {
    return fields.stream().filter(struct::hasMember).toList();
  }

  /// Returns whether `struct` may be null in a row, in which case all its members are null.
  public boolean isNullable(StructSchema struct) {
    return fields.stream().anyMatch(field -> struct.hasMember(field) && field.isNullable());
  }

  /// Returns the struct that `field` is a member of, or null.
  public @Nullable StructSchema structOf(FieldSchema field) {
    for (StructSchema struct : structs()) {
      if (struct.hasMember(field)) {
        return struct;
      }
    }
    return null;
  }

  /// Returns the primary key field. A validated schema has exactly one.
  public FieldSchema primaryKey() {
    for (FieldSchema field : fields) {
      if (field.isPrimaryKey()) {
        return field;
      }
    }
    throw new IllegalStateException("schema " + name + " has no primary key");
  }

  /// Returns the field with this name, or null.
  public @Nullable FieldSchema field(String fieldName) {
    for (FieldSchema field : fields) {
      if (field.name().equals(fieldName)) {
        return field;
      }
    }
    return null;
  }

  /// Returns the field with this id, or null.
  public @Nullable FieldSchema field(FieldId id) {
    for (FieldSchema field : fields) {
      if (field.id().equals(id)) {
        return field;
      }
    }
    return null;
  }

  /// Returns the `$meta` field, or null if there is none.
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

  /// Returns the function that computes `output`, or null.
  public @Nullable FunctionSchema functionOf(FieldSchema output) {
    for (FunctionSchema function : functions) {
      if (function.outputs().contains(output.name())) {
        return function;
      }
    }
    return null;
  }

  /// Returns the id for the next field to be added.
  public FieldId nextFieldId() {
    long last = lastDropped == null ? FIRST_USER_FIELD_ID - 1 : lastDropped.value();
    for (FieldSchema field : fields) {
      last = Math.max(last, field.id().value());
    }
    return new FieldId(last + 1);
  }

  /// Returns the next schema version, with these fields, structs and functions.
  public CollectionSchema nextVersion(
      List<FieldSchema> newFields,
      List<StructSchema> newStructs,
      List<FunctionSchema> newFunctions) {
    // The highest id assigned so far. It becomes lastDropped unless a remaining field reaches it.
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

  /// Returns a copy with other functions and the same version.
  public CollectionSchema withFunctions(List<FunctionSchema> newFunctions) {
    return new CollectionSchema(
        name,
        description,
        dynamicFieldEnabled,
        version,
        fields,
        structs,
        newFunctions,
        lastDropped);
  }

  /// Returns a copy with other fields and the same version.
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

  /// Returns whether a function [needs a backfill][FunctionSchema#needsBackfillOf] of the rows of
  /// `rowVersion`.
  public boolean needsBackfillOf(int rowVersion) {
    return functions.stream().anyMatch(function -> function.needsBackfillOf(rowVersion));
  }

  /// Like [#needsBackfillOf(int)], for the function whose output is the field `id`.
  public boolean needsBackfillOf(int rowVersion, FieldId id) {
    FieldSchema output = functions.isEmpty() ? null : field(id);
    FunctionSchema function = output == null ? null : functionOf(output);
    return function != null && function.needsBackfillOf(rowVersion);
  }

  public CollectionSchema withVersion(int other) {
    return new CollectionSchema(
        name, description, dynamicFieldEnabled, other, fields, structs, functions, lastDropped);
  }
}
