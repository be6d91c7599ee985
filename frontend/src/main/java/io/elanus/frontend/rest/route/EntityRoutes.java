package io.elanus.frontend.rest.route;

import static io.elanus.frontend.rest.convert.RestJson.NODES;
import static java.util.Objects.requireNonNull;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.common.ingest.JsonRows;
import io.elanus.common.ingest.RestValues;
import io.elanus.frontend.rest.convert.JsonChunks;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.frontend.rest.convert.RestRowWriter;
import io.elanus.frontend.rest.convert.RestSearchAggregations;
import io.elanus.frontend.rest.convert.RestSearchParams;
import io.elanus.role.proxy.api.ArrayOp;
import io.elanus.role.proxy.api.BucketRequest;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.FunctionScore;
import io.elanus.role.proxy.api.HybridSearchRequest;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.SearchReply;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.api.TemplateArgument;
import io.elanus.role.proxy.api.WriteReply;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// The `/entities` routes that insert, upsert and delete rows.
///
/// Thread-safe.
public final class EntityRoutes {
  private static final long CELL_BYTES = 20;

  private static final String DEFAULT_LIMIT = "100";

  private final ProxyApi proxy;
  private final ExplainHandler explain;

  public EntityRoutes(ProxyApi proxy, ExplainHandler explain) {
    this.proxy = proxy;
    this.explain = explain;
  }

  public void register(Map<String, RouteHandler> routes) {
    Map<String, RouteHandler> own = new TreeMap<>();
    own.put("/entities/insert", this::insert);
    own.put("/entities/upsert", this::upsert);
    own.put("/entities/delete", this::delete);
    own.put("/entities/get", explain.when(this::get));
    own.put("/entities/query", explain.when(this::query));
    own.put("/entities/search", explain.when(this::search));
    own.put("/entities/hybrid_search", explain.when(this::hybridSearch));
    own.put("/entities/advanced_search", explain.when(this::hybridSearch));
    own.forEach(
        (path, route) -> routes.put(path, RouteHandlers.withCollectionNotFoundMessage(route)));
  }

  private CompletableFuture<CollectionSchema> schema(RestCall call) {
    return meta(call).thenApply(CollectionMeta::schema);
  }

  private CompletableFuture<CollectionMeta> meta(RestCall call) {
    return proxy
        .describeCollection(
            call.context(),
            CatalogService.FindCollection.byName(
                call.database(), call.requireString("collectionName")))
        .thenApply(view -> view.meta());
  }

  private CompletableFuture<ObjectNode> insert(RestCall call) {
    String collection = call.requireString("collectionName");
    JsonNode rows = call.requireNode("data");
    boolean int64AsNumber = call.int64AsNumber(); // Avoids retaining the parsed rows.
    return meta(call)
        .thenCompose(meta -> {
          boolean acceptsKeys = PropertyKeys.allowsInsertAutoId(meta.options().properties());
          JsonRows.Mode mode = acceptsKeys ? JsonRows.Mode.UPSERT : JsonRows.Mode.INSERT;
          JsonRows reader = readRows(call.context(), meta.schema(), rows, mode);
          return proxy.insert(
              call.context(),
              new WriteRequest.Insert(
                  call.database(),
                  collection,
                  call.getString("partitionName", ""),
                  reader.columns(),
                  reader.rows(),
                  0));
        })
        .thenApply(reply ->
            writeResponse(int64AsNumber, reply, "insertCount", reply.inserted(), "insertIds"));
  }

  private CompletableFuture<ObjectNode> upsert(RestCall call) {
    String collection = call.requireString("collectionName");
    JsonNode rows = call.requireNode("data");
    boolean int64AsNumber = call.int64AsNumber();
    Map<String, ArrayOp> ops =
        ArrayOp.byField(
            RestCall.getObjects(call.body(), "fieldOps").stream()
                .map(op ->
                    Map.entry(
                        RestCall.getString(op, "fieldName", ""),
                        RestCall.getString(op, "op", "REPLACE")))
                .toList());
    boolean partial = call.getBoolean("partialUpdate", false) || !ops.isEmpty();
    return schema(call)
        .thenCompose(schema -> {
          JsonRows.Mode mode = partial ? JsonRows.Mode.PARTIAL : JsonRows.Mode.UPSERT;
          JsonRows reader = readRows(call.context(), schema, rows, mode);
          return proxy.upsert(
              call.context(),
              new WriteRequest.Upsert(
                  call.database(),
                  collection,
                  call.getString("partitionName", ""),
                  reader.columns(),
                  reader.rows(),
                  new WriteRequest.Upsert.Options(0, partial, ops)));
        })
        .thenApply(reply ->
            writeResponse(int64AsNumber, reply, "upsertCount", reply.upserted(), "upsertIds"));
  }

