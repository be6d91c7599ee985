package io.elanus.role.query.load;

import io.elanus.base.memory.MemoryBudget;
import io.elanus.engine.segment.format.SegmentMemory;
import io.elanus.engine.segment.format.StoredFile;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.query.load.LoadDefaults.FileMode;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Function;

/// Owns and accounts for the memory of one segment's data and index files, which are mapped or
/// resident (copied into memory).
///
/// Confined to the segment's loader loop, except that the thread that drops the last reference
/// closes it.
final class LoadedFiles implements SegmentMemory {
  private static final int ALIGNMENT = 64;

  private final ObjectStore store;
  private final LoadedDataMemory memory;
  private final Function<StoredFile, FileMode> modes;
  private final Arena arena = Arena.ofShared();

  /// The resident indexes by object key. Each has its own arena so that it can be discarded alone.
  private final TreeMap<String, ResidentIndex> indexes = new TreeMap<>();

  private long residentBytes;
  private long mappedBytes;

  private record ResidentIndex(Arena arena, long bytes) {}

  LoadedFiles(ObjectStore store, LoadedDataMemory memory, Function<StoredFile, FileMode> modes) {
    this.store = store;
    this.memory = memory;
    this.modes = modes;
  }

  @Override
  public MemorySegment open(StoredFile file) {
    return modes.apply(file).isMapped()
        ? map(file.key(), arena)
        : readResident(file.key(), file.sizeBytes());
  }

  @Override
  public MemoryBudget budget() {
    return memory.budget();
  }

  MemorySegment openVectorIndex(String key, FileMode mode) {
    return mode.isMapped() ? map(key, arena) : readResidentIndex(key);
  }

  /// Opens a scalar index. It can be dropped while the segment is loaded, so the garbage collector
  /// unmaps it.
  MemorySegment openScalarIndex(String key, FileMode mode) {
    return mode.isMapped() ? map(key, Arena.ofAuto()) : readResidentIndex(key);
  }

  private MemorySegment map(String key, Arena owner) {
    MemorySegment bytes = store.map(key, owner);
    memory.addMapped(bytes.byteSize());
    mappedBytes += bytes.byteSize();
    return bytes;
  }

  @SuppressWarnings("MustBeClosedChecker") // Closed by discard.
  private MemorySegment readResidentIndex(String key) {
    long sizeBytes = store.size(key).orElse(0); // If it is missing, the read reports that.
    memory.reserve(sizeBytes);
    ResidentIndex index = new ResidentIndex(Arena.ofShared(), sizeBytes);
    indexes.put(key, index);
    return read(key, index.arena, sizeBytes);
  }

  /// Frees a resident index, for example after it failed to open. Does nothing for a mapped index.
  void discard(String key) {
    ResidentIndex index = indexes.remove(key);
    if (index != null) {
      index.arena.close();
      memory.release(index.bytes);
    }
  }

  private MemorySegment readResident(String key, long sizeBytes) {
    memory.reserve(sizeBytes);
    residentBytes += sizeBytes;
    return read(key, arena, sizeBytes);
  }

  private MemorySegment read(String key, Arena owner, long sizeBytes) {
    MemorySegment bytes = owner.allocate(sizeBytes, ALIGNMENT);
    store.readInto(key, 0, bytes);
    return bytes.asReadOnly();
  }

  @Override
  public void close() {
    List.copyOf(indexes.keySet()).forEach(this::discard);
    arena.close();
    memory.release(residentBytes);
    memory.addMapped(-mappedBytes);
  }
}
