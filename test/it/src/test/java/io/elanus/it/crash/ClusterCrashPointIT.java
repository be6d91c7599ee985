package io.elanus.it.crash;

import io.elanus.adapter.etcd.EtcdConfig;
import io.elanus.adapter.etcd.EtcdMetaStore;
import io.elanus.adapter.kafka.KafkaConfig;
import io.elanus.adapter.kafka.KafkaWal;
import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.random.Rng;
import io.elanus.engine.storage.object.LocalObjectStore;
import io.elanus.server.storage.OpenStorageBackends;
import io.elanus.testkit.EtcdServer;
import io.elanus.testkit.KafkaBroker;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Runs [CrashPointSuite] on etcd and Kafka. Each restart takes seconds, so only
/// `CREATE_COLLECTION` is covered unless `-Delanus.crash.kinds=all` is set.
@Timeout(value = 900, unit = TimeUnit.SECONDS)
@Tag("full")
@Tag("deadline")
@Tag("long")
final class ClusterCrashPointIT extends CrashPointSuite {
  @TempDir static Path directory = Path.of("unset");

  private static @Nullable EtcdServer etcd;
  private static @Nullable KafkaBroker kafka;
  private static @Nullable SystemThreads threads;
  private static @Nullable OpenStorageBackends storage;

  @BeforeAll
  static void open() throws IOException, InterruptedException {
    EtcdServer meta = EtcdServer.start(directory);
    etcd = meta;
    KafkaBroker log = KafkaBroker.start(Files.createDirectories(directory.resolve("kafka")));
    kafka = log;
    SystemThreads storeThreads = new SystemThreads("stores", (_, _) -> {});
    threads = storeThreads;
    storage =
        new OpenStorageBackends(
            EtcdMetaStore.open(
                ConfigBinder.bind(
                    EtcdConfig.class,
                    Settings.of(
                        Map.of("etcd.endpoints", meta.endpoint(), "etcd.rootPath", "crash"))),
                storeThreads,
                new Rng(1)),
            new KafkaWal(
                ConfigBinder.bind(
                    KafkaConfig.class, Settings.of(Map.of("kafka.brokerList", log.address()))),
                storeThreads),
            new LocalObjectStore(directory.resolve("objects")));
  }

  @AfterAll
  static void close() throws IOException {
    if (storage != null) {
      storage.close();
    }
    if (kafka != null) {
      kafka.close();
    }
    if (etcd != null) {
      etcd.close();
    }
    if (threads != null) {
      Objects.requireNonNull(threads).close();
    }
  }

  @Override
  Set<Kind> kinds() {
    return System.getProperty("elanus.crash.kinds", "").equals("all")
        ? super.kinds()
        : EnumSet.of(Kind.CREATE_COLLECTION);
  }

  @Override
  OpenStorageBackends storage() {
    return Objects.requireNonNull(storage);
  }
}
