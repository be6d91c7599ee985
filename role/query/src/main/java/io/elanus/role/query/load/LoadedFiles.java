package io.elanus.role.query.load;

import io.elanus.base.bytes.ByteSource;
import io.elanus.base.column.SegmentStats;
import io.elanus.base.error.DbException;
import io.elanus.base.memory.Canary;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.PagedMemory;
import io.elanus.engine.segment.format.ChecksumVerifier;
import io.elanus.engine.segment.format.SegmentMemory;
import io.elanus.engine.segment.format.StoredFile;
import io.elanus.engine.segment.format.StoredObject;
import io.elanus.engine.segment.memory.ReadEpochs;
import io.elanus.engine.storage.cache.CacheSession;
import io.elanus.engine.storage.cache.CachedObjectStore;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectReader;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.query.load.LoadDefaults.FileMode;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.WarmupPolicy;
import java.lang.foreign.MemorySegment;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Owns and accounts for the memory of one segment's data and index files, which are mapped or
/// resident (copied into memory).
///
/// Confined to the segment's loader loop, except that any thread may check for damage, and that the
/// thread that drops the last reference closes it.
final class LoadedFiles implements SegmentMemory {
  private static final int CANARY_BYTES = 256;

  private final ReadEpochs reads = new ReadEpochs();
  private final ObjectReader store;
  private final LoadedDataMemory memory;
  private final Function<StoredFile, FileMode> modes;
  private final FileArena data;

  /// The indexes by object key. Each has its own arena so that it can be freed alone.
  private final Map<String, IndexFile> indexes = new TreeMap<>();

  /// The local, mapped indexes in use, by object key.
  private final Map<String, Watch> watches = new ConcurrentHashMap<>();

  private final AtomicLong discardedIndexes = new AtomicLong();

  private record IndexFile(FileArena arena, MemorySegment bytes) {}

  /// The ends of an index file contain checksums of the rest, so they also tell it from another
  /// intact file.
  private record Watch(IndexFile file, Canary head, Canary tail, Consumer<DbException> discard) {}

  LoadedFiles(
      ObjectStore source,
      SegmentMeta segment,
      LoadedDataMemory memory,
      Function<StoredFile, FileMode> modes) {
    this.store =
        source instanceof CachedObjectStore cached
            ? cached.cache().session(versionOf(segment.stats()), reads::retire)
            : source;
    this.memory = memory;
    this.modes = modes;
    this.data = new FileArena(store, memory);
  }

  /// Distinguishes the segments that one path may have held, in this or an earlier deployment.
  private static String versionOf(SegmentStats stats) {
    return stats.rows()
        + " "
        + stats.sizeBytes()
        + " "
        + stats.minTs().value()
        + " "
        + stats.maxTs().value();
  }

  /// Returns the source of the segment's objects.
  ObjectReader store() {
    return store;
  }

  /// Returns the session through which the objects are read, or null without a block cache.
  @Nullable CacheSession cacheSession() {
    return store instanceof CacheSession session ? session : null;
  }

  /// Lets the first request for an index overlap with those for other objects.
  void announceIndex(String key) {
    if (store instanceof CacheSession session && !key.isEmpty()) {
      session.announce(key);
    }
  }

  /// Calls `discard` if an opened index turns out to be missing from a remote store, or damaged in
  /// a local one.
  void onIndexLost(String key, Consumer<DbException> discard) {
    IndexFile file = Objects.requireNonNull(indexes.get(key));
    long length = Math.min(CANARY_BYTES, file.bytes.byteSize());
    if (store instanceof CacheSession session) {
      session.makeOptional(key, () -> discard.accept(ObjectKeys.notFound(key)));
    } else if (file.bytes.isMapped() && length > 0) {
      Canary head = Canary.of(file.bytes.asSlice(0, length));
      Canary tail = Canary.of(file.bytes.asSlice(file.bytes.byteSize() - length));
      watches.put(key, new Watch(file, head, tail, discard));
    }
  }

  /// Verifies the cached files and the local indexes that may have been modified, and discards what
  /// is damaged. Blocks.
  void verifyModified() {
    verifyCache();
    watches.forEach((key, watch) -> {
      if (watch.file.arena.takeModified()) {
        discardIfDamaged(key, watch, /* verifiesAll= */ true);
      }
    });
  }

