package io.elanus.frontend.rest.route;

import static io.elanus.frontend.rest.convert.RestJson.NODES;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.StructSchema;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.frontend.rest.convert.RestSchemas;
import io.elanus.role.proxy.api.CollectionTarget;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.QueryCoordService;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// The `/collections` routes, except for the schema changes in `SchemaRoutes`.
///
/// Thread-safe.
public final class CollectionRoutes {
  private final ProxyApi proxy;

  public CollectionRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  public void register(Map<String, RouteHandler> routes) {
    routes.put("/collections/list", this::list);
    routes.put("/collections/has", this::has);
    routes.put(
        "/collections/describe", RouteHandlers.withCollectionNotFoundMessage(this::describe));
    routes.put("/collections/get_stats", this::stats);
    routes.put("/collections/get_load_state", this::loadState);
    routes.put("/collections/create", new CreateCollectionHandler(proxy)::create);
    routes.put("/collections/drop", call -> ddl(call, drop(call)));
    routes.put("/collections/truncate", call -> ddl(call, truncate(call)));
    routes.put("/collections/load", call -> ddl(call, load(call)));
    routes.put("/collections/refresh_load", call -> ddl(call, load(call)));
    routes.put("/collections/release", call -> ddl(call, release(call)));
    routes.put("/collections/rename", call -> ddl(call, rename(call)));
    routes.put("/collections/alter_properties", call -> ddl(call, alter(call)));
    routes.put("/collections/drop_properties", call -> ddl(call, dropProperties(call)));
    routes.put("/collections/add_function", call -> ddl(call, addFunction(call)));
    routes.put("/collections/add_function_field", call -> ddl(call, addFunctionField(call)));
    routes.put("/collections/drop_function_field", call -> ddl(call, dropFunctionField(call)));
    routes.put("/collections/alter_function", call -> ddl(call, alterFunction(call)));
    routes.put("/collections/drop_function", call -> ddl(call, dropFunction(call)));
    routes.put("/collections/fields/alter_properties", call -> ddl(call, alterField(call)));
    routes.put("/collections/fields/add", call -> ddl(call, addField(call)));
    routes.put("/collections/struct_fields/add", call -> ddl(call, addStruct(call)));
    routes.put("/collections/fields/drop", call -> ddl(call, dropField(call)));
    routes.put("/collections/flush", this::flush);
    routes.put("/collections/compact", this::compact);
    routes.put("/collections/get_compaction_state", this::compactionState);
  }

  private CompletableFuture<ObjectNode> ddl(RestCall call, DdlRequest request) {
    return proxy.ddl(call.context(), request).thenApply(_ -> RestJson.empty());
  }

  private static String name(RestCall call) {
    return call.requireString("collectionName");
  }

  private static DdlRequest drop(RestCall call) {
    return new DdlRequest.DropCollection(call.database(), name(call));
  }

  private static DdlRequest truncate(RestCall call) {
    return new DdlRequest.TruncateCollection(call.database(), name(call));
  }

  private static DdlRequest load(RestCall call) {
    return new DdlRequest.Load(call.database(), name(call), List.of(), 0, List.of());
  }

  private static DdlRequest release(RestCall call) {
    return new DdlRequest.Release(call.database(), name(call), List.of());
  }

  private static DdlRequest rename(RestCall call) {
    return new DdlRequest.RenameCollection(
        call.database(),
        name(call),
        call.getString("newDbName", call.database()),
        call.requireString("newCollectionName"));
  }

  private static DdlRequest alter(RestCall call) {
    return new DdlRequest.AlterCollection(
        call.database(), name(call), call.requireProperties("properties"), List.of());
  }

  private static DdlRequest dropProperties(RestCall call) {
    call.requireNode("propertyKeys");
    return new DdlRequest.AlterCollection(
        call.database(), name(call), Map.of(), call.getStrings("propertyKeys"));
  }

  private static DdlRequest alterField(RestCall call) {
    return new DdlRequest.AlterField(
        call.database(),
        name(call),
        call.requireString("fieldName"),
        call.requireProperties("fieldParams"),
        List.of());
  }

