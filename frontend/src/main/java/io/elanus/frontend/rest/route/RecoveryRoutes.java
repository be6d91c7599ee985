package io.elanus.frontend.rest.route;

import static io.elanus.frontend.rest.convert.RestJson.NODES;

import io.elanus.base.id.CollectionId;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Operation;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DdlRequest;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// The routes with which administrators verify and repair data, undo drops and complete upgrades.
///
/// Thread-safe.
final class RecoveryRoutes {
  private final ProxyApi proxy;

  RecoveryRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/storage/verify", Operation.VERIFY_STORAGE)
            .summary("Starts or polls a verification of all flushed data")
            .optional("start")
            .handler(this::verify),
        RestRoute.post("/storage/repair", Operation.REPAIR_STORAGE)
            .summary("Gives up a segment or delta log that failed verification")
            .required("path")
            .handler(call ->
                proxy
                    .read(call.context(), DataCoordService.repairFile(call.requireString("path")))
                    .thenApply(_ -> RestJson.empty())),
        RestRoute.post("/collections/list_dropped", Operation.LIST_DROPPED_COLLECTIONS)
            .summary("Lists the dropped collections that can be restored")
            .handler(this::listDropped),
        RestRoute.post("/collections/undrop", Operation.UNDROP_COLLECTION)
            .summary("Restores a dropped collection")
            .required("collectionID")
            .optional("newCollectionName", "newDbName")
            .ddl(
                proxy,
                call ->
                    new DdlRequest.UndropCollection(
                        idOf(call),
                        call.getString("newDbName", ""),
                        call.getString("newCollectionName", ""))),
        RestRoute.post("/collections/purge", Operation.PURGE_COLLECTION)
            .summary("Erases a dropped collection")
            .required("collectionID")
            .ddl(proxy, call -> new DdlRequest.PurgeCollection(idOf(call))),
        RestRoute.post("/cluster/version", Operation.UPGRADE_CLUSTER)
            .summary("Returns or raises the cluster version")
            .optional("raise")
            .handler(this::version));
  }

  private static CollectionId idOf(RestCall call) {
    call.requireNode("collectionID");
    return new CollectionId(call.getLong("collectionID", 0));
  }

  private CompletableFuture<ObjectNode> verify(RestCall call) {
    return proxy
        .read(call.context(), DataCoordService.pollScrub(call.getBoolean("start", false)))
        .thenApply(status -> {
          ObjectNode data = NODES.objectNode();
          data.put("term", status.term())
              .put("running", status.running())
              .put("files", status.files());
          data.put("readBytes", status.readBytes()).put("totalBytes", status.totalBytes());
          ArrayNode out = data.put("damagedCount", status.damagedCount()).putArray("damaged");
          for (DataCoordService.DamagedFile file : status.damaged()) {
            out.addObject()
                .put("path", file.path())
                .put("problem", file.problem())
                .put("contents", file.contents())
                .put("rebuilt", file.rebuilt());
          }
          return RestJson.data(data);
        });
  }

  private CompletableFuture<ObjectNode> listDropped(RestCall call) {
    return proxy
        .read(call.context(), CatalogService.listDropped())
        .thenApply(list -> {
          ArrayNode data = NODES.arrayNode();
          for (CatalogService.DroppedView each : list.collections()) {
            // A string, because JavaScript and jq would round the id.
            data.addObject()
                .put("collectionID", each.id().toString())
                .put("dbName", each.database())
                .put("collectionName", each.name())
                .put("droppedAt", Instant.ofEpochMilli(each.droppedMs()).toString())
                .put("expiresAt", Instant.ofEpochMilli(each.expiresMs()).toString());
          }
          return RestJson.data(data);
        });
  }

  private CompletableFuture<ObjectNode> version(RestCall call) {
    return proxy
        .read(call.context(), CatalogService.clusterVersion(call.getBoolean("raise", false)))
        .thenApply(status -> {
          ObjectNode data =
              NODES.objectNode().put("version", status.version()).put("latest", status.latest());
          status.obstacles().forEach(data.putArray("obstacles")::add);
          return RestJson.data(data);
        });
  }
}
