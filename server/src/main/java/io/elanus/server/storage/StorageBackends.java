package io.elanus.server.storage;

import io.elanus.engine.log.WalBackend;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.object.ObjectStore;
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