  private static DdlRequest addField(RestCall call) {
    JsonNode field = call.requireNode("schema");
    if (RestSchemas.isStruct(field)) {
      throw DbException.invalid(
          "StructArray field must be added through /v2/vectordb/collections/struct_fields/add");
    }
    return new DdlRequest.AddField(
        call.database(), name(call), RestSchemas.readField(field, false));
  }

  private static DdlRequest addStruct(RestCall call) {
    String collection = name(call);
    JsonNode schema = call.requireNode("schema");
    if (!RestSchemas.isStruct(schema)) {
      throw DbException.invalid(
          "schema should be an ArrayOfStruct; use /v2/vectordb/collections/fields/add"
              + " for other types");
    }
    StructSchema struct = RestSchemas.readStruct(schema);
    return new DdlRequest.AddStruct(
        call.database(), collection, struct, RestSchemas.readStructFields(struct, schema));
  }

  private static DdlRequest dropField(RestCall call) {
    String collection = name(call);
    String field = call.getString("fieldName", "");
    long id = call.getLong("fieldId", 0);
    if (field.isEmpty() == (id == 0)) {
      throw DbException.invalid("exactly one of fieldName or fieldId is required");
    }
    return id == 0
        ? new DdlRequest.DropField(call.database(), collection, field, null)
        : new DdlRequest.DropField(call.database(), collection, null, new FieldId(id));
  }

  private static DdlRequest addFunction(RestCall call) {
    return new DdlRequest.AddFunction(call.database(), name(call), function(call));
  }

  private static DdlRequest addFunctionField(RestCall call) {
    String collection = name(call);
    FieldSchema field = RestSchemas.readField(call.requireNode("outputField"), false);
    ObjectNode indexParams = RestCall.getObject(call.body(), "indexParams");
    ObjectNode index = indexParams == null ? NODES.objectNode() : indexParams;
    String indexed = RestCall.getString(index, "fieldName", field.name());
    if (!indexed.equals(field.name())) {
      throw DbException.invalid("indexParams.fieldName", field.name(), indexed);
    }
    return new DdlRequest.AddFunctionField(
        field,
        function(call),
        CreateCollectionHandler.index(
            call,
            collection,
            field.name().strip(),
            RestCall.getString(index, "indexName", ""),
            CreateCollectionHandler.params(index)));
  }

  private static DdlRequest dropFunctionField(RestCall call) {
    return new DdlRequest.DropFunctionFields(
        call.database(), name(call), call.requireString("functionName"));
  }

  private static DdlRequest alterFunction(RestCall call) {
    String collection = name(call);
    String expectedName = functionName(call);
    FunctionSchema function = function(call);
    if (!function.name().equals(expectedName)) {
      throw DbException.invalid("invalid function config, name not match");
    }
    return new DdlRequest.AlterFunction(call.database(), collection, function);
  }

  private static DdlRequest dropFunction(RestCall call) {
    return new DdlRequest.DropFunction(call.database(), name(call), functionName(call));
  }

  private static FunctionSchema function(RestCall call) {
    call.requireNode("function");
    return RestSchemas.readFunction(
        Objects.requireNonNull(RestCall.getObject(call.body(), "function")));
  }

  /// Milvus documents this member as `FunctionName`, so both spellings are accepted.
  private static String functionName(RestCall call) {
    String name = call.getString("FunctionName", "");
    return name.isEmpty() ? call.requireString("functionName") : name;
  }

  private CompletableFuture<ObjectNode> list(RestCall call) {
    return proxy
        .listCollections(call.context(), call.database())
        .thenApply(found -> {
          ArrayNode names = NODES.arrayNode();
          found.collections().forEach(view -> names.add(view.meta().name()));
          return RestJson.data(names);
        });
  }

  private CompletableFuture<ObjectNode> has(RestCall call) {
    return proxy
        .hasCollection(call.context(), call.database(), name(call))
        .thenApply(has -> RestJson.data(NODES.objectNode().put("has", has)));
  }

