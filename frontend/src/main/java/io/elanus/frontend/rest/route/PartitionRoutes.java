package io.elanus.frontend.rest.route;

import static io.elanus.frontend.rest.convert.RestJson.NODES;
import static io.elanus.frontend.rest.route.RouteHandlers.findCollection;

import io.elanus.base.error.DbException;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.CollectionTarget;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Operation;
import io.elanus.wire.service.DdlRequest;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.node.ObjectNode;

/// The `/partitions` routes.
///
/// Thread-safe.
final class PartitionRoutes {
  private final ProxyApi proxy;

  PartitionRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/partitions/list", Operation.SHOW_PARTITIONS)
            .summary("Lists the partitions of a collection")
            .required("collectionName")
            .handler(this::listPartitions),
        RestRoute.post("/partitions/has", Operation.HAS_PARTITION)
            .summary("Checks whether a partition exists")
            .required("collectionName", "partitionName")
            .handler(this::hasPartition),
        RestRoute.post("/partitions/get_stats", Operation.GET_PARTITION_STATISTICS)
            .summary("Returns the number of rows in a partition, including deleted ones")
            .required("collectionName", "partitionName")
            .actsOnRows()
            .handler(this::partitionStats),
        RestRoute.post("/partitions/create", Operation.CREATE_PARTITION)
            .summary("Creates a partition")
            .required("collectionName", "partitionName")
            .ddl(proxy, PartitionRoutes::create),
        RestRoute.post("/partitions/drop", Operation.DROP_PARTITION)
            .summary("Drops a partition")
            .required("collectionName", "partitionName")
            .actsOnRows()
            .ddl(proxy, PartitionRoutes::drop),
        RestRoute.post("/partitions/load", Operation.LOAD_PARTITIONS)
            .summary("Loads partitions for search and query")
            .required("collectionName", "partitionNames")
            .actsOnRows()
            .ddl(proxy, PartitionRoutes::load),
        RestRoute.post("/partitions/release", Operation.RELEASE_PARTITIONS)
            .summary("Releases loaded partitions")
            .required("collectionName", "partitionNames")
            .actsOnRows()
            .ddl(proxy, PartitionRoutes::release));
  }

  private static DdlRequest create(RestCall call) {
    return new DdlRequest.CreatePartition(
        call.database(), call.collectionName(), call.requireString("partitionName"));
  }

  private static DdlRequest drop(RestCall call) {
    return new DdlRequest.DropPartition(
        call.database(), call.collectionName(), call.requireString("partitionName"));
  }

  private static DdlRequest load(RestCall call) {
    return new DdlRequest.Load(
        call.database(), call.collectionName(), partitionNames(call), /* replicas= */ 0, List.of());
  }

  private static DdlRequest release(RestCall call) {
    return new DdlRequest.Release(call.database(), call.collectionName(), partitionNames(call));
  }

  private static List<String> partitionNames(RestCall call) {
    List<String> names = call.requireStrings("partitionNames");
    // In a load or release request, an empty list would select the whole collection.
    if (names.isEmpty()) {
      throw DbException.invalid("due to no partition specified");
    }
    return names;
  }

  private CompletableFuture<ObjectNode> listPartitions(RestCall call) {
    return findCollection(proxy, call)
        .thenApply(meta -> RestJson.names(meta.partitions(), partition -> partition.name()));
  }

  private CompletableFuture<ObjectNode> hasPartition(RestCall call) {
    String name = call.requireString("partitionName");
    return proxy
        .hasPartition(call.context(), call.database(), call.collectionName(), name)
        .thenApply(has -> RestJson.data(NODES.objectNode().put("has", has)));
  }

  private CompletableFuture<ObjectNode> partitionStats(RestCall call) {
    CollectionTarget target =
        new CollectionTarget(
            call.database(), call.collectionName(), List.of(call.requireString("partitionName")));
    return proxy
        .countRows(call.context(), target)
        .thenApply(count -> RestJson.data("rowCount", count.rows()));
  }
}
