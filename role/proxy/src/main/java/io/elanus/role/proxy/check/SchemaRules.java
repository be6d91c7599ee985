package io.elanus.role.proxy.check;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.StructSchema;
import io.elanus.wire.meta.ExpiryRules;
import io.elanus.wire.meta.Warmup;
import io.elanus.wire.rows.StringEncodedTypes;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// What a schema must look like, checked in the contract's order (schema contract, section 3). What
/// the contract allows and this build can't do yet is refused at the end, never ignored.
///
/// Immutable.
public final class SchemaRules {
  private static final int MAX_DEFAULT_SHAPE_BYTES = 65_535;

  private static final int MAX_DESCRIPTION_BYTES = 1024;
  private static final Set<String> SYSTEM_NAMES =
      Set.of("RowID", "Timestamp", "$meta", "$namespace_id", "__virtual_pk__");

  private final Bounds bounds;

  /// How much a schema may hold.
  public record Bounds(
      int maxFields,
      int maxVectorFields,
      int maxDimension,
      int maxVarCharLength,
      int maxShards,
      int maxPartitions) {}

  public SchemaRules(Bounds bounds) {
    this.bounds = bounds;
  }

  /// Checks a new collection. `partitions` is what the client asked for, 0 for nothing.
  public void checkCollection(
      CollectionSchema schema, int shards, int partitions, Map<String, String> properties) {
    FunctionRules.check(schema);
    if (shards > bounds.maxShards()) {
      throw DbException.invalid(
          "maximum shards's number should be limited to " + bounds.maxShards());
    }
    checkCounts(schema);
    Names.collection(schema.name());
    int bytes = schema.description().getBytes(java.nio.charset.StandardCharsets.UTF_8).length;
    if (bytes > MAX_DESCRIPTION_BYTES) {
      throw DbException.invalid(
          "collection description length exceeds the maximum limit of "
              + MAX_DESCRIPTION_BYTES
              + " bytes, got "
              + bytes);
    }
    schema.fields().forEach(field -> Names.notReserved(field.name()));
    schema.structs().forEach(struct -> checkWarmup(struct.name(), struct.typeParams()));
    new StructRules(this, schema).check();
    checkPrimaryKey(schema);
    for (FieldSchema field : schema.fields()) {
      if (field.isDynamic()) {
        throw DbException.invalid("cannot explicitly set a field as a dynamic field");
      }
    }
    checkAutoId(schema);
    schema.fields().forEach(SchemaRules::checkType);
    checkPartitionKey(schema, partitions, properties);
    PropertyRules.check(properties);
    ExpiryRules.check(schema, Map.of(), properties);
    checkClusteringKey(schema);
    for (FieldSchema field : schema.fields()) {
      if (schema.structOf(field) == null) {
        checkField(field, schema.name());
      }
    }
    checkDuplicates(schema);
    for (FieldSchema field : schema.fields()) {
      checkWarmup(field.name(), field.typeParams());
      checkDefault(field);
      if (schema.structOf(field) == null) {
        checkSupported(field);
      }
    }
  }

  private static void checkWarmup(String name, Map<String, String> params) {
    String warmup = params.get("warmup");
    if (warmup != null) {
      Warmup.check(warmup, "invalid warmup policy for field " + name);
    }
  }

  private void checkCounts(CollectionSchema schema) {
    if (userFields(schema) > bounds.maxFields()) {
      throw DbException.invalid(
          "maximum field's number should be limited to " + bounds.maxFields());
    }
    int vectors = schema.vectorFields().size();
    if (vectors > bounds.maxVectorFields()) {
      throw DbException.invalid(
          "maximum vector field's number should be limited to " + bounds.maxVectorFields());
    }
    if (vectors == 0) {
      throw DbException.invalid("schema does not contain vector field");
    }
  }

