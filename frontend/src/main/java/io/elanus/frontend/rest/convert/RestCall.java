package io.elanus.frontend.rest.convert;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.trace.Span;
import io.elanus.wire.access.Caller;
import io.elanus.wire.access.Operation;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.service.CallContext;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// A parsed call: its JSON object, the database it means, whether the client takes 64-bit integers
/// as JSON numbers, and who has logged in (empty when nobody has to).
///
/// Immutable.
public record RestCall(
    JsonNode body, String database, boolean int64AsNumber, String user, CallContext context) {

  /// Returns the same call with its user and `operation` as the caller in its context.
  public RestCall withOperation(Operation operation) {
    // In a cluster-wide request, `dbName` is an argument and not where the client works.
    String connected =
        Privileges.isClusterWide(operation.privilege()) ? DatabaseMeta.DEFAULT_NAME : database;
    return new RestCall(
        body,
        database,
        int64AsNumber,
        user,
        context.withCaller(new Caller(user, operation, connected)));
  }

  /// The same call, its work being part of `span`.
  public RestCall within(Span span) {
    return new RestCall(body, database, int64AsNumber, user, context.withSpan(span));
  }

  /// The same call with another body.
  public RestCall withBody(ObjectNode other) {
    return new RestCall(other, database, int64AsNumber, user, context);
  }

  /// A required string; 1802 when it is missing or empty.
  public String requireString(String key) {
    String value = getString(key, "");
    if (value.isEmpty()) {
      throw missing(key);
    }
    return value;
  }

  /// A required member of any kind; 1802 when it is missing or null.
  public JsonNode requireNode(String key) {
    JsonNode node = body.get(key);
    if (node == null || node.isNull()) {
      throw missing(key);
    }
    return node;
  }

  public static DbException missing(String key) {
    String field = Character.toUpperCase(key.charAt(0)) + key.substring(1);
    return DbException.verbatim(
        ErrorCode.MISSING_REQUIRED_PARAMETERS,
        ErrorCode.MISSING_REQUIRED_PARAMETERS.text()
            + ", error: Key: '"
            + field
            + "' Error:Field validation for '"
            + field
            + "' failed on the 'required' tag");
  }

  public String getString(String key, String defaultValue) {
    return getString(body, key, defaultValue);
  }

  public static String getString(JsonNode object, String key, String defaultValue) {
    JsonNode node = object.get(key);
    return node == null || node.isNull() ? defaultValue : asString(node);
  }

  public long getLong(String key, long defaultValue) {
    JsonNode node = body.get(key);
    if (node == null || node.isNull()) {
      return defaultValue;
    }
    return getLong(key, node);
  }

  /// A 64-bit integer, given as a number or as text; 1801 for anything else, also for integers
  /// beyond 64 bits.
  public static long getLong(String key, JsonNode node) {
    if (node.isIntegralNumber() && node.canConvertToLong()) {
      return node.longValue();
    }
    try {
      return Long.parseLong(asString(node).strip());
    } catch (NumberFormatException e) {
      throw wrongType(key, "an integer", node).causedBy(e);
    }
  }

  /// As the static one, but 1802 when it is missing.
  public Map<String, String> requireProperties(String key) {
    requireNode(key);
    return getProperties(body, key);
  }

  public boolean getBoolean(String key, boolean defaultValue) {
    return getBoolean(body, key, defaultValue);
  }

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

  public List<String> getStrings(String key) {
    return getStrings(body, key);
  }

  /// The strings of the member `key`, which has to be an array; empty when it is absent or null.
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

  /// The member `key`, which has to be an object; null when it is absent or null.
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

  /// The entries of the member `key`, which has to be an array of objects; empty when it is absent
  /// or null.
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

  /// The members of the object `key` as text, numbers in their JSON form; empty when it is absent.
  public static Map<String, String> getProperties(JsonNode object, String key) {
    ObjectNode node = getObject(object, key);
    if (node == null) {
      return Map.of();
    }
    Map<String, String> values = new TreeMap<>();
    node.properties().forEach(e -> values.put(e.getKey(), asString(e.getValue())));
    return Collections.unmodifiableMap(values);
  }

  /// A string's value, or the JSON text of anything else.
  public static String asString(JsonNode node) {
    return node.isString() ? node.stringValue() : node.toString();
  }

  public static DbException wrongType(String key, String expected, JsonNode actual) {
    return DbException.verbatim(
        ErrorCode.INCORRECT_PARAMETER_FORMAT,
        ErrorCode.INCORRECT_PARAMETER_FORMAT.text()
            + ", error: "
            + key
            + " should be "
            + expected
            + ", got "
            + actual);
  }
}