  private static ObjectNode writeResponse(
      boolean int64AsNumber, WriteReply reply, String countKey, long count, String idsKey) {
    ObjectNode data = NODES.objectNode();
    data.put(countKey, count);
    data.set(
        idsKey,
        JsonChunks.lazyArray(
            reply.keys().size(), i -> RestRowWriter.key(reply.keys(), i, int64AsNumber)));
    return withCost(data);
  }

  private static ObjectNode withCost(JsonNode data) {
    ObjectNode members = RestJson.data(data);
    members.put("cost", 0);
    return members;
  }

  private CompletableFuture<ObjectNode> delete(RestCall call) {
    call.requireString("collectionName");
    return delete(call, call.requireString("filter"));
  }

  /// Deletes the rows whose primary keys are in `id`. Only REST v1 offers this.
  public CompletableFuture<ObjectNode> deleteByKeys(RestCall call) {
    JsonNode ids = call.requireNode("id");
    return schema(call).thenCompose(schema -> delete(call, keyFilter(schema.primaryKey(), ids)));
  }

  private CompletableFuture<ObjectNode> delete(RestCall call, String filter) {
    WriteRequest.Delete request =
        new WriteRequest.Delete(
            call.database(),
            call.requireString("collectionName"),
            call.getString("partitionName", ""),
            filter,
            templates(call.body()));
    return proxy
        .delete(call.context(), request)
        .thenApply(reply -> {
          ObjectNode data = NODES.objectNode();
          data.put("deleteCount", reply.deleted());
          return withCost(data);
        });
  }

  private CompletableFuture<ObjectNode> get(RestCall call) {
    JsonNode ids = call.requireNode("id");
    return schema(call)
        .thenCompose(schema -> {
          ReadTarget target = target(call, keyFilter(schema.primaryKey(), ids), List.of("*"));
          return queryRows(call, new QueryRequest(target, Map.of(), consistency(call)));
        });
  }

  /// Returns the filter `pk in [...]` for a single ID or an array of IDs.
  ///
  /// @throws DbException CHECK_PRIMARY_KEY if the key is INT64 and an ID is not an integer
  private static String keyFilter(FieldSchema key, JsonNode ids) {
    ArrayNode list = NODES.arrayNode();
    if (ids.isArray()) {
      ids.forEach(id -> list.add(keyNode(key, id)));
    } else {
      list.add(keyNode(key, ids));
    }
    return key.name() + " in " + list;
  }

  /// Converts the `ids` of a search. Stricter than [#keyFilter]: a VARCHAR key must not be empty or
  /// a boolean.
  ///
  /// @throws DbException PARAMETER_INVALID with the index of the first invalid ID
  private static PrimaryKeys keys(FieldSchema key, JsonNode ids) {
    boolean isString = key.type() == DataType.VARCHAR;
    List<JsonNode> nodes = new ArrayList<>();
    for (JsonNode id : ids) {
      try {
        JsonNode node = keyNode(key, id);
        if (isString && (id.isBoolean() || node.stringValue().isEmpty())) {
          throw invalidKey(key, nodes.size(), id);
        }
        nodes.add(node);
      } catch (DbException e) {
        throw invalidKey(key, nodes.size(), id).causedBy(e);
      }
    }
    return isString
        ? PrimaryKeys.of(nodes.stream().map(JsonNode::stringValue).toArray(String[]::new))
        : PrimaryKeys.of(nodes.stream().mapToLong(JsonNode::longValue).toArray());
  }

