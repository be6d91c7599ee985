package io.elanus.role.proxy.rest;

import static io.elanus.role.proxy.rest.RestJson.NODES;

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
import io.elanus.base.time.TimestampText;
import io.elanus.role.proxy.check.StructRules;
import io.elanus.wire.rows.JsonText;
import io.elanus.wire.rows.RestValues;
import io.elanus.wire.rows.StringEncodedTypes;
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

/// Schemas between their REST form and the domain.
///
/// Thread-safe: stateless.
final class RestSchemas {
  private RestSchemas() {}

  /// A full schema object.
  static CollectionSchema schema(String name, String description, JsonNode object) {
    boolean autoId = RestCall.flag(object, "autoID", false);
    List<FieldSchema> fields = new ArrayList<>();
    RestCall.objects(object, "fields").forEach(node -> fields.add(field(node, autoId)));
    List<StructSchema> structs = new ArrayList<>();
    for (ObjectNode node : RestCall.objects(object, "structFields")) {
      StructSchema struct = struct(node);
      structs.add(struct);
      fields.addAll(members(struct, node));
    }
    return new CollectionSchema(
        name,
        description,
        RestCall.flag(object, "enableDynamicField", false),
        0,
        fields,
        structs,
        RestCall.objects(object, "functions").stream().map(RestSchemas::function).toList());
  }

  /// Whether a field is an array of structs, in either of its two spellings.
  static boolean isStruct(JsonNode field) {
    return RestCall.text(field, "dataType", "").equals(DataType.ARRAY_OF_STRUCT.wireName())
        || RestCall.text(field, "elementDataType", "").equals("Struct");
  }

  /// An array of structs, without its [#members].
  static StructSchema struct(JsonNode node) {
    String name = RestCall.text(node, "fieldName", "");
    if (name.isEmpty()) {
      throw RestCall.missing("fieldName");
    }
    String params = node.has("typeParams") ? "typeParams" : "elementTypeParams";
    return new StructSchema(
        new FieldId(0),
        name,
        RestCall.text(node, "description", ""),
        RestCall.properties(node, params));
  }

  /// The members hold as many elements as their struct says, unless they say so themselves.
  static List<FieldSchema> members(StructSchema struct, JsonNode node) {
    boolean isNullable = RestCall.flag(node, "nullable", false);
    List<FieldSchema> fields = new ArrayList<>();
    for (ObjectNode one : RestCall.objects(node, "fields")) {
      FieldSchema member = field(one, false);
      Map<String, String> params = new TreeMap<>(struct.typeParams());
      params.keySet().retainAll(Set.of(TypeParamKeys.MAX_CAPACITY));
      params.putAll(member.clientParams());
      fields.add(StructRules.fieldOf(struct, member, isNullable).withTypeParams(params));
    }
    return fields;
  }

  /// An entry of `structFields` in a description.
  static ObjectNode describe(StructSchema struct, CollectionSchema schema, ZoneId zone) {
    ObjectNode out = NODES.objectNode();
    out.put("name", struct.name());
    out.put("id", struct.id().value());
    out.put("description", struct.description());
    out.put("nullable", schema.isNullable(struct));
    out.put("type", DataType.ARRAY_OF_STRUCT.wireName());
    ArrayNode members = out.putArray("fields");
    for (FieldSchema member : schema.membersOf(struct)) {
      members.add(describe(member, zone).put("name", struct.memberOf(member)));
    }
    putParams(out, struct.typeParams());
    return out;
  }

  private static void putParams(ObjectNode out, Map<String, String> typeParams) {
    if (!typeParams.isEmpty()) {
      ArrayNode params = out.putArray("params");
      typeParams.forEach((key, text) -> params.addObject().put("key", key).put("value", text));
    }
  }

  static FunctionSchema function(ObjectNode node) {
    return new FunctionSchema(
        0,
        RestCall.text(node, "name", ""),
        RestCall.text(node, "description", ""),
        FunctionType.ofName(RestCall.text(node, "type", "")),
        RestCall.texts(node, "inputFieldNames"),
        RestCall.texts(node, "outputFieldNames"),
        RestCall.properties(node, "params"));
  }

