package io.elanus.bench.scale;

import io.elanus.base.id.CollectionId;
import io.elanus.base.random.Rng;
import io.elanus.base.time.HybridTs;
import io.elanus.role.proxy.api.CollectionTarget;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.server.cluster.Role;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DataCoordService.FindFlushState;
import io.elanus.wire.service.QueryCoordService;
import java.io.IOException;
import java.util.List;
import java.util.Map;

/// A loaded collection of random vectors with a FLAT index, on real nodes.
///
/// Not thread-safe.
final class ShardedCollection {
  /// Allows many shards, and keeps the segments as they were flushed.
  static final Map<String, String> SETTINGS =
      Map.of(
          "proxy.maxShardNum", "64",
          "rootCoord.dmlChannelNum", "64",
          "dataCoord.compaction.enableAutoCompaction", "false");

  private final LocalCluster cluster;
  private final String name;
  private final Rng rng = new Rng(1);

  /// Starts the members of a cluster with [#SETTINGS].
  static void startMembers(LocalCluster cluster) throws IOException {
    cluster.start(Role.STREAMING_NODE, 2);
    cluster.start(Role.QUERY_NODE, 2);
    cluster.await(cluster.start(Role.COORDINATOR, 1)::isLeader);
    cluster.start(Role.PROXY, 1);
  }

  /// Creates `segments` segments in each shard, with `rows` rows each on average.
  ShardedCollection(LocalCluster cluster, int shards, int segments, int rows) {
    this.cluster = cluster;
    this.name = "c" + shards + "_" + segments;
    ProxyApi proxy = cluster.proxy(0);
    proxy.ddl(cluster.context(), Requests.create(name, shards, 2)).join();
    proxy.ddl(cluster.context(), Requests.index(name)).join();
    DataCoordService data = cluster.coordinator(DataCoordService.class);
    CollectionId id =
        cluster
            .coordinator(CatalogService.class)
            .collection(cluster.context(), CatalogService.FindCollection.byName(Requests.DB, name))
            .join()
            .meta()
            .id();
    for (int i = 0; i < segments; i++) {
      proxy.insert(cluster.context(), Requests.insert(name, shards * rows, rng)).join();
      HybridTs flushTs =
          data.flush(cluster.context(), new DataCoordService.FlushCollection(id)).join().flushTs();
      FindFlushState flush = new FindFlushState(id, List.of(), flushTs);
      cluster.await(() -> data.flushState(cluster.context(), flush).join().flushed());
    }
    proxy.ddl(cluster.context(), Requests.load(name)).join();
    CollectionTarget target = new CollectionTarget(Requests.DB, name, List.of());
    cluster.await(() ->
        proxy.loadStatus(cluster.context(), target).join().state()
            == QueryCoordService.LoadState.LOADED);
  }

  /// Returns the number of loaded segments.
  int segments() {
    return cluster
        .proxy(0)
        .read(cluster.context(), QueryCoordService.listLoadedSegments(Requests.DB, name))
        .join()
        .segments()
        .size();
  }

  void search(int topK, List<String> outputs) {
    cluster.proxy(0).search(cluster.context(), Requests.search(name, topK, outputs, rng)).join();
  }
}
