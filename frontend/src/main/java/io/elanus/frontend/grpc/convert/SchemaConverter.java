package io.elanus.frontend.grpc.convert;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.schema.StructSchema;
import io.elanus.base.time.TimestampText;
import io.elanus.common.ingest.StringEncodedTypes;
import io.elanus.role.proxy.validation.SchemaValidator;
import io.elanus.role.proxy.validation.StructFieldValidator;
import io.elanus.role.proxy.validation.UnsupportedFeature;
import io.elanus.wire.proto.schema.StructArrayFieldSchema;
import io.elanus.wire.proto.schema.ValueField;
import java.nio.charset.StandardCharsets;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Converts collection schemas between protobuf and the domain model. The read methods throw
/// PARAMETER_INVALID for malformed input and UNIMPLEMENTED for unsupported field options; the proxy
/// validates the resulting schema.
///
/// Thread-safe.
public final class SchemaConverter {
  /// Field number of `StructArrayFieldSchema.nullable`, which was added after Milvus 2.6.
  private static final int STRUCT_NULLABLE = 6;

  /// Unsupported options that were added after Milvus 2.6, by protobuf field number.
  private static final Map<Integer, String> UNSUPPORTED_FIELD_OPTIONS =
      Map.of(17, "external_field", 18, "type_schema", 19, "element_nullable");

  private static final Map<Integer, String> UNSUPPORTED_STRUCT_OPTIONS =
      Map.of(7, "external_field");

  private SchemaConverter() {}

  /// Parses the serialized schema of a CreateCollection request.
  ///
  /// @param name the collection name in the request; the schema's name must be equal to it or empty
  public static CollectionSchema readSchema(ByteString bytes, String name) {
    var proto = parseSchema(bytes);
    if (!proto.getName().isEmpty() && !proto.getName().equals(name)) {
      throw DbException.invalid(
          "collection name " + name + " is not the schema's name " + proto.getName());
    }
    if (proto.getEnableNamespace()) {
      throw UnsupportedFeature.NAMESPACES.rejection("enable_namespace");
    }
    UnsupportedFields.checkNewer(proto);
    checkTypes(proto.getFieldsList());
    List<FieldSchema> fields = new ArrayList<>(proto.getFieldsCount());
    for (io.elanus.wire.proto.schema.FieldSchema field : proto.getFieldsList()) {
      fields.add(readField(field));
    }
    List<StructSchema> structs = new ArrayList<>(proto.getStructArrayFieldsCount());
    for (StructArrayFieldSchema message : proto.getStructArrayFieldsList()) {
      structs.add(readStruct(message));
      fields.addAll(readStructFields(message));
    }
    return new CollectionSchema(
        name,
        proto.getDescription(),
        proto.getEnableDynamicField(),
        /* version= */ 0,
        fields,
        structs,
        proto.getFunctionsList().stream().map(SchemaConverter::readFunction).toList());
  }

  /// An unknown type fails the conversion before the schema is validated. In that case, reports
  /// primary key errors here, because they take precedence.
  private static void checkTypes(List<io.elanus.wire.proto.schema.FieldSchema> fields) {
    if (fields.stream().allMatch(field -> DataType.isKnown(field.getDataTypeValue()))) {
      return;
    }
    var key = fields.stream().filter(field -> field.getIsPrimaryKey()).findFirst();
    if (key.isEmpty()) {
      throw SchemaValidator.missingPrimaryKey();
    }
    SchemaValidator.checkKeyType(key.get().getDataTypeValue());
    if (fields.stream().anyMatch(field -> field.getDataTypeValue() == 0)) {
      throw DbException.invalid("data type None is not valid");
    }
  }

  /// Converts a struct array field without its sub-fields; see [#readStructFields].
  public static StructSchema readStruct(StructArrayFieldSchema proto) {
    rejectUnsupported(UNSUPPORTED_STRUCT_OPTIONS, proto.getUnknownFields(), proto.getName());
    return new StructSchema(
        new FieldId(proto.getFieldID()),
        proto.getName(),
        proto.getDescription(),
        KeyValuePairs.toMap(proto.getTypeParamsList()));
  }

  /// Converts the sub-fields of a struct array to flat fields named `struct[field]`.
  public static List<FieldSchema> readStructFields(StructArrayFieldSchema proto) {
    List<Long> flag = proto.getUnknownFields().getField(STRUCT_NULLABLE).getVarintList();
    boolean isNullable = !flag.isEmpty() && flag.getLast() != 0;
    StructSchema struct = readStruct(proto);
    return proto.getFieldsList().stream()
        .map(member -> StructFieldValidator.fieldOf(struct, readField(member), isNullable))
        .toList();
  }

