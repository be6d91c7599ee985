package io.elanus.role.query.load;

import io.elanus.base.memory.MemoryBudget;
import io.elanus.engine.segment.format.SegmentMemory;
import io.elanus.engine.segment.format.StoredFile;
import io.elanus.engine.segment.format.StoredObject;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.query.load.LoadDefaults.FileMode;
import java.lang.foreign.MemorySegment;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;

/// Owns and accounts for the memory of one segment's data and index files, which are mapped or
/// resident (copied into memory).
///
/// Confined to the segment's loader loop, except that the thread that drops the last reference
/// closes it.
final class LoadedFiles implements SegmentMemory {
  private final ObjectStore store;
  private final LoadedDataMemory memory;
  private final Function<StoredFile, FileMode> modes;
  private final FileArena data;

  /// The indexes by object key. Each has its own arena so that it can be freed alone.
  private final Map<String, IndexFile> indexes = new TreeMap<>();

  private record IndexFile(FileArena arena, MemorySegment bytes) {}

  LoadedFiles(ObjectStore store, LoadedDataMemory memory, Function<StoredFile, FileMode> modes) {
    this.store = store;
    this.memory = memory;
    this.modes = modes;
    this.data = new FileArena(store, memory);
  }

  @Override
  public MemorySegment open(StoredObject object) {
    return data.load(object.key(), object::sizeBytes, hasMappedFile(object));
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
        // If the object is missing, the read reports that.
        index =
            new IndexFile(arena, arena.load(key, () -> store.size(key).orElse(0), mode.isMapped()));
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
    return index == null ? () -> {} : index.arena::close;
  }

  @Override
  public void close() {
    indexes.values().forEach(index -> index.arena.close());
    data.close();
  }
}
