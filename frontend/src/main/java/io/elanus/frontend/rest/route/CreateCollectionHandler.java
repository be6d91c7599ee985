package io.elanus.frontend.rest.route;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.frontend.rest.convert.JsonMembers;
import io.elanus.frontend.rest.convert.QuickSetup;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestIndexParams;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.frontend.rest.convert.RestReadOptions;
import io.elanus.frontend.rest.convert.RestSchemas;
import io.elanus.role.proxy.api.DdlDescriptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.validation.UnknownOptions;
import io.elanus.role.proxy.validation.UnsupportedOptionValidator;
import io.elanus.wire.access.Caller;
import io.elanus.wire.meta.OptionKeys;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// Handles `/collections/create`. Creates the collection from a schema or by [QuickSetup]; if there
/// are indexes, creates them and loads the collection. As in Milvus, each step requires its own
/// privilege, and the steps are not atomic: the collection remains if an index fails.
///
/// Thread-safe.
final class CreateCollectionHandler implements RouteHandler {
  /// Members of `params` that become collection properties of the same name.
  private static final List<String> PASS_THROUGH_PROPERTIES =
      List.of(
          PropertyKeys.MMAP,
          PropertyKeys.WARMUP_SCALAR_FIELD,
          PropertyKeys.WARMUP_SCALAR_INDEX,
          PropertyKeys.WARMUP_VECTOR_FIELD,
          PropertyKeys.WARMUP_VECTOR_INDEX,
          PropertyKeys.HISTORY_SECONDS,
          PropertyKeys.SEARCH_RECALL,
          PropertyKeys.FUZZINESS,
          PropertyKeys.PREFIX,
          WritePolicy.ON_CONFLICT,
          WritePolicy.VERSION_FIELD,
          WritePolicy.VERSION_RULE,
          WritePolicy.REQUEST_IDS);

  private final ProxyApi proxy;

  CreateCollectionHandler(ProxyApi proxy) {
    this.proxy = proxy;
  }

  @Override
  public CompletableFuture<ObjectNode> handle(RestCall call) {
    String name = call.collectionName();
    ObjectNode schemaJson = JsonMembers.getObjectOrEmpty(call.body(), "schema");
    CollectionSchema schema;
    List<DdlRequest.CreateIndex> indexes;
    if (schemaJson.isEmpty()
        || (call.body().has("dimension")
            && JsonMembers.getObjects(schemaJson, "fields").isEmpty())) {
      if (!JsonMembers.getObjects(call.body(), "indexParams").isEmpty()) {
        throw DbException.invalid(
            "indexParams requires a schema with fields; without one, set metricType instead");
      }
      QuickSetup quick = QuickSetup.of(call, name);
      schema = quick.schema();
      // The last field is the vector field. The empty index name selects the default.
      indexes =
          List.of(
              RestIndexParams.toDdl(
                  call, name, schema.fields().getLast().name(), "", quick.index()));
    } else {
      schema = RestSchemas.readSchema(name, call.getString("description", ""), schemaJson);
      indexes = indexesOf(call, name, schema);
    }
    CompletableFuture<CatalogService.DdlResponse> done =
        proxy.ddl(call.context(), createRequest(call, schema));
    for (DdlRequest.CreateIndex index : indexes) {
      done = done.thenCompose(_ -> runStep(call, index));
    }
    if (!indexes.isEmpty()) {
      DdlRequest load =
          new DdlRequest.Load(
              call.database(), name, /* partitions= */ List.of(), /* replicas= */ 0, List.of());
      done = done.thenCompose(_ -> runStep(call, load));
    }
    return done.thenApply(_ -> RestJson.empty());
  }

  /// The proxy authorizes the operation of the caller, which is otherwise that of the route.
  private CompletableFuture<CatalogService.DdlResponse> runStep(RestCall call, DdlRequest step) {
    Caller caller = call.context().caller().performing(DdlDescriptor.of(step).operation());
    return proxy.ddl(call.context().withCaller(caller), step);
  }

  private static DdlRequest createRequest(RestCall call, CollectionSchema schema) {
    ObjectNode params = JsonMembers.getObjectOrEmpty(call.body(), "params");
    Map<String, String> properties =
        new TreeMap<>(JsonMembers.getProperties(call.body(), "properties"));
    Map<String, String> options = JsonMembers.getProperties(call.body(), "params");
    UnsupportedOptionValidator.check(options);
    for (String key : options.keySet()) {
      if (OptionKeys.isOwnKey(key) && !PASS_THROUGH_PROPERTIES.contains(key)) {
        throw new UnknownOptions.Unknown(OptionKeys.Place.COLLECTION, key, "").rejection();
      }
      if (OptionKeys.isLayoutKey(key) && !List.of("shardsNum", "partitionsNum").contains(key)) {
        throw DbException.invalid("a member of params", "shardsNum or partitionsNum", key);
      }
    }
    int shards = intParam(params, "shardsNum", 1);
    // 0 leaves the number of partitions to the proxy.
    int partitions = intParam(params, "partitionsNum", 0);
    copyIfSet(params, "ttlSeconds", properties, PropertyKeys.TTL_SECONDS);
    copyIfSet(params, "ttlField", properties, PropertyKeys.TTL_FIELD);
    copyIfSet(params, "partitionKeyIsolation", properties, PropertyKeys.PARTITION_KEY_ISOLATION);
    for (String key : PASS_THROUGH_PROPERTIES) {
      copyIfSet(params, key, properties, key);
    }
    return new DdlRequest.CreateCollection(
        call.database(),
        schema,
        shards,
        partitions,
        new DdlRequest.CreateCollection.Options(consistency(call, params), properties));
  }

  /// Returns the consistency level, which may be given at the top level or in `params`.
  private static ConsistencyLevel consistency(RestCall call, ObjectNode params) {
    String topLevel = call.getString("consistencyLevel", "");
    String nested = JsonMembers.getString(params, "consistencyLevel", "");
    if (!topLevel.isEmpty() && !nested.isEmpty() && !topLevel.equals(nested)) {
      throw DbException.invalid(
          "top-level consistencyLevel conflicts with params.consistencyLevel",
          "same consistencyLevel",
          nested);
    }
    String level = topLevel.isEmpty() ? nested : topLevel;
    return level.isEmpty()
        ? ConsistencyLevel.BOUNDED
        : RestReadOptions.parseConsistencyLevel(level);
  }

  private static int intParam(JsonNode params, String key, int defaultValue) {
    String text = JsonMembers.getString(params, key, "");
    try {
      return text.isEmpty() ? defaultValue : Integer.parseInt(text);
    } catch (NumberFormatException e) {
      throw DbException.invalid(key, "an integer", text).causedBy(e);
    }
  }

  private static void copyIfSet(
      JsonNode params, String from, Map<String, String> properties, String to) {
    RestReadOptions.putIfSet(properties, to, JsonMembers.getString(params, from, ""));
  }

  private static List<DdlRequest.CreateIndex> indexesOf(
      RestCall call, String collection, CollectionSchema schema) {
    List<DdlRequest.CreateIndex> indexes = new ArrayList<>();
    for (JsonNode node : JsonMembers.getObjects(call.body(), "indexParams")) {
      String field = JsonMembers.getString(node, "fieldName", "");
      if (schema.field(field) == null) {
        throw JsonMembers.error(
            ErrorCode.MISSING_REQUIRED_PARAMETERS, "`" + field + "` hasn't defined in schema");
      }
      indexes.add(RestIndexParams.read(call, collection, field, node));
    }
    return indexes;
  }
}
