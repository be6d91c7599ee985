package io.elanus.bench.scale;

import io.elanus.base.random.Rng;
import io.elanus.base.time.HybridTs;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.service.DataCoordService;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiConsumer;
import java.util.function.Supplier;

/// Sends a [Workload] through the proxies as Poisson arrivals, whether or not earlier requests have
/// completed. A failed request fails the run.
///
/// Not thread-safe.
final class Traffic {
  /// Writes and reads go to this many collections, which cover all PChannels.
  private static final int HOT_COLLECTIONS = 64;

  private final Population population;
  private final LocalCluster cluster;
  private final DataCoordService data;
  private final Rng rng = new Rng(1);
  private int requests;

  Traffic(Population population) {
    this.population = population;
    this.cluster = population.cluster;
    this.data = cluster.coordinator(DataCoordService.class);
  }

  /// Runs `load` for `seconds`, and waits for the responses. Each kind of request is sent exactly
  /// as often as its rate implies, at uniformly random times.
  void run(Workload load, int seconds) {
    NavigableMap<Long, Supplier<CompletableFuture<?>>> schedule = new TreeMap<>();
    BiConsumer<Double, Supplier<CompletableFuture<?>>> add =
        (rate, request) -> {
          for (int i = 0; i < Math.round(rate * seconds); i++) {
            schedule.put((long) (rng.nextDouble() * seconds * 1e9), request);
          }
        };
    add.accept(load.writes(), () -> write(load.rowsPerWrite()));
    add.accept(load.reads(), this::read);
    add.accept(load.ddl(), this::ddl);
    add.accept(load.flushes(), this::flush);
    schedule.put(seconds * 1_000_000_000L, () -> CompletableFuture.completedFuture(true));

    long start = System.nanoTime();
    List<CompletableFuture<?>> responses = new ArrayList<>();
    schedule.forEach((atNanos, request) -> {
      while (System.nanoTime() - start < atNanos) {
        LockSupport.parkNanos(atNanos - (System.nanoTime() - start));
      }
      responses.add(request.get());
    });
    responses.forEach(CompletableFuture::join);
  }

  private ProxyApi nextProxy() {
    return cluster.proxy(rng.nextInt(population.size.proxies()));
  }

  private String hotCollection() {
    return Population.name(rng.nextInt(Math.min(HOT_COLLECTIONS, population.size.collections())));
  }

  CompletableFuture<?> write(int rows) {
    return nextProxy().insert(cluster.context(), Requests.insert(hotCollection(), rows, rng));
  }

  CompletableFuture<?> read() {
    return nextProxy().query(cluster.context(), Requests.query(hotCollection()));
  }

  /// Creates an empty collection.
  CompletableFuture<?> ddl() {
    return nextProxy().ddl(cluster.context(), Requests.create("new" + requests++, 1, 2));
  }

  /// Stands in for the flusher, because the written rows are too few to fill a segment.
  private CompletableFuture<?> flush() {
    return population.addSegment(
        data,
        rng.nextInt(population.size.collections()),
        HybridTs.of(cluster.threads.clock().wallMs(), 0));
  }
}
