package io.elanus.frontend.rest.route;

import static io.elanus.frontend.rest.convert.RestJson.NODES;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.CollectionTarget;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.validation.NameValidator;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DdlRequest;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// The `/indexes` routes.
///
/// Thread-safe.
public final class IndexRoutes {
  private final ProxyApi proxy;

  public IndexRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  public void register(Map<String, RouteHandler> routes) {
    partitions(routes);
    indexes(routes);
    aliases(routes);
    databases(routes);
  }

  private CompletableFuture<ObjectNode> ddl(RestCall call, DdlRequest request) {
    return proxy.ddl(call.context(), request).thenApply(_ -> RestJson.empty());
  }

  private static String collection(RestCall call) {
    return call.requireString("collectionName");
  }

  private CompletableFuture<CollectionMeta> meta(RestCall call) {
    return proxy
        .describeCollection(
            call.context(), CatalogService.FindCollection.byName(call.database(), collection(call)))
        .thenApply(CatalogService.CollectionView::meta);
  }

  private void partitions(Map<String, RouteHandler> routes) {
    routes.put("/partitions/list", this::listPartitions);
    routes.put("/partitions/has", this::hasPartition);
    routes.put("/partitions/get_stats", this::partitionStats);
    routes.put(
        "/partitions/create",
        call ->
            ddl(
                call,
                new DdlRequest.CreatePartition(
                    call.database(), collection(call), call.requireString("partitionName"))));
    routes.put(
        "/partitions/drop",
        call ->
            ddl(
                call,
                new DdlRequest.DropPartition(
                    call.database(), collection(call), call.requireString("partitionName"))));
    routes.put(
        "/partitions/load",
        call ->
            ddl(
                call,
                new DdlRequest.Load(
                    call.database(), collection(call), partitionNames(call), 0, List.of())));
    routes.put(
        "/partitions/release",
        call ->
            ddl(
                call,
                new DdlRequest.Release(call.database(), collection(call), partitionNames(call))));
  }

  private static List<String> partitionNames(RestCall call) {
    call.requireNode("partitionNames");
    return call.getStrings("partitionNames");
  }

  private CompletableFuture<ObjectNode> listPartitions(RestCall call) {
    return meta(call)
        .thenApply(meta -> {
          ArrayNode names = NODES.arrayNode();
          meta.partitions().forEach(partition -> names.add(partition.name()));
          return RestJson.data(names);
        });
  }

  private CompletableFuture<ObjectNode> hasPartition(RestCall call) {
    String name = call.requireString("partitionName");
    NameValidator.checkPartition(name, true);
    return meta(call)
        .thenApply(meta -> {
          ObjectNode has = NODES.objectNode();
          has.put("has", meta.partition(name) != null);
          return RestJson.data(has);
        });
  }

  private CompletableFuture<ObjectNode> partitionStats(RestCall call) {
    CollectionTarget target =
        new CollectionTarget(
            call.database(), collection(call), List.of(call.requireString("partitionName")));
    return proxy
        .countRows(call.context(), target)
        .thenApply(count -> {
          ObjectNode stats = NODES.objectNode();
          stats.put("rowCount", count.rows());
          return RestJson.data(stats);
        });
  }

  private void indexes(Map<String, RouteHandler> routes) {
    routes.put("/indexes/list", this::listIndexes);
    routes.put("/indexes/describe", this::describeIndex);
    routes.put("/indexes/create", this::createIndexes);
    routes.put(
        "/indexes/drop",
        call ->
            ddl(
                call,
                new DdlRequest.DropIndex(
                    call.database(), collection(call), call.requireString("indexName"))));
    routes.put(
        "/indexes/alter_properties",
        call ->
            ddl(
                call,
                new DdlRequest.AlterIndex(
                    call.database(),
                    collection(call),
                    call.requireString("indexName"),
                    call.requireProperties("properties"),
                    List.of())));
    routes.put(
        "/indexes/drop_properties",
        call ->
            ddl(
                call,
                new DdlRequest.AlterIndex(
                    call.database(),
                    collection(call),
                    call.requireString("indexName"),
                    Map.of(),
                    call.getStrings("propertyKeys"))));
  }

  private CompletableFuture<ObjectNode> listIndexes(RestCall call) {
    return proxy
        .describeIndexes(call.context(), call.database(), collection(call), "")
        .handle((found, failure) -> {
          if (failure != null && !RouteHandlers.hasCode(failure, ErrorCode.INDEX_NOT_FOUND)) {
            throw RouteHandlers.rethrown(failure);
          }
          ArrayNode names = NODES.arrayNode();
          if (failure == null) {
            found.indexes().forEach(status -> names.add(status.index().name()));
          }
          return RestJson.data(names);
        });
  }

  private CompletableFuture<ObjectNode> describeIndex(RestCall call) {
    String name = call.requireString("indexName");
    CompletableFuture<DataCoordService.IndexList> found =
        proxy.describeIndexes(call.context(), call.database(), collection(call), name);
    return found.thenCombine(
        meta(call),
        (list, meta) -> {
          ArrayNode out = NODES.arrayNode();
          list.indexes().forEach(status -> out.add(indexNode(status, meta)));
          return RestJson.data(out);
        });
  }