  private static DbException invalidKey(FieldSchema key, int index, JsonNode id) {
    return DbException.invalid("invalid id at index " + index, key.type().wireName(), id);
  }

  private static JsonNode keyNode(FieldSchema key, JsonNode id) {
    if (key.type() == DataType.VARCHAR) {
      return NODES.stringNode(RestCall.asString(id));
    }
    try {
      return NODES.numberNode(Long.parseLong(RestCall.asString(RestValues.integral(id))));
    } catch (NumberFormatException e) {
      throw DbException.verbatim(
              ErrorCode.CHECK_PRIMARY_KEY,
              ErrorCode.CHECK_PRIMARY_KEY.text() + ", error: " + id + " is not an integer")
          .causedBy(e);
    }
  }

  private CompletableFuture<ObjectNode> query(RestCall call) {
    call.requireString("collectionName");
    ReadTarget target = target(call, call.getString("filter", ""), List.of("*"));
    Map<String, String> params = new TreeMap<>();
    boolean counts =
        target.outputFields().size() == 1
            && target.outputFields().getFirst().equalsIgnoreCase("count(*)");
    if (!counts) {
      putIfPositive(params, "limit", call.getLong("limit", Long.parseLong(DEFAULT_LIMIT)));
      putIfPositive(params, "offset", call.getLong("offset", 0));
      putIfSet(params, "order_by_fields", String.join(",", call.getStrings("orderByFields")));
    }
    return queryRows(call, new QueryRequest(target, params, consistency(call)));
  }

  private CompletableFuture<ObjectNode> queryRows(RestCall call, QueryRequest request) {
    return proxy
        .query(call.context(), request)
        .thenApply(reply -> {
          RestRowWriter writer = new RestRowWriter(reply.columns(), call.int64AsNumber());
          call.context().memory().grow(writer.largestRowBytes());
          return withCost(JsonChunks.lazyArray(writer.rows(), writer::row));
        });
  }

  private static ReadTarget target(RestCall call, String filter, List<String> defaultValue) {
    List<String> outputs = call.getStrings("outputFields");
    return new ReadTarget(
        call.database(),
        call.requireString("collectionName"),
        call.getStrings("partitionNames"),
        filter,
        templates(call.body()),
        outputs.isEmpty() ? defaultValue : outputs);
  }

  private CompletableFuture<ObjectNode> search(RestCall call) {
    call.requireString("collectionName");
    BucketRequest buckets = RestSearchAggregations.read(call);
    @Nullable JsonNode ids = nonEmptyArray(call, "ids");
    @Nullable JsonNode data = nonEmptyArray(call, "data");
    if (ids != null && data != null) {
      throw DbException.invalid(
          "primary keys (ids) and query vectors (data) are mutually exclusive. Please provide"
              + " either 'ids' or 'data', not both");
    }
    if (ids == null && data == null) {
      throw DbException.verbatim(
          ErrorCode.MISSING_REQUIRED_PARAMETERS,
          "either 'ids' (for primary key search) or 'data' (for vector search) must be provided");
    }
    return schema(call)
        .thenCompose(schema -> {
          SearchRequest.Queries queries =
              data == null
                  ? SearchRequest.Queries.NONE
                  : RestSearchParams.readQueries(data, schema, call.getString("annsField", ""));
          Map<String, String> params = new TreeMap<>();
          RestSearchParams.flatten(params, call.body(), "searchParams");
          putIfSet(params, "anns_field", call.getString("annsField", ""));
          params.put("topk", call.getString("limit", DEFAULT_LIMIT));
          putIfSet(params, "offset", call.getString("offset", ""));
          putIfSet(params, "order_by_fields", String.join(",", call.getStrings("orderByFields")));
          putGrouping(params, call);
          SearchRequest request =
              new SearchRequest(
                  target(call, call.getString("filter", ""), List.of()),
                  queries,
                  params,
                  consistency(call),
                  RestSearchParams.readFunctionScore(call.body()),
                  ids == null ? null : keys(schema.primaryKey(), ids),
                  null,
                  buckets);
          return proxy.search(call.context(), request);
        })
        .thenApply(reply ->
            buckets == null
                ? searchResponse(call, reply)
                : RestSearchAggregations.toResponse(reply, call.int64AsNumber()));
  }

