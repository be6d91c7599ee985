package io.elanus.frontend.rest.convert;

import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// The JSON mapper of the REST API, and factories for common response bodies.
///
/// Thread-safe.
public final class RestJson {
  /// Parses request bodies and serializes responses.
  public static final JsonMapper JSON = JsonMapper.builder().build();

  /// Creates the nodes of response bodies.
  public static final JsonNodeFactory NODES = JsonNodeFactory.instance;

  private RestJson() {}

  /// Returns the response `{"data": data}`.
  public static ObjectNode data(JsonNode data) {
    return NODES.objectNode().set("data", data);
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