  private static void checkPrimaryKey(CollectionSchema schema) {
    FieldSchema key = null;
    for (FieldSchema field : schema.fields()) {
      if (!field.isPrimaryKey()) {
        continue;
      }
      if (key != null) {
        throw DbException.invalid(
            "there are more than one primary key, field name = "
                + key.name()
                + ", "
                + field.name());
      }
      checkKeyType(field.type().number());
      key = field;
    }
    if (key == null) {
      throw withoutKey();
    }
  }

  /// Checks the wire number of a primary key's type, which may be no type at all.
  public static void checkKeyType(int type) {
    if (type != DataType.INT64.number() && type != DataType.VARCHAR.number()) {
      throw DbException.invalid("the data type of primary key should be Int64 or VarChar");
    }
  }

  /// For schemas without a primary key.
  public static DbException withoutKey() {
    return DbException.of(ErrorCode.PARAMETER_MISSING, "primary key is not specified");
  }

  private static void checkAutoId(CollectionSchema schema) {
    FieldSchema auto = null;
    for (FieldSchema field : schema.fields()) {
      if (!field.isAutoId()) {
        continue;
      }
      if (auto != null) {
        throw DbException.invalid(
            "only one field can speficy AutoID with true, field name = "
                + auto.name()
                + ", "
                + field.name());
      }
      if (!field.isPrimaryKey()) {
        throw DbException.invalid(
            "only primary field can speficy AutoID with true, field name = " + field.name());
      }
      auto = field;
    }
  }

  private static void checkType(FieldSchema field) {
    if (field.type() == DataType.STRING) {
      throw DbException.invalid(
          "string data type not supported yet, please use VarChar type instead");
    }
    if (field.type() == DataType.ARRAY) {
      DataType element = field.elementType();
      if (element == null) {
        throw DbException.invalid("element data type None is not valid");
      }
      boolean fits =
          element == DataType.BOOL
              || element.isInteger()
              || element.isFloating()
              || element == DataType.VARCHAR;
      if (!fits) {
        throw DbException.invalid("element type " + element.wireName() + " is not supported");
      }
    }
  }

  private void checkPartitionKey(
      CollectionSchema schema, int partitions, Map<String, String> properties) {
    FieldSchema key = null;
    for (FieldSchema field : schema.fields()) {
      if (!field.flags().partitionKey()) {
        continue;
      }
      if (key != null) {
        throw DbException.invalid(
            "there are more than one partition key, field name = "
                + key.name()
                + ", "
                + field.name());
      }
      checkPartitionKey(field, partitions);
      key = field;
    }
    if (key == null && partitions != 0) {
      throw DbException.invalid(
          "num_partitions should only be specified with partition key field enabled");
    }
    if (key == null && Booleans.isTrue(properties.get("partitionkey.isolation"))) {
      throw DbException.invalid(
          "partition key isolation mode is enabled but no partition key field is set. Please set"
              + " the partition key first");
    }
  }

  private void checkPartitionKey(FieldSchema field, int partitions) {
    if (field.isPrimaryKey()) {
      throw DbException.invalid("the partition key field must not be primary field");
    }
    if (field.isNullable()) {
      throw DbException.invalid("partition key field not support nullable");
    }
    if (field.type() != DataType.INT64 && field.type() != DataType.VARCHAR) {
      throw DbException.invalid("the data type of partition key should be Int64 or VarChar");
    }
    if (partitions < 0) {
      throw DbException.invalid(
          "the specified partitions should be greater than 0 if partition key is used");
    }
    if (partitions > bounds.maxPartitions()) {
      throw DbException.invalid(
          "partition number ("
              + partitions
              + ") exceeds max configuration ("
              + bounds.maxPartitions()
              + ")");
    }
  }

  private static void checkClusteringKey(CollectionSchema schema) {
    FieldSchema key = null;
    for (FieldSchema field : schema.fields()) {
      if (!field.flags().clusteringKey()) {
        continue;
      }
      DataType type = field.type();
      if (type.isVector()) {
        throw DbException.verbatim(
            ErrorCode.ILLEGAL_COLLECTION_SCHEMA,
            "vector clustering key not allowed[collection=" + schema.name() + "]");
      }
      if (!isClusteringKeyType(type)) {
        throw illegalSchema(
            schema.name(),
            "clustering key field "
                + field.name()
                + " has unsupported data type "
                + type.wireName());
      }
      if (key != null) {
        throw illegalSchema(
            schema.name(),
            "there are more than one clustering key, field name = "
                + key.name()
                + ", "
                + field.name());
      }
      key = field;
    }
  }

