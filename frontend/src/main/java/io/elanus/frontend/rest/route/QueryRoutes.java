package io.elanus.frontend.rest.route;

import static io.elanus.frontend.rest.convert.RestReadOptions.DEFAULT_LIMIT;
import static io.elanus.frontend.rest.convert.RestReadOptions.putIfSet;
import static io.elanus.frontend.rest.route.RouteHandlers.explainableRead;
import static io.elanus.frontend.rest.route.RouteHandlers.findSchema;

import io.elanus.base.error.DbException;
import io.elanus.base.time.Clock;
import io.elanus.frontend.rest.convert.JsonChunks;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.frontend.rest.convert.RestPrimaryKeys;
import io.elanus.frontend.rest.convert.RestReadOptions;
import io.elanus.frontend.rest.convert.RestRowWriter;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.wire.access.Operation;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// The `/entities` routes that read rows by primary key or filter.
///
/// Thread-safe.
final class QueryRoutes {
  private final ProxyApi proxy;
  private final Clock clock;

  QueryRoutes(ProxyApi proxy, Clock clock) {
    this.proxy = proxy;
    this.clock = clock;
  }

  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/entities/get", Operation.QUERY)
            .summary("Returns rows by primary key")
            .required("collectionName", "id")
            .optional(
                "outputFields",
                "partitionName",
                "partitionNames",
                "timezone",
                "ignoreGrowing",
                "consistencyLevel",
                "guaranteeTimestamp")
            .handler(explainableRead(clock, this::get)),
        RestRoute.post("/entities/query", Operation.QUERY)
            .summary("Returns the rows that match a filter")
            .required("collectionName")
            .optional(
                "filter",
                "expr",
                "id",
                "outputFields",
                "limit",
                "offset",
                "orderByFields",
                "groupByFields",
                "partitionName",
                "partitionNames",
                "exprParams",
                "timezone",
                "ignoreGrowing",
                "consistencyLevel",
                "guaranteeTimestamp")
            .handler(explainableRead(clock, this::query)));
  }

  private CompletableFuture<ObjectNode> get(RestCall call) {
    JsonNode ids = call.requireNode("id");
    return findSchema(proxy, call)
        .thenCompose(schema -> {
          ReadTarget target =
              RestReadOptions.target(
                  call, RestPrimaryKeys.keyFilter(schema.primaryKey(), ids), List.of("*"));
          return queryRows(
              call,
              new QueryRequest(
                  target,
                  RestReadOptions.filterParams(call.body()),
                  RestReadOptions.consistency(call)));
        });
  }

  private CompletableFuture<ObjectNode> query(RestCall call) {
    call.requireString("collectionName"); // Reported before any other error.
    String filter = RestReadOptions.filter(call.body());
    JsonNode ids = call.body().path("id");
    if (ids.isMissingNode() || ids.isNull()) {
      return query(call, filter, Long.parseLong(DEFAULT_LIMIT));
    }
    if (!filter.isEmpty()) {
      throw DbException.invalid("id and filter are mutually exclusive");
    }
    return findSchema(proxy, call)
        .thenCompose(schema ->
            query(
                call, RestPrimaryKeys.keyFilter(schema.primaryKey(), ids), /* defaultLimit= */ 0));
  }

  /// Runs a query. A `defaultLimit` of 0 returns all matches unless the request has a limit.
  private CompletableFuture<ObjectNode> query(RestCall call, String filter, long defaultLimit) {
    ReadTarget target = RestReadOptions.target(call, filter, List.of("*"));
    Map<String, String> params = RestReadOptions.filterParams(call.body());
    List<String> groups = call.getStrings("groupByFields");
    putIfSet(params, "group_by_fields", String.join(",", groups));
    boolean isCount =
        groups.isEmpty()
            && target.outputFields().size() == 1
            && target.outputFields().getFirst().equalsIgnoreCase("count(*)");
    // The proxy rejects a count with a limit, so the default limit must not be added.
    if (!isCount) {
      putIfPositive(params, "limit", call.getLong("limit", defaultLimit));
      putIfPositive(params, "offset", call.getLong("offset", 0));
      putIfSet(params, "order_by_fields", String.join(",", call.getStrings("orderByFields")));
    }
    return queryRows(call, new QueryRequest(target, params, RestReadOptions.consistency(call)));
  }

  private CompletableFuture<ObjectNode> queryRows(RestCall call, QueryRequest request) {
    return proxy
        .query(call.context(), request)
        .thenApply(response -> {
          RestRowWriter writer = new RestRowWriter(response.columns(), call.int64AsNumber());
          // Rows are converted to JSON one at a time, so only the largest needs memory.
          call.context().memory().grow(writer.largestRowBytes());
          return RestJson.withCost(JsonChunks.lazyArray(writer.rows(), writer::row));
        });
  }

  private static void putIfPositive(Map<String, String> params, String key, long value) {
    if (value > 0) {
      params.put(key, Long.toString(value));
    }
  }
}
