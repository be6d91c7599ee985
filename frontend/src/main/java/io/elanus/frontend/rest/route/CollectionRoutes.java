package io.elanus.frontend.rest.route;

import static io.elanus.frontend.rest.convert.RestJson.NODES;
import static io.elanus.frontend.rest.route.RouteHandlers.withCollectionNotFoundMessage;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.frontend.rest.convert.RestSchemas;
import io.elanus.role.proxy.api.CollectionTarget;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.QueryCoordService;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// The `/collections` routes that create, alter, describe and drop collections. The others are in
/// [SchemaRoutes], [LoadRoutes] and [SegmentRoutes].
///
/// Thread-safe.
final class CollectionRoutes {
  private final ProxyApi proxy;

  CollectionRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/collections/list", Operation.SHOW_COLLECTIONS)
            .summary("Lists the collections of a database")
            .handler(this::list),
        RestRoute.post("/collections/has", Operation.HAS_COLLECTION)
            .summary("Checks whether a collection exists")
            .required("collectionName")
            .handler(this::has),
        RestRoute.post("/collections/describe", Operation.DESCRIBE_COLLECTION)
            .summary("Returns the schema, indexes, load state and properties")
            .required("collectionName")
            .handler(withCollectionNotFoundMessage(this::describe)),
        RestRoute.post("/collections/get_stats", Operation.GET_COLLECTION_STATISTICS)
            .summary("Returns the number of rows, including deleted ones until compaction")
            .required("collectionName")
            .actsOnRows()
            .handler(this::stats),
        RestRoute.post("/collections/create", Operation.CREATE_COLLECTION)
            .summary("Creates a collection and, given indexes, loads it")
            .required("collectionName")
            .optional(
                "dimension",
                "idType",
                "autoID",
                "metricType",
                "primaryFieldName",
                "vectorFieldName",
                "vectorFieldType",
                "description",
                "schema",
                "indexParams",
                "params",
                "properties",
                "consistencyLevel")
            .handler(new CreateCollectionHandler(proxy)),
        RestRoute.post("/collections/drop", Operation.DROP_COLLECTION)
            .summary("Drops a collection")
            .required("collectionName")
            .actsOnRows()
            .ddl(proxy, CollectionRoutes::drop),
        RestRoute.post("/collections/truncate", Operation.TRUNCATE_COLLECTION)
            .summary("Deletes all rows of a collection")
            .required("collectionName")
            .actsOnRows()
            .ddl(proxy, CollectionRoutes::truncate),
        RestRoute.post("/collections/rename", Operation.RENAME_COLLECTION)
            .summary("Renames or moves a collection")
            .required("collectionName", "newCollectionName")
            .optional("newDbName")
            .ddl(proxy, CollectionRoutes::rename),
        RestRoute.post("/collections/replace", Operation.DROP_COLLECTION)
            .summary("Drops a collection, and gives its name, aliases and grants to another one")
            .required("collectionName", "successorName")
            .actsOnRows()
            .ddl(proxy, CollectionRoutes::replace),
        RestRoute.post("/collections/alter_properties", Operation.ALTER_COLLECTION)
            .summary("Sets collection properties")
            .required("collectionName", "properties")
            .ddl(proxy, CollectionRoutes::alter),
        RestRoute.post("/collections/drop_properties", Operation.ALTER_COLLECTION)
            .summary("Removes collection properties")
            .required("collectionName", "propertyKeys")
            .ddl(proxy, CollectionRoutes::dropProperties));
  }

  private static DdlRequest drop(RestCall call) {
    return new DdlRequest.DropCollection(call.database(), call.collectionName());
  }

  private static DdlRequest truncate(RestCall call) {
    return new DdlRequest.TruncateCollection(call.database(), call.collectionName());
  }

  private static DdlRequest replace(RestCall call) {
    return new DdlRequest.ReplaceCollection(
        call.database(), call.collectionName(), call.requireString("successorName"));
  }

  private static DdlRequest rename(RestCall call) {
    return new DdlRequest.RenameCollection(
        call.database(),
        call.collectionName(),
        call.getString("newDbName", call.database()),
        call.requireString("newCollectionName"));
  }

  private static DdlRequest alter(RestCall call) {
    return new DdlRequest.AlterCollection(
        call.database(),
        call.collectionName(),
        call.requireProperties("properties"),
        /* deleteKeys= */ List.of());
  }

  private static DdlRequest dropProperties(RestCall call) {
    call.requireNode("propertyKeys");
    return new DdlRequest.AlterCollection(
        call.database(),
        call.collectionName(),
        /* set= */ Map.of(),
        call.getStrings("propertyKeys"));
  }

  private CompletableFuture<ObjectNode> list(RestCall call) {
    return proxy
        .listCollections(call.context(), call.database())
        .thenApply(found -> RestJson.names(found.collections(), view -> view.meta().name()));
  }

  private CompletableFuture<ObjectNode> has(RestCall call) {
    return proxy
        .hasCollection(call.context(), call.database(), call.collectionName())
        .thenApply(has -> RestJson.data(NODES.objectNode().put("has", has)));
  }

  private CompletableFuture<ObjectNode> stats(RestCall call) {
    CollectionTarget target = CollectionTarget.of(call.database(), call.collectionName());
    return proxy
        .countRows(call.context(), target)
        .thenApply(count -> RestJson.data("rowCount", count.rows()));
  }

  private CompletableFuture<ObjectNode> describe(RestCall call) {
    CatalogService.FindCollection find =
        CatalogService.FindCollection.byName(call.database(), call.collectionName());
    return proxy
        .describeCollection(call.context(), find)
        .thenCompose(view -> {
          CollectionMeta meta = view.meta();
          CompletableFuture<QueryCoordService.LoadStatus> load =
              proxy.loadStatus(call.context(), CollectionTarget.of(meta));
          CompletableFuture<DataCoordService.IndexList> indexes =
              proxy.listIndexes(call.context(), meta.owner().databaseName(), meta.name());
          return load.thenCombine(
              indexes, (state, list) -> RestJson.data(toJson(view, state, list)));
        });
  }

  private static ObjectNode toJson(
      CatalogService.CollectionView view,
      QueryCoordService.LoadStatus load,
      DataCoordService.IndexList indexes) {
    CollectionMeta meta = view.meta();
    CollectionSchema schema = meta.schema();
    ObjectNode out = NODES.objectNode();
    out.put("collectionName", meta.name());
    out.put("collectionID", meta.id().value());
    out.put("description", schema.description());
    out.put("autoId", schema.primaryKey().isAutoId());
    ArrayNode fields = out.putArray("fields");
    for (FieldSchema field : schema.fields()) {
      if (!field.isDynamic() && schema.structOf(field) == null) {
        fields.add(RestSchemas.toJson(field, meta.zone()));
      }
    }
    ArrayNode structs = out.putArray("structFields");
    schema
        .structs()
        .forEach(struct -> structs.add(RestSchemas.toJson(struct, schema, meta.zone())));
    ArrayNode functions = out.putArray("functions");
    schema.functions().forEach(function -> functions.add(RestSchemas.toJson(function)));
    ArrayNode aliases = out.putArray("aliases");
    view.aliases().forEach(aliases::add);
    ArrayNode indexNodes = out.putArray("indexes");
    for (DataCoordService.IndexStatus status : indexes.indexes()) {
      ObjectNode index = indexNodes.addObject();
      index.put("indexName", status.index().name());
      FieldSchema field = schema.field(status.index().fieldId());
      index.put("fieldName", field == null ? "" : field.name());
      index.put(
          "metricType", status.index().userParams().getOrDefault(IndexParamKeys.METRIC_TYPE, ""));
    }
    out.put("load", LoadRoutes.stateName(load.state()));
    if (load.state() == QueryCoordService.LoadState.LOADED
        && !Set.copyOf(load.loadedPartitions())
            .containsAll(meta.partitions().stream().map(PartitionMeta::id).toList())) {
      out.put("partlyLoaded", true);
    }
    if (load.closed()) {
      out.put("closed", true);
    }
    out.put("shardsNum", meta.shards());
    out.put("partitionsNum", meta.partitions().size());
    out.put("consistencyLevel", meta.options().consistency().wireName());
    out.put("enableDynamicField", schema.dynamicFieldEnabled());
    RestJson.putPairs(out, "properties", meta.describedProperties());
    return out;
  }
}
