package io.elanus.role.coord.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.StructSchema;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Turns a requested schema into a catalog schema. Field ids are assigned from 100: first to
/// ordinary fields, then to structs and their members, and last to the dynamic field. Repeats those
/// of the proxy's checks on which the catalog's integrity depends.
final class SchemaAssembler {
  static final Set<String> SYSTEM_NAMES = Set.of("RowID", "Timestamp", "$meta", "$namespace_id");

  private SchemaAssembler() {}

  static CollectionSchema assemble(CollectionSchema requested) {
    List<FieldSchema> fields = new ArrayList<>(requested.fields().size() + 1);
    long id = CollectionSchema.FIRST_USER_FIELD_ID;
    for (FieldSchema field : requested.fields()) {
      if (!field.isDynamic() && requested.structOf(field) == null) {
        fields.add(field.withId(new FieldId(id++)));
      }
    }
    List<StructSchema> structs = new ArrayList<>(requested.structs().size());
    for (StructSchema struct : requested.structs()) {
      structs.add(struct.withId(new FieldId(id++)));
      for (FieldSchema member : requested.membersOf(struct)) {
        fields.add(member.withId(new FieldId(id++)));
      }
    }
    check(fields);
    if (requested.dynamicFieldEnabled()) {
      fields.add(dynamicField(new FieldId(id), /* nullable= */ false));
    }
    return new CollectionSchema(
        requested.name(),
        requested.description(),
        requested.dynamicFieldEnabled(),
        /* version= */ 0,
        fields,
        structs,
        assignIds(requested.functions()));
  }

  /// Numbers the functions. Their ids are independent of field ids but, as in Milvus, start at the
  /// same number.
  private static List<FunctionSchema> assignIds(List<FunctionSchema> requested) {
    List<FunctionSchema> functions = new ArrayList<>(requested.size());
    for (FunctionSchema function : requested) {
      functions.add(function.withId(CollectionSchema.FIRST_USER_FIELD_ID + functions.size()));
    }
    return functions;
  }

  static FieldSchema dynamicField(FieldId id, boolean nullable) {
    FieldSchema.Flags flags = FieldSchema.Flags.DYNAMIC.nullable(nullable);
    return new FieldSchema(
        id,
        CollectionSchema.DYNAMIC_FIELD,
        "dynamic schema",
        DataType.JSON,
        /* elementType= */ null,
        flags,
        Map.of(),
        /* defaultValue= */ null);
  }

  /// Checks that a schema from outside the catalog is one that this class could have produced.
  static void checkAssembled(CollectionSchema schema) {
    check(schema.fields().stream().filter(field -> !field.isDynamic()).toList());
    List<FieldSchema> dynamic = schema.fields().stream().filter(FieldSchema::isDynamic).toList();
    if (dynamic.size() != (schema.dynamicFieldEnabled() ? 1 : 0)
        || !dynamic.stream().allMatch(SchemaAssembler::isRegularDynamicField)) {
      throw DbException.invalid(
          "a schema has the JSON field $meta if and only if the dynamic field is enabled");
    }
    List<FieldId> ids = new ArrayList<>();
    schema.fields().forEach(field -> ids.add(field.id()));
    schema.structs().forEach(struct -> ids.add(struct.id()));
    if (new HashSet<>(ids).size() < ids.size()
        || ids.stream().anyMatch(id -> id.value() < CollectionSchema.FIRST_USER_FIELD_ID)) {
      throw DbException.invalid(
          "field ids must be distinct and at least " + CollectionSchema.FIRST_USER_FIELD_ID);
    }
  }

  private static boolean isRegularDynamicField(FieldSchema field) {
    return field.name().equals(CollectionSchema.DYNAMIC_FIELD)
        && field.type() == DataType.JSON
        && field.flags().equals(FieldSchema.Flags.DYNAMIC.nullable(field.isNullable()));
  }

  private static void check(List<FieldSchema> fields) {
    Set<String> names = new HashSet<>();
    int primaryKeys = 0;
    boolean hasVector = false;
    for (FieldSchema field : fields) {
      if (SYSTEM_NAMES.contains(field.name())) {
        throw DbException.invalid(
            "schema contains system field: RowID, Timestamp, $meta, $namespace_id",
            "schema don't contains system field",
            "contains");
      }
      if (!names.add(field.name())) {
        throw DbException.invalid("duplicated field name " + field.name() + " found");
      }
      primaryKeys += field.isPrimaryKey() ? 1 : 0;
      hasVector |= field.type().isVector();
    }
    if (primaryKeys == 0) {
      throw DbException.withMessagePrefix(
          ErrorCode.PARAMETER_MISSING, "primary key is not specified");
    }
    if (primaryKeys > 1) {
      throw DbException.invalid("there are more than one primary key");
    }
    if (!hasVector) {
      throw DbException.invalid("schema does not contain vector field");
    }
  }

  /// Returns the next schema version, with `added` inserted before the dynamic field.
  static CollectionSchema withField(CollectionSchema schema, FieldSchema added) {
    return withField(schema, added, schema.functions());
  }

  static CollectionSchema withField(
      CollectionSchema schema, FieldSchema added, List<FunctionSchema> functions) {
    List<FieldSchema> fields = new ArrayList<>(schema.fields());
    boolean dynamicIsLast = !fields.isEmpty() && fields.getLast().isDynamic();
    fields.add(dynamicIsLast ? fields.size() - 1 : fields.size(), added);
    return schema.nextVersion(fields, schema.structs(), functions);
  }

  /// Returns the next schema version, with a struct array's members inserted before the dynamic
  /// field.
  static CollectionSchema withStruct(
      CollectionSchema schema, StructSchema added, List<FieldSchema> members) {
    long id = schema.nextFieldId().value();
    List<StructSchema> structs = new ArrayList<>(schema.structs());
    structs.add(added.withId(new FieldId(id++)));
    List<FieldSchema> fields = new ArrayList<>(schema.fields());
    int end = schema.dynamicField() == null ? fields.size() : fields.size() - 1;
    for (FieldSchema member : members) {
      fields.add(end++, member.withId(new FieldId(id++)));
    }
    return schema.nextVersion(fields, structs, schema.functions());
  }

  static boolean hasPartitionKey(CollectionSchema schema) {
    return schema.fields().stream().anyMatch(field -> field.flags().partitionKey());
  }

  /// Returns the kind of key that `field` is, as worded in error messages, or null if it is not a
  /// key.
  static @Nullable String keyRoleOf(FieldSchema field) {
    if (field.isPrimaryKey()) {
      return "primary key";
    }
    if (field.flags().partitionKey()) {
      return "partition key";
    }
    return field.flags().clusteringKey() ? "clustering key" : null;
  }
}