  private static DbException illegalSchema(String collection, String message) {
    return DbException.withFields(ErrorCode.ILLEGAL_COLLECTION_SCHEMA, "collection", collection)
        .inContext(message);
  }

  /// Name and type parameters of one field.
  private void checkField(FieldSchema field, String collection) {
    Names.field(field.name());
    if (field.type() == DataType.ARRAY_OF_VECTOR) {
      throw DbException.invalid(
          "array of vector can only be in the struct array field, field name: " + field.name());
    }
    if (field.type().isVector()) {
      checkDimension(field);
    }
    boolean texts =
        field.type() == DataType.VARCHAR
            || (field.type() == DataType.ARRAY && field.elementType() == DataType.VARCHAR);
    if (texts) {
      checkMaxLength(field, collection);
    }
    if (field.type() == DataType.ARRAY) {
      checkMaxCapacity(field, collection);
    }
  }

  void checkDimension(FieldSchema field) {
    String text = field.typeParams().get("dim");
    if (field.type() == DataType.SPARSE_FLOAT_VECTOR) {
      if (text != null) {
        throw DbException.invalid(
            "dim should not be specified for sparse vector field " + field.name() + "(0)");
      }
      return;
    }
    if (text == null) {
      throw DbException.invalid(
          "dimension is not defined in field type params of field "
              + field.name()
              + ", check type param `dim` for vector field");
    }
    long dim = number(text, "dim", field);
    int max = bounds.maxDimension();
    if (dim <= 1) {
      throw DbException.invalid("invalid dimension: " + dim + ". should be in range 2 ~ " + max);
    }
    String head = "invalid dimension: " + dim + " of field " + field.name() + ". ";
    if (field.type() == DataType.BINARY_VECTOR) {
      if (dim % 8 != 0) {
        throw DbException.invalid(head + "binary vector dimension should be multiple of 8. ");
      }
      if (dim > 8L * max) {
        throw DbException.invalid(
            head + "binary vector dimension should be in range 2 ~ " + 8L * max);
      }
    } else if (dim > max) {
      throw DbException.invalid(head + "float vector dimension should be in range 2 ~ " + max);
    }
  }

  void checkMaxLength(FieldSchema field, String collection) {
    String text = field.typeParams().get("max_length");
    if (text == null) {
      throw DbException.of(
          ErrorCode.PARAMETER_MISSING,
          "type param(max_length) should be specified for the field("
              + field.name()
              + ") of collection "
              + collection);
    }
    long length = number(text, "max_length", field);
    checkMaxLength(field.name(), length);
  }

  /// The range of `max_length`.
  public void checkMaxLength(String field, long length) {
    if (length <= 0 || length > bounds.maxVarCharLength()) {
      throw DbException.invalid(
          "the maximum length specified for the field("
              + field
              + ") should be in (0, "
              + bounds.maxVarCharLength()
              + "], but got "
              + length
              + " instead");
    }
  }

  private static void checkMaxCapacity(FieldSchema field, String collection) {
    String text = field.typeParams().get("max_capacity");
    if (text == null) {
      throw DbException.of(
          ErrorCode.PARAMETER_MISSING,
          "type param(max_capacity) should be specified for array field "
              + field.name()
              + " of collection "
              + collection);
    }
    checkCapacity(field, text);
  }

  /// A value for `max_capacity` of an ARRAY field.
  public static void checkCapacity(FieldSchema field, String text) {
    long capacity = number(text, "max_capacity", field);
    if (capacity <= 0 || capacity > 4096) {
      throw DbException.invalid(
          "the maximum capacity specified for a Array should be in (0, 4096]");
    }
  }

