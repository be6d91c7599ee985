package io.elanus.bench.scale;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.elanus.base.random.Rng;
import io.elanus.base.time.HybridTs;
import io.elanus.role.proxy.context.TimestampBatcher;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.TsoService;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Compares the parts of the model that do not depend on the machine with the real roles.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class CapacityModelTest {
  @Test
  void predictsMetadataSize() throws IOException {
    ClusterSize size = new ClusterSize(12, 2, 3, 20, 3, 7, 150);
    try (LocalCluster cluster =
        new LocalCluster(null, LocalCluster.Transport.DIRECT, Population.settings(size))) {
      var _ = new Population(cluster, size);

      assertThat(CapacityModel.MEASURED.metadataBytes(size, Workload.IDLE))
          .isCloseTo((double) cluster.metadataBytes(""), withinPercentage(10));
    }
  }

  /// Requests are sequential, no two shards share a PChannel and periodic ticks are off, so nothing
  /// is batched and the count does not depend on time.
  @Test
  void predictsTsoCalls() throws IOException {
    ClusterSize size = new ClusterSize(7, 2, 4, 1, 4, 2, 4);
    Map<String, String> settings = new HashMap<>(Population.settings(size));
    settings.put("proxy.timeTickInterval", "3600000");
    try (LocalCluster cluster = new LocalCluster(null, LocalCluster.Transport.DIRECT, settings)) {
      Traffic traffic = new Traffic(new Population(cluster, size));
      Workload load = new Workload(300, 3, true, Integer.MAX_VALUE, 100, 0);
      long before = cluster.tsoCalls();

      for (int i = 0; i < load.writes(); i++) {
        traffic.write(load.rowsPerWrite()).join();
      }
      for (int i = 0; i < load.reads(); i++) {
        traffic.read().join();
      }

      assertThat(CapacityModel.tsoCalls(size, load, /* roundTripSeconds= */ 0))
          .isCloseTo((double) cluster.tsoCalls() - before, withinPercentage(10));
    }
  }

  @Test
  void predictsBatchingOfTimestampRequests() {
    for (int rate : List.of(300, 1_000, 5_000)) {
      TestThreads threads = new TestThreads();
      SlowTso tso = new SlowTso(threads);
      TimestampBatcher batcher =
          new TimestampBatcher(tso, threads, new SimpleMeterRegistry().summary("batches"));
      Rng rng = new Rng(rate);
      int seconds = 10;
      for (int i = 0; i < rate * seconds; i++) {
        threads.advance(Duration.ofNanos((long) (-Math.log(1 - rng.nextDouble()) * 1e9 / rate)));
        batcher.next(CallContext.background("test"));
      }

      // One proxy and one channel, which batch the same arrivals.
      double predicted =
          CapacityModel.tsoCalls(
              new ClusterSize(3, 1, 1, 1, 1, 2, 0), new Workload(0, 1, false, 1, rate, 0), 0.001);
      assertThat(predicted / 2).isCloseTo((double) tso.calls / seconds, withinPercentage(5));
    }
  }

  /// Responds after one millisecond.
  private static final class SlowTso implements TsoService {
    private final TestThreads threads;
    int calls;

    SlowTso(TestThreads threads) {
      this.threads = threads;
    }

    @Override
    public CompletableFuture<TimestampRange> allocTimestamp(
        CallContext context, AllocTimestamp request) {
      TimestampRange range = new TimestampRange(HybridTs.of(++calls, 0), request.count());
      CompletableFuture<TimestampRange> response = new CompletableFuture<>();
      threads.timers().after(Duration.ofMillis(1), Runnable::run, () -> response.complete(range));
      return response;
    }

    @Override
    public CompletableFuture<TimestampRange> timestampAt(CallContext context, TimeOfDay request) {
      throw new AssertionError("not expected");
    }

    @Override
    public CompletableFuture<IdRange> allocId(CallContext context, AllocId request) {
      throw new AssertionError("the batcher allocates no ids");
    }
  }
}
