package io.elanus.role.proxy.validation;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.StructSchema;
import io.elanus.base.schema.TypeParamKeys;
import io.elanus.common.ingest.StringEncodedTypes;
import io.elanus.wire.meta.TtlValidator;
import io.elanus.wire.service.DdlRequest;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/// Validates new and altered schemas. The checks run in the same order as in Milvus, because
/// clients see only the first violation, which is thrown as a [DbException]. Features that Milvus
/// allows but Elanus lacks are rejected last, never ignored.
///
/// Immutable.
public final class SchemaValidator {
  private static final int MAX_DESCRIPTION_BYTES = 1024;
  private static final Set<String> SYSTEM_NAMES =
      Set.of("RowID", "Timestamp", "$meta", "$namespace_id", "__virtual_pk__");

  private final Limits limits;
  private final FieldValidator fieldValidator;
  private final KeyFieldValidator keyValidator;

  /// The configured limits on a schema.
  public record Limits(
      int maxFields,
      int maxVectorFields,
      int maxDimension,
      int maxVarCharLength,
      int maxShards,
      int maxPartitions) {}

  public SchemaValidator(Limits limits) {
    this.limits = limits;
    this.fieldValidator = new FieldValidator(limits);
    this.keyValidator = new KeyFieldValidator(limits);
  }

  /// Validates a new collection. `partitions` is the requested `num_partitions`, or 0 if it is not
  /// set.
  public void checkCollection(
      CollectionSchema schema, int shards, int partitions, Map<String, String> properties) {
    FunctionValidator.check(schema);
    if (shards > limits.maxShards()) {
      throw DbException.invalid(
          "maximum shards's number should be limited to " + limits.maxShards());
    }
    checkCounts(schema);
    NameValidator.checkCollection(schema.name());
    int bytes = schema.description().getBytes(StandardCharsets.UTF_8).length;
    if (bytes > MAX_DESCRIPTION_BYTES) {
      throw DbException.invalid(
          "collection description length exceeds the maximum limit of "
              + MAX_DESCRIPTION_BYTES
              + " bytes, got "
              + bytes);
    }
    schema.fields().forEach(field -> NameValidator.checkNotReserved(field.name()));
    schema
        .structs()
        .forEach(struct -> FieldValidator.checkWarmup(struct.name(), struct.typeParams()));
    new StructFieldValidator(fieldValidator, schema).check();
    KeyFieldValidator.checkPrimaryKey(schema);
    for (FieldSchema field : schema.fields()) {
      if (field.isDynamic()) {
        throw DbException.invalid("cannot explicitly set a field as a dynamic field");
      }
    }
    KeyFieldValidator.checkAutoId(schema);
    schema.fields().forEach(FieldValidator::checkType);
    keyValidator.checkPartitionKey(schema, partitions, properties);
    CollectionPropertyValidator.check(properties);
    TtlValidator.check(schema, Map.of(), properties);
    KeyFieldValidator.checkClusteringKey(schema);
    for (FieldSchema field : schema.fields()) {
      if (schema.structOf(field) == null) {
        fieldValidator.checkField(field, schema.name());
      }
    }
    checkDuplicates(schema);
    for (FieldSchema field : schema.fields()) {
      FieldValidator.checkWarmup(field.name(), field.typeParams());
      FieldValidator.checkDefault(field);
      if (schema.structOf(field) == null) {
        FieldValidator.checkSupported(field);
      }
    }
  }

  private void checkCounts(CollectionSchema schema) {
    if (userFieldCount(schema) > limits.maxFields()) {
      throw DbException.invalid(
          "maximum field's number should be limited to " + limits.maxFields());
    }
    int vectors = schema.vectorFields().size();
    if (vectors > limits.maxVectorFields()) {
      throw DbException.invalid(
          "maximum vector field's number should be limited to " + limits.maxVectorFields());
    }
    if (vectors == 0) {
      throw DbException.invalid("schema does not contain vector field");
    }
  }

  /// Checks the data type of a primary key by its wire number, which need not denote a known type.
  public static void checkKeyType(int type) {
    if (type != DataType.INT64.number() && type != DataType.VARCHAR.number()) {
      throw DbException.invalid("the data type of primary key should be Int64 or VarChar");
    }
  }

  /// Returns the error for a schema without a primary key.
  public static DbException missingPrimaryKey() {
    return DbException.missing("primary key is not specified");
  }

  private static void checkDuplicates(CollectionSchema schema) {
    Set<String> names = new HashSet<>();
    for (FieldSchema field : schema.fields()) {
      if (!names.add(field.name())) {
        throw DbException.invalid("duplicated field name " + field.name() + " found");
      }
    }
  }

