package io.elanus.frontend.request;

import io.elanus.base.error.DbException;
import io.elanus.common.ingest.JsonText;
import java.util.Map;
import java.util.TreeMap;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// Converts the tags of a principal between a JSON object and the JSON text of each value.
public final class TagJson {
  /// Bounds the parsing. The coordinator limits what is stored.
  private static final int MAX_CHARS = 1 << 20;

  private TagJson() {}

  /// Throws PARAMETER_INVALID unless `json` is an object.
  public static Map<String, String> split(String json) {
    if (json.length() > MAX_CHARS) {
      throw DbException.outOfRange("length of the tags", json.length(), 0, MAX_CHARS);
    }
    try {
      return split(JsonText.mapper().readTree(json));
    } catch (JacksonException e) {
      throw DbException.invalid("tags must be a JSON object: " + e.getOriginalMessage())
          .causedBy(e);
    }
  }

  /// Throws PARAMETER_INVALID unless `object` is one.
  public static Map<String, String> split(JsonNode object) {
    if (!object.isObject()) {
      throw DbException.invalid("tags must be a JSON object");
    }
    Map<String, String> tags = new TreeMap<>();
    object.forEachEntry((key, value) -> tags.put(key, value.toString()));
    return tags;
  }

  public static ObjectNode join(Map<String, String> tags) {
    ObjectNode object = JsonText.mapper().createObjectNode();
    tags.forEach((key, value) -> object.set(key, JsonText.mapper().readTree(value)));
    return object;
  }
}
