package io.elanus.frontend.rest.route;

import static io.elanus.frontend.rest.convert.RestJson.NODES;
import static io.elanus.frontend.rest.route.RouteHandlers.findCollection;

import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.frontend.rest.convert.JsonMembers;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestIndexParams;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.CollectionMeta;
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
final class IndexRoutes {
  private final ProxyApi proxy;

  IndexRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/indexes/list", Operation.DESCRIBE_INDEX)
            .summary("Lists the indexes of a collection")
            .required("collectionName")
            .handler(this::listIndexes),
        RestRoute.post("/indexes/describe", Operation.DESCRIBE_INDEX)
            .summary("Returns the parameters and build progress of an index")
            .required("collectionName", "indexName")
            .handler(this::describeIndex),
        RestRoute.post("/indexes/create", Operation.CREATE_INDEX)
            .summary("Creates indexes")
            .required("collectionName", "indexParams")
            .handler(this::createIndexes),
        RestRoute.post("/indexes/drop", Operation.DROP_INDEX)
            .summary("Drops an index")
            .required("collectionName", "indexName")
            .ddl(proxy, IndexRoutes::drop),
        RestRoute.post("/indexes/alter_properties", Operation.ALTER_INDEX)
            .summary("Sets index properties")
            .required("collectionName", "indexName", "properties")
            .ddl(proxy, IndexRoutes::alterProperties),
        RestRoute.post("/indexes/drop_properties", Operation.ALTER_INDEX)
            .summary("Removes index properties")
            .required("collectionName", "indexName")
            .optional("propertyKeys")
            .ddl(proxy, IndexRoutes::dropProperties));
  }

  private static DdlRequest drop(RestCall call) {
    return new DdlRequest.DropIndex(
        call.database(), call.collectionName(), call.requireString("indexName"));
  }

  private static DdlRequest alterProperties(RestCall call) {
    return new DdlRequest.AlterIndex(
        call.database(),
        call.collectionName(),
        call.requireString("indexName"),
        call.requireProperties("properties"),
        /* deleteKeys= */ List.of());
  }

  private static DdlRequest dropProperties(RestCall call) {
    return new DdlRequest.AlterIndex(
        call.database(),
        call.collectionName(),
        call.requireString("indexName"),
        /* set= */ Map.of(),
        call.getStrings("propertyKeys"));
  }

  private CompletableFuture<ObjectNode> listIndexes(RestCall call) {
    return proxy
        .listIndexes(call.context(), call.database(), call.collectionName())
        .thenApply(found -> RestJson.names(found.indexes(), status -> status.index().name()));
  }

  private CompletableFuture<ObjectNode> describeIndex(RestCall call) {
    String name = call.requireString("indexName");
    CompletableFuture<DataCoordService.IndexList> found =
        proxy.describeIndexes(call.context(), call.database(), call.collectionName(), name);
    return found.thenCombine(
        findCollection(proxy, call),
        (list, meta) -> {
          ArrayNode out = NODES.arrayNode();
          list.indexes().forEach(status -> out.add(indexNode(status, meta)));
          return RestJson.data(out);
        });
  }

  private static ObjectNode indexNode(DataCoordService.IndexStatus status, CollectionMeta meta) {
    FieldSchema field = meta.schema().field(status.index().fieldId());
    Map<String, String> params = status.index().describedParams();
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
    RestJson.putPairs(out, "indexParams", params);
    return out;
  }

  /// Returns the name of a value of Milvus's `IndexState` enum.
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

  /// Creates the indexes one after another. If one fails, the earlier ones remain.
  private CompletableFuture<ObjectNode> createIndexes(RestCall call) {
    String collection = call.collectionName();
    call.requireNode("indexParams");
    CompletableFuture<?> done = CompletableFuture.completedFuture(true);
    for (JsonNode node : JsonMembers.getObjects(call.body(), "indexParams")) {
      String field = JsonMembers.requireString(node, "fieldName");
      DdlRequest.CreateIndex request = RestIndexParams.read(call, collection, field, node);
      done = done.thenCompose(_ -> proxy.ddl(call.context(), request));
    }
    return done.thenApply(_ -> RestJson.empty());
  }
}