  private void discardIfDamaged(String key, Watch watch, boolean verifiesAll) {
    try {
      if (!watch.head.isIntact() || !watch.tail.isIntact()) {
        throw DbException.corruptObject(key, "it was truncated or overwritten while in use");
      }
      if (verifiesAll) {
        ChecksumVerifier.verifyIndex(key, ByteSource.of(watch.file.bytes));
      }
    } catch (RuntimeException | InternalError e) {
      if (watch.equals(watches.get(key))) { // Otherwise the file may have been freed meanwhile.
        watch.discard.accept(
            e instanceof DbException error ? error : SegmentLoader.unreadable(key, e));
        discardedIndexes.incrementAndGet();
        watches.remove(key, watch);
      }
    }
  }

  /// Removes the objects whose key starts with `prefix` from the cache, and returns whether there
  /// is one.
  boolean discardCached(String prefix) {
    if (store instanceof CacheSession session) {
      session.discard(prefix);
    }
    return store instanceof CacheSession;
  }

  @Override
  public ReadEpochs reads() {
    return reads;
  }

  @Override
  public void restore() {
    if (store instanceof CacheSession session) {
      session.restore();
    }
  }

  /// Like [#restore], but skips the indexes, which may be about to be replaced.
  void restoreColumns() {
    if (store instanceof CacheSession session) {
      session.restoreRequired();
    }
  }

  @Override
  public void repair() {
    if (store instanceof CacheSession session) {
      session.repair();
    }
  }

  @Override
  public long faults() {
    if (store instanceof CacheSession session) {
      return session.faults();
    }
    watches.forEach((key, watch) -> discardIfDamaged(key, watch, /* verifiesAll= */ false));
    return discardedIndexes.get();
  }

  @Override
  public void verifyCache() {
    if (store instanceof CacheSession session) {
      session.verifyModified();
    }
  }

  @Override
  public Runnable watchCache() {
    return store instanceof CacheSession session ? session.watchForDamage() : () -> {};
  }

  @Override
  public boolean distrustCache() {
    if (store instanceof CacheSession session) {
      session.distrust();
    }
    return store instanceof CacheSession;
  }

  @Override
  public boolean takeModified() {
    return data.takeModified();
  }

  /// Also starts fetching the files that the load will read.
  @Override
  public MemorySegment open(StoredObject object) {
    MemorySegment bytes = data.load(object.key(), object.sizeBytes(), hasMappedFile(object));
    long offset = 0;
    for (StoredFile file : object.files()) {
      if (bytes.byteSize() == object.sizeBytes()
          && modes.apply(file).warmup() == WarmupPolicy.SYNC) {
        PagedMemory.of(bytes.asSlice(offset, file.sizeBytes())).prefetchStart();
      }
      offset += file.sizeBytes();
    }
    return bytes;
  }

  /// Copies a resident file out of an object that is mapped for the sake of its other files.
  @Override
  public MemorySegment openFile(StoredObject object, StoredFile file, MemorySegment bytes) {
    return !modes.apply(file).isMapped() && hasMappedFile(object) ? data.copyOf(bytes) : bytes;
  }

  @Override
  public void adviseRandom(MemorySegment bytes) {
    data.adviseRandom(bytes);
  }

  private boolean hasMappedFile(StoredObject object) {
    return object.files().stream().anyMatch(file -> modes.apply(file).isMapped());
  }

  @Override
  public MemoryBudget budget() {
    return memory.budget();
  }

  /// Returns the contents of an index file, which stay valid until it is [removed][#removeIndex].
  MemorySegment openIndex(String key, FileMode mode) {
    IndexFile index = indexes.get(key);
    if (index == null) {
      FileArena arena = new FileArena(store, memory);
      try {
        index = new IndexFile(arena, arena.load(key, /* expectedBytes= */ -1, mode.isMapped()));
      } catch (RuntimeException e) {
        arena.close();
        throw e;
      }
      indexes.put(key, index);
    }
    return index.bytes;
  }

  boolean hasIndex(String key) {
    return indexes.containsKey(key);
  }

  /// Gives up an index file and returns the action that frees it, which the caller must run.
  Runnable removeIndex(String key) {
    IndexFile index = indexes.remove(key);
    if (index == null) {
      return () -> {};
    }
    watches.remove(key);
    return index.arena::close;
  }

  @Override
  public void close() {
    indexes.values().forEach(index -> index.arena.close());
    data.close();
  }
}
