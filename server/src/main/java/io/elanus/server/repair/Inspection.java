package io.elanus.server.repair;

import io.elanus.base.error.DbException;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.StoreIdentity;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.loop.Threads;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.embedded.EmbeddedWal;
import io.elanus.engine.log.embedded.EmbeddedWalOptions;
import io.elanus.engine.log.embedded.LogSalvage;
import io.elanus.engine.log.memory.MemoryWal;
import io.elanus.engine.segment.format.ChecksumVerifier;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.embedded.RocksMetaStore;
import io.elanus.engine.storage.object.LocalObjectStore;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier;
import io.elanus.engine.storage.object.ObjectVerifier.Format;
import io.elanus.role.coord.scrub.DataFile;
import io.elanus.role.streaming.recovery.RecoveryStore;
import io.elanus.server.identity.StoreCheck;
import io.elanus.server.identity.StoreCheck.DataStore;
import io.elanus.server.repair.channel.StoredCatalog;
import io.elanus.server.storage.DataDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletionException;
import org.slf4j.LoggerFactory;

/// The result of verifying a data directory: its metadata, its identity, every WAL record, and
/// every object that the metadata references. Verifying changes no data.
///
/// Not thread-safe.
public final class Inspection {
  /// Receives the number of bytes of objects that have been read, and an estimate of their total.
  @FunctionalInterface
  public interface Listener {
    void onProgress(long readBytes, long totalBytes);
  }

  final DataDirectory directory;
  final StoredCatalog catalog;
  final StoreIdentity identity;
  final Optional<DataStore> storeWithoutIdentity;
  final List<DataFile> damagedFiles = new ArrayList<>();
  final Map<PChannel, LogSalvage> damagedLogs = new TreeMap<>();
  private final List<String> problems = new ArrayList<>();
  private long fileCount;
  private long readBytes;

  private Inspection(DataDirectory directory, StoredCatalog catalog, StoreCheck check) {
    this.directory = directory;
    this.catalog = catalog;
    this.identity = check.identity();
    this.storeWithoutIdentity = check.findStoreWithoutIdentity();
    storeWithoutIdentity.ifPresent(lost ->
        problems.add(
            (lost == DataStore.WAL
                    ? directory.wal().resolve("identity.*")
                    : directory.objects().resolve(ObjectKeys.IDENTITY))
                + " is missing or corrupt"));
  }

  /// Verifies `directory`. Blocks.
  ///
  /// @throws IOException if the metadata is damaged or the stores do not belong together, which no
  ///   repair can correct, or if a file is inaccessible or has a newer format
  public static Inspection run(DataDirectory directory, Listener listener) throws IOException {
    // Opening a store would create it, in the way of an operator who moves the original back.
    for (Path store : List.of(directory.meta().resolve("rocks"), directory.objects())) {
      if (Files.notExists(store)) {
        throw missingStore(store + " is missing");
      }
    }
    try (Threads threads = newThreads();
        MetaStore meta = RocksMetaStore.openReadOnly(directory.meta(), threads);
        ObjectStore objects = new LocalObjectStore(directory.objects());
        WalBackend wal =
            Files.notExists(directory.wal())
                ? new MemoryWal()
                : new EmbeddedWal(directory.wal(), threads, EmbeddedWalOptions.DEFAULT)) {
      StoreCheck check =
          new StoreCheck(
              meta, () -> wal.identity(""), () -> objects, Runnable::run, /* standalone= */ true);
      Inspection inspection = new Inspection(directory, StoredCatalog.read(meta), check);
      inspection.verifyLogs(meta);
      inspection.verifyObjects(new ChecksumVerifier(objects), listener);
      return inspection;
    } catch (DbException | CompletionException e) {
      throw new IOException(Futures.unwrap(e).getMessage(), e);
    }
  }

  private static IOException missingStore(String problem) {
    return new IOException(
        problem + "; mount it or put it back, or restore the directory from a backup");
  }

  static Threads newThreads() {
    return new SystemThreads(
        "repair",
        (component, fault) ->
            LoggerFactory.getLogger(Inspection.class).error("{} failed", component, fault));
  }

  private void verifyLogs(MetaStore meta) throws IOException {
    for (PChannel pchannel : catalog.pchannels()) {
      RecoveryStore.Checkpoint stored =
          new RecoveryStore(meta, pchannel, /* term= */ 0).read().join();
      Set<VChannel> shards = catalog.shardsOf(pchannel).keySet();
      long highWater =
          stored.flushPoints().values().stream()
              .filter(point -> shards.contains(point.vchannel()))
              .mapToLong(point -> point.position().value() - 1)
              .reduce(stored.state().position().value(), Math::max);
      LogSalvage log = LogSalvage.scan(directory.wal(), pchannel, new MessageId(highWater));
      // A channel is assigned before its log is created.
      boolean isUnused = highWater < 0 && shards.isEmpty() && log.isAbsent();
      if (!log.problems().isEmpty() && !isUnused) {
        damagedLogs.put(pchannel, log);
        problems.addAll(log.problems());
      }
    }
  }

  private void verifyObjects(ObjectVerifier verifier, Listener listener) throws IOException {
    List<DataFile> files = catalog.files();
    long totalBytes = files.stream().mapToLong(DataFile::sizeBytes).sum();
    fileCount = files.size();
    for (DataFile file : files) {
      try {
        verifier.verify(
            file.format(),
            file.path(),
            file.summary(),
            length -> {
              readBytes += length;
              listener.onProgress(readBytes, totalBytes);
            });
      } catch (DbException e) {
        if (!ObjectVerifier.isDamage(e)) {
          throw e;
        }
        damagedFiles.add(file);
        problems.add(e.getMessage() + " (" + file.contents().get() + ")");
      }
    }
    if (storeWithoutIdentity.equals(Optional.of(DataStore.OBJECTS))
        && fileCount > 0
        && readBytes == 0) {
      throw missingStore(directory.objects() + " has none of the objects");
    }
  }

  /// Describes each corrupt or missing file; empty if the directory is intact.
  public List<String> problems() {
    return List.copyOf(problems);
  }

  /// Returns whether anything is damaged except indexes, which a server rebuilds by itself.
  public boolean needsRepair() {
    return storeWithoutIdentity.isPresent()
        || !damagedLogs.isEmpty()
        || damagedFiles.stream().anyMatch(file -> file.format() != Format.INDEX);
  }

  /// Returns the number of segments and other objects that were verified.
  public long fileCount() {
    return fileCount;
  }

  /// Returns the size of those objects.
  public long readBytes() {
    return readBytes;
  }
}
