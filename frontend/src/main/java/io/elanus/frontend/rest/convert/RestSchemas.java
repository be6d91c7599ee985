package io.elanus.frontend.rest.convert;

import static io.elanus.frontend.rest.convert.RestJson.NODES;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.schema.StructSchema;
import io.elanus.base.schema.TypeParamKeys;
import io.elanus.common.ingest.JsonText;
import io.elanus.common.ingest.RestValues;
import io.elanus.common.ingest.StringEncodedTypes;
import io.elanus.role.proxy.validation.StructFieldValidator;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// Converts collection schemas between JSON and the domain model. The read methods check only
/// required members and their types; the proxy validates the resulting schema.
///
/// Thread-safe.
public final class RestSchemas {
  private RestSchemas() {}

  /// Reads the `schema` object of a create request.
  public static CollectionSchema readSchema(String name, String description, JsonNode object) {
    boolean autoId = JsonMembers.getBoolean(object, "autoID", false);
    List<FieldSchema> fields = new ArrayList<>();
    JsonMembers.getObjects(object, "fields").forEach(node -> fields.add(readField(node, autoId)));
    List<StructSchema> structs = new ArrayList<>();
    for (ObjectNode node : JsonMembers.getObjects(object, "structFields")) {
      StructSchema struct = readStruct(node);
      structs.add(struct);
      fields.addAll(readStructFields(struct, node));
    }
    return new CollectionSchema(
        name,
        description,
        JsonMembers.getBoolean(object, "enableDynamicField", false),
        /* version= */ 0,
        fields,
        structs,
        JsonMembers.getObjects(object, "functions").stream()
            .map(RestSchemas::readFunction)
            .toList());
  }

  /// Returns whether a field is a struct array, declared by either `dataType` or `elementDataType`.
  public static boolean isStruct(JsonNode field) {
    return JsonMembers.getString(field, "dataType", "").equals(DataType.ARRAY_OF_STRUCT.wireName())
        || JsonMembers.getString(field, "elementDataType", "").equals("Struct");
  }

  /// Reads a struct array field without its sub-fields; see [#readStructFields].
  public static StructSchema readStruct(JsonNode node) {
    String name = JsonMembers.requireString(node, "fieldName");
    return new StructSchema(
        new FieldId(0), name, JsonMembers.getString(node, "description", ""), typeParams(node));
  }

  /// Returns the `elementTypeParams` of a field or struct, overridden by its `typeParams`.
  private static Map<String, String> typeParams(JsonNode node) {
    Map<String, String> params =
        new TreeMap<>(JsonMembers.getProperties(node, "elementTypeParams"));
    params.putAll(JsonMembers.getProperties(node, "typeParams"));
    return params;
  }

  /// Reads the sub-fields of a struct array. Each inherits the struct's `max_capacity` unless it
  /// sets its own.
  public static List<FieldSchema> readStructFields(StructSchema struct, JsonNode node) {
    boolean isNullable = JsonMembers.getBoolean(node, "nullable", false);
    List<FieldSchema> fields = new ArrayList<>();
    for (ObjectNode fieldJson : JsonMembers.getObjects(node, "fields")) {
      FieldSchema member = readField(fieldJson, /* autoId= */ false);
      Map<String, String> params = new TreeMap<>(struct.typeParams());
      params.keySet().retainAll(Set.of(TypeParamKeys.MAX_CAPACITY));
      params.putAll(member.clientParams());
      fields.add(StructFieldValidator.fieldOf(struct, member, isNullable).withTypeParams(params));
    }
    return fields;
  }

  /// Returns an entry of `structFields` in a collection description.
  public static ObjectNode toJson(StructSchema struct, CollectionSchema schema, ZoneId zone) {
    ObjectNode out = NODES.objectNode();
    out.put("name", struct.name());
    out.put("id", struct.id().value());
    out.put("description", struct.description());
    out.put("nullable", schema.isNullable(struct));
    out.put("type", DataType.ARRAY_OF_STRUCT.wireName());
    ArrayNode members = out.putArray("fields");
    for (FieldSchema member : schema.membersOf(struct)) {
      members.add(toJson(member, zone).put("name", struct.memberName(member)));
    }
    putParams(out, struct.typeParams());
    return out;
  }

  private static void putParams(ObjectNode out, Map<String, String> typeParams) {
    if (!typeParams.isEmpty()) {
      RestJson.putPairs(out, "params", typeParams);
    }
  }

  /// Reads a function. Its ID is assigned later.
  public static FunctionSchema readFunction(ObjectNode node) {
    return new FunctionSchema(
        /* id= */ 0,
        JsonMembers.getString(node, "name", ""),
        JsonMembers.getString(node, "description", ""),
        FunctionType.ofName(JsonMembers.getString(node, "type", "")),
        JsonMembers.getStrings(node, "inputFieldNames"),
        JsonMembers.getStrings(node, "outputFieldNames"),
        JsonMembers.getProperties(node, "params"));
  }

