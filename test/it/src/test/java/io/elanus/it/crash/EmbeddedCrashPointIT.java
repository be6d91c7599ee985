package io.elanus.it.crash;

import io.elanus.base.loop.SystemThreads;
import io.elanus.engine.log.embedded.EmbeddedWal;
import io.elanus.engine.log.embedded.EmbeddedWalOptions;
import io.elanus.engine.storage.meta.embedded.RocksMetaStore;
import io.elanus.engine.storage.object.LocalObjectStore;
import io.elanus.server.storage.OpenStorageBackends;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Runs [CrashPointSuite] on RocksDB and the embedded WAL.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
@Tag("full")
final class EmbeddedCrashPointIT extends CrashPointSuite {
  @TempDir static Path directory = Path.of("unset");

  private static @Nullable SystemThreads threads;
  private static @Nullable OpenStorageBackends storage;

  @BeforeAll
  static void open() {
    SystemThreads storeThreads = new SystemThreads("stores", (_, _) -> {});
    threads = storeThreads;
    storage =
        new OpenStorageBackends(
            RocksMetaStore.open(directory.resolve("meta"), storeThreads),
            new EmbeddedWal(directory.resolve("wal"), storeThreads, EmbeddedWalOptions.DEFAULT),
            new LocalObjectStore(directory.resolve("objects")));
  }

  @AfterAll
  static void close() {
    Objects.requireNonNull(storage).close();
    Objects.requireNonNull(threads).close();
  }

  @Override
  OpenStorageBackends storage() {
    return Objects.requireNonNull(storage);
  }
}
