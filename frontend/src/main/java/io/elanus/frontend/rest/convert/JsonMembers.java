package io.elanus.frontend.rest.convert;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// Typed access to the members of a JSON object in a request. A null member counts as absent, and a
/// member of the wrong type throws INCORRECT_PARAMETER_FORMAT.
///
/// Thread-safe.
public final class JsonMembers {
  private JsonMembers() {}

  /// Returns a string member, or the JSON text of a member of another type.
  public static String getString(JsonNode object, String key, String defaultValue) {
    JsonNode node = object.get(key);
    return node == null || node.isNull() ? defaultValue : asString(node);
  }

  /// Like [#getString], but throws [#missing] if the member is absent or empty.
  public static String requireString(JsonNode object, String key) {
    String value = getString(object, key, "");
    if (value.isEmpty()) {
      throw missing(key);
    }
    return value;
  }

  /// Returns a 64-bit integer, given as a number or a string.
  public static long getLong(JsonNode object, String key, long defaultValue) {
    JsonNode node = object.get(key);
    return node == null || node.isNull() ? defaultValue : asLong(key, node);
  }

  /// Converts a number or string to a 64-bit integer, rejecting overflow. `key` is used in the
  /// error message.
  public static long asLong(String key, JsonNode node) {
    if (node.isIntegralNumber() && node.canConvertToLong()) {
      return node.longValue();
    }
    try {
      return Long.parseLong(asString(node).strip());
    } catch (NumberFormatException e) {
      throw wrongType(key, "an integer", node).causedBy(e);
    }
  }

  /// Returns a boolean, which may be given as a string.
  public static boolean getBoolean(JsonNode object, String key, boolean defaultValue) {
    JsonNode node = object.get(key);
    if (node == null || node.isNull()) {
      return defaultValue;
    }
    if (node.isBoolean()) {
      return node.booleanValue();
    }
    Boolean value = node.isString() ? Booleans.parse(node.stringValue()) : null;
    if (value == null) {
      throw wrongType(key, "a boolean", node);
    }
    return value;
  }

  /// Returns the elements of an array as strings, or an empty list if it is absent.
  public static List<String> getStrings(JsonNode object, String key) {
    JsonNode node = object.get(key);
    if (node == null || node.isNull()) {
      return List.of();
    }
    if (!node.isArray()) {
      throw wrongType(key, "an array of strings", node);
    }
    List<String> values = new ArrayList<>();
    node.forEach(value -> values.add(asString(value)));
    return values;
  }

  /// Returns an object member, or null if it is absent.
  public static @Nullable ObjectNode getObject(JsonNode object, String key) {
    JsonNode node = object.get(key);
    if (node == null || node.isNull()) {
      return null;
    }
    if (node instanceof ObjectNode members) {
      return members;
    }
    throw wrongType(key, "an object", node);
  }

  /// Returns an object member, or a new empty object if it is absent.
  public static ObjectNode getObjectOrEmpty(JsonNode object, String key) {
    return Objects.requireNonNullElseGet(getObject(object, key), RestJson.NODES::objectNode);
  }

  /// Returns the elements of an array of objects, or an empty list if it is absent.
  public static List<ObjectNode> getObjects(JsonNode object, String key) {
    JsonNode node = object.get(key);
    if (node == null || node.isNull()) {
      return List.of();
    }
    if (!node.isArray()) {
      throw wrongType(key, "an array of objects", node);
    }
    List<ObjectNode> values = new ArrayList<>();
    for (JsonNode value : node) {
      if (!(value instanceof ObjectNode members)) {
        throw wrongType(key, "an array of objects", node);
      }
      values.add(members);
    }
    return values;
  }

  /// Returns the members of an object as strings, or an empty map if it is absent.
  public static Map<String, String> getProperties(JsonNode object, String key) {
    Map<String, String> values = new TreeMap<>();
    getObjectOrEmpty(object, key).forEachEntry((name, value) -> values.put(name, asString(value)));
    return Collections.unmodifiableMap(values);
  }

  /// Returns the value of a string, or the JSON text of any other node.
  public static String asString(JsonNode node) {
    return node.isString() ? node.stringValue() : node.toString();
  }

  /// Returns the error for an absent required member, in Milvus's wording.
  public static DbException missing(String key) {
    String field = Character.toUpperCase(key.charAt(0)) + key.substring(1);
    return error(
        ErrorCode.MISSING_REQUIRED_PARAMETERS,
        "Key: '%s' Error:Field validation for '%s' failed on the 'required' tag"
            .formatted(field, field));
  }

  /// Returns the error for a member of the wrong type; `expected` reads like "an array".
  public static DbException wrongType(String key, String expected, JsonNode actual) {
    return error(
        ErrorCode.INCORRECT_PARAMETER_FORMAT, key + " should be " + expected + ", got " + actual);
  }

  /// Returns an error in the wording of Milvus's REST API: `base text, error: reason`.
  public static DbException error(ErrorCode code, String reason) {
    return DbException.withExactMessage(code, code.text() + ", error: " + reason);
  }
}
