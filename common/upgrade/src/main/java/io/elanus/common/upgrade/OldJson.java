package io.elanus.common.upgrade;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.wire.codec.WireJson;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// Edits the JSON of cluster versions 1 to 4. Version 5 renamed members, and stopped accepting the
/// absence of those that had been added over time.
final class OldJson {
  private OldJson() {}

  /// Throws DATA_INTEGRITY unless `json` is an object.
  static ObjectNode parse(byte[] json) {
    if (WireJson.read(json, JsonNode.class) instanceof ObjectNode object) {
      return object;
    }
    throw DbException.withMessageSuffix(ErrorCode.DATA_INTEGRITY, "expected a JSON object");
  }

  /// Converts the schemas, segments and snapshots anywhere in a record, and then applies `edit` to
  /// its root. Returns `json` itself if nothing changes.
  static byte[] convert(byte[] json, Consumer<ObjectNode> edit) {
    ObjectNode root = parse(json);
    ObjectNode before = root.deepCopy();
    convertNested(root);
    edit.accept(root);
    return root.equals(before) ? json : WireJson.write(root);
  }

  /// Recognizes each kind of value by a member that is an object or an array. Users choose the keys
  /// of properties and parameters, but their values are strings, so no rule applies to them.
  private static void convertNested(JsonNode node) {
    node.forEach(OldJson::convertNested);
    if (!(node instanceof ObjectNode object)) {
      return;
    }
    if (object.get("defaultValue") instanceof ObjectNode value
        && value.path("kind").asString("").equals("whole")) {
      value.put("kind", "integral");
    }
    if (object.path("fields").isArray() && object.path("dynamicFieldEnabled").isBoolean()) {
      defaultToEmpty(object, "structs", "functions");
    }
    if (object.path("place").isObject()) {
      rename(object, "place", "location");
    }
    if (object.get("stats") instanceof ObjectNode stats && stats.has("schemaVersion")) {
      defaultToEmpty(stats, "spreads");
      // Without the smallest value, any row may have expired.
      objectsAt(stats, "spreads").forEach(spread -> defaultTo(spread, "min", Long.MIN_VALUE));
    }
    if (object.path("collection").isObject() && object.path("contents").isObject()) {
      defaultToEmpty(object, "pins");
    }
  }

  /// Returns the objects at a path of member names, in which an array stands for its elements.
  static List<ObjectNode> objectsAt(JsonNode root, String... path) {
    Stream<JsonNode> nodes = Stream.of(root);
    for (String name : path) {
      nodes =
          nodes
              .map(node -> node.path(name))
              .flatMap(node -> node.isArray() ? node.valueStream() : Stream.of(node));
    }
    return nodes.filter(JsonNode::isObject).map(ObjectNode.class::cast).toList();
  }

  static void rename(ObjectNode object, String from, String to) {
    if (object.has(from)) {
      object.set(to, object.remove(from));
    }
  }

  /// Sets a member that is absent or null.
  static void defaultTo(ObjectNode object, String name, Object value) {
    if (!object.hasNonNull(name)) {
      object.set(name, WireJson.read(WireJson.write(value), JsonNode.class));
    }
  }

  static void defaultToEmpty(ObjectNode object, String... lists) {
    for (String name : lists) {
      defaultTo(object, name, List.of());
    }
  }
}
