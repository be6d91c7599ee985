package io.elanus.frontend.rest.route;

import static io.elanus.frontend.rest.convert.RestJson.NODES;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.frontend.rest.convert.JsonMembers;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.role.proxy.api.ProxyApi;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// The legacy REST v1 API under `/v1/vector`. Each request is translated and passed to a v2
/// handler. Successful responses have the code 200 instead of 0.
///
/// Immutable.
public final class RestV1Routes {
  private static final int SUCCESS = 200;

  private final Map<String, RouteHandler> v2Handlers;
  private final RouteHandler deleteByKeys;
  private final Map<String, RouteHandler> handlers = new TreeMap<>();

  /// The v2 path that each route calls first.
  private final Map<String, String> firstV2Paths = new TreeMap<>();

  /// Creates the routes.
  ///
  /// @param v2Handlers the v2 handlers by path, including their authorization
  /// @param deleteByKeys deletes the rows whose primary keys are in `id`
  public RestV1Routes(Map<String, RouteHandler> v2Handlers, RouteHandler deleteByKeys) {
    this.v2Handlers = v2Handlers;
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
        RestV1Routes::translateCreate);
    add("POST /v1/vector/collections/drop", "/collections/describe", this::drop);
    add(
        "POST /v1/vector/insert",
        "/entities/insert",
        List.of("collectionName", "data"),
        body -> body);
    add(
        "POST /v1/vector/upsert",
        "/entities/upsert",
        List.of("collectionName", "data"),
        body -> body);
    add(
        "POST /v1/vector/query",
        "/entities/query",
        List.of("collectionName", "filter"),
        body -> body);
    add("POST /v1/vector/get", "/entities/get", List.of("collectionName", "id"), body -> body);
    add("POST /v1/vector/delete", "/entities/delete", this::delete);
    add(
        "POST /v1/vector/search",
        "/entities/search",
        List.of("collectionName", "vector"),
        RestV1Routes::translateSearch);
  }

  /// Returns the handler for an HTTP method and absolute path, or null if there is none.
  public @Nullable RouteHandler findHandler(String method, String path) {
    return handlers.get(method + " " + path);
  }

  /// Returns the path of the v2 route whose privilege a route needs first, or null if there is no
  /// such route.
  public @Nullable String findV2Path(String method, String path) {
    return firstV2Paths.get(method + " " + path);
  }

  private void add(String v1Route, String firstV2Path, RouteHandler handler) {
    handlers.put(v1Route, handler);
    firstV2Paths.put(v1Route, firstV2Path);
  }

  /// Registers `v1Route`, an HTTP method and path. It checks the `required` members, converts the
  /// body with `translator` and calls the handler of `v2Path`.
  private void add(
      String v1Route, String v2Path, List<String> required, UnaryOperator<ObjectNode> translator) {
    add(
        v1Route,
        v2Path,
        call -> {
          require(call, required);
          return run(v2Path, call, translator.apply((ObjectNode) call.body()));
        });
  }

  private static void require(RestCall call, List<String> names) {
    for (String name : names) {
      JsonNode value = call.body().get(name);
      if (value == null || value.isNull() || (value.isString() && value.stringValue().isEmpty())) {
        throw DbException.withExactMessage(
            ErrorCode.MISSING_REQUIRED_PARAMETERS,
            ErrorCode.MISSING_REQUIRED_PARAMETERS.text()
                + ", required parameters: ["
                + String.join(", ", names)
                + "]");
      }
    }
  }

  private CompletableFuture<ObjectNode> run(String v2Path, RestCall call, ObjectNode body) {
    RouteHandler route = Objects.requireNonNull(v2Handlers.get(v2Path), v2Path);
    return route.handle(call.withBody(body)).thenApply(RestV1Routes::withV1Code);
  }

  private static ObjectNode withV1Code(ObjectNode members) {
    return members.put("code", SUCCESS);
  }

  private static ObjectNode translateCreate(ObjectNode v1Body) {
    Spellings.check(
        v1Body,
        List.of(
            "collectionName",
            "dimension",
            "description",
            "metricType",
            "primaryField",
            "vectorField",
            "enableDynamicField"));
    ObjectNode body = NODES.objectNode();
    body.set("collectionName", v1Body.get("collectionName"));
    body.set("dimension", v1Body.get("dimension"));
    body.put("description", JsonMembers.getString(v1Body, "description", ""));
    body.put("autoID", true);
    body.put("metricType", JsonMembers.getString(v1Body, "metricType", "L2"));
    body.put("primaryFieldName", JsonMembers.getString(v1Body, "primaryField", "id"));
    body.put("vectorFieldName", JsonMembers.getString(v1Body, "vectorField", "vector"));
    body.putObject("params")
        .put("enableDynamicField", JsonMembers.getBoolean(v1Body, "enableDynamicField", true));
    return body;
  }

  /// Unlike in v2, dropping a collection that does not exist is an error.
  private CompletableFuture<ObjectNode> drop(RestCall call) {
    require(call, List.of("collectionName"));
    ObjectNode body = (ObjectNode) call.body();
    return run("/collections/describe", call, body)
        .thenCompose(_ -> run("/collections/drop", call, body));
  }

  private CompletableFuture<ObjectNode> delete(RestCall call) {
    ObjectNode body = (ObjectNode) call.body();
    if (!body.hasNonNull("id") || !call.getString("filter", "").isEmpty()) {
      require(call, List.of("collectionName", "filter"));
      return run("/entities/delete", call, body);
    }
    require(call, List.of("collectionName"));
    return deleteByKeys.handle(call).thenApply(RestV1Routes::withV1Code);
  }

  private static ObjectNode translateSearch(ObjectNode v1Body) {
    ObjectNode body = v1Body.deepCopy();
    body.remove(List.of("vector", "params"));
    body.putArray("data").add(v1Body.get("vector"));
    ObjectNode params = JsonMembers.getObject(v1Body, "params");
    if (params != null) {
      body.putObject("searchParams").set("params", params);
    }
    return body;
  }

  /// Returns the handler that deletes by primary key, which has no v2 route.
  public static RouteHandler deleteByKeys(ProxyApi proxy) {
    return new EntityRoutes(proxy)::deleteByKeys;
  }
}
