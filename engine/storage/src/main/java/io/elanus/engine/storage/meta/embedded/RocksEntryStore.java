package io.elanus.engine.storage.meta.embedded;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.FormatErrors;
import io.elanus.base.fs.LocalDirectory;
import io.elanus.base.fs.StoreHealth;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStoreKeys;
import io.elanus.engine.storage.meta.RangeResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.rocksdb.BlockBasedTableConfig;
import org.rocksdb.BloomFilter;
import org.rocksdb.InfoLogLevel;
import org.rocksdb.LRUCache;
import org.rocksdb.Options;
import org.rocksdb.ReadOptions;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.RocksIterator;
import org.rocksdb.RocksObject;
import org.rocksdb.Slice;
import org.rocksdb.Snapshot;
import org.rocksdb.Status;
import org.rocksdb.WALRecoveryMode;
import org.rocksdb.WriteBatch;
import org.rocksdb.WriteOptions;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Stores the entries of a [RocksMetaStore] in RocksDB, with one synced write batch per group
/// commit.
///
/// Thread-safe: `closeLock` excludes calls while the database closes, which would crash the JVM.
/// The monitor serializes [#reopen] and [#close], so that reads never wait for a reopening.
final class RocksEntryStore implements EntryStore, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(RocksEntryStore.class);
  private static final int MAX_UNFLUSHED_LOGS = 16;
  private static final long REOPEN_BYTES = 16 << 20;

  private final Path directory;
  private final List<RocksObject> owned = new ArrayList<>();
  private final WriteOptions syncWrite;
  private final RevisionMark mark;
  private final Options dbOptions;
  private final StoreHealth health;
  private final ReadWriteLock closeLock = new ReentrantReadWriteLock();
  private RocksDB db;
  private boolean isReopening;
  private boolean closed;

  /// The [EntryDigest] of the current entries. Confined to the commit thread.
  private long digest;

  /// How a database is opened.
  enum Mode {
    READ_WRITE,
    READ_ONLY,
    ACCEPT_LOSS
  }

  private RocksEntryStore(Path directory, RocksOptions sizes, StoreHealth health, Mode mode)
      throws IOException, RocksDBException {
    boolean acceptsLoss = mode == Mode.ACCEPT_LOSS;
    this.health = health;
    this.directory = directory;
    Path database = directory.resolve("rocks");
    RocksDB opened = null;
    RevisionMark openedMark = null;
    try {
      Files.createDirectories(directory);
      openedMark = new RevisionMark(directory);
      checkComplete(database, openedMark.revision(), acceptsLoss);
      Files.createDirectories(database);
      syncWrite = own(new WriteOptions().setSync(true));
      dbOptions = options(sizes, countLogs(database));
      if (!acceptsLoss && Files.exists(database.resolve("CURRENT"))) {
        digest = verify(dbOptions, database, openedMark.revision());
      }
      opened =
          mode == Mode.READ_ONLY
              ? RocksDB.openReadOnly(dbOptions, database.toString())
              : RocksDB.open(dbOptions, database.toString());
      if (mode != Mode.READ_ONLY && opened.get(EntryCodec.FORMAT_KEY) == null) {
        opened.put(syncWrite, EntryCodec.FORMAT_KEY, EntryCodec.number(EntryCodec.FORMAT));
      }
      if (acceptsLoss) {
        acceptLoss(opened, openedMark.revision());
      }
      checkRevision(opened, openedMark.revision());
      mark = openedMark;
      db = opened;
    } catch (IOException | RocksDBException | DbException e) {
      if (opened != null) {
        opened.close();
      }
      if (openedMark != null) {
        openedMark.close();
      }
      owned.reversed().forEach(RocksObject::close);
      throw e;
    }
  }

  static RocksEntryStore open(Path directory, RocksOptions sizes, StoreHealth health) {
    return open(directory, sizes, health, Mode.READ_WRITE);
  }

  static RocksEntryStore open(Path directory, RocksOptions sizes, StoreHealth health, Mode mode) {
    RocksLibrary.load();
    try {
      return new RocksEntryStore(directory, sizes, health, mode);
    } catch (IOException | RocksDBException e) {
      throw cannotOpen(directory, e);
    }
  }

  @Override
  public synchronized void reopen() {
    health.observe(() -> {
      try {
        // The old instance keeps serving reads for as long as the disk is unusable.
        LocalDirectory.probe(directory);
        replaceDb();
      } catch (IOException | RocksDBException e) {
        throw cannotOpen(directory, e);
      }
    });
  }

  private void replaceDb() throws RocksDBException {
    if (closed) {
      throw closedError();
    }
    setDb(db, /* isReopening= */ true);
    db.close();
    // After a failed sync, the end of the log may exist only in the page cache. A flush rewrites
    // it.
    dbOptions.setAvoidFlushDuringRecovery(false).setCreateIfMissing(false);
    Path database = directory.resolve("rocks");
    digest = verify(dbOptions, database, mark.revision());
    setDb(RocksDB.open(dbOptions, database.toString()), /* isReopening= */ false);
    log.atWarn().addKeyValue("directory", directory).log("reopened the metadata store");
  }

  private void setDb(RocksDB db, boolean isReopening) {
    closeLock.writeLock().lock();
    try {
      this.db = db;
      this.isReopening = isReopening;
    } finally {
      closeLock.writeLock().unlock();
    }
  }

  /// Returns whether the file system lacks the space that a reopening may need.
  boolean isLowOnSpace() {
    // The usable space of a missing directory is 0 too.
    return Files.isDirectory(directory) && directory.toFile().getUsableSpace() < REOPEN_BYTES;
  }

  private static DbException closedError() {
    return DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, "metadata store is closed");
  }

  private static DbException cannotOpen(Path directory, Exception cause) {
    String message = String.valueOf(cause.getMessage());
    boolean isCorrupt =
        cause instanceof RocksDBException e
            && e.getStatus() != null
            && e.getStatus().getCode() == Status.Code.Corruption;
    ErrorCode code = isCorrupt ? ErrorCode.DATA_INTEGRITY : ErrorCode.IO_FAILED;
    String advice =
        code == ErrorCode.DATA_INTEGRITY
            ? "; restore the directory from a backup"
            : "; check for another process using it, its permissions and free disk space";
    return DbException.withMessageSuffix(
            code, "cannot open metadata in " + directory + ": " + message + advice)
        .causedBy(cause);
  }

  private static long countLogs(Path database) throws IOException {
    try (Stream<Path> files = Files.list(database)) {
      return files.filter(file -> file.toString().endsWith(".log")).count();
    }
  }

  /// Without its file `CURRENT`, RocksDB would create a new database over the remains.
  private void checkComplete(Path database, long minRevision, boolean acceptsLoss)
      throws IOException {
    Path current = database.resolve("CURRENT");
    boolean hasLogs = Files.exists(database) && countLogs(database) > 0;
    if (!Files.notExists(current) || (minRevision <= 0 && !hasLogs)) {
      return;
    }
    if (!acceptsLoss) {
      throw DbException.withMessageSuffix(
          ErrorCode.DATA_INTEGRITY,
          current + " is missing; put it back, or restore the directory from a backup");
    }
    if (hasLogs) {
      Files.move(database, Files.createTempDirectory(directory, "incomplete").resolve("rocks"));
    }
  }

  /// Checks the database and returns its digest. It is opened read-only, because recovery would
  /// make a missing log file obsolete, so that putting it back no longer helped.
  private long verify(Options options, Path database, long minRevision) throws RocksDBException {
    try (RocksDB readOnly = RocksDB.openReadOnly(options, database.toString())) {
      checkFormat(readOnly);
      checkRevision(readOnly, minRevision);
      long found = EntryDigest.compute(readOnly);
      if (EntryDigest.hasLostWrites(readOnly, found)) {
        throw DbException.withMessageSuffix(
            ErrorCode.DATA_INTEGRITY,
            "metadata in "
                + directory
                + " has lost earlier writes: a log file is missing or truncated; put it back, or"
                + " restore the directory from a backup");
      }
      return found;
    }
  }

  private void acceptLoss(RocksDB opened, long minRevision) throws RocksDBException {
    checkFormat(opened);
    digest = EntryDigest.compute(opened);
    byte[] stored = opened.get(EntryCodec.REVISION_KEY);
    long revision = Math.max(minRevision, stored == null ? 0 : EntryCodec.number(stored));
    try (WriteBatch batch = new WriteBatch()) {
      EntryDigest.put(batch, revision, digest);
      opened.write(syncWrite, batch);
    }
  }

  private void checkRevision(RocksDB opened, long atLeast) throws RocksDBException {
    byte[] stored = opened.get(EntryCodec.REVISION_KEY);
    long found = stored == null ? 0 : EntryCodec.number(stored);
    if (found < atLeast) {
      throw DbException.withMessageSuffix(
          ErrorCode.DATA_INTEGRITY,
          "metadata in "
              + directory
              + " ends with revision "
              + found
              + " but revision "
              + atLeast
              + " was durable: a log file is corrupt; restore the directory from a backup");
    }
  }

  /// Registers a native object to be closed with the store.
  private <T extends RocksObject> T own(T object) {
    owned.add(object);
    return object;
  }

  /// Returns options for a small memory footprint: an unsharded block cache and Bloom filters of 10
  /// bits per key. `logs` is the number of RocksDB WAL files on disk.
  private Options options(RocksOptions sizes, long logs) {
    BlockBasedTableConfig table =
        new BlockBasedTableConfig()
            .setBlockCache(own(new LRUCache(sizes.blockCacheBytes(), 0)))
            .setCacheIndexAndFilterBlocks(true)
            .setFilterPolicy(own(new BloomFilter(10)))
            .setFormatVersion(5);
    return own(new Options())
        .setCreateIfMissing(true)
        // With the preallocated log, the default of 4 MB would take all that a start on a full disk
        // has.
        .setManifestPreallocationSize(64 << 10)
        .setTableFormatConfig(table)
        .setWriteBufferSize(sizes.memtableBytes())
        .setMaxWriteBufferNumber(2)
        .setArenaBlockSize(256 << 10)
        .setMaxOpenFiles(sizes.maxOpenFiles())
        .setMaxFileOpeningThreads(1)
        .setMaxBackgroundJobs(2)
        .setMaxTotalWalSize(4L * sizes.memtableBytes())
        .setTargetFileSizeBase(8 << 20)
        .setMaxBytesForLevelBase(32 << 20)
        // Replay stops at the first invalid record; the revision mark reveals whether data was
        // lost.
        .setWalRecoveryMode(WALRecoveryMode.PointInTimeRecovery)
        .setAvoidFlushDuringShutdown(true)
        // Skipping the flush speeds up opening, but old logs must not accumulate.
        .setAvoidFlushDuringRecovery(logs < MAX_UNFLUSHED_LOGS)
        .setSkipStatsUpdateOnDbOpen(true)
        .setStatsDumpPeriodSec(0)
        .setStatsPersistPeriodSec(0)
        .setInfoLogLevel(InfoLogLevel.WARN_LEVEL)
        .setMaxLogFileSize(1 << 20)
        .setKeepLogFileNum(2);
  }

  private void checkFormat(RocksDB opened) throws RocksDBException {
    byte[] found = opened.get(EntryCodec.FORMAT_KEY);
    if (found == null) {
      return;
    }
    long format = EntryCodec.number(found);
    if (format > EntryCodec.FORMAT) {
      throw FormatErrors.versionTooNew("metadata in " + directory, format, EntryCodec.FORMAT);
    }
    if (format != EntryCodec.FORMAT) {
      throw DbException.withMessageSuffix(
          ErrorCode.DATA_INTEGRITY,
          "metadata in "
              + directory
              + " has format version "
              + format
              + ", which is invalid; restore the directory from a backup");
    }
  }

  private interface DbCall<T extends @Nullable Object> {
    T run() throws RocksDBException;
  }

  private <T extends @Nullable Object> T withOpenDb(DbCall<T> call) {
    closeLock.readLock().lock();
    try {
      if (closed) {
        throw closedError();
      }
      if (isReopening) {
        throw DbException.withMessageSuffix(
                ErrorCode.IO_FAILED, "metadata store is reopening after a failed write")
            .asRetriable();
      }
      return call.run();
    } catch (RocksDBException e) {
      throw DbException.withMessageSuffix(
              ErrorCode.IO_FAILED, "metadata in " + directory + ": " + e.getMessage())
          .causedBy(e);
    } finally {
      closeLock.readLock().unlock();
    }
  }

  long revision() {
    return withOpenDb(() -> {
      byte[] stored = db.get(EntryCodec.REVISION_KEY);
      return stored == null ? 0 : EntryCodec.number(stored);
    });
  }

  @Override
  public @Nullable KeyValue get(String key) {
    return this.<@Nullable KeyValue>withOpenDb(() -> {
      byte[] stored = db.get(EntryCodec.encodeKey(key));
      return stored == null ? null : EntryCodec.decodeEntry(key, stored);
    });
  }

  @Override
  public List<KeyValue> range(KeyRange range, int limit) {
    return withOpenDb(() -> {
      try (ReadOptions options = new ReadOptions()) {
        return scan(range, limit, options);
      }
    });
  }

  /// Reads the entries and the store revision from the same snapshot.
  RangeResult rangeAtRevision(KeyRange range, int limit) {
    return withOpenDb(() -> {
      Snapshot snapshot = db.getSnapshot();
      try (ReadOptions options = new ReadOptions().setSnapshot(snapshot)) {
        // One extra entry reveals whether there are more.
        int fetchLimit = limit == Integer.MAX_VALUE ? limit : limit + 1;
        List<KeyValue> found = scan(range, fetchLimit, options);
        byte[] stored = db.get(options, EntryCodec.REVISION_KEY);
        long revision = stored == null ? 0 : EntryCodec.number(stored);
        boolean more = found.size() > limit;
        return new RangeResult(more ? found.subList(0, limit) : found, revision, more);
      } finally {
        // Snapshot.close does not release it, and compaction retains the versions it can see.
        db.releaseSnapshot(snapshot);
      }
    });
  }

  /// Returns the number of unreleased RocksDB snapshots. Visible for testing.
  long openSnapshots() {
    return withOpenDb(() -> db.getLongProperty("rocksdb.num-snapshots"));
  }

  private List<KeyValue> scan(KeyRange range, int limit, ReadOptions options)
      throws RocksDBException {
    byte[] to = range.to() == null ? EntryCodec.userKeysEnd() : EntryCodec.encodeKey(range.to());
    List<KeyValue> found = new ArrayList<>();
    try (Slice upper = new Slice(to)) {
      options.setIterateUpperBound(upper);
      try (RocksIterator iterator = db.newIterator(options)) {
        for (iterator.seek(EntryCodec.encodeKey(range.from()));
            found.size() < limit && iterator.isValid();
            iterator.next()) {
          found.add(EntryCodec.decodeEntry(EntryCodec.decodeKey(iterator.key()), iterator.value()));
        }
        iterator.status();
      }
    }
    return found;
  }

  @Override
  public void write(SortedMap<String, CommitGroup.Change> changes, long revision) {
    withOpenDb(() -> {
      try (WriteBatch batch = new WriteBatch()) {
        long newDigest = digest;
        for (var change : changes.entrySet()) {
          KeyValue entry = change.getValue().entry();
          newDigest += EntryDigest.of(entry) - EntryDigest.of(get(change.getKey()));
          if (entry == null) {
            batch.delete(EntryCodec.encodeKey(change.getKey()));
          } else {
            batch.put(EntryCodec.encodeKey(change.getKey()), EntryCodec.encodeEntry(entry));
            if (!entry.lease().isNone()) {
              batch.put(EntryCodec.leaseMarker(change.getKey()), new byte[0]);
            }
          }
        }
        EntryDigest.put(batch, revision, newDigest);
        try {
          health.observe(() -> db.write(syncWrite, batch));
        } catch (RocksDBException e) {
          log.atWarn().setCause(e).log("failed to write metadata");
          throw e;
        }
        digest = newDigest;
        writeMark(revision);
        return true;
      }
    });
  }

  private void writeMark(long revision) {
    try {
      mark.write(revision);
    } catch (IOException e) {
      // The entries are durable regardless; only loss detection is weakened.
      log.atWarn()
          .addKeyValue("directory", directory)
          .setCause(e)
          .log("failed to write the revision mark");
    }
  }

  /// Deletes the keys that are attached to leases of a previous process. Each entry is checked
  /// because a marker is stale if its key was overwritten.
  void dropLeasedKeys() {
    TreeMap<String, CommitGroup.Change> deletes = new TreeMap<>(MetaStoreKeys::compare);
    List<byte[]> markers = leaseMarkers();
    for (byte[] marker : markers) {
      String key = EntryCodec.decodeKey(marker);
      KeyValue entry = get(key);
      if (entry != null && !entry.lease().isNone()) {
        deletes.put(key, new CommitGroup.Change(null));
      }
    }
    if (!deletes.isEmpty()) {
      write(deletes, revision() + 1);
    }
    withOpenDb(() -> {
      for (byte[] marker : markers) {
        db.delete(marker);
      }
      return true;
    });
  }

  private List<byte[]> leaseMarkers() {
    return withOpenDb(() -> {
      List<byte[]> markers = new ArrayList<>();
      try (ReadOptions options = new ReadOptions();
          Slice upper = new Slice(EntryCodec.leaseMarkersEnd())) {
        options.setIterateUpperBound(upper);
        try (RocksIterator iterator = db.newIterator(options)) {
          for (iterator.seek(EntryCodec.leaseMarker("")); iterator.isValid(); iterator.next()) {
            markers.add(iterator.key());
          }
          iterator.status();
        }
      }
      return markers;
    });
  }

  @Override
  public synchronized void close() {
    closeLock.writeLock().lock();
    try {
      if (closed) {
        return;
      }
      closed = true;
      db.close();
      closeMark();
      owned.reversed().forEach(RocksObject::close);
    } finally {
      closeLock.writeLock().unlock();
    }
  }

  private void closeMark() {
    try {
      mark.close();
    } catch (IOException e) {
      log.atWarn()
          .addKeyValue("directory", directory)
          .setCause(e)
          .log("failed to close the revision mark");
    }
  }
}
