package io.elanus.frontend.rest.route;

import static io.elanus.frontend.rest.convert.RestJson.NODES;
import static io.elanus.frontend.rest.route.RouteHandlers.findCollection;
import static io.elanus.frontend.rest.route.RouteHandlers.findSchema;
import static io.elanus.frontend.rest.route.RouteHandlers.withCollectionNotFoundMessage;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.common.ingest.JsonRows;
import io.elanus.frontend.rest.convert.JsonChunks;
import io.elanus.frontend.rest.convert.JsonMembers;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.frontend.rest.convert.RestPrimaryKeys;
import io.elanus.frontend.rest.convert.RestReadOptions;
import io.elanus.frontend.rest.convert.RestRowWriter;
import io.elanus.role.proxy.api.ArrayOp;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.api.WriteResponse;
import io.elanus.wire.access.Operation;
import io.elanus.wire.service.CallContext;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// The `/entities` routes that insert, upsert, update and delete rows.
///
/// Thread-safe.
final class EntityRoutes {
  /// The estimated heap size of one field of one row, excluding its value.
  private static final long CELL_BYTES = 20;

  private final ProxyApi proxy;

  EntityRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/entities/insert", Operation.INSERT)
            .summary("Inserts rows")
            .required("collectionName", "data")
            .optional("partitionName")
            .handler(withCollectionNotFoundMessage(this::insert)),
        RestRoute.post("/entities/upsert", Operation.UPSERT)
            .summary("Inserts rows or replaces them by primary key")
            .required("collectionName", "data")
            .optional("partitionName", "partialUpdate", "fieldOps")
            .handler(withCollectionNotFoundMessage(this::upsert)),
        RestRoute.post("/entities/update", Operation.UPSERT)
            .summary("Changes fields of the rows that match a filter")
            .required("collectionName", "filter", "data")
            .optional("partitionName", "exprParams", "timezone")
            .handler(withCollectionNotFoundMessage(this::update)),
        RestRoute.post("/entities/delete", Operation.DELETE)
            .summary("Deletes the rows that match a filter")
            .required("collectionName", "filter")
            .optional("partitionName", "exprParams", "timezone")
            .handler(withCollectionNotFoundMessage(this::delete)));
  }

  private CompletableFuture<ObjectNode> insert(RestCall call) {
    String collection = call.collectionName();
    JsonNode rows = call.requireNode("data");
    boolean int64AsNumber = call.int64AsNumber(); // Avoids retaining the parsed rows.
    return findCollection(proxy, call)
        .thenCompose(meta -> {
          boolean acceptsKeys = PropertyKeys.allowsInsertAutoId(meta.options().properties());
          // This is still an insert: the UPSERT mode only lets rows contain an auto-id key.
          JsonRows.Mode mode = acceptsKeys ? JsonRows.Mode.UPSERT : JsonRows.Mode.INSERT;
          JsonRows parsed = readRows(call.context(), meta.schema(), rows, mode);
          return proxy.insert(
              call.context(),
              new WriteRequest.Insert(
                  call.database(),
                  collection,
                  call.getString("partitionName", ""),
                  parsed.columns(),
                  parsed.rows(),
                  /* schemaTimestamp= */ 0));
        })
        .thenApply(response ->
            writeResponse(
                int64AsNumber, response, "insertCount", response.inserted(), "insertIds"));
  }

  private CompletableFuture<ObjectNode> upsert(RestCall call) {
    String collection = call.collectionName();
    JsonNode rows = call.requireNode("data");
    boolean int64AsNumber = call.int64AsNumber();
    Map<String, ArrayOp> ops =
        ArrayOp.byField(
            JsonMembers.getObjects(call.body(), "fieldOps").stream()
                .map(op ->
                    Map.entry(
                        JsonMembers.getString(op, "fieldName", ""),
                        JsonMembers.getString(op, "op", "REPLACE")))
                .toList());
    boolean partial = call.getBoolean("partialUpdate", false) || !ops.isEmpty();
    return findSchema(proxy, call)
        .thenCompose(schema -> {
          JsonRows.Mode mode = partial ? JsonRows.Mode.PARTIAL : JsonRows.Mode.UPSERT;
          JsonRows parsed = readRows(call.context(), schema, rows, mode);
          return proxy.upsert(
              call.context(),
              new WriteRequest.Upsert(
                  call.database(),
                  collection,
                  call.getString("partitionName", ""),
                  parsed.columns(),
                  parsed.rows(),
                  new WriteRequest.Upsert.Options(/* schemaTimestamp= */ 0, partial, ops)));
        })
        .thenApply(response ->
            writeResponse(
                int64AsNumber, response, "upsertCount", response.upserted(), "upsertIds"));
  }

  private CompletableFuture<ObjectNode> update(RestCall call) {
    String collection = call.collectionName();
    String filter = call.requireString("filter");
    JsonNode values = call.requireNode("data");
    if (values.isArray() && values.size() != 1) {
      throw DbException.invalid(
          "data must be one object, with the new values of all matching rows");
    }
    return findSchema(proxy, call)
        .thenCompose(schema ->
            proxy.update(
                call.context(),
                new WriteRequest.Update(
                    call.database(),
                    collection,
                    call.getString("partitionName", ""),
                    filter,
                    RestReadOptions.templates(call.body()),
                    RestReadOptions.filterParams(call.body()),
                    readRows(call.context(), schema, values, JsonRows.Mode.PARTIAL).columns())))
        .thenApply(response ->
            RestJson.withCost(NODES.objectNode().put("updateCount", response.upserted())));
  }

  private static ObjectNode writeResponse(
      boolean int64AsNumber, WriteResponse response, String countKey, long count, String idsKey) {
    ObjectNode data = NODES.objectNode();
    data.put(countKey, count);
    data.set(
        idsKey,
        JsonChunks.lazyArray(
            response.keys().size(), i -> RestRowWriter.key(response.keys(), i, int64AsNumber)));
    return RestJson.withCost(data);
  }

  private CompletableFuture<ObjectNode> delete(RestCall call) {
    call.requireString("collectionName"); // Reported before any other error.
    return delete(call, call.requireString("filter"));
  }

  /// Deletes the rows whose primary keys are in `id`. Only REST v1 offers this.
  CompletableFuture<ObjectNode> deleteByKeys(RestCall call) {
    RowMembers.check("a delete by id", call.body(), List.of("id", "partitionName"));
    JsonNode ids = call.requireNode("id");
    return findSchema(proxy, call)
        .thenCompose(schema -> delete(call, RestPrimaryKeys.keyFilter(schema.primaryKey(), ids)));
  }

  private CompletableFuture<ObjectNode> delete(RestCall call, String filter) {
    WriteRequest.Delete request =
        new WriteRequest.Delete(
            call.database(),
            call.collectionName(),
            call.getString("partitionName", ""),
            filter,
            RestReadOptions.templates(call.body()),
            RestReadOptions.filterParams(call.body()));
    return proxy
        .delete(call.context(), request)
        .thenApply(response ->
            RestJson.withCost(NODES.objectNode().put("deleteCount", response.deleted())));
  }

  /// Reserves memory for every field of the schema, because omitted fields also take a slot per
  /// row.
  private static JsonRows readRows(
      CallContext context, CollectionSchema schema, JsonNode rows, JsonRows.Mode mode) {
    context.memory().grow(CELL_BYTES * rows.size() * schema.fields().size());
    return JsonRows.read(schema, rows, mode);
  }
}