  /// Returns the collection properties in a serialized schema.
  public static Map<String, String> readProperties(ByteString bytes) {
    return KeyValuePairs.toMap(parseSchema(bytes).getPropertiesList());
  }

  private static io.elanus.wire.proto.schema.CollectionSchema parseSchema(ByteString bytes) {
    return NestedMessages.parse(
        io.elanus.wire.proto.schema.CollectionSchema.parser(), bytes, "schema");
  }

  /// Parses a serialized field schema.
  public static FieldSchema readField(ByteString bytes) {
    return readField(
        NestedMessages.parse(
            io.elanus.wire.proto.schema.FieldSchema.parser(), bytes, "field schema"));
  }

  private static void rejectUnsupported(
      Map<Integer, String> names, UnknownFieldSet unknownFields, String field) {
    names.forEach((number, name) -> {
      if (unknownFields.hasField(number)) {
        throw DbException.withMessagePrefix(
            ErrorCode.UNIMPLEMENTED, name + " of field " + field + " is not supported yet");
      }
    });
  }

  /// Converts a field schema.
  public static FieldSchema readField(io.elanus.wire.proto.schema.FieldSchema proto) {
    rejectUnsupported(UNSUPPORTED_FIELD_OPTIONS, proto.getUnknownFields(), proto.getName());
    // 0 is the data type None, which fields other than arrays have.
    int element = proto.getElementTypeValue();
    DataType type = DataType.ofNumber(proto.getDataTypeValue());
    return new FieldSchema(
        new FieldId(proto.getFieldID()),
        proto.getName(),
        proto.getDescription(),
        type,
        element == 0 ? null : DataType.ofNumber(element),
        new FieldSchema.Flags(
            proto.getIsPrimaryKey(),
            proto.getAutoID(),
            proto.getIsPartitionKey(),
            proto.getIsClusteringKey(),
            proto.getIsDynamic(),
            proto.getNullable(),
            /* functionOutput= */ false), // The function-output flag is derived from the functions.
        KeyValuePairs.toMap(proto.getTypeParamsList()),
        proto.hasDefaultValue()
            ? readDefaultValue(proto.getName(), type, proto.getDefaultValue())
            : null);
  }

  private static FieldSchema.@Nullable DefaultValue readDefaultValue(
      String name, DataType type, ValueField value) {
    String mismatch = mismatchedType(type, value.getDataCase());
    if (mismatch != null) {
      throw DbException.invalid(
          "type (%s) of field (%s) is not equal to the type(DataType_%s) of default_value"
              .formatted(type.wireName(), name, mismatch));
    }
    return switch (value.getDataCase()) {
      case BOOL_DATA -> new FieldSchema.DefaultValue.Bool(value.getBoolData());
      case INT_DATA -> new FieldSchema.DefaultValue.Integral(value.getIntData());
      case LONG_DATA -> new FieldSchema.DefaultValue.Integral(value.getLongData());
      case TIMESTAMPTZ_DATA ->
          new FieldSchema.DefaultValue.Text(
              TimestampText.format(value.getTimestamptzData(), ZoneOffset.UTC));
      case FLOAT_DATA -> new FieldSchema.DefaultValue.Real(value.getFloatData());
      case DOUBLE_DATA -> new FieldSchema.DefaultValue.Real(value.getDoubleData());
      case STRING_DATA -> new FieldSchema.DefaultValue.Text(value.getStringData());
      case BYTES_DATA ->
          new FieldSchema.DefaultValue.Text(value.getBytesData().toString(StandardCharsets.UTF_8));
      case DATA_NOT_SET -> null;
    };
  }

  /// Returns Milvus's name for the wire type of a default value if it does not suit the field, and
  /// otherwise null. This covers only what the conversion discards; the proxy validates the rest.
  /// `long_data` suits every integer field, because pymilvus sends a plain `int` that way.
  private static @Nullable String mismatchedType(DataType type, ValueField.DataCase wireType) {
    return switch (wireType) {
      case INT_DATA -> type == DataType.INT64 || type.isFloating() ? "Int" : null;
      case FLOAT_DATA -> type == DataType.DOUBLE || type.isInteger() ? "Float" : null;
      case DOUBLE_DATA -> type == DataType.FLOAT ? "Double" : null;
      case TIMESTAMPTZ_DATA -> type == DataType.TIMESTAMPTZ ? null : "Timestamptz";
      case BOOL_DATA, LONG_DATA, STRING_DATA, BYTES_DATA, DATA_NOT_SET -> null;
    };
  }

  /// Converts a function schema.
  public static FunctionSchema readFunction(io.elanus.wire.proto.schema.FunctionSchema proto) {
    return new FunctionSchema(
        proto.getId(),
        proto.getName(),
        proto.getDescription(),
        FunctionType.ofNumber(proto.getTypeValue()),
        proto.getInputFieldNamesList(),
        proto.getOutputFieldNamesList(),
        KeyValuePairs.toMap(proto.getParamsList()));
  }

