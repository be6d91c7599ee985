package io.elanus.server.storage;

import io.elanus.base.loop.Threads;
import io.elanus.base.random.Rng;
import io.elanus.common.upgrade.Conversion;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.segment.format.ChecksumVerifier;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier;
import io.elanus.server.transport.CertificateMeters;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.IntConsumer;

/// Supplies the storage backends of a process. A backend is requested only if a role needs it, so a
/// proxy needs no credentials for the WAL or the object store.
///
/// The methods are called on the startup thread. The returned backends are thread-safe and are
/// closed together with this object.
public interface StorageBackends extends AutoCloseable {
  /// Returns the metadata store, connecting on first use.
  MetaStore meta();

  /// Returns the WAL backend, connecting on first use.
  WalBackend wal();

  /// Returns whether an append takes as long as an upload. Does not connect.
  default boolean hasSlowWal() {
    return false;
  }

  /// Returns the object store, connecting on first use.
  ObjectStore objects();

  /// Returns the object store for the roles that read segments: a
  /// [io.elanus.engine.storage.cache.CachedObjectStore] if it is remote.
  ///
  /// @param cacheName distinguishes the cache from those of processes with other roles
  default ObjectStore cachedObjects(String cacheName) {
    return objects();
  }

  /// Returns the conversion of these stores from an earlier format. Does not connect to the WAL or
  /// the object store.
  ///
  /// @param channelPrefix the common prefix of the PChannel names
  /// @param clusterId the name of the deployment in a replication topology
  default Conversion conversion(Threads threads, Rng rng, String channelPrefix, String clusterId) {
    ObjectVerifier verifier =
        (format, path, expected, onRead) ->
            new ChecksumVerifier(objects()).verify(format, path, expected, onRead);
    return new Conversion(
        new Conversion.Stores(
            meta(), () -> wal().identity(channelPrefix), this::objects, verifier, clusterId),
        threads.blocking("store/conversion"),
        rng);
  }

  /// Returns the action that records the cluster version outside the stores.
  default IntConsumer versionMarker() {
    return _ -> {};
  }

  /// Returns the local directory for buffers that exceed the memory budget, if there is one.
  default Optional<Path> spillDirectory() {
    return Optional.empty();
  }

  /// Exports the expiry of the certificates with which the backends connect.
  default void exportCertificates(CertificateMeters meters) {}

  @Override
  void close();
}
