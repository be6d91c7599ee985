package io.elanus.sim;

import io.elanus.base.id.PChannel;
import io.elanus.base.random.Rng;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.meta.ReplicateConfig.Cluster;
import io.elanus.wire.meta.ReplicateConfig.Connection;
import java.util.List;
import java.util.stream.IntStream;

/// One deployment of a replication topology, with a network of its own.
///
/// Confined to the simulation's thread.
record SimSite(String id, SimNetwork network, Deployment deployment) {
  private static final int PCHANNELS = 4;

  String uri() {
    return "http://" + id + ":19530";
  }

  Cluster cluster() {
    return new Cluster(
        id,
        new Connection(uri(), ""),
        IntStream.range(0, PCHANNELS)
            .mapToObj(i -> PChannel.of(id + "-rootcoord-dml", i))
            .toList());
  }

  /// Returns a client of a random proxy, whose calls fail if none is up.
  ProxyApi proxy(SimMachine from, Rng rng) {
    List<String> up = deployment.proxies();
    return network.client(
        from, up.isEmpty() ? "nobody" : up.get(rng.nextInt(up.size())), ProxyApi.class);
  }
}