  /// Returns an entry of `"functions"` in a collection description.
  public static ObjectNode toJson(FunctionSchema function) {
    ObjectNode out = NODES.objectNode();
    out.put("name", function.name());
    out.put("description", function.description());
    out.put("type", function.type().number());
    out.put("id", function.id());
    ArrayNode inputs = out.putArray("inputFieldNames");
    function.inputs().forEach(inputs::add);
    ArrayNode outputs = out.putArray("outputFieldNames");
    function.outputs().forEach(outputs::add);
    RestJson.putPairs(out, "params", function.params());
    return out;
  }

  /// Reads a field. Its ID is assigned later; `autoId` applies only to the primary key.
  public static FieldSchema readField(JsonNode node, boolean autoId) {
    String name = JsonMembers.requireString(node, "fieldName");

    DataType type = typeOf(node, "dataType");
    @Nullable DataType element =
        JsonMembers.getString(node, "elementDataType", "").isEmpty()
            ? null
            : typeOf(node, "elementDataType");
    boolean primary = JsonMembers.getBoolean(node, "isPrimary", false);
    FieldSchema.Flags flags =
        new FieldSchema.Flags(
            primary,
            primary && autoId,
            JsonMembers.getBoolean(node, "isPartitionKey", false),
            JsonMembers.getBoolean(node, "isClusteringKey", false),
            /* dynamic= */ false,
            JsonMembers.getBoolean(node, "nullable", false),
            /* functionOutput= */ false);
    return new FieldSchema(
        new FieldId(0),
        name,
        JsonMembers.getString(node, "description", ""),
        type,
        element,
        flags,
        typeParams(node),
        readDefaultValue(type, node.get("defaultValue")));
  }

  private static FieldSchema.@Nullable DefaultValue readDefaultValue(
      DataType type, @Nullable JsonNode node) {
    if (node == null || node.isNull()) {
      return null;
    }
    if (type == DataType.BOOL && node.isBoolean()) {
      return new FieldSchema.DefaultValue.Bool(node.booleanValue());
    }
    if (type.isInteger() && RestValues.integral(node).isIntegralNumber()) {
      return new FieldSchema.DefaultValue.Integral(
          JsonMembers.asLong("defaultValue", RestValues.integral(node)));
    }
    if (type.isFloating() && node.isNumber()) {
      return new FieldSchema.DefaultValue.Real(JsonText.toDouble(node));
    }
    if (type.clientType() == DataType.VARCHAR && node.isString()) {
      return new FieldSchema.DefaultValue.Text(node.stringValue());
    }
    throw DbException.invalid("convert defaultValue fail", type.wireName(), node);
  }

  /// Returns an entry of `"fields"` in a collection description. Timestamp defaults are formatted
  /// in `zone`.
  public static ObjectNode toJson(FieldSchema field, ZoneId zone) {
    ObjectNode out = NODES.objectNode();
    out.put("name", field.name());
    out.put("type", field.type().wireName());
    out.put("primaryKey", field.isPrimaryKey());
    out.put("partitionKey", field.flags().partitionKey());
    out.put("clusteringKey", field.flags().clusteringKey());
    out.put("autoId", field.isAutoId());
    out.put("nullable", field.isNullable());
    out.put("description", field.description());
    out.put("id", field.id().value());
    out.put("isFunctionOutput", field.flags().functionOutput());
    DataType element = field.elementType();
    if (element != null) {
      out.put("elementType", element.wireName());
    }
    FieldSchema.DefaultValue value = field.defaultValue();
    if (value != null) {
      putDefaultValue(out.putObject("defaultValue"), field.type(), value, zone);
    }
    putParams(out, field.clientParams());
    return out;
  }

  /// Writes the value as Milvus renders its protobuf oneof, for example `{"Data":{"IntData":5}}`.
  private static void putDefaultValue(
      ObjectNode out, DataType type, FieldSchema.DefaultValue value, ZoneId zone) {
    ObjectNode data = out.putObject("Data");
    switch (value) {
      case FieldSchema.DefaultValue.Bool bool -> data.put("BoolData", bool.value());
      case FieldSchema.DefaultValue.Integral integer -> {
        if (type.isStringEncoded()) {
          data.put("StringData", StringEncodedTypes.formatDefault(type, integer.value(), zone));
        } else {
          data.put(type == DataType.INT64 ? "LongData" : "IntData", integer.value());
        }
      }
      case FieldSchema.DefaultValue.Real real ->
          data.put(type == DataType.DOUBLE ? "DoubleData" : "FloatData", real.value());
      case FieldSchema.DefaultValue.Text text -> data.put("StringData", text.value());
    }
  }

  /// Returns the data type with the case-sensitive name in member `key`, or throws
  /// PARAMETER_INVALID.
  private static DataType typeOf(JsonNode object, String key) {
    String name = JsonMembers.requireString(object, key);
    for (DataType type : DataType.values()) {
      if (type.wireName().equals(name)) {
        return type;
      }
    }
    throw DbException.withExactMessage(
        ErrorCode.PARAMETER_INVALID,
        "invalid parameter, data type " + name + " is invalid(case sensitive).");
  }
}