  private static long number(String text, String key, FieldSchema field) {
    try {
      return Long.parseLong(text.strip());
    } catch (NumberFormatException e) {
      throw DbException.invalid(
              "the value for %s of field %s must be an integer: parsing \"%s\": invalid syntax"
                  .formatted(key, field.name(), text))
          .causedBy(e);
    }
  }

  private static void checkDuplicates(CollectionSchema schema) {
    Set<String> names = new HashSet<>();
    for (FieldSchema field : schema.fields()) {
      if (!names.add(field.name())) {
        throw DbException.invalid("duplicated field name " + field.name() + " found");
      }
    }
  }

  /// The contract's word for the kind of a default value.
  private static String wireNameOf(FieldSchema.DefaultValue value) {
    return switch (value) {
      case FieldSchema.DefaultValue.Bool v -> "DataType_Bool";
      case FieldSchema.DefaultValue.Whole v -> "DataType_Int64";
      case FieldSchema.DefaultValue.Real v -> "DataType_Double";
      case FieldSchema.DefaultValue.Text v -> "DataType_VarChar";
    };
  }

  private static void checkDefault(FieldSchema field) {
    FieldSchema.@Nullable DefaultValue value = field.defaultValue();
    if (field.isPrimaryKey() && field.isNullable()) {
      throw DbException.invalid("primary field not support null");
    }
    if (value == null) {
      return;
    }
    if (field.isPrimaryKey()) {
      throw DbException.invalid("primary field not support default_value");
    }
    DataType type = field.type();
    if (type.isVector() || type == DataType.ARRAY || type == DataType.JSON) {
      throw DbException.invalid(
          "type not support default_value, type:" + type.wireName() + ", name:" + field.name());
    }
    boolean fits =
        switch (value) {
          case FieldSchema.DefaultValue.Bool v -> type == DataType.BOOL;
          case FieldSchema.DefaultValue.Whole v -> type.isInteger();
          case FieldSchema.DefaultValue.Real v -> type.isFloating();
          case FieldSchema.DefaultValue.Text v ->
              type == DataType.VARCHAR || type == DataType.GEOMETRY || type == DataType.TIMESTAMPTZ;
        };
    if (!fits) {
      throw DbException.invalid(
          "type ("
              + type.wireName()
              + ") of field ("
              + field.name()
              + ") is not equal to the type("
              + wireNameOf(value)
              + ") of default_value");
    }
    if (value instanceof FieldSchema.DefaultValue.Whole(long number)) {
      // Whatever kind of whole number the client sent: pymilvus makes 64 bits of a plain one.
      long limit =
          switch (type) {
            case INT8 -> Byte.MAX_VALUE;
            case INT16 -> Short.MAX_VALUE;
            case INT32 -> Integer.MAX_VALUE;
            default -> Long.MAX_VALUE;
          };
      if (number > limit || number < -limit - 1) {
        throw DbException.outOfRange("default_value is overflow", number, -limit - 1, limit);
      }
    }
    if (value instanceof FieldSchema.DefaultValue.Text(String text) && type == DataType.VARCHAR) {
      checkLength(text, field.maxLengthBytes());
    }
    if (value instanceof FieldSchema.DefaultValue.Text(String shape) && type == DataType.GEOMETRY) {
      checkLength(shape, MAX_DEFAULT_SHAPE_BYTES);
      StringEncodedTypes.binary(shape);
    }
  }

  private static void checkLength(String text, int maxBytes) {
    int bytes = text.getBytes(java.nio.charset.StandardCharsets.UTF_8).length;
    if (bytes > maxBytes) {
      throw DbException.invalid(
          "the length (%d) of string exceeds max length (%d)".formatted(bytes, maxBytes),
          "valid length string",
          "string length exceeds max length");
    }
  }