  private static ObjectNode indexNode(DataCoordService.IndexStatus status, CollectionMeta meta) {
    FieldSchema field = meta.schema().field(status.index().fieldId());
    Map<String, String> params = status.index().userParams();
    ObjectNode out = NODES.objectNode();
    out.put("indexName", status.index().name());
    out.put("fieldName", field == null ? "" : field.name());
    out.put("indexType", IndexParamKeys.indexType(params));
    out.put("metricType", params.getOrDefault(IndexParamKeys.METRIC_TYPE, ""));
    for (String property :
        List.of(PropertyKeys.MMAP, IndexParamKeys.OFFSET_CACHE, PropertyKeys.WARMUP)) {
      out.put(property, params.getOrDefault(property, ""));
    }
    out.put("totalRows", status.totalRows());
    out.put("pendingRows", status.pendingRows());
    out.put("indexedRows", status.indexedRows());
    out.put("indexState", stateName(status.state()));
    out.put("failReason", status.failReason());
    out.put("minIndexVersion", 0);
    out.put("maxIndexVersion", 0);
    ArrayNode list = out.putArray("indexParams");
    params.forEach((key, value) -> list.addObject().put("key", key).put("value", value));
    return out;
  }

  private static String stateName(int state) {
    return switch (state) {
      case 1 -> "Unissued";
      case 2 -> "InProgress";
      case 3 -> "Finished";
      case 4 -> "Failed";
      case 5 -> "Retry";
      default -> "IndexStateNone";
    };
  }

  private CompletableFuture<ObjectNode> createIndexes(RestCall call) {
    String collection = collection(call);
    call.requireNode("indexParams");
    CompletableFuture<?> done = CompletableFuture.completedFuture(true);
    for (JsonNode node : RestCall.getObjects(call.body(), "indexParams")) {
      String field = RestCall.getString(node, "fieldName", "");
      if (field.isEmpty()) {
        throw RestCall.missing("fieldName");
      }
      DdlRequest.CreateIndex request =
          CreateCollectionHandler.index(
              call,
              collection,
              field,
              RestCall.getString(node, "indexName", ""),
              CreateCollectionHandler.params(node));
      done = done.thenCompose(_ -> proxy.ddl(call.context(), request));
    }
    return done.thenApply(_ -> RestJson.empty());
  }

  private void aliases(Map<String, RouteHandler> routes) {
    routes.put("/aliases/list", this::listAliases);
    routes.put("/aliases/describe", this::describeAlias);
    routes.put(
        "/aliases/create",
        call ->
            ddl(
                call,
                new DdlRequest.CreateAlias(
                    call.database(), collection(call), call.requireString("aliasName"))));
    routes.put(
        "/aliases/alter",
        call ->
            ddl(
                call,
                new DdlRequest.AlterAlias(
                    call.database(), collection(call), call.requireString("aliasName"))));
    routes.put(
        "/aliases/drop",
        call ->
            ddl(call, new DdlRequest.DropAlias(call.database(), call.requireString("aliasName"))));
  }

  private CompletableFuture<ObjectNode> listAliases(RestCall call) {
    String collection = call.getString("collectionName", "");
    CatalogService.ListAliases request =
        new CatalogService.ListAliases(call.database(), collection.isEmpty() ? null : collection);
    return proxy
        .listAliases(call.context(), request)
        .thenApply(found -> {
          ArrayNode names = NODES.arrayNode();
          found.aliases().forEach(view -> names.add(view.alias().alias()));
          return RestJson.data(names);
        });
  }

  private CompletableFuture<ObjectNode> describeAlias(RestCall call) {
    return proxy
        .describeAlias(call.context(), call.database(), call.requireString("aliasName"))
        .thenApply(view -> {
          ObjectNode out = NODES.objectNode();
          out.put("aliasName", view.alias().alias());
          out.put("collectionName", view.collectionName());
          out.put("dbName", call.database());
          return RestJson.data(out);
        });
  }

  private void databases(Map<String, RouteHandler> routes) {
    routes.put("/databases/list", this::listDatabases);
    routes.put("/databases/describe", this::describeDatabase);
    routes.put(
        "/databases/create",
        call ->
            ddl(
                call,
                new DdlRequest.CreateDatabase(
                    call.requireString("dbName"),
                    RestCall.getProperties(call.body(), "properties"))));
    RouteHandler alter =
        call ->
            ddl(
                call,
                new DdlRequest.AlterDatabase(
                    call.requireString("dbName"), call.requireProperties("properties"), List.of()));
    routes.put("/databases/alter", alter);
    routes.put("/databases/alter_properties", alter);
    routes.put(
        "/databases/drop_properties",
        call ->
            ddl(
                call,
                new DdlRequest.AlterDatabase(
                    call.requireString("dbName"), Map.of(), call.getStrings("propertyKeys"))));
    routes.put(
        "/databases/drop",
        call -> ddl(call, new DdlRequest.DropDatabase(call.requireString("dbName"))));
  }

  private CompletableFuture<ObjectNode> listDatabases(RestCall call) {
    return proxy
        .listDatabases(call.context())
        .thenApply(found -> {
          ArrayNode names = NODES.arrayNode();
          found.databases().forEach(database -> names.add(database.name()));
          return RestJson.data(names);
        });
  }

  private CompletableFuture<ObjectNode> describeDatabase(RestCall call) {
    String name = call.requireString("dbName");
    return proxy
        .describeDatabase(call.context(), name)
        .thenApply(database -> RestJson.data(databaseNode(database)));
  }

  private static ObjectNode databaseNode(DatabaseMeta database) {
    ObjectNode out = NODES.objectNode();
    out.put("dbName", database.name());
    out.put("dbID", database.id().value());
    ArrayNode properties = out.putArray("properties");
    database
        .properties()
        .forEach((key, value) -> properties.addObject().put("key", key).put("value", value));
    return out;
  }
}