  /// An entry of `functions` in a description.
  static ObjectNode describe(FunctionSchema function) {
    ObjectNode out = NODES.objectNode();
    out.put("name", function.name());
    out.put("description", function.description());
    out.put("type", function.type().number());
    out.put("id", function.id());
    ArrayNode inputs = out.putArray("inputFieldNames");
    function.inputs().forEach(inputs::add);
    ArrayNode outputs = out.putArray("outputFieldNames");
    function.outputs().forEach(outputs::add);
    ArrayNode params = out.putArray("params");
    function.params().forEach((key, text) -> params.addObject().put("key", key).put("value", text));
    return out;
  }

  static FieldSchema field(JsonNode node, boolean autoId) {
    String name = RestCall.text(node, "fieldName", "");
    if (name.isEmpty()) {
      throw RestCall.missing("fieldName");
    }
    if (RestCall.text(node, "dataType", "").isEmpty()) {
      throw RestCall.missing("dataType");
    }
    DataType type = typeOf(node, "dataType");
    @Nullable DataType element =
        RestCall.text(node, "elementDataType", "").isEmpty()
            ? null
            : typeOf(node, "elementDataType");
    boolean primary = RestCall.flag(node, "isPrimary", false);
    FieldSchema.Flags flags =
        new FieldSchema.Flags(
            primary,
            primary && autoId,
            RestCall.flag(node, "isPartitionKey", false),
            RestCall.flag(node, "isClusteringKey", false),
            false,
            RestCall.flag(node, "nullable", false),
            false);
    return new FieldSchema(
        new FieldId(0),
        name,
        RestCall.text(node, "description", ""),
        type,
        element,
        flags,
        RestCall.properties(node, "elementTypeParams"),
        defaultValue(type, node.get("defaultValue")));
  }

  private static FieldSchema.@Nullable DefaultValue defaultValue(
      DataType type, @Nullable JsonNode node) {
    if (node == null || node.isNull()) {
      return null;
    }
    if (type == DataType.BOOL && node.isBoolean()) {
      return new FieldSchema.DefaultValue.Bool(node.booleanValue());
    }
    if (type.isInteger() && RestValues.integral(node).isIntegralNumber()) {
      return new FieldSchema.DefaultValue.Whole(
          RestCall.whole("defaultValue", RestValues.integral(node)));
    }
    if (type.isFloating() && node.isNumber()) {
      return new FieldSchema.DefaultValue.Real(JsonText.real(node));
    }
    if ((type == DataType.VARCHAR || StringEncodedTypes.has(type)) && node.isString()) {
      return new FieldSchema.DefaultValue.Text(node.stringValue());
    }
    throw DbException.invalid("convert defaultValue fail", type.wireName(), node);
  }

  /// An entry of `fields` in a description.
  static ObjectNode describe(FieldSchema field, ZoneId zone) {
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
      describeDefault(out.putObject("defaultValue"), field.type(), value, zone);
    }
    putParams(out, field.clientParams());
    return out;
  }

  /// The wire's oneof as JSON, e.g. `{"Data":{"IntData":5}}`.
  private static void describeDefault(
      ObjectNode out, DataType type, FieldSchema.DefaultValue value, ZoneId zone) {
    ObjectNode data = out.putObject("Data");
    switch (value) {
      case FieldSchema.DefaultValue.Bool bool -> data.put("BoolData", bool.value());
      case FieldSchema.DefaultValue.Whole whole -> {
        if (type == DataType.TIMESTAMPTZ) {
          data.put("StringData", TimestampText.of(whole.value(), zone));
        } else {
          data.put(type == DataType.INT64 ? "LongData" : "IntData", whole.value());
        }
      }
      case FieldSchema.DefaultValue.Real real ->
          data.put(type == DataType.DOUBLE ? "DoubleData" : "FloatData", real.value());
      case FieldSchema.DefaultValue.Text text -> data.put("StringData", text.value());
    }
  }

  /// The type with this exact wire name; 1100 otherwise.
  private static DataType typeOf(JsonNode object, String key) {
    String name = RestCall.text(object, key, "");
    for (DataType type : DataType.values()) {
      if (type.wireName().equals(name)) {
        return type;
      }
    }
    throw DbException.verbatim(
        ErrorCode.PARAMETER_INVALID,
        "invalid parameter, data type " + name + " is invalid(case sensitive).");
  }
}
