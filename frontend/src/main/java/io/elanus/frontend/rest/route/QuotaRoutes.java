package io.elanus.frontend.rest.route;

import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.service.DataCoordService.StoredSize;
import io.elanus.wire.service.DataCoordService.StoredSizes;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.node.ObjectNode;

/// The route that reports the persisted segment sizes to which disk quotas apply. The result is a
/// JSON string with Milvus's member names.
///
/// Thread-safe.
public final class QuotaRoutes {
  private final ProxyApi proxy;

  public QuotaRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  public void register(Map<String, RouteHandler> routes) {
    routes.put("/quotacenter/describe", this::describe);
  }

  private CompletableFuture<ObjectNode> describe(RestCall call) {
    return proxy
        .storedSizes(call.context())
        .thenApply(sizes -> RestJson.data(RestJson.NODES.stringNode(toJsonString(sizes))));
  }

  private static String toJsonString(StoredSizes stored) {
    long total = 0;
    Map<String, Long> collections = new TreeMap<>();
    Map<String, Map<String, Long>> partitions = new TreeMap<>();
    for (StoredSize size : stored.sizes()) {
      String collection = size.collectionId().toString();
      total += size.bytes();
      collections.merge(collection, size.bytes(), Long::sum);
      partitions
          .computeIfAbsent(collection, _ -> new TreeMap<>())
          .merge(size.partitionId().toString(), size.bytes(), Long::sum);
    }
    Map<String, Object> sizes =
        Map.of(
            "TotalBinlogSize",
            total,
            "CollectionBinlogSize",
            collections,
            "PartitionsBinlogSize",
            partitions);
    return RestJson.JSON.writeValueAsString(Map.of("DataCoordMetrics", new TreeMap<>(sizes)));
  }
}
