package io.elanus.role.query.load;

import io.elanus.base.memory.MemoryBudget;
import io.elanus.engine.segment.SegmentMemory;
import io.elanus.engine.segment.StoredFile;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.query.load.LoadDefaults.FileMode;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Function;

/// The files of one loaded segment and of its indexes, each mapped or held in memory, and counted
/// until the segment's memory is freed.
///
/// Confined to the loop that loads the segment; closed by whoever reads it last, which comes after.
final class LoadedFiles implements SegmentMemory {
  private static final int ALIGNMENT = 64;

  private final ObjectStore store;
  private final DataMemory memory;
  private final Function<StoredFile, FileMode> modes;
  private final Arena arena = Arena.ofShared();
  private final TreeMap<String, HeldIndex> indexes = new TreeMap<>();
  private long held;
  private long mapped;

  private record HeldIndex(Arena arena, long bytes) {}

  LoadedFiles(ObjectStore store, DataMemory memory, Function<StoredFile, FileMode> modes) {
    this.store = store;
    this.memory = memory;
    this.modes = modes;
  }

  @Override
  public MemorySegment open(StoredFile file) {
    return modes.apply(file).isMapped()
        ? map(file.key(), arena)
        : hold(file.key(), file.sizeBytes());
  }

  @Override
  public MemoryBudget budget() {
    return memory.budget();
  }

  MemorySegment openVectorIndex(String key, FileMode mode) {
    return mode.isMapped() ? map(key, arena) : holdIndex(key);
  }

  /// When it is mapped, that ends with its use: it may be dropped while the segment is loaded.
  MemorySegment openFilterIndex(String key, FileMode mode) {
    return mode.isMapped() ? map(key, Arena.ofAuto()) : holdIndex(key);
  }

  private MemorySegment map(String key, Arena until) {
    MemorySegment bytes = store.map(key, until);
    memory.mapped(bytes.byteSize());
    mapped += bytes.byteSize();
    return bytes;
  }

  @SuppressWarnings("MustBeClosedChecker") // Closed by discard.
  private MemorySegment holdIndex(String key) {
    long sizeBytes = store.size(key).orElse(0); // Reading a missing object fails with its name.
    memory.hold(sizeBytes);
    HeldIndex index = new HeldIndex(Arena.ofShared(), sizeBytes);
    indexes.put(key, index);
    return read(key, index.arena, sizeBytes);
  }

  /// Gives back the memory of an index that can't be opened, if it is held.
  void discard(String key) {
    HeldIndex index = indexes.remove(key);
    if (index != null) {
      index.arena.close();
      memory.letGo(index.bytes);
    }
  }

  private MemorySegment hold(String key, long sizeBytes) {
    memory.hold(sizeBytes);
    held += sizeBytes;
    return read(key, arena, sizeBytes);
  }

  private MemorySegment read(String key, Arena until, long sizeBytes) {
    MemorySegment bytes = until.allocate(sizeBytes, ALIGNMENT);
    store.readInto(key, 0, bytes);
    return bytes.asReadOnly();
  }

  @Override
  public void close() {
    List.copyOf(indexes.keySet()).forEach(this::discard);
    arena.close();
    memory.letGo(held);
    memory.mapped(-mapped);
  }
}
