package io.elanus.frontend.rest.route;

import static io.elanus.frontend.rest.convert.RestReadOptions.DEFAULT_LIMIT;
import static io.elanus.frontend.rest.convert.RestReadOptions.putIfSet;
import static io.elanus.frontend.rest.route.RouteHandlers.explainableRead;
import static io.elanus.frontend.rest.route.RouteHandlers.findSchema;
import static java.util.Objects.requireNonNull;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.time.Clock;
import io.elanus.frontend.rest.convert.JsonChunks;
import io.elanus.frontend.rest.convert.JsonMembers;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.frontend.rest.convert.RestPrimaryKeys;
import io.elanus.frontend.rest.convert.RestReadOptions;
import io.elanus.frontend.rest.convert.RestRowWriter;
import io.elanus.frontend.rest.convert.RestSearchAggregations;
import io.elanus.frontend.rest.convert.RestSearchParams;
import io.elanus.role.proxy.api.BucketRequest;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.FunctionScore;
import io.elanus.role.proxy.api.HybridSearchRequest;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.api.SearchResponse;
import io.elanus.wire.access.Operation;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// The `/entities` routes for vector, full-text and hybrid search.
///
/// Thread-safe.
final class SearchRoutes {
  private static final List<String> SUB_SEARCH_MEMBERS =
      List.of(
          "data",
          "annsField",
          "metricType",
          "limit",
          "offset",
          "filter",
          "expr",
          "params",
          "searchParams",
          "partitionNames",
          "exprParams",
          "timezone",
          "ignoreGrowing");

  private final ProxyApi proxy;
  private final Clock clock;

