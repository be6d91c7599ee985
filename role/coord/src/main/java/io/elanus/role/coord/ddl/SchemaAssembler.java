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

/// Turns the schema of a request into that of the catalog: field ids from 100 in order, structs
/// with their members behind other fields, the dynamic field last. Repeats the checks that protect
/// the catalog; the proxy makes them first.
///
/// Thread-safe: stateless.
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
      fields.add(dynamicField(new FieldId(id), false));
    }
    return new CollectionSchema(
        requested.name(),
        requested.description(),
        requested.dynamicFieldEnabled(),
        0,
        fields,
        structs,
        assignIds(requested.functions()));
  }

  private static List<FunctionSchema> assignIds(List<FunctionSchema> requested) {
    List<FunctionSchema> functions = new ArrayList<>(requested.size());
    for (FunctionSchema function : requested) {
      functions.add(function.withId(CollectionSchema.FIRST_USER_FIELD_ID + functions.size()));
    }
    return functions;
  }

  static FieldSchema dynamicField(FieldId id, boolean nullable) {
    FieldSchema.Flags flags =
        new FieldSchema.Flags(false, false, false, false, true, nullable, false);
    return new FieldSchema(
        id,
        CollectionSchema.DYNAMIC_FIELD,
        "dynamic schema",
        DataType.JSON,
        null,
        flags,
        Map.of(),
        null);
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
      throw DbException.of(ErrorCode.PARAMETER_MISSING, "primary key is not specified");
    }
    if (primaryKeys > 1) {
      throw DbException.invalid("there are more than one primary key");
    }
    if (!hasVector) {
      throw DbException.invalid("schema does not contain vector field");
    }
  }

  /// `schema` with one more field, in front of the dynamic field, and the next version.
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

  /// `schema` with one more array of structs, in front of the dynamic field, and the next version.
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

  /// What makes the collection need a field; null when nothing does.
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