  private static void checkSupported(FieldSchema field) {
    switch (field.type()) {
      case BOOL,
          INT8,
          INT16,
          INT32,
          INT64,
          FLOAT,
          DOUBLE,
          VARCHAR,
          JSON,
          ARRAY,
          TIMESTAMPTZ,
          GEOMETRY,
          FLOAT_VECTOR,
          FLOAT16_VECTOR,
          BFLOAT16_VECTOR,
          INT8_VECTOR,
          BINARY_VECTOR,
          SPARSE_FLOAT_VECTOR -> {}
      case STRING, TEXT, ARRAY_OF_VECTOR, ARRAY_OF_STRUCT ->
          throw unsupported("data type " + field.type().wireName(), field);
    }
    TextRules.check(field);
  }

  private static DbException unsupported(String what, FieldSchema field) {
    return DbException.invalid(what + " of field " + field.name() + " is not supported yet");
  }

  private static void checkAddedClusteringKey(FieldSchema field, CollectionSchema schema) {
    if (!field.flags().clusteringKey()) {
      return;
    }
    if (!isClusteringKeyType(field.type())) {
      throw DbException.invalid(
          "clustering key field "
              + field.name()
              + " has unsupported data type "
              + field.type().wireName());
    }
    if (schema.fields().stream().anyMatch(other -> other.flags().clusteringKey())) {
      // Spelt as in the contract.
      throw DbException.invalid(
          "already has another clutering key field, field name: " + field.name());
    }
  }

  private static boolean isClusteringKeyType(DataType type) {
    return type.isInteger() || type.isFloating() || type == DataType.VARCHAR;
  }

  /// Checks an array of structs that is added to `schema`.
  public void checkAddedStruct(
      StructSchema struct, List<FieldSchema> members, CollectionSchema schema) {
    if (!members.stream().allMatch(FieldSchema::isNullable)) {
      throw DbException.invalid(
          "added struct field must be nullable, please check it, struct field name = "
              + struct.name());
    }
    refuseSystemName(struct.name());
    members.forEach(member -> refuseSystemName(struct.memberOf(member)));
    if (schema.isTaken(struct.name())) {
      throw DbException.invalid("duplicated field name " + struct.name());
    }
    List<StructSchema> structs = new ArrayList<>(schema.structs());
    structs.add(struct);
    List<FieldSchema> fields = new ArrayList<>(schema.fields());
    fields.addAll(members);
    CollectionSchema after = schema.altered(fields, structs, schema.functions());
    checkCounts(after);
    checkDuplicates(after);
    members.forEach(SchemaRules::checkType);
    checkWarmup(struct.name(), struct.typeParams());
    new StructRules(this, after).check(struct);
  }

  private static long userFields(CollectionSchema schema) {
    return schema.fields().stream().filter(field -> !field.isDynamic()).count();
  }

  private static void refuseSystemName(String name) {
    if (SYSTEM_NAMES.contains(name)) {
      throw DbException.invalid("not support to add system field, field name = " + name);
    }
  }

  /// Checks a field that is added to `schema`; names of its fields are checked by the coordinator
  /// too.
  public void checkAddedField(FieldSchema field, CollectionSchema schema) {
    if (userFields(schema) >= bounds.maxFields()) {
      throw DbException.invalid(
          "The number of fields has reached the maximum value " + bounds.maxFields());
    }
    if (field.type().isVector() && schema.vectorFields().size() >= bounds.maxVectorFields()) {
      throw DbException.invalid(
          "maximum vector field's number should be limited to " + bounds.maxVectorFields());
    }
    String name = field.name();
    refuseSystemName(name);
    if (field.isPrimaryKey()) {
      throw DbException.invalid("not support to add pk field, field name = " + name);
    }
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
    checkAddedClusteringKey(field, schema);
    checkType(field);
    checkField(field, schema.name());
    if (schema.isTaken(name)) {
      throw DbException.invalid("duplicate field name: " + name);
    }
    checkWarmup(name, field.typeParams());
    checkDefault(field);
    // Rows that were there before would have it as a text.
    if (field.type() == DataType.GEOMETRY && field.defaultValue() != null) {
      throw unsupported("default value of an added field:", field);
    }
    checkSupported(field);
  }
}
