package io.elanus.role.proxy.validation;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.schema.StructSchema;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/// Tests the schema rules and their Milvus-compatible errors.
///
/// All field ids are 0, because the coordinator assigns them after validation. Misspellings in
/// expected messages are Milvus's.
class SchemaValidatorTest {
  private static final FieldSchema ID = key("id", DataType.INT64);
  private static final FieldSchema VECTOR = vector("v", "8");

  private final SchemaValidator validator =
      new SchemaValidator(
          new SchemaValidator.Limits(
              /* maxFields= */ 5,
              /* maxVectorFields= */ 2,
              /* maxDimension= */ 32768,
              /* maxVarCharLength= */ 65535,
              /* maxShards= */ 16,
              /* maxPartitions= */ 1024));

  private static FieldSchema key(String name, DataType type) {
    return FieldSchema.of(0, name, type).withFlags(FieldSchema.Flags.PRIMARY_KEY);
  }

  private static FieldSchema.Flags flags(
      boolean primaryKey, boolean autoId, boolean partitionKey, boolean nullable) {
    return new FieldSchema.Flags(
        primaryKey,
        autoId,
        partitionKey,
        /* clusteringKey= */ false,
        /* dynamic= */ false,
        nullable,
        /* functionOutput= */ false);
  }

  private static FieldSchema vector(String name, String dim) {
    return FieldSchema.of(0, name, DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", dim));
  }

  private static FieldSchema text(String name, String maxLength) {
    return FieldSchema.of(0, name, DataType.VARCHAR)
        .withTypeParams(Map.of("max_length", maxLength));
  }

  private static FieldSchema withDefault(FieldSchema field, FieldSchema.DefaultValue value) {
    return new FieldSchema(
        field.id(),
        field.name(),
        field.description(),
        field.type(),
        field.elementType(),
        field.flags(),
        field.typeParams(),
        value);
  }

  private void check(FieldSchema... fields) {
    check("c", /* shards= */ 1, /* partitions= */ 0, fields);
  }

  private void check(String name, int shards, int partitions, FieldSchema... fields) {
    validator.checkCollection(
        new CollectionSchema(
            name, "", /* dynamicFieldEnabled= */ false, /* version= */ 0, List.of(fields)),
        shards,
        partitions,
        Map.of());
  }

  private void assertRejected(ErrorCode code, String message, FieldSchema... fields) {
    assertThatThrownBy(() -> check(fields))
        .hasMessageContaining(message)
        .extracting("code")
        .isEqualTo(code);
  }

  private void assertInvalid(String message, FieldSchema... fields) {
    assertRejected(ErrorCode.PARAMETER_INVALID, message, fields);
  }

  @Test
  void rejectsSystemFieldNames() {
    for (String name : List.of("RowID", "Timestamp", "__virtual_pk__")) {
      String text = "field name \"" + name + "\" is reserved for internal use";
      assertRejected(ErrorCode.FIELD_INVALID_NAME, text, key(name, DataType.INT64), VECTOR);
      assertRejected(ErrorCode.FIELD_INVALID_NAME, text, ID, VECTOR, text(name, "10"));
    }
  }

  @Test
  void acceptsAPlainSchema() {
    assertThatCode(() -> check(ID, VECTOR, text("t", "10"))).doesNotThrowAnyException();
  }

  @Test
  void checksCountsBeforeNames() {
    assertThatThrownBy(() -> check("1", /* shards= */ 17, /* partitions= */ 0, ID, VECTOR))
        .hasMessageContaining("maximum shards's number should be limited to 16");
    assertInvalid(
        "maximum vector field's number should be limited to 2",
        ID,
        VECTOR,
        vector("w", "8"),
        vector("x", "8"));
    assertInvalid("schema does not contain vector field", ID);
    List<FieldSchema> many = new ArrayList<>(List.of(ID, VECTOR));
    for (int i = 0; i < 4; i++) {
      many.add(FieldSchema.of(0, "f" + i, DataType.INT8));
    }
    assertInvalid(
        "maximum field's number should be limited to 5", many.toArray(FieldSchema[]::new));
    assertThatThrownBy(() -> check("1", /* shards= */ 1, /* partitions= */ 0, ID, VECTOR))
        .hasMessageContaining("Invalid collection name");
  }

  @Test
  void requiresOneValidPrimaryKey() {
    assertRejected(ErrorCode.PARAMETER_MISSING, "primary key is not specified", VECTOR);
    assertInvalid(
        "there are more than one primary key, field name = id, id2",
        ID,
        key("id2", DataType.INT64),
        VECTOR);
    assertInvalid(
        "the data type of primary key should be Int64 or VarChar",
        key("id", DataType.FLOAT),
        VECTOR);
    assertInvalid(
        "only primary field can speficy AutoID with true, field name = a",
        ID,
        FieldSchema.of(0, "a", DataType.INT64)
            .withFlags(
                flags(
                    /* primaryKey= */ false,
                    /* autoId= */ true,
                    /* partitionKey= */ false,
                    /* nullable= */ false)),
        VECTOR);
    assertInvalid(
        "primary field not support null",
        ID.withFlags(FieldSchema.Flags.PRIMARY_KEY.nullable(true)),
        VECTOR);
  }

  @Test
  void checksDimensions() {
    assertInvalid(
        "dimension is not defined in field type params of field v, check type param `dim` for"
            + " vector field",
        ID,
        FieldSchema.of(0, "v", DataType.FLOAT_VECTOR));
    assertInvalid(
        "the value for dim of field v must be an integer: parsing \"x\": invalid syntax",
        ID,
        vector("v", "x"));
    assertInvalid("invalid dimension: 1. should be in range 2 ~ 32768", ID, vector("v", "1"));
    assertInvalid(
        "invalid dimension: 32769 of field v. float vector dimension should be in range 2 ~ 32768",
        ID,
        vector("v", "32769"));
    assertInvalid(
        "invalid dimension: 9 of field b. binary vector dimension should be multiple of 8. ",
        ID,
        FieldSchema.of(0, "b", DataType.BINARY_VECTOR).withTypeParams(Map.of("dim", "9")));
  }

  @Test
  void checksTextLengths() {
    assertRejected(
        ErrorCode.PARAMETER_MISSING,
        "type param(max_length) should be specified for the field(t) of collection c",
        ID,
        VECTOR,
        FieldSchema.of(0, "t", DataType.VARCHAR));
    assertInvalid(
        "the maximum length specified for the field(t) should be in (0, 65535], but got 65536"
            + " instead",
        ID,
        VECTOR,
        text("t", "65536"));
  }

  private static FieldSchema array(DataType element, Map<String, String> params) {
    return new FieldSchema(
        new FieldId(0),
        "a",
        "",
        DataType.ARRAY,
        element,
        FieldSchema.Flags.NONE,
        params,
        /* defaultValue= */ null);
  }

  @Test
  void checksArrayFields() {
    Map<String, String> ten = Map.of("max_capacity", "10");
    for (DataType element : List.of(DataType.BOOL, DataType.INT8, DataType.INT64, DataType.FLOAT)) {
      assertThatCode(() -> check(ID, VECTOR, array(element, ten))).doesNotThrowAnyException();
    }
    assertInvalid("element type JSON is not supported", ID, VECTOR, array(DataType.JSON, ten));
    assertRejected(
        ErrorCode.PARAMETER_MISSING,
        "type param(max_capacity) should be specified for array field a of collection c",
        ID,
        VECTOR,
        array(DataType.INT64, Map.of()));
    assertRejected(
        ErrorCode.PARAMETER_MISSING,
        "type param(max_length) should be specified for the field(a) of collection c",
        ID,
        VECTOR,
        array(DataType.VARCHAR, ten));
    for (String capacity : List.of("0", "4097")) {
      assertInvalid(
          "the maximum capacity specified for a Array should be in (0, 4096]",
          ID,
          VECTOR,
          array(DataType.INT64, Map.of("max_capacity", capacity)));
    }
    assertInvalid(
        "type not support default_value, type:Array, name:a",
        ID,
        VECTOR,
        withDefault(array(DataType.INT64, ten), new FieldSchema.DefaultValue.Integral(1)));
  }

  @Test
  void rejectsDuplicateAndExplicitDynamicFields() {
    assertInvalid("duplicated field name t found", ID, VECTOR, text("t", "9"), text("t", "9"));
    assertInvalid(
        "cannot explicitly set a field as a dynamic field",
        ID,
        VECTOR,
        FieldSchema.of(0, "d", DataType.JSON).withFlags(FieldSchema.Flags.DYNAMIC));
    assertInvalid(
        "string data type not supported yet, please use VarChar type instead",
        ID,
        VECTOR,
        FieldSchema.of(0, "s", DataType.STRING));
  }

  @Test
  void checksPartitionKeys() {
    FieldSchema key = text("p", "9").withFlags(FieldSchema.Flags.PARTITION_KEY);
    assertThatCode(() -> check("c", /* shards= */ 1, /* partitions= */ 64, ID, VECTOR, key))
        .doesNotThrowAnyException();
    assertThatThrownBy(() -> check("c", /* shards= */ 1, /* partitions= */ 4, ID, VECTOR))
        .hasMessageContaining(
            "num_partitions should only be specified with partition key field enabled");
    assertThatThrownBy(() -> check("c", /* shards= */ 1, /* partitions= */ 1025, ID, VECTOR, key))
        .hasMessageContaining("partition number (1025) exceeds max configuration (1024)");
    assertInvalid(
        "the partition key field must not be primary field",
        ID.withFlags(
            flags(
                /* primaryKey= */ true,
                /* autoId= */ false,
                /* partitionKey= */ true,
                /* nullable= */ false)),
        VECTOR);
    assertInvalid(
        "partition key field not support nullable",
        ID,
        VECTOR,
        key.withFlags(FieldSchema.Flags.PARTITION_KEY.nullable(true)));
  }

  @Test
  void checksDefaults() {
    FieldSchema small = FieldSchema.of(0, "n", DataType.INT8);
    assertThatCode(
            () -> check(ID, VECTOR, withDefault(small, new FieldSchema.DefaultValue.Integral(127))))
        .doesNotThrowAnyException();
    assertInvalid(
        "default_value is overflow: invalid parameter[128 out of range -128 <= value <= 127]",
        ID,
        VECTOR,
        withDefault(small, new FieldSchema.DefaultValue.Integral(128)));
    assertInvalid(
        "default_value is overflow",
        ID,
        VECTOR,
        withDefault(
            FieldSchema.of(0, "n", DataType.INT32),
            new FieldSchema.DefaultValue.Integral(1L << 31)));
    assertInvalid(
        "is not equal to the type(DataType_VarChar) of default_value",
        ID,
        VECTOR,
        withDefault(small, new FieldSchema.DefaultValue.Text("x")));
    assertInvalid(
        "type (Timestamptz) of field (t) is not equal to the type(DataType_Int64) of default_value",
        ID,
        VECTOR,
        withDefault(
            FieldSchema.of(0, "t", DataType.TIMESTAMPTZ),
            new FieldSchema.DefaultValue.Integral(10)));
    assertInvalid(
        "primary field not support default_value",
        withDefault(ID, new FieldSchema.DefaultValue.Integral(1)),
        VECTOR);
    assertInvalid(
        "type not support default_value",
        ID,
        withDefault(VECTOR, new FieldSchema.DefaultValue.Real(1)));
    FieldSchema geometry = FieldSchema.of(0, "g", DataType.GEOMETRY);
    assertThatCode(() ->
            check(
                ID,
                VECTOR,
                withDefault(geometry, new FieldSchema.DefaultValue.Text("POINT (0 0)"))))
        .doesNotThrowAnyException();
    assertInvalid(
        "invalid Geometry data",
        ID,
        VECTOR,
        withDefault(geometry, new FieldSchema.DefaultValue.Text("POINT (")));
  }

  @Test
  void rejectsUnsupportedDataTypes() {
    assertInvalid(
        "data type ArrayOfStruct of field s is not supported yet",
        ID,
        VECTOR,
        FieldSchema.of(0, "s", DataType.ARRAY_OF_STRUCT));
  }

  /// Returns the VARCHAR field `t` with type parameters from alternating keys and values.
  private static FieldSchema analyzedField(String... params) {
    Map<String, String> all = new TreeMap<>(Map.of("max_length", "9"));
    for (int i = 0; i < params.length; i += 2) {
      all.put(params[i], params[i + 1]);
    }
    return FieldSchema.of(0, "t", DataType.VARCHAR).withTypeParams(all);
  }

  @Test
  void checksAnalyzersOfMatchedFields() {
    check(ID, VECTOR, analyzedField("enable_analyzer", "true", "enable_match", "true"));
    assertInvalid(
        "field t which has enable_match or is input of BM25 function must also enable_analyzer",
        ID,
        VECTOR,
        analyzedField("enable_match", "true"));
    assertInvalid(
        "unsupported tokenizer: x",
        ID,
        VECTOR,
        analyzedField(
            "enable_analyzer",
            "true",
            "enable_match",
            "true",
            "analyzer_params",
            "{\"tokenizer\":\"x\"}"));
    assertInvalid(
        "multi analyzer now only support for bm25, but now field t enable match",
        ID,
        VECTOR,
        analyzedField(
            "enable_analyzer", "true", "enable_match", "true", "multi_analyzer_params", "{}"));
  }

  private void assertInvalidFunction(
      String message, FunctionType type, String input, String output, FieldSchema... fields) {
    FunctionSchema function =
        new FunctionSchema(0, "f", "", type, List.of(input), List.of(output), Map.of());
    CollectionSchema schema =
        new CollectionSchema(
            "c",
            "",
            /* dynamicFieldEnabled= */ false,
            /* version= */ 0,
            List.of(fields),
            List.of(),
            List.of(function));
    assertThatThrownBy(
            () -> validator.checkCollection(schema, /* shards= */ 1, /* partitions= */ 0, Map.of()))
        .hasMessageContaining(message);
  }

  @Test
  void checksFunctionInputsAndOutputs() {
    FieldSchema text = analyzedField("enable_analyzer", "true");
    FieldSchema sparse = FieldSchema.of(0, "s", DataType.SPARSE_FLOAT_VECTOR);
    FunctionType bm25 = FunctionType.BM25;

    assertInvalidFunction("function input field not found: x", bm25, "x", "s", ID, text, sparse);
    assertInvalidFunction("function output field not found: x", bm25, "t", "x", ID, text, sparse);
    assertInvalidFunction("both input and output", bm25, "t", "t", ID, text, sparse);
    assertInvalidFunction(
        "must set enable_analyzer to true", bm25, "t", "s", ID, analyzedField(), sparse);
    assertInvalidFunction(
        "input field must be a VARCHAR/TEXT field, got 1 field with type Int64",
        bm25,
        ID.name(),
        "s",
        ID,
        sparse);
    assertInvalidFunction(
        "must be a SparseFloatVector", bm25, "t", VECTOR.name(), ID, text, VECTOR);
    assertInvalidFunction(
        "output field cannot be nullable",
        bm25,
        "t",
        "s",
        ID,
        text,
        sparse.withFlags(FieldSchema.Flags.NULLABLE));
    FieldSchema bits =
        FieldSchema.of(0, "b", DataType.BINARY_VECTOR).withTypeParams(Map.of("dim", "48"));
    FunctionType minHash = FunctionType.MIN_HASH;
    assertInvalidFunction("48 is not multiple of 32", minHash, "t", "b", ID, analyzedField(), bits);
    assertInvalidFunction(
        "must be a BinaryVector field", minHash, "t", "s", ID, analyzedField(), sparse);
    assertInvalidFunction("must be a VARCHAR/TEXT field", minHash, ID.name(), "b", ID, bits);
    assertInvalidFunction(
        "must be a FloatVector or Int8Vector field",
        FunctionType.TEXT_EMBEDDING,
        "t",
        "s",
        ID,
        text,
        sparse);
    assertInvalidFunction(
        "multi analyzer dependent field lang not exist",
        bm25,
        "t",
        "s",
        ID,
        analyzedField(
            "enable_analyzer",
            "true",
            "multi_analyzer_params",
            "{\"by_field\":\"lang\",\"analyzers\":{\"default\":{}}}"),
        sparse);
  }

  @Test
  void checksProperties() {
    assertThatThrownBy(() -> CollectionPropertyValidator.check(Map.of("timezone", "Mars/North")))
        .hasMessageContaining("unknown or invalid IANA Time Zone ID: Mars/North");
    assertThatCode(() ->
            CollectionPropertyValidator.check(Map.of("timezone", "Asia/Shanghai", "my.key", "1")))
        .doesNotThrowAnyException();
    assertThatThrownBy(
            () -> CollectionPropertyValidator.check(Map.of("warmup.vectorField", "Sync")))
        .hasMessageContaining("invalid warmup value for key warmup.vectorField")
        .hasMessageContaining("invalid warmup policy: Sync");
    assertThatCode(() -> CollectionPropertyValidator.check(Map.of("warmup.vectorField", "async")))
        .doesNotThrowAnyException();
  }

  @Test
  void checksWarmupPolicy() {
    assertInvalid(
        "invalid warmup policy: true",
        ID,
        VECTOR.withTypeParams(Map.of("dim", "8", "warmup", "true")));
    check(ID, VECTOR.withTypeParams(Map.of("dim", "8", "warmup", "disable")));
  }

  @Test
  void checksAddedStructs() {
    CollectionSchema schema =
        new CollectionSchema(
            "c", "", /* dynamicFieldEnabled= */ false, /* version= */ 0, List.of(ID, VECTOR));
    StructSchema struct = new StructSchema(new FieldId(0), "s", "", Map.of());
    FieldSchema.Flags nullable = FieldSchema.Flags.NULLABLE;
    FieldSchema numbers =
        new FieldSchema(
            new FieldId(0),
            "s[n]",
            "",
            DataType.ARRAY,
            DataType.INT64,
            nullable,
            Map.of("max_capacity", "9"),
            /* defaultValue= */ null);

    assertThatCode(() -> validator.checkAddedStruct(struct, List.of(numbers), schema))
        .doesNotThrowAnyException();
    assertStructRejected(
        "struct field name = s", struct, numbers.withFlags(FieldSchema.Flags.NONE));
    assertStructRejected("system field, field name = RowID", struct, numbers.withName("s[RowID]"));
    assertStructRejected(
        "must be an integer", struct, numbers.withTypeParams(Map.of("max_capacity", "many")));
    FieldSchema documents =
        new FieldSchema(
            new FieldId(0),
            "s[j]",
            "",
            DataType.ARRAY,
            DataType.JSON,
            nullable,
            Map.of("max_capacity", "9"),
            /* defaultValue= */ null);
    assertStructRejected("element type", struct, documents);
    CollectionSchema after =
        new CollectionSchema(
            "c",
            "",
            /* dynamicFieldEnabled= */ false,
            /* version= */ 0,
            List.of(ID, VECTOR, numbers),
            List.of(struct));
    assertThatThrownBy(() ->
            validator.checkAddedField(
                FieldSchema.of(0, "s", DataType.INT64).withFlags(nullable), after))
        .hasMessageContaining("duplicate field name: s");
  }

  private void assertStructRejected(String message, StructSchema struct, FieldSchema member) {
    CollectionSchema schema =
        new CollectionSchema(
            "c", "", /* dynamicFieldEnabled= */ false, /* version= */ 0, List.of(ID, VECTOR));
    assertThatThrownBy(() -> validator.checkAddedStruct(struct, List.of(member), schema))
        .hasMessageContaining(message);
  }

  @Test
  void checksAddedFields() {
    CollectionSchema schema =
        new CollectionSchema(
            "c", "", /* dynamicFieldEnabled= */ false, /* version= */ 0, List.of(ID, VECTOR));
    FieldSchema added =
        FieldSchema.of(0, "a", DataType.INT64).withFlags(FieldSchema.Flags.NULLABLE);

    assertThatCode(() -> validator.checkAddedField(added, schema)).doesNotThrowAnyException();
    assertThatThrownBy(
            () -> validator.checkAddedField(FieldSchema.of(0, "a", DataType.INT64), schema))
        .hasMessageContaining("added field must be nullable, please check it, field name = a");
    assertThatThrownBy(() ->
            validator.checkAddedField(
                FieldSchema.of(0, "id", DataType.INT64).withFlags(FieldSchema.Flags.NULLABLE),
                schema))
        .hasMessageContaining("duplicate field name: id");
    assertThatThrownBy(() ->
            validator.checkAddedField(
                added.withFlags(FieldSchema.Flags.PRIMARY_KEY.nullable(true)), schema))
        .hasMessageContaining("not support to add pk field, field name = a");
    assertThatThrownBy(() ->
            validator.checkAddedField(
                added.withFlags(FieldSchema.Flags.PARTITION_KEY.nullable(true)), schema))
        .hasMessageContaining("not support to add partition key field, field name  = a");
  }

  @Test
  void rejectsSecondClusteringKey() {
    FieldSchema.Flags clustering = FieldSchema.Flags.CLUSTERING_KEY.nullable(true);
    FieldSchema first = FieldSchema.of(0, "a", DataType.INT64).withFlags(clustering);
    FieldSchema second = FieldSchema.of(0, "b", DataType.INT64).withFlags(clustering);

    assertThatCode(() ->
            validator.checkAddedField(
                first,
                new CollectionSchema(
                    "c",
                    "",
                    /* dynamicFieldEnabled= */ false,
                    /* version= */ 0,
                    List.of(ID, VECTOR))))
        .doesNotThrowAnyException();
    assertThatThrownBy(() ->
            validator.checkAddedField(
                second,
                new CollectionSchema(
                    "c",
                    "",
                    /* dynamicFieldEnabled= */ false,
                    /* version= */ 0,
                    List.of(ID, VECTOR, first))))
        .hasMessageContaining("already has another clutering key field, field name: b");
  }
}
