package io.elanus.dist;

import io.elanus.adapter.etcd.EtcdConfig;
import io.elanus.adapter.etcd.EtcdMetaStore;
import io.elanus.adapter.kafka.KafkaConfig;
import io.elanus.adapter.kafka.KafkaWal;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Threads;
import io.elanus.base.random.Rng;
import io.elanus.dist.store.Buckets;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.object.ObjectWal;
import io.elanus.engine.log.object.ObjectWalConfig;
import io.elanus.engine.storage.cache.BlockCache;
import io.elanus.engine.storage.cache.BlockCacheConfig;
import io.elanus.engine.storage.cache.CachedObjectStore;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.object.LocalObjectStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.remote.BucketConfig;
import io.elanus.server.storage.PrivateDirectory;
import io.elanus.server.storage.StorageBackends;
import io.elanus.server.transport.CertificateMeters;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Creates the storage backends of a cluster process from its settings: etcd, the WAL and the
/// object store. Each connects on first use.
///
/// Immutable.
record ClusterStorage(
    ClusterStorageConfig stores,
    EtcdConfig etcd,
    KafkaConfig kafka,
    ObjectWalConfig objectWal,
    BucketConfig bucket,
    BlockCacheConfig cache) {
  /// Describes the stores for logs and the web console, without credentials.
  String description() {
    return etcd
        + ", "
        + (stores.usesKafka() ? kafka : "the WAL in the object store")
        + ", "
        + (stores.isRemote() ? bucket : "directory " + stores.localPath());
  }

  private Path localDirectory() {
    return create(Path.of(stores.localPath()));
  }

  private static Path create(Path directory) {
    try {
      PrivateDirectory.create(directory);
    } catch (IOException e) {
      throw DbException.withMessageSuffix(
              ErrorCode.IO_FAILED, "cannot create " + directory + ": " + e)
          .causedBy(e);
    }
    return directory;
  }

  StorageBackends open(Threads threads) {
    return new LazyBackends(threads);
  }

  /// Connects to each backend on first use. Confined to the startup thread, except for [#objects].
  private final class LazyBackends implements StorageBackends {
    private final Threads threads;
    private @Nullable MetaStore meta;
    private @Nullable WalBackend wal;
    private @Nullable ObjectStore objects;
    private @Nullable ObjectStore cached;

    LazyBackends(Threads threads) {
      this.threads = threads;
    }

    @Override
    public Optional<Path> spillDirectory() {
      return Optional.of(localDirectory().resolve("spill"));
    }

    @Override
    public void exportCertificates(CertificateMeters meters) {
      if (etcd.sslEnabled()) {
        meters.read("etcd", etcd.sslCertificate(), etcd.sslAuthorities());
      }
      if (stores.usesKafka() && kafka.tlsEnabled()) {
        meters.read("kafka", kafka.tlsCert(), kafka.tlsCaCert());
      }
    }

    @Override
    public MetaStore meta() {
      if (meta == null) {
        // A clock-based seed could collide between processes that start simultaneously.
        meta = EtcdMetaStore.open(etcd, threads, new Rng(new SecureRandom().nextLong()));
      }
      return meta;
    }

    @Override
    public WalBackend wal() {
      if (wal == null) {
        wal =
            stores.usesKafka()
                ? new KafkaWal(kafka, threads)
                : new ObjectWal(objects(), meta(), threads, objectWal);
      }
      return wal;
    }

    @Override
    public boolean hasSlowWal() {
      return !stores.usesKafka();
    }

    @Override
    public synchronized ObjectStore objects() {
      if (objects == null) {
        Path directory = localDirectory();
        objects =
            stores.isRemote()
                ? Buckets.open(
                    bucket, System.getenv(), directory.resolve("tmp"), /* create= */ true)
                : new LocalObjectStore(directory);
      }
      return objects;
    }

    @Override
    public ObjectStore cachedObjects(String cacheName) {
      if (cached == null && stores.isRemote()) {
        Path parent =
            cache.path().isEmpty() ? localDirectory().resolve("cache") : Path.of(cache.path());
        Path stem = create(parent).resolve(cacheName);
        // The address is left out, because it may change while the objects stay the same.
        String location = bucket.bucket() + "/" + bucket.rootPath();
        cached =
            new CachedObjectStore(
                objects(), BlockCache.open(objects(), location, stem, cache, threads));
      }
      return cached == null ? objects() : cached;
    }

    @Override
    public synchronized void close() {
      if (cached != null) {
        cached.close();
      }
      if (wal != null) {
        wal.close();
      }
      if (objects != null) {
        objects.close();
      }
      if (meta != null) {
        meta.close();
      }
    }
  }
}
