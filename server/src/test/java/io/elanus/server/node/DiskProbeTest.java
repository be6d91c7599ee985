package io.elanus.server.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.fs.DiskBudget;
import io.elanus.base.loop.Threads;
import io.elanus.base.trace.Tracer;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.storage.cache.BlockCache;
import io.elanus.engine.storage.cache.BlockCacheConfig;
import io.elanus.engine.storage.cache.CachedObjectStore;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.server.cluster.Role;
import io.elanus.server.config.StartupException;
import io.elanus.server.storage.DiskProbe;
import io.elanus.server.storage.OpenStorageBackends;
import io.elanus.server.storage.StorageBackends;
import io.elanus.server.storage.StorageMonitor;
import io.elanus.testkit.TestThreads;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DiskProbeTest {
  @TempDir Path root = Path.of("unset");

  private final TestThreads threads = new TestThreads();
  private final StorageMonitor monitor = new StorageMonitor(threads);
  private final SimpleMeterRegistry metrics = new SimpleMeterRegistry();
  private final DiskBudget budget = new DiskBudget();

  private Path start(int minFreeMb) {
    Path directory = root.resolve("missing");
    new DiskProbe("cache", directory, budget, minFreeMb).start(monitor, metrics);
    return directory;
  }

  @Test
  void measuresADirectoryThatDidNotExist() {
    start(/* minFreeMb= */ 1);

    assertThat(metrics.get("elanus_disk_size_bytes").tag("disk", "cache").gauge().value())
        .isPositive();
    assertThat(metrics.get("elanus_disk_free_bytes").tag("disk", "cache").gauge().value())
        .isPositive();
    threads.advance(Duration.ofSeconds(5));
    assertThat(monitor.problems()).isEmpty();
  }

  @Test
  void reportsADiskBelowItsWatermarkAndExhaustsItsBudget() {
    start(Integer.MAX_VALUE);

    threads.advance(Duration.ofSeconds(5));

    assertThat(monitor.problems())
        .singleElement()
        .asString()
        .contains("the cache disk", DiskBudget.SETTING);
    assertThatThrownBy(() -> budget.claimForRows(1, /* isReplicated= */ false))
        .hasMessageContaining("disk limit exceeded");
  }

  @Test
  void reportsADiskThatCannotBeWrittenUntilItRecovers() throws IOException {
    // Unlike permissions, this also stops a superuser.
    Path obstacle = Files.createDirectory(start(/* minFreeMb= */ 1).resolve(".probe"));

    threads.advance(Duration.ofSeconds(5));
    assertThat(monitor.problems()).singleElement().asString().contains("the cache disk fails");

    Files.delete(obstacle);
    threads.advance(Duration.ofSeconds(6));
    assertThat(monitor.problems()).isEmpty();
  }

  @Test
  void queryNodeWatchesItsLocalDiskAndItsCache() throws StartupException {
    Settings settings = Settings.of(Map.of("common.http.managementPort", "-1"));
    try (ClusterNode node =
        ClusterNode.start(
            List.of(Role.QUERY_NODE), settings, Tracer.NONE, "memory", this::openStorage)) {
      assertThat(node.runtime.metrics().get("elanus_disk_size_bytes").gauges())
          .allMatch(gauge -> gauge.value() > 0)
          .extracting(gauge -> gauge.getId().getTag("disk"))
          .containsExactlyInAnyOrder("local", "cache");
    }
  }

  private StorageBackends openStorage(Threads system) {
    OpenStorageBackends stores = OpenStorageBackends.inMemory(system);
    BlockCacheConfig config = ConfigBinder.defaults(BlockCacheConfig.class);
    BlockCache cache =
        BlockCache.open(stores.objects(), "bucket", root.resolve("query"), config, system);
    return new StorageBackends() {
      @Override
      public MetaStore meta() {
        return stores.meta();
      }

      @Override
      public WalBackend wal() {
        return stores.wal();
      }

      @Override
      public ObjectStore objects() {
        return stores.objects();
      }

      @Override
      public ObjectStore cachedObjects(String cacheName) {
        return new CachedObjectStore(stores.objects(), cache);
      }

      @Override
      public Optional<Path> spillDirectory() {
        return Optional.of(root.resolve("spill"));
      }

      @Override
      public void close() {
        cache.close();
        stores.close();
      }
    };
  }
}
