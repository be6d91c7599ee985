package io.elanus.role.proxy.rest;

import static io.elanus.role.proxy.rest.RestJson.NODES;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// `/v1/vector/...`, the API before the present one (rest-v2.md, section 5): each call is put into
/// the words of a present route, which does the work. Success has code 200.
///
/// Immutable.
final class RestV1Routes {
  private static final int SUCCESS = 200;

  private final Map<String, RouteHandler> present;
  private final RouteHandler deleteByKeys;
  private final Map<String, RouteHandler> routes = new TreeMap<>();

  /// @param present the routes of version 2
  /// @param deleteByKeys deletes the rows whose keys are in `id`
  RestV1Routes(Map<String, RouteHandler> present, RouteHandler deleteByKeys) {
    this.present = present;
    this.deleteByKeys = deleteByKeys;
    add("GET /v1/vector/collections", "/collections/list", List.of(), body -> body);
    add(
        "GET /v1/vector/collections/describe",
        "/collections/describe",
        List.of("collectionName"),
        body -> body);
    add(
        "POST /v1/vector/collections/create",
        "/collections/create",
        List.of("collectionName", "dimension"),
        RestV1Routes::create);
    routes.put("POST /v1/vector/collections/drop", this::drop);
    add("POST /v1/vector/insert", "/entities/insert", List.of("collectionName", "data"), b -> b);
    add("POST /v1/vector/upsert", "/entities/upsert", List.of("collectionName", "data"), b -> b);
    add("POST /v1/vector/query", "/entities/query", List.of("collectionName", "filter"), b -> b);
    add("POST /v1/vector/get", "/entities/get", List.of("collectionName", "id"), body -> body);
    routes.put("POST /v1/vector/delete", this::delete);
    add(
        "POST /v1/vector/search",
        "/entities/search",
        List.of("collectionName", "vector"),
        RestV1Routes::search);
  }

  /// Null when there is none.
  @Nullable RouteHandler route(String method, String path) {
    return routes.get(method + " " + path);
  }

  private void add(
      String from, String to, List<String> required, UnaryOperator<ObjectNode> translated) {
    routes.put(
        from,
        call -> {
          require(call, required);
          return run(to, call, translated.apply((ObjectNode) call.body()));
        });
  }

  private static void require(RestCall call, List<String> names) {
    for (String name : names) {
      JsonNode given = call.body().get(name);
      if (given == null || given.isNull() || (given.isString() && given.stringValue().isEmpty())) {
        throw DbException.verbatim(
            ErrorCode.MISSING_REQUIRED_PARAMETERS,
            ErrorCode.MISSING_REQUIRED_PARAMETERS.text()
                + ", required parameters: ["
                + String.join(", ", names)
                + "]");
      }
    }
  }

  private CompletableFuture<ObjectNode> run(String to, RestCall call, ObjectNode body) {
    RouteHandler route = Objects.requireNonNull(present.get(to), to);
    return route.handle(call.with(body)).thenApply(RestV1Routes::succeeded);
  }

  private static ObjectNode succeeded(ObjectNode members) {
    return members.put("code", SUCCESS);
  }

  private static ObjectNode create(ObjectNode old) {
    ObjectNode body = NODES.objectNode();
    body.set("collectionName", old.get("collectionName"));
    body.set("dimension", old.get("dimension"));
    body.put("description", RestCall.text(old, "description", ""));
    body.put("autoID", true);
    body.put("metricType", RestCall.text(old, "metricType", "L2"));
    body.put("primaryFieldName", RestCall.text(old, "primaryField", "id"));
    body.put("vectorFieldName", RestCall.text(old, "vectorField", "vector"));
    body.putObject("params")
        .put("enableDynamicField", RestCall.flag(old, "enableDynamicField", true));
    return body;
  }

  /// Unlike its successor it says when there is nothing to drop.
  private CompletableFuture<ObjectNode> drop(RestCall call) {
    require(call, List.of("collectionName"));
    ObjectNode body = (ObjectNode) call.body();
    return run("/collections/describe", call, body)
        .thenCompose(_ -> run("/collections/drop", call, body));
  }

  private CompletableFuture<ObjectNode> delete(RestCall call) {
    ObjectNode body = (ObjectNode) call.body();
    if (!body.hasNonNull("id")) {
      require(call, List.of("collectionName", "filter"));
      return run("/entities/delete", call, body);
    }
    require(call, List.of("collectionName"));
    return deleteByKeys.handle(call).thenApply(RestV1Routes::succeeded);
  }

  private static ObjectNode search(ObjectNode old) {
    ObjectNode body = old.deepCopy();
    body.remove(List.of("vector", "params"));
    body.putArray("data").add(old.get("vector"));
    ObjectNode params = RestCall.object(old, "params");
    if (params != null) {
      body.putObject("searchParams").set("params", params);
    }
    return body;
  }
}
