package io.elanus.frontend.grpc.convert;

import io.elanus.base.error.DbException;
import io.elanus.common.ingest.JsonText;
import io.elanus.role.proxy.api.TemplateArgument;
import io.elanus.wire.proto.schema.TemplateArrayValue;
import io.elanus.wire.proto.schema.TemplateValue;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;

/// Converts the values of filter template placeholders from protobuf.
///
/// Thread-safe.
final class TemplateReader {
  private TemplateReader() {}

  /// Returns the arguments by placeholder name.
  ///
  /// @throws DbException PARAMETER_INVALID if a value is unset, or is a JSON object or null
  static Map<String, TemplateArgument> read(Map<String, TemplateValue> values) {
    if (values.isEmpty()) {
      return Map.of();
    }
    Map<String, TemplateArgument> out = new TreeMap<>();
    values.forEach((name, value) -> out.put(name, read(name, value)));
    return out;
  }

  private static TemplateArgument read(String name, TemplateValue value) {
    return switch (value.getValCase()) {
      case BOOL_VAL -> new TemplateArgument.Bool(value.getBoolVal());
      case INT64_VAL -> new TemplateArgument.Int64(value.getInt64Val());
      case FLOAT_VAL -> new TemplateArgument.Float64(value.getFloatVal());
      case STRING_VAL -> new TemplateArgument.Text(value.getStringVal());
      case ARRAY_VAL -> readArray(name, value.getArrayVal());
      case VAL_NOT_SET -> throw DbException.invalid("template value {" + name + "} is empty");
    };
  }

  private static TemplateArgument readArray(String name, TemplateArrayValue array) {
    List<TemplateArgument> values = new ArrayList<>();
    switch (array.getDataCase()) {
      case BOOL_DATA ->
          array.getBoolData().getDataList().forEach(v -> values.add(new TemplateArgument.Bool(v)));
      case LONG_DATA ->
          array.getLongData().getDataList().forEach(v -> values.add(new TemplateArgument.Int64(v)));
      case DOUBLE_DATA ->
          array
              .getDoubleData()
              .getDataList()
              .forEach(v -> values.add(new TemplateArgument.Float64(v)));
      case STRING_DATA ->
          array
              .getStringData()
              .getDataList()
              .forEach(v -> values.add(new TemplateArgument.Text(v)));
      case ARRAY_DATA ->
          array.getArrayData().getDataList().forEach(v -> values.add(readArray(name, v)));
      case JSON_DATA ->
          array
              .getJsonData()
              .getDataList()
              .forEach(v -> values.add(readJson(name, v.toStringUtf8())));
      case DATA_NOT_SET -> {}
    }
    return new TemplateArgument.ListOf(values);
  }

  /// Parses an element of a mixed-type array, which clients send as JSON.
  private static TemplateArgument readJson(String name, String text) {
    try {
      return readJson(name, JsonText.mapper().readTree(text));
    } catch (JacksonException e) {
      throw unsupported(name, text).causedBy(e);
    }
  }

  private static TemplateArgument readJson(String name, JsonNode value) {
    return switch (value.getNodeType()) {
      case BOOLEAN -> new TemplateArgument.Bool(value.booleanValue());
      case STRING -> new TemplateArgument.Text(value.stringValue());
      case NUMBER ->
          value.isIntegralNumber() && value.canConvertToLong()
              ? new TemplateArgument.Int64(value.longValue())
              : new TemplateArgument.Float64(JsonText.toDouble(value));
      case ARRAY ->
          new TemplateArgument.ListOf(
              value.valueStream().map(element -> readJson(name, element)).toList());
      default -> throw unsupported(name, value.toString());
    };
  }

  private static DbException unsupported(String name, String json) {
    return DbException.invalid(
        "template value {" + name + "} holds " + json + ", which is not supported");
  }
}
