package io.elanus.role.proxy.rest;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.check.SafetyOptions;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// `/collections/create`: the quick form (dimension only) and the full one, with indexes and load.
/// As in the contract the steps are not one transaction: a failing index leaves the collection
/// behind.
///
/// Thread-safe: stateless.
final class CreateCollectionRoute {
  /// Members of `params` that are properties under their own name.
  private static final List<String> SAME_PROPERTIES =
      List.of(
          PropertyKeys.MMAP,
          PropertyKeys.WARMUP_SCALAR_FIELD,
          PropertyKeys.WARMUP_SCALAR_INDEX,
          PropertyKeys.WARMUP_VECTOR_FIELD,
          PropertyKeys.WARMUP_VECTOR_INDEX);

  private final ProxyApi proxy;

  CreateCollectionRoute(ProxyApi proxy) {
    this.proxy = proxy;
  }

  CompletableFuture<ObjectNode> create(RestCall call) {
    String name = call.required("collectionName");
    @Nullable ObjectNode full = RestCall.object(call.body(), "schema");
    CollectionSchema schema;
    List<DdlRequest.CreateIndex> indexes;
    if (full == null
        || full.isEmpty()
        || (call.body().has("dimension") && RestCall.objects(full, "fields").isEmpty())) {
      QuickCollection quick = QuickCollection.of(call, name);
      schema = quick.schema();
      indexes = List.of(index(call, name, schema.fields().getLast().name(), "", quick.index()));
    } else {
      schema = RestSchemas.schema(name, call.text("description", ""), full);
      indexes = indexesOf(call, name, schema);
    }
    CompletableFuture<CatalogService.DdlReply> done =
        proxy.ddl(call.context(), createRequest(call, schema));
    for (DdlRequest.CreateIndex index : indexes) {
      done = done.thenCompose(_ -> proxy.ddl(call.context(), index));
    }
    if (!indexes.isEmpty()) {
      DdlRequest load = new DdlRequest.Load(call.database(), name, List.of(), 0, List.of());
      done = done.thenCompose(_ -> proxy.ddl(call.context(), load));
    }
    return done.thenApply(_ -> RestJson.empty());
  }

  private static DdlRequest createRequest(RestCall call, CollectionSchema schema) {
    @Nullable ObjectNode params = RestCall.object(call.body(), "params");
    int shards = 1;
    int partitions = 0;
    Map<String, String> properties = new TreeMap<>(RestCall.properties(call.body(), "properties"));
    SafetyOptions.check(RestCall.properties(call.body(), "params"));
    if (params != null) {
      shards = number(params, "shardsNum", 1);
      partitions = number(params, "partitionsNum", 0);
      copy(params, "ttlSeconds", properties, PropertyKeys.TTL_SECONDS);
      copy(params, "partitionKeyIsolation", properties, PropertyKeys.PARTITION_KEY_ISOLATION);
      for (String same : SAME_PROPERTIES) {
        copy(params, same, properties, same);
      }
    }
    return new DdlRequest.CreateCollection(
        call.database(),
        schema,
        shards,
        partitions,
        new DdlRequest.CreateCollection.Options(consistency(call, params), properties));
  }

  /// Given beside `params` or in it.
  private static ConsistencyLevel consistency(RestCall call, @Nullable ObjectNode params) {
    String outer = call.text("consistencyLevel", "");
    String inner = params == null ? "" : RestCall.text(params, "consistencyLevel", "");
    if (!outer.isEmpty() && !inner.isEmpty() && !outer.equals(inner)) {
      throw DbException.invalid(
          "top-level consistencyLevel conflicts with params.consistencyLevel",
          "same consistencyLevel",
          inner);
    }
    String level = outer.isEmpty() ? inner : outer;
    return level.isEmpty() ? ConsistencyLevel.BOUNDED : EntityRoutes.level(level);
  }

  private static int number(JsonNode params, String key, int otherwise) {
    String text = RestCall.text(params, key, "");
    try {
      return text.isEmpty() ? otherwise : Integer.parseInt(text);
    } catch (NumberFormatException e) {
      throw DbException.invalid(key, "an integer", text).causedBy(e);
    }
  }

  private static void copy(
      JsonNode params, String from, Map<String, String> properties, String to) {
    String text = RestCall.text(params, from, "");
    if (!text.isEmpty()) {
      properties.put(to, text);
    }
  }

  private static List<DdlRequest.CreateIndex> indexesOf(
      RestCall call, String collection, CollectionSchema schema) {
    List<DdlRequest.CreateIndex> indexes = new ArrayList<>();
    for (JsonNode node : RestCall.objects(call.body(), "indexParams")) {
      String field = RestCall.text(node, "fieldName", "");
      if (schema.field(field) == null) {
        throw DbException.verbatim(
            ErrorCode.MISSING_REQUIRED_PARAMETERS,
            ErrorCode.MISSING_REQUIRED_PARAMETERS.text()
                + ", error: `"
                + field
                + "` hasn't defined in schema");
      }
      indexes.add(
          index(call, collection, field, RestCall.text(node, "indexName", ""), params(node)));
    }
    return indexes;
  }

  /// The index parameters of an `indexParams` entry. Its `params` stay one text, as clients of gRPC
  /// send them and find them again.
  static Map<String, String> params(JsonNode node) {
    Map<String, String> params = new TreeMap<>();
    ObjectNode inner = RestCall.object(node, "params");
    if (inner != null && !inner.isEmpty()) {
      params.put("params", inner.toString());
    }
    String metric = RestCall.text(node, "metricType", "");
    if (!metric.isEmpty()) {
      params.put(IndexParamKeys.METRIC_TYPE, metric);
    }
    String type = RestCall.text(node, "indexType", "");
    if (!type.isEmpty()) {
      params.put(IndexParamKeys.INDEX_TYPE, type);
    }
    return params;
  }

  static DdlRequest.CreateIndex index(
      RestCall call, String collection, String field, String name, Map<String, String> params) {
    return new DdlRequest.CreateIndex(call.database(), collection, field, name, params, Map.of());
  }
}
