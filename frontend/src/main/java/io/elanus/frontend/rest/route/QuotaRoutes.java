package io.elanus.frontend.rest.route;

import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Operation;
import io.elanus.wire.service.DataCoordService.StoredSize;
import io.elanus.wire.service.DataCoordService.StoredSizes;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.node.ObjectNode;

/// The route that reports the persisted segment sizes to which disk quotas apply. The result is a
/// JSON string with Milvus's member names.
///
/// Thread-safe.
final class QuotaRoutes {
  private final ProxyApi proxy;

  QuotaRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/quotacenter/describe", Operation.GET_QUOTA_METRICS)
            .summary("Returns the sizes that count toward disk quotas")
            .handler(this::describe));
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
