package io.elanus.bench.scale;

import io.elanus.role.proxy.context.ProxyConfig;
import io.elanus.server.cluster.Role;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.QueryCoordService;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;

/// Measures the rate at which four proxies fill their caches from the coordinator, without a limit
/// and with the default one (rule R-32). Members call each other directly, so that the transport
/// does not limit the rate.
///
/// Usage: `LookupBench`.
public final class LookupBench {
  private static final ClusterSize SIZE = new ClusterSize(10, 4, 2, 2_000, 1, 2, 0);
  private static final int ABSENT_LOOKUPS = 40_000;

  private LookupBench() {}

  public static void main(String[] args) throws IOException {
    for (int budget : List.of(Integer.MAX_VALUE, ProxyConfig.DEFAULT.timing().maxLookupRate())) {
      Map<String, String> settings = new HashMap<>(Population.settings(SIZE));
      settings.put("elanus.proxy.maxLookupRate", "" + budget);
      System.out.println("budget " + budget);
      try (LocalCluster cluster =
          new LocalCluster(/* etcd= */ null, LocalCluster.Transport.DIRECT, settings)) {
        var _ = new Population(cluster, SIZE);
        measure(
            cluster, "empty caches", SIZE.proxies() * SIZE.collections(), i -> read(cluster, i));
        measure(cluster, "absent collections", ABSENT_LOOKUPS, i -> readAbsent(cluster, i));
      }
    }
  }

  private static CompletableFuture<?> read(LocalCluster cluster, int number) {
    return cluster
        .proxy(number)
        .query(cluster.context(), Requests.query(Population.name(number / SIZE.proxies())));
  }

  private static CompletableFuture<?> readAbsent(LocalCluster cluster, int number) {
    return cluster
        .proxy(number)
        .query(cluster.context(), Requests.query("absent" + number))
        .handle((_, failure) -> Objects.requireNonNull(failure));
  }

  private static void measure(
      LocalCluster cluster, String scenario, int count, IntFunction<CompletableFuture<?>> request) {
    long before = lookups(cluster);
    long start = System.nanoTime();
    Population.forEach(count, request);
    double seconds = (System.nanoTime() - start) / 1e9;
    long lookups = lookups(cluster) - before;
    System.out.printf(
        Locale.ROOT,
        "  %-20s %6d calls in %5.2f s: %6.0f per second%n",
        scenario,
        lookups,
        seconds,
        lookups / seconds);
  }

  private static long lookups(LocalCluster cluster) {
    return cluster.calls(Role.PROXY, CatalogService.class)
        + cluster.calls(Role.PROXY, QueryCoordService.class)
        + cluster.calls(Role.PROXY, DataCoordService.class);
  }
}