  /// Returns the array `key`, or null if it is absent, null or empty.
  private static @Nullable JsonNode nonEmptyArray(RestCall call, String key) {
    JsonNode node = call.body().get(key);
    if (node == null || node.isNull() || (node.isArray() && node.isEmpty())) {
      return null;
    }
    if (!node.isArray()) {
      throw RestCall.wrongType(key, "an array", node);
    }
    return node;
  }

  /// Rejects aggregation, grouping and rerank functions in a sub-search with PARAMETER_INVALID,
  /// because ignoring them would change the result.
  public static void rejectUnsupportedInSubSearch(JsonNode sub) {
    RestSearchAggregations.rejectInHybridSearch(sub);
    rejectIfSet(sub, List.of("groupingField", "functionScore"));
  }

  private static void rejectIfSet(JsonNode object, List<String> keys) {
    for (String key : keys) {
      JsonNode node = object.get(key);
      boolean blank =
          node == null
              || node.isNull()
              || (node.isString()
                  ? node.stringValue().isEmpty()
                  : node.isObject() && node.isEmpty());
      if (!blank) {
        throw DbException.invalid(key + " is not supported yet");
      }
    }
  }

  private CompletableFuture<ObjectNode> hybridSearch(RestCall call) {
    call.requireString("collectionName");
    call.requireNode("search");
    RestCall.getObjects(call.body(), "search").forEach(EntityRoutes::rejectUnsupportedInSubSearch);
    RestSearchAggregations.rejectInHybridSearch(call.body());
    return schema(call)
        .thenCompose(schema -> proxy.hybridSearch(call.context(), hybrid(call, schema)))
        .thenApply(reply -> searchResponse(call, reply));
  }

  private static HybridSearchRequest hybrid(RestCall call, CollectionSchema schema) {
    List<SearchRequest> searches = new ArrayList<>();
    Consistency consistency = consistency(call);
    for (JsonNode sub : RestCall.getObjects(call.body(), "search")) {
      searches.add(subSearch(call, sub, schema, consistency));
    }
    Map<String, String> rank = new TreeMap<>();
    FunctionScore functions = RestSearchParams.readFunctionScore(call.body());
    if (functions.functions().isEmpty()) {
      call.requireNode("rerank");
      JsonNode rerank = requireNonNull(RestCall.getObject(call.body(), "rerank"));
      rank.put("strategy", RestCall.getString(rerank, "strategy", ""));
      JsonNode params = rerank.get("params");
      rank.put("params", params == null ? "{}" : params.toString());
    }
    String limit = call.getString("limit", "0");
    rank.put("limit", limit.equals("0") ? DEFAULT_LIMIT : limit);
    putIfSet(rank, "offset", call.getString("offset", ""));
    putGrouping(rank, call);
    return new HybridSearchRequest(
        target(call, "", List.of()), searches, rank, consistency, functions);
  }

  private static SearchRequest subSearch(
      RestCall call, JsonNode sub, CollectionSchema schema, Consistency consistency) {
    JsonNode data = sub.get("data");
    if (data == null) {
      throw RestCall.missing("data");
    }
    Map<String, String> params = new TreeMap<>();
    RestSearchParams.flatten(params, sub, "params");
    putIfSet(params, IndexParamKeys.METRIC_TYPE, RestCall.getString(sub, "metricType", ""));
    putIfSet(params, "anns_field", RestCall.getString(sub, "annsField", ""));
    String limit = RestCall.getString(sub, "limit", "0");
    params.put("topk", limit.equals("0") ? DEFAULT_LIMIT : limit);
    putIfSet(params, "offset", RestCall.getString(sub, "offset", ""));
    ReadTarget target =
        new ReadTarget(
            call.database(),
            call.requireString("collectionName"),
            call.getStrings("partitionNames"),
            RestCall.getString(sub, "filter", ""),
            templates(sub),
            List.of());
    SearchRequest.Queries queries =
        RestSearchParams.readQueries(data, schema, RestCall.getString(sub, "annsField", ""));
    return new SearchRequest(target, queries, params, consistency);
  }

