package io.elanus.common.ingest;

import io.elanus.base.memory.Renewed;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.wire.codec.BoundedJsonFactory;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/// Validates and parses client-supplied JSON: field values, dynamic fields and parameter objects.
public final class JsonText {
  /// Stored JSON must be UTF-8; charset detection would also accept UTF-16 and byte order marks.
  private static final Renewed<JsonFactory> FACTORY =
      new Renewed<>(JsonFactory.builder().disable(JsonFactory.Feature.CHARSET_DETECTION)::build);

  private static final JsonMapper MAPPER = JsonMapper.builder(new BoundedJsonFactory()).build();

  private JsonText() {}

  /// Checks that `json` is exactly one UTF-8 JSON value whose numbers fit a `double`.
  ///
  /// @return the error message, or null if the value is valid
  public static @Nullable String findValueError(byte[] json) {
    try (JsonParser parser =
        FACTORY.forInput(json.length).createParser(ObjectReadContext.empty(), json)) {
      JsonToken first = parser.nextToken();
      if (first == null) {
        return "empty";
      }
      String error = skipValue(parser);
      if (error != null) {
        return error;
      }
      return parser.nextToken() == null ? null : "more than one value";
    } catch (JacksonException e) {
      return e.getOriginalMessage();
    }
  }

  /// Skips the current value and returns an error message, or null. Numbers that overflow a
  /// `double` are errors, because clients could not parse a response that contains one.
  private static @Nullable String skipValue(JsonParser parser) {
    int depth = 0;
    while (true) {
      JsonToken token = parser.currentToken();
      if (token.isStructStart()) {
        depth++;
      } else if (token.isStructEnd()) {
        depth--;
      } else if (token.isNumeric() && isInfinite(parser, token)) {
        return "a number is beyond the range of a double";
      }
      if (depth == 0) {
        return null;
      }
      parser.nextToken();
    }
  }

  /// Returns whether the current number overflows a `double`. An integer of at most 300 digits
  /// cannot, so it is not parsed.
  private static boolean isInfinite(JsonParser parser, JsonToken token) {
    boolean small = token == JsonToken.VALUE_NUMBER_INT && parser.getStringLength() <= 300;
    return !small && Double.isInfinite(Double.parseDouble(parser.getString()));
  }

  /// Checks that `json` is a valid value of the dynamic field: an object with no key that is
  /// `$meta` or the name of a field or struct.
  ///
  /// @return the error message, or null if the value is valid
  public static @Nullable String findDynamicFieldError(byte[] json, CollectionSchema schema) {
    if (json.length == 2 && json[0] == '{' && json[1] == '}') {
      return null;
    }
    try (JsonParser parser =
        FACTORY.forInput(json.length).createParser(ObjectReadContext.empty(), json)) {
      if (parser.nextToken() != JsonToken.START_OBJECT) {
        return "invalid dynamic field data, only json map is supported";
      }
      while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
        String key = parser.currentName();
        if (key.equals(CollectionSchema.DYNAMIC_FIELD)) {
          return "cannot set json key to: " + CollectionSchema.DYNAMIC_FIELD;
        }
        if (schema.hasFieldOrStruct(key)) {
          return "dynamic field name cannot include the static field name: " + key;
        }
        parser.nextToken();
        String error = skipValue(parser);
        if (error != null) {
          return "invalid dynamic field data, only json map is supported: " + error;
        }
      }
      return parser.nextToken() == null ? null : "more than one value";
    } catch (JacksonException e) {
      return "invalid dynamic field data, only json map is supported: " + e.getOriginalMessage();
    }
  }

  /// Returns the members of a JSON object with each value serialized as JSON, so strings keep their
  /// quotes. Returns null if `json` is not an object.
  public static @Nullable Map<String, String> members(String json) {
    JsonNode node;
    try {
      node = MAPPER.readTree(json);
    } catch (JacksonException e) {
      return null;
    }
    if (node == null || !node.isObject()) {
      return null;
    }
    Map<String, String> members = new TreeMap<>();
    for (Map.Entry<String, JsonNode> entry : node.properties()) {
      members.put(entry.getKey(), entry.getValue().toString());
    }
    return members;
  }

  /// Returns the content of a JSON string literal, or any other input unchanged.
  public static String unquote(String json) {
    JsonNode node;
    try {
      node = MAPPER.readTree(json);
    } catch (JacksonException e) {
      return json;
    }
    return node != null && node.isString() ? node.stringValue() : json;
  }

  /// Converts a numeric node to a `double`, overflowing to infinity instead of throwing.
  public static double toDouble(JsonNode number) {
    return number.isBigInteger() || number.isBigDecimal()
        ? number.numberValue().doubleValue()
        : number.doubleValue();
  }

  /// Returns a shared mapper with Jackson's default settings.
  public static JsonMapper mapper() {
    return MAPPER;
  }
}
