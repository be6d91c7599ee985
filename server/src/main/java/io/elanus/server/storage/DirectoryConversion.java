package io.elanus.server.storage;

import io.elanus.base.error.DbException;
import io.elanus.base.loop.Threads;
import io.elanus.base.random.Rng;
import io.elanus.common.upgrade.Conversion;
import io.elanus.engine.log.embedded.EmbeddedWal;
import io.elanus.engine.log.embedded.EmbeddedWalOptions;
import io.elanus.engine.log.memory.MemoryWal;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.embedded.RocksMetaStore;
import io.elanus.engine.storage.object.LocalObjectStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.server.config.StartupException;
import io.elanus.wire.meta.ClusterVersion;
import java.nio.file.Files;
import java.util.List;

/// Runs the [Conversion] of a locked data directory. Methods block, and return at once if it has
/// the current format.
///
/// @param channelPrefix the common prefix of the PChannel names
/// @param clusterId the name of the server in a replication topology
public record DirectoryConversion(
    DataDirectory directory, Threads threads, Rng rng, String channelPrefix, String clusterId) {

  /// Must precede the opening of the stores, which rewrites RocksDB's files. Once the converted
  /// data is staged, it raises `FORMAT`, so that the old build cannot make that data outdated.
  public void prepare() throws StartupException {
    if (!directory.hasOldFormat() || Files.notExists(directory.meta().resolve("rocks"))) {
      return;
    }
    // A missing store is not created, because it would be in the way of the original.
    try (MetaStore meta = RocksMetaStore.openReadOnly(directory.meta(), threads);
        StorageBackends stores =
            new OpenStorageBackends(
                meta,
                Files.exists(directory.wal())
                    ? new EmbeddedWal(directory.wal(), threads, EmbeddedWalOptions.DEFAULT)
                    : new MemoryWal(),
                Files.exists(directory.objects())
                    ? new LocalObjectStore(directory.objects())
                    : new MemoryObjectStore())) {
      Conversion conversion = stores.conversion(threads, rng, channelPrefix, clusterId);
      if (conversion.state() == Conversion.State.OLD) {
        conversion.prepare();
        directory.raiseFormat(ClusterVersion.CONVERTED_DATA);
      }
    } catch (DbException e) {
      throw failed(e);
    }
  }

  /// Completes a conversion that this or an earlier start has prepared.
  public void complete(StorageBackends stores) throws StartupException {
    try {
      stores.conversion(threads, rng, channelPrefix, clusterId).complete(List.of());
    } catch (DbException e) {
      throw failed(e);
    }
  }

  private StartupException failed(DbException cause) {
    return new StartupException(
        "data directory " + directory.root() + ": " + cause.getMessage(), cause);
  }
}