  private CompletableFuture<ObjectNode> stats(RestCall call) {
    CollectionTarget target = new CollectionTarget(call.database(), name(call), List.of());
    return proxy
        .countRows(call.context(), target)
        .thenApply(count -> {
          ObjectNode stats = NODES.objectNode();
          stats.put("rowCount", count.rows());
          return RestJson.data(stats);
        });
  }

  private CompletableFuture<ObjectNode> loadState(RestCall call) {
    CollectionTarget target =
        new CollectionTarget(call.database(), name(call), call.getStrings("partitionNames"));
    return proxy
        .loadStatus(call.context(), target)
        .thenApply(status -> {
          ObjectNode state = NODES.objectNode();
          state.put("loadState", stateName(status.state()));
          if (status.state() != QueryCoordService.LoadState.NOT_LOADED) {
            state.put("loadProgress", status.progress());
          }
          ObjectNode members = RestJson.data(state);
          members.put("message", "");
          return members;
        });
  }

  private static String stateName(QueryCoordService.LoadState state) {
    return switch (state) {
      case NOT_LOADED -> "LoadStateNotLoad";
      case LOADING -> "LoadStateLoading";
      case LOADED -> "LoadStateLoaded";
    };
  }

  private CompletableFuture<ObjectNode> flush(RestCall call) {
    return proxy
        .flushAndWait(call.context(), call.database(), name(call))
        .thenApply(_ -> RestJson.empty());
  }

  private CompletableFuture<ObjectNode> compact(RestCall call) {
    return proxy
        .compact(
            call.context(), call.database(), name(call), call.getBoolean("isClustering", false))
        .thenApply(started -> {
          ObjectNode id = NODES.objectNode();
          id.put("compactionID", started.compactionId());
          return RestJson.data(id);
        });
  }

  private CompletableFuture<ObjectNode> compactionState(RestCall call) {
    long id = call.getLong("jobID", call.getLong("jobId", 0));
    return proxy
        .compactionStatus(call.context(), id)
        .thenApply(status -> {
          ObjectNode state = NODES.objectNode();
          state.put("compactionID", id);
          state.put("state", status.completed() ? "Completed" : "Executing");
          state.put("executingPlanNumber", status.executing());
          state.put("timeoutPlanNumber", 0);
          state.put("completedPlanNumber", status.done());
          if (status.failed() > 0) {
            state.put("failedPlanNumber", status.failed());
            state.put("reason", status.failReason());
          }
          return RestJson.data(state);
        });
  }

  private CompletableFuture<ObjectNode> describe(RestCall call) {
    CatalogService.FindCollection find =
        CatalogService.FindCollection.byName(call.database(), name(call));
    return proxy
        .describeCollection(call.context(), find)
        .thenCompose(view -> {
          CollectionMeta meta = view.meta();
          CollectionTarget target =
              new CollectionTarget(meta.owner().databaseName(), meta.name(), List.of());
          CompletableFuture<QueryCoordService.LoadStatus> load =
              proxy.loadStatus(call.context(), target);
          CompletableFuture<DataCoordService.IndexList> indexes =
              proxy
                  .describeIndexes(call.context(), meta.owner().databaseName(), meta.name(), "")
                  .exceptionally(CollectionRoutes::noneIfMissing);
          return load.thenCombine(
              indexes, (state, list) -> RestJson.data(toJson(view, state, list)));
        });
  }

  /// An absent index is an answer here, not an error.
  private static DataCoordService.IndexList noneIfMissing(Throwable failure) {
    if (RouteHandlers.hasCode(failure, ErrorCode.INDEX_NOT_FOUND)) {
      return new DataCoordService.IndexList(List.of());
    }
    throw RouteHandlers.rethrown(failure);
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
    out.put("load", stateName(load.state()));
    out.put("shardsNum", meta.shards());
    out.put("partitionsNum", meta.partitions().size());
    out.put("consistencyLevel", meta.options().consistency().wireName());
    out.put("enableDynamicField", schema.dynamicFieldEnabled());
    ArrayNode properties = out.putArray("properties");
    meta.options()
        .properties()
        .forEach((key, value) -> properties.addObject().put("key", key).put("value", value));
    return out;
  }
}