  /// Returns the hits of all queries as one flat array, with the count per query in `topks`.
  private static ObjectNode searchResponse(RestCall call, SearchReply reply) {
    RestRowWriter writer = new RestRowWriter(reply.fields().columns(), call.int64AsNumber());
    call.context().memory().grow(writer.largestRowBytes());
    JsonNode rows =
        JsonChunks.lazyArray(
            reply.scores().length,
            i -> {
              ObjectNode row = writer.row(i);
              row.set(
                  reply.fields().primaryField(),
                  RestRowWriter.key(reply.keys(), i, call.int64AsNumber()));
              row.put("distance", reply.scores()[i]);
              return row;
            });
    ObjectNode members = withCost(rows);
    ArrayNode counts = members.putArray("topks");
    for (int count : reply.counts()) {
      counts.add(count);
    }
    return members;
  }

  private static void putGrouping(Map<String, String> params, RestCall call) {
    String field = call.getString("groupingField", "");
    putIfSet(params, "group_by_field", field);
    if (!field.isEmpty() && call.getLong("groupSize", 0) > 0) {
      params.put("group_size", call.getString("groupSize", ""));
    }
  }

  private static void putIfPositive(Map<String, String> params, String key, long value) {
    if (value > 0) {
      params.put(key, Long.toString(value));
    }
  }

  private static void putIfSet(Map<String, String> params, String key, String value) {
    if (!value.isEmpty()) {
      params.put(key, value);
    }
  }

  private static Consistency consistency(RestCall call) {
    String name = call.getString("consistencyLevel", "");
    long lowerBound = call.getLong("guaranteeTimestamp", 0);
    if (lowerBound < 0) {
      throw DbException.outOfRange("guaranteeTimestamp", lowerBound, 0, Long.MAX_VALUE);
    }
    return new Consistency(
        name.isEmpty(),
        name.isEmpty() ? ConsistencyLevel.STRONG : parseConsistencyLevel(name),
        0,
        lowerBound);
  }

  static ConsistencyLevel parseConsistencyLevel(String name) {
    for (ConsistencyLevel level : ConsistencyLevel.values()) {
      if (level.wireName().equals(name)) {
        return level;
      }
    }
    throw DbException.invalid(
        "consistencyLevel can only be [Strong, Session, Bounded, Eventually, Customized], default: "
            + "Bounded, got "
            + name);
  }

  /// Returns the filter template arguments in the `exprParams` of a request or sub-search.
  public static Map<String, TemplateArgument> templates(JsonNode object) {
    @Nullable ObjectNode params = RestCall.getObject(object, "exprParams");
    if (params == null) {
      return Map.of();
    }
    Map<String, TemplateArgument> out = new TreeMap<>();
    params.properties().forEach(e -> out.put(e.getKey(), template(e.getKey(), e.getValue())));
    return out;
  }

  private static TemplateArgument template(String name, JsonNode json) {
    JsonNode node = RestValues.integral(json);
    if (node.isBoolean()) {
      return new TemplateArgument.Bool(node.booleanValue());
    }
    if (node.isIntegralNumber()) {
      return new TemplateArgument.Int64(RestCall.getLong("exprParams " + name, node));
    }
    if (node.isNumber()) {
      return new TemplateArgument.Float64(node.doubleValue());
    }
    if (node.isString()) {
      return new TemplateArgument.Text(node.stringValue());
    }
    if (node.isArray()) {
      List<TemplateArgument> values = new ArrayList<>();
      node.forEach(value -> values.add(template(name, value)));
      return new TemplateArgument.ListOf(values);
    }
    throw DbException.invalid(
        "exprParams " + name + " should be a boolean, number, string or array, got " + node);
  }

  /// Reserves memory for every field of the schema, because omitted fields also take a slot per
  /// row.
  private static JsonRows readRows(
      CallContext context, CollectionSchema schema, JsonNode rows, JsonRows.Mode mode) {
    context.memory().grow(CELL_BYTES * rows.size() * schema.fields().size());
    return JsonRows.read(schema, rows, mode);
  }
}