  SearchRoutes(ProxyApi proxy, Clock clock) {
    this.proxy = proxy;
    this.clock = clock;
  }

  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/entities/search", Operation.SEARCH)
            .summary("Searches by vector, text or primary key")
            .required("collectionName")
            .optional(
                "data",
                "ids",
                "annsField",
                "limit",
                "offset",
                "metricType",
                "filter",
                "expr",
                "groupingField",
                "groupSize",
                "strictGroupSize",
                "outputFields",
                "searchParams",
                "partitionName",
                "partitionNames",
                "exprParams",
                "timezone",
                "ignoreGrowing",
                "orderByFields",
                "searchAggregation",
                "functionScore",
                "functionChains",
                "consistencyLevel",
                "guaranteeTimestamp")
            .handler(explainableRead(clock, this::search)),
        hybridSearchRoute(
            "/entities/hybrid_search", "Runs several searches and reranks their hits"),
        hybridSearchRoute("/entities/advanced_search", "Alias of /entities/hybrid_search"));
  }

  private CompletableFuture<ObjectNode> search(RestCall call) {
    call.requireString("collectionName"); // Reported before any other error.
    rejectMisplaced(call.body().path("params"), "searchParams, not in params");
    BucketRequest buckets = RestSearchAggregations.read(call);
    @Nullable JsonNode ids = nonEmptyArray(call, "ids");
    @Nullable JsonNode data = nonEmptyArray(call, "data");
    if (ids != null && data != null) {
      throw DbException.invalid(
          "primary keys (ids) and query vectors (data) are mutually exclusive. Please provide"
              + " either 'ids' or 'data', not both");
    }
    if (ids == null && data == null) {
      throw DbException.withExactMessage(
          ErrorCode.MISSING_REQUIRED_PARAMETERS,
          "either 'ids' (for primary key search) or 'data' (for vector search) must be provided");
    }
    return findSchema(proxy, call)
        .thenCompose(schema -> {
          SearchRequest.Queries queries =
              data == null
                  ? SearchRequest.Queries.NONE
                  : RestSearchParams.readQueries(data, schema, call.getString("annsField", ""));
          Map<String, String> params = RestReadOptions.filterParams(call.body());
          RestSearchParams.flatten(params, call.body(), "searchParams");
          putIfSet(params, IndexParamKeys.METRIC_TYPE, call.getString("metricType", ""));
          putIfSet(params, "anns_field", call.getString("annsField", ""));
          params.put("topk", call.getString("limit", DEFAULT_LIMIT));
          putIfSet(params, "offset", call.getString("offset", ""));
          putIfSet(params, "order_by_fields", String.join(",", call.getStrings("orderByFields")));
          putGrouping(params, call);
          SearchRequest request =
              new SearchRequest(
                  RestReadOptions.target(call, RestReadOptions.filter(call.body()), List.of()),
                  queries,
                  params,
                  RestReadOptions.consistency(call),
                  RestSearchParams.readFunctionScore(call.body()),
                  ids == null ? null : RestPrimaryKeys.keys(schema.primaryKey(), ids),
                  /* highlighter= */ null,
                  buckets);
          return proxy.search(call.context(), request);
        })
        .thenApply(response ->
            buckets == null
                ? searchResponse(call, response)
                : RestSearchAggregations.toResponse(response, call.int64AsNumber()));
  }

  /// Checks search parameters in a place where Milvus ignores them. Those that only tune an index
  /// remain accepted.
  private static void rejectMisplaced(JsonNode params, String rightPlace) {
    for (JsonNode object : List.of(params, params.path("params"))) {
      String member = RowMembers.findUndeclared(object, List.of());
      if (member != null) {
        throw DbException.invalid(member + " must be set in " + rightPlace);
      }
    }
  }

  /// Returns the array `key`, or null if it is absent, null or empty.
  private static @Nullable JsonNode nonEmptyArray(RestCall call, String key) {
    JsonNode node = call.body().get(key);
    if (node == null || node.isNull() || (node.isArray() && node.isEmpty())) {
      return null;
    }
    if (!node.isArray()) {
      throw JsonMembers.wrongType(key, "an array", node);
    }
    return node;
  }

  private CompletableFuture<ObjectNode> hybridSearch(RestCall call) {
    call.requireString("collectionName"); // Reported before any other error.
    call.requireNode("search");
    List<ObjectNode> subSearches = JsonMembers.getObjects(call.body(), "search");
    HybridSearchRequest.checkSearchCount(subSearches.size());
    for (JsonNode sub : subSearches) {
      RestSearchParams.rejectUnsupportedInSubSearch(sub);
      RowMembers.check("a sub-search", sub, SUB_SEARCH_MEMBERS);
    }
    for (String member : List.of("params", "searchParams")) {
      rejectMisplaced(
          call.body().path(member), "a sub-search, not in the " + member + " of a hybrid search");
    }
    RestSearchAggregations.rejectInHybridSearch(call.body());
    return findSchema(proxy, call)
        .thenCompose(schema -> proxy.hybridSearch(call.context(), hybrid(call, schema)))
        .thenApply(response -> searchResponse(call, response));
  }

  private static HybridSearchRequest hybrid(RestCall call, CollectionSchema schema) {
    List<SearchRequest> searches = new ArrayList<>();
    Consistency consistency = RestReadOptions.consistency(call);
    for (JsonNode sub : JsonMembers.getObjects(call.body(), "search")) {
      searches.add(subSearch(call, sub, schema, consistency));
    }
    Map<String, String> rank = RestReadOptions.filterParams(call.body());
    FunctionScore functions = RestSearchParams.readFunctionScore(call.body());
    // A function overrides `rerank`, whereas the proxy rejects it next to a chain.
    if (functions.functions().isEmpty()
        && (functions.chains().isEmpty() || !call.body().path("rerank").isEmpty())) {
      call.requireNode("rerank");
      JsonNode rerank = requireNonNull(JsonMembers.getObject(call.body(), "rerank"));
      rank.put("strategy", JsonMembers.getString(rerank, "strategy", ""));
      JsonNode params = rerank.get("params");
      rank.put("params", params == null ? "{}" : params.toString());
    }
    String limit = call.getString("limit", "0");
    rank.put("limit", limit.equals("0") ? DEFAULT_LIMIT : limit);
    putIfSet(rank, "offset", call.getString("offset", ""));
    putIfSet(rank, "order_by_fields", String.join(",", call.getStrings("orderByFields")));
    putGrouping(rank, call);
    return new HybridSearchRequest(
        RestReadOptions.target(call, "", List.of()), searches, rank, consistency, functions);
  }

  private static SearchRequest subSearch(
      RestCall call, JsonNode sub, CollectionSchema schema, Consistency consistency) {
    JsonNode data = sub.get("data");
    if (data == null) {
      throw JsonMembers.missing("data");
    }
    Map<String, String> params = RestReadOptions.filterParams(sub);
    RestSearchParams.flatten(params, sub, "params", "searchParams");
    putIfSet(params, IndexParamKeys.METRIC_TYPE, JsonMembers.getString(sub, "metricType", ""));
    putIfSet(params, "anns_field", JsonMembers.getString(sub, "annsField", ""));
    String limit = JsonMembers.getString(sub, "limit", "0");
    params.put("topk", limit.equals("0") ? DEFAULT_LIMIT : limit);
    putIfSet(params, "offset", JsonMembers.getString(sub, "offset", ""));
    ReadTarget target =
        new ReadTarget(
            call.database(),
            call.collectionName(),
            JsonMembers.getStrings(sub, "partitionNames"),
            RestReadOptions.filter(sub),
            RestReadOptions.templates(sub),
            List.of());
    SearchRequest.Queries queries =
        RestSearchParams.readQueries(data, schema, JsonMembers.getString(sub, "annsField", ""));
    return new SearchRequest(target, queries, params, consistency);
  }

  /// Returns the hits of all queries as one flat array, with the count per query in `topks`.
  private static ObjectNode searchResponse(RestCall call, SearchResponse response) {
    RestRowWriter writer = new RestRowWriter(response.fields().columns(), call.int64AsNumber());
    // Rows are converted to JSON one at a time, so only the largest needs memory.
    call.context().memory().grow(writer.largestRowBytes());
    JsonNode rows =
        JsonChunks.lazyArray(
            response.scores().length,
            i -> {
              ObjectNode row = writer.row(i);
              row.set(
                  response.fields().primaryField(),
                  RestRowWriter.key(response.keys(), i, call.int64AsNumber()));
              row.put("distance", response.scores()[i]);
              return row;
            });
    ObjectNode members = RestJson.withCost(rows);
    ArrayNode counts = members.putArray("topks");
    for (int count : response.counts()) {
      counts.add(count);
    }
    if (!response.stats().recalls().isEmpty()) {
      response.stats().recalls().forEach(members.putArray("recalls")::add);
    }
    return members;
  }

  /// Adds the grouping options. `strictGroupSize` is ignored, because groups are always filled as
  /// far as possible.
  private static void putGrouping(Map<String, String> params, RestCall call) {
    String field = call.getString("groupingField", "");
    putIfSet(params, "group_by_field", field);
    if (!field.isEmpty() && call.getLong("groupSize", 0) > 0) {
      params.put("group_size", call.getString("groupSize", ""));
    }
  }

  private RestRoute hybridSearchRoute(String path, String summary) {
    return RestRoute.post(path, Operation.HYBRID_SEARCH)
        .summary(summary)
        .required("collectionName", "search")
        .optional(
            "rerank",
            "limit",
            "offset",
            "groupingField",
            "groupSize",
            "strictGroupSize",
            "outputFields",
            "searchParams",
            "partitionName",
            "partitionNames",
            "exprParams",
            "timezone",
            "ignoreGrowing",
            "orderByFields",
            "functionScore",
            "functionChains",
            "consistencyLevel",
            "guaranteeTimestamp")
        .handler(explainableRead(clock, this::hybridSearch));
  }
}
