package io.elanus.server.node;

import io.elanus.base.error.DbException;
import io.elanus.base.loop.Threads;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.embedded.EmbeddedWal;
import io.elanus.engine.log.embedded.EmbeddedWalOptions;
import io.elanus.engine.log.memory.MemoryWal;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.meta.embedded.RocksMetaStore;
import io.elanus.engine.storage.object.LocalObjectStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.server.config.ServerConfig;
import io.elanus.server.config.StartupException;

/// A fixed set of open storage backends.
///
/// Thread-safe.
public record OpenStorageBackends(MetaStore meta, WalBackend wal, ObjectStore objects)
    implements StorageBackends {

  /// Opens the embedded backends in a data directory.
  static OpenStorageBackends embedded(DataDirectory directory, Threads threads, ServerConfig config)
      throws StartupException {
    EmbeddedWalOptions walOptions =
        EmbeddedWalOptions.DEFAULT.withSegmentBytes((long) config.walSegmentMb() << 20);
    MetaStore meta;
    try {
      meta = RocksMetaStore.open(directory.meta(), threads);
    } catch (DbException e) {
      throw new StartupException(
          "metadata in " + directory.meta() + " can't be opened: " + e.getMessage(), e);
    }
    try {
      return new OpenStorageBackends(
          meta,
          new EmbeddedWal(directory.wal(), threads, walOptions),
          new LocalObjectStore(directory.objects()));
    } catch (DbException e) {
      meta.close();
      throw new StartupException("storage can't be opened: " + e.getMessage(), e);
    }
  }

  /// Creates backends that keep their data in memory.
  static OpenStorageBackends inMemory(Threads threads) {
    return new OpenStorageBackends(
        new MemoryMetaStore(threads.clock(), threads.timers()),
        new MemoryWal(),
        new MemoryObjectStore());
  }

  @Override
  public void close() {
    wal.close();
    objects.close();
    meta.close();
  }
}
