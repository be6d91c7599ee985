package io.elanus.frontend.rest.convert;

import io.elanus.wire.codec.BoundedJsonFactory;
import java.util.Collection;
import java.util.Map;
import java.util.function.Function;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// The JSON mapper of the REST API, and factories for common response bodies.
///
/// Thread-safe.
public final class RestJson {
  /// Parses request bodies and serializes responses.
  public static final JsonMapper JSON = JsonMapper.builder(new BoundedJsonFactory()).build();

  /// Creates the nodes of response bodies.
  public static final JsonNodeFactory NODES = JsonNodeFactory.instance;

  private RestJson() {}

  /// Returns the response `{"data": data}`.
  public static ObjectNode data(JsonNode data) {
    return NODES.objectNode().set("data", data);
  }

  /// Returns the response `{"data": {key: value}}`.
  public static ObjectNode data(String key, long value) {
    return data(NODES.objectNode().put(key, value));
  }

  /// Returns the response whose `data` is an array of `names`.
  public static ObjectNode names(Collection<String> names) {
    return names(names, name -> name);
  }

  /// Returns the response whose `data` is an array of the names of `items`.
  public static <T> ObjectNode names(Collection<T> items, Function<T, String> name) {
    ArrayNode names = NODES.arrayNode();
    items.forEach(item -> names.add(name.apply(item)));
    return data(names);
  }

  /// Sets the member `name` to an array of objects with a `key` and a `value`.
  public static void putPairs(ObjectNode out, String name, Map<String, String> pairs) {
    ArrayNode array = out.putArray(name);
    pairs.forEach((key, value) -> array.addObject().put("key", key).put("value", value));
  }

  /// Returns the response `{"data": {}}`.
  public static ObjectNode empty() {
    return data(NODES.objectNode());
  }

  /// Returns the response of a read or write: `data`, and Milvus's `cost`, which is always 0.
  public static ObjectNode withCost(JsonNode data) {
    ObjectNode members = data(data);
    members.put("cost", 0);
    return members;
  }
}
