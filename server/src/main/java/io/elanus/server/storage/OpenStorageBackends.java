package io.elanus.server.storage;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.fs.LocalDirectory;
import io.elanus.base.fs.StoreHealth;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Threads;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.embedded.EmbeddedWal;
import io.elanus.engine.log.embedded.EmbeddedWalOptions;
import io.elanus.engine.log.memory.MemoryWal;
import io.elanus.engine.log.object.ObjectWal;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.meta.embedded.RocksMetaStore;
import io.elanus.engine.storage.meta.embedded.RocksOptions;
import io.elanus.engine.storage.object.LocalObjectStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.server.config.ServerConfig;
import io.elanus.server.config.StartupException;
import io.elanus.server.identity.StoreCheck;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.function.IntConsumer;
import java.util.function.Predicate;

/// A fixed set of open storage backends.
///
/// Thread-safe.
public record OpenStorageBackends(
    MetaStore meta, WalBackend wal, ObjectStore objects, IntConsumer versionMarker)
    implements StorageBackends {
  /// Creates backends that have no data directory.
  public OpenStorageBackends(MetaStore meta, WalBackend wal, ObjectStore objects) {
    this(meta, wal, objects, _ -> {});
  }

  /// Opens the embedded backends in a data directory, and has `monitor` watch them.
  public static OpenStorageBackends embedded(
      DataDirectory directory, Threads threads, ServerConfig config, StorageMonitor monitor)
      throws StartupException {
    Health health = new Health(monitor.add("the metadata store"), monitor.add("the WAL"));
    List<Path> stores = List.of(directory.meta(), directory.wal(), directory.objects());
    long existing = stores.stream().filter(Files::exists).count();
    if (existing > 0 && existing < stores.size() && !config.forceStart()) {
      checkIncomplete(directory, threads, config, health);
    }
    OpenStorageBackends opened = open(directory, threads, config, health, _ -> true);
    // Each directory may be a mount of its own.
    monitor.probe(health.meta(), () -> LocalDirectory.probe(directory.meta()));
    monitor.probe(health.wal(), () -> LocalDirectory.probe(directory.wal()));
    monitor.add(opened.objects());
    return opened;
  }

  private record Health(StoreHealth meta, StoreHealth wal) {}

  /// Checks the stores without creating the missing ones, which would be in the way of an operator
  /// who moves the originals back.
  private static void checkIncomplete(
      DataDirectory directory, Threads threads, ServerConfig config, Health health)
      throws StartupException {
    try (OpenStorageBackends stores = open(directory, threads, config, health, Files::exists)) {
      // The embedded WAL has one identity for all channel prefixes.
      new StoreCheck(
              stores.meta,
              () -> stores.wal.identity(""),
              stores::objects,
              Runnable::run,
              /* standalone= */ true)
          .verify(Set.of(StoreCheck.DataStore.values()))
          .join();
    } catch (CompletionException e) {
      Throwable cause = Futures.unwrap(e);
      throw new StartupException("stored data can't be opened: " + cause.getMessage(), cause);
    }
  }

  /// Opens the stores whose directories are `selected`, with empty stand-ins for the others.
  private static OpenStorageBackends open(
      DataDirectory directory,
      Threads threads,
      ServerConfig config,
      Health health,
      Predicate<Path> selected)
      throws StartupException {
    // Each PChannel keeps its newest file, whatever has been flushed or dropped.
    long diskBytes =
        (Files.exists(directory.wal()) ? directory.wal() : directory.root())
            .toFile()
            .getTotalSpace();
    long maxSegmentBytes = diskBytes > 0 ? Math.max(1 << 20, diskBytes / 256) : Long.MAX_VALUE;
    EmbeddedWalOptions walOptions =
        EmbeddedWalOptions.DEFAULT.withSegmentBytes(
            Math.min(maxSegmentBytes, (long) config.walSegmentMb() << 20));
    MetaStore meta;
    try {
      meta =
          selected.test(directory.meta())
              ? openMeta(directory, threads, config, health.meta())
              : new MemoryMetaStore(threads.clock(), threads.timers());
    } catch (DbException e) {
      String lastResort =
          e.code() == ErrorCode.DATA_INTEGRITY && !config.forceStart()
              ? ". If that is impossible, copy the directory and start once with --set"
                  + " elanus.storage.forceStart=true; see docs/guides/recovery.md"
              : "";
      throw new StartupException(
          "metadata in " + directory.meta() + " can't be opened: " + e.getMessage() + lastResort,
          e);
    }
    try {
      return new OpenStorageBackends(
          meta,
          selected.test(directory.wal())
              ? new EmbeddedWal(
                  LocalDirectory.openOrCreate(directory.wal(), health.wal()), threads, walOptions)
              : new MemoryWal(),
          selected.test(directory.objects())
              ? new LocalObjectStore(directory.objects())
              : new MemoryObjectStore(),
          directory::raiseFormat);
    } catch (IOException e) {
      meta.close();
      throw new StartupException("cannot create log directory " + directory.wal() + ": " + e, e);
    } catch (DbException e) {
      meta.close();
      throw new StartupException("storage can't be opened: " + e.getMessage(), e);
    }
  }

  private static MetaStore openMeta(
      DataDirectory directory, Threads threads, ServerConfig config, StoreHealth health) {
    try {
      return RocksMetaStore.open(directory.meta(), threads, RocksOptions.DEFAULT, health);
    } catch (DbException e) {
      if (e.code() != ErrorCode.DATA_INTEGRITY || !config.forceStart()) {
        throw e;
      }
      // What remains of the metadata must fail the identity check until it has been reconciled.
      try (ObjectStore objects = new LocalObjectStore(directory.objects())) {
        objects.put(ObjectKeys.IDENTITY, new byte[0]);
      }
      RocksMetaStore.acceptLoss(directory.meta());
      return RocksMetaStore.open(directory.meta(), threads, RocksOptions.DEFAULT, health);
    }
  }

  /// Creates backends that keep their data in memory.
  public static OpenStorageBackends inMemory(Threads threads) {
    return new OpenStorageBackends(
        new MemoryMetaStore(threads.clock(), threads.timers()),
        new MemoryWal(),
        new MemoryObjectStore());
  }

  @Override
  public boolean hasSlowWal() {
    return wal instanceof ObjectWal;
  }

  @Override
  public void close() {
    wal.close();
    objects.close();
    meta.close();
  }
}
