package io.elanus.bench.streaming;

import io.elanus.adapter.etcd.EtcdConfig;
import io.elanus.adapter.etcd.EtcdMetaStore;
import io.elanus.adapter.kafka.KafkaConfig;
import io.elanus.adapter.kafka.KafkaWal;
import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.loop.Threads;
import io.elanus.base.random.Rng;
import io.elanus.engine.log.embedded.EmbeddedWal;
import io.elanus.engine.log.embedded.EmbeddedWalOptions;
import io.elanus.engine.storage.meta.embedded.RocksMetaStore;
import io.elanus.engine.storage.object.LocalObjectStore;
import io.elanus.server.storage.OpenStorageBackends;
import io.elanus.testkit.EtcdServer;
import io.elanus.testkit.KafkaBroker;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/// The storage backends of a benchmark run and the external servers started for them. Closing it
/// also stops the servers.
record BenchStorage(OpenStorageBackends backends, List<Closeable> servers)
    implements AutoCloseable {
  /// The choice of metadata store and WAL.
  enum Kind {
    /// RocksDB and the embedded WAL.
    EMBEDDED,
    /// etcd and Kafka, one server each on this machine.
    KAFKA
  }

  static BenchStorage open(Kind kind, Path directory, Threads threads)
      throws IOException, InterruptedException {
    return switch (kind) {
      case EMBEDDED -> openEmbedded(directory, threads);
      case KAFKA -> openKafka(directory, threads);
    };
  }

  private static BenchStorage openEmbedded(Path directory, Threads threads) {
    return new BenchStorage(
        new OpenStorageBackends(
            RocksMetaStore.open(directory.resolve("meta"), threads),
            new EmbeddedWal(directory.resolve("wal"), threads, EmbeddedWalOptions.DEFAULT),
            new LocalObjectStore(directory.resolve("objects"))),
        List.of());
  }

  private static BenchStorage openKafka(Path directory, Threads threads)
      throws IOException, InterruptedException {
    EtcdServer etcd = EtcdServer.start(directory);
    KafkaBroker kafka = KafkaBroker.start(Files.createDirectories(directory.resolve("kafka")));
    EtcdConfig meta =
        ConfigBinder.bind(
            EtcdConfig.class,
            Settings.of(Map.of("etcd.endpoints", etcd.endpoint(), "etcd.rootPath", "bench")));
    KafkaConfig log =
        ConfigBinder.bind(
            KafkaConfig.class, Settings.of(Map.of("kafka.brokerList", kafka.address())));
    return new BenchStorage(
        new OpenStorageBackends(
            EtcdMetaStore.open(meta, threads, new Rng(1)),
            new KafkaWal(log, threads),
            new LocalObjectStore(directory.resolve("objects"))),
        List.of(etcd::close, kafka::close));
  }

  @Override
  public void close() throws IOException {
    backends.close();
    for (Closeable server : servers.reversed()) {
      server.close();
    }
  }
}