  /// Validates a struct array field that is added to `schema`.
  public void checkAddedStruct(
      StructSchema struct, List<FieldSchema> members, CollectionSchema schema) {
    if (!members.stream().allMatch(FieldSchema::isNullable)) {
      throw DbException.invalid(
          "added struct field must be nullable, please check it, struct field name = "
              + struct.name());
    }
    rejectSystemName(struct.name());
    members.forEach(member -> rejectSystemName(struct.memberName(member)));
    if (schema.hasFieldOrStruct(struct.name())) {
      throw DbException.invalid("duplicated field name " + struct.name());
    }
    List<StructSchema> structs = new ArrayList<>(schema.structs());
    structs.add(struct);
    List<FieldSchema> fields = new ArrayList<>(schema.fields());
    fields.addAll(members);
    CollectionSchema after = schema.nextVersion(fields, structs, schema.functions());
    checkCounts(after);
    checkDuplicates(after);
    members.forEach(FieldValidator::checkType);
    FieldValidator.checkWarmup(struct.name(), struct.typeParams());
    new StructFieldValidator(fieldValidator, after).check(struct);
  }

  private static long userFieldCount(CollectionSchema schema) {
    return schema.fields().stream().filter(field -> !field.isDynamic()).count();
  }

  private static void rejectSystemName(String name) {
    if (SYSTEM_NAMES.contains(name)) {
      throw DbException.invalid("not support to add system field, field name = " + name);
    }
  }

  /// Validates a field that is added to `schema`. The coordinator checks for duplicate names again.
  public void checkAddedField(FieldSchema field, CollectionSchema schema) {
    if (userFieldCount(schema) >= limits.maxFields()) {
      throw DbException.invalid(
          "The number of fields has reached the maximum value " + limits.maxFields());
    }
    if (field.type().isVector() && schema.vectorFields().size() >= limits.maxVectorFields()) {
      throw DbException.invalid(
          "maximum vector field's number should be limited to " + limits.maxVectorFields());
    }
    String name = field.name();
    rejectSystemName(name);
    if (field.isPrimaryKey()) {
      throw DbException.invalid("not support to add pk field, field name = " + name);
    }
    // Existing rows have no value for the field, unless a function computes it.
    if (!field.isNullable() && !field.flags().functionOutput()) {
      throw DbException.invalid(
          "added field must be nullable, please check it, field name = " + name);
    }
    boolean fixedDim = field.type().isVector() && field.type() != DataType.SPARSE_FLOAT_VECTOR;
    if (fixedDim && field.typeParams().isEmpty()) {
      throw DbException.invalid("vector field must have dimension specified, field name = " + name);
    }
    if (field.isAutoId()) {
      throw DbException.invalid(
          "only primary field can speficy AutoID with true, field name = " + name);
    }
    if (field.flags().partitionKey()) {
      throw DbException.invalid("not support to add partition key field, field name  = " + name);
    }
    KeyFieldValidator.checkAddedClusteringKey(field, schema);
    FieldValidator.checkType(field);
    fieldValidator.checkField(field, schema.name());
    if (schema.hasFieldOrStruct(name)) {
      throw DbException.invalid("duplicate field name: " + name);
    }
    FieldValidator.checkWarmup(name, field.typeParams());
    FieldValidator.checkDefault(field);
    // Existing rows would receive the default unparsed.
    if (StringEncodedTypes.hasUnparsedDefault(field.type()) && field.defaultValue() != null) {
      throw DbException.invalid(
          "a default value for the added "
              + field.type().wireName()
              + " field "
              + name
              + " is not supported yet");
    }
    FieldValidator.checkSupported(field);
  }

  /// Validates a change of `max_length` or `max_capacity`. Other properties are not checked here.
  public void checkAlteredField(DdlRequest.AlterField alter, CollectionSchema schema) {
    String length = alter.set().get(TypeParamKeys.MAX_LENGTH);
    String capacity = alter.set().get(TypeParamKeys.MAX_CAPACITY);
    if (length == null && capacity == null) {
      return;
    }
    FieldSchema field = schema.field(alter.field());
    if (field == null) {
      throw DbException.invalid(
          "field " + alter.field() + " does not exist in collection " + alter.collection());
    }
    if (length != null) {
      if (!field.type().isString() && field.elementType() != DataType.VARCHAR) {
        throw DbException.invalid(
            field.name() + " can not modify the maxlength for non-string types");
      }
      Long value = RequestParams.tryParseLong(length);
      if (value == null) {
        throw DbException.invalid("max_length should be an integer, but got " + length);
      }
      fieldValidator.checkMaxLength(alter.field(), value);
    }
    if (capacity != null) {
      if (field.type() != DataType.ARRAY) {
        throw DbException.invalid(
            field.name() + " can not modify the maxcapacity for non-array types");
      }
      FieldValidator.checkCapacity(field, capacity);
    }
  }
}