  private static io.elanus.wire.proto.schema.FunctionSchema toProto(
      FunctionSchema function, CollectionSchema schema) {
    return io.elanus.wire.proto.schema.FunctionSchema.newBuilder()
        .setId(function.id())
        .setName(function.name())
        .setDescription(function.description())
        .setTypeValue(function.type().number())
        .addAllInputFieldNames(function.inputs())
        .addAllInputFieldIds(ids(function.inputs(), schema))
        .addAllOutputFieldNames(function.outputs())
        .addAllOutputFieldIds(ids(function.outputs(), schema))
        .addAllParams(KeyValuePairs.toList(function.params()))
        .build();
  }

  private static List<Long> ids(List<String> names, CollectionSchema schema) {
    return schema.fields().stream()
        .filter(field -> names.contains(field.name()))
        .map(field -> field.id().value())
        .toList();
  }

  /// Returns the schema for DescribeCollection, which omits the dynamic field and system fields.
  ///
  /// @param zone the time zone in which TIMESTAMPTZ defaults are formatted
  public static io.elanus.wire.proto.schema.CollectionSchema toProto(
      CollectionSchema schema, ZoneId zone) {
    io.elanus.wire.proto.schema.CollectionSchema.Builder out =
        io.elanus.wire.proto.schema.CollectionSchema.newBuilder()
            .setName(schema.name())
            .setDescription(schema.description())
            .setEnableDynamicField(schema.dynamicFieldEnabled())
            .setVersion(schema.version());
    for (FieldSchema field : schema.fields()) {
      if (!field.isDynamic() && schema.structOf(field) == null) {
        out.addFields(toProto(field, zone));
      }
    }
    for (StructSchema struct : schema.structs()) {
      StructArrayFieldSchema.Builder message =
          StructArrayFieldSchema.newBuilder()
              .setFieldID(struct.id().value())
              .setName(struct.name())
              .setDescription(struct.description())
              .addAllTypeParams(KeyValuePairs.toList(struct.typeParams()));
      for (FieldSchema member : schema.membersOf(struct)) {
        message.addFields(toProto(member, zone).toBuilder().setName(struct.memberName(member)));
      }
      if (schema.isNullable(struct)) {
        message.setUnknownFields(
            UnknownFieldSet.newBuilder()
                .addField(STRUCT_NULLABLE, UnknownFieldSet.Field.newBuilder().addVarint(1).build())
                .build());
      }
      out.addStructArrayFields(message);
    }
    schema.functions().forEach(function -> out.addFunctions(toProto(function, schema)));
    return out.build();
  }

  private static io.elanus.wire.proto.schema.FieldSchema toProto(FieldSchema field, ZoneId zone) {
    io.elanus.wire.proto.schema.FieldSchema.Builder out =
        io.elanus.wire.proto.schema.FieldSchema.newBuilder()
            .setFieldID(field.id().value())
            .setName(field.name())
            .setDescription(field.description())
            .setDataTypeValue(field.type().number())
            .setIsPrimaryKey(field.isPrimaryKey())
            .setAutoID(field.isAutoId())
            .setIsPartitionKey(field.flags().partitionKey())
            .setIsClusteringKey(field.flags().clusteringKey())
            .setNullable(field.isNullable())
            .setIsFunctionOutput(field.flags().functionOutput())
            .addAllTypeParams(KeyValuePairs.toList(field.clientParams()));
    DataType element = field.elementType();
    if (element != null) {
      out.setElementTypeValue(element.number());
    }
    FieldSchema.DefaultValue value = field.defaultValue();
    if (value != null) {
      out.setDefaultValue(toProto(field.type(), value, zone));
    }
    return out.build();
  }

  private static ValueField toProto(DataType type, FieldSchema.DefaultValue value, ZoneId zone) {
    ValueField.Builder out = ValueField.newBuilder();
    switch (value) {
      case FieldSchema.DefaultValue.Bool bool -> out.setBoolData(bool.value());
      case FieldSchema.DefaultValue.Integral integer -> {
        if (type == DataType.INT64) {
          out.setLongData(integer.value());
        } else if (type.isStringEncoded()) {
          out.setStringData(StringEncodedTypes.formatDefault(type, integer.value(), zone));
        } else {
          out.setIntData((int) integer.value());
        }
      }
      case FieldSchema.DefaultValue.Real real -> {
        if (type == DataType.DOUBLE) {
          out.setDoubleData(real.value());
        } else {
          out.setFloatData((float) real.value());
        }
      }
      case FieldSchema.DefaultValue.Text text -> out.setStringData(text.value());
    }
    return out.build();
  }
}
