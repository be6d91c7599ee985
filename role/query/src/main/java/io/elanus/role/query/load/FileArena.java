package io.elanus.role.query.load;

import io.elanus.base.memory.MappingBudget;
import io.elanus.base.memory.PageAdvice;
import io.elanus.base.memory.PagedMemory;
import io.elanus.engine.storage.object.ObjectReader;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;

/// A loaded object and the copies of its parts, which are freed together, with their share of the
/// memory and mapping budgets. The object is *mapped*, or *resident*: copied into memory.
///
/// Filled by one thread; any thread may close it afterwards.
final class FileArena implements AutoCloseable {
  private static final int ALIGNMENT = 64;

  /// The largest object that is made resident only to save a mapping. The allocator may serve
  /// larger copies from mappings of its own.
  private static final long SMALL_OBJECT_BYTES = 120 << 10;

  /// The smallest range that is worth mappings of its own.
  private static final long MIN_ADVISED_BYTES = 8 << 20;

  private final ObjectReader store;
  private final LoadedDataMemory memory;
  private final Arena arena = Arena.ofShared();
  private final List<Runnable> closers = new ArrayList<>(0);
  private volatile BooleanSupplier watch = () -> false;
  private long residentBytes;
  private long mappedBytes;
  private int mappings;

  FileArena(ObjectReader store, LoadedDataMemory memory) {
    this.store = store;
    this.memory = memory;
  }

  /// Returns the read-only contents of the object. If it should be mapped, it becomes resident if
  /// it is small and mappings are scarce, or if none is left.
  ///
  /// @param expectedBytes the size of the object, or -1 if it is not known
  /// @throws io.elanus.base.error.DbException `MEMORY_LIMIT_EXCEEDED` if there is no room for it
  MemorySegment load(String key, long expectedBytes, boolean shouldMap) {
    MappingBudget budget = memory.budget().mappings();
    if (shouldMap && !budget.isScarce() && budget.tryAcquireForLoad()) {
      return map(key, expectedBytes);
    }
    long sizeBytes = expectedBytes < 0 ? store.sizeOrFail(key) : expectedBytes;
    if (!shouldMap) {
      memory.reserve(sizeBytes);
      return read(key, sizeBytes);
    }
    boolean prefersCopy = sizeBytes <= SMALL_OBJECT_BYTES && memory.isPlentiful();
    if (prefersCopy && memory.tryReserve(sizeBytes)) {
      return read(key, sizeBytes);
    }
    if (budget.tryAcquireForLoad()) {
      return map(key, sizeBytes);
    }
    if (memory.tryReserve(sizeBytes)) {
      return read(key, sizeBytes);
    }
    throw budget.exhausted("object " + key);
  }

  /// Returns a resident copy of `bytes`, or throws `MEMORY_LIMIT_EXCEEDED`.
  MemorySegment copyOf(MemorySegment bytes) {
    memory.reserve(bytes.byteSize());
    MemorySegment copy = allocateReserved(bytes.byteSize());
    PagedMemory.of(bytes).copyTo(copy);
    return copy.asReadOnly();
  }

  /// Disables read-ahead for a large part of a mapped object, unless mappings are scarce. The
  /// advice splits the object's mapping, which takes up to two more.
  void adviseRandom(MemorySegment bytes) {
    MappingBudget budget = memory.budget().mappings();
    if (!bytes.isMapped() || bytes.byteSize() < MIN_ADVISED_BYTES || budget.isScarce()) {
      return;
    }
    for (int i = 0; i < 2; i++) {
      if (!budget.tryAcquireForLoad()) {
        return;
      }
      mappings++;
    }
    PageAdvice.adviseRandom(bytes);
  }

  private MemorySegment map(String key, long expectedBytes) {
    mappings++;
    watch = store.watch(key);
    MemorySegment bytes = store.mapLazily(key, expectedBytes, arena, closers::add);
    memory.addMapped(bytes.byteSize());
    mappedBytes += bytes.byteSize();
    return bytes;
  }

  /// Returns whether the object is mapped and may have been modified since the last call.
  /// Thread-safe.
  boolean takeModified() {
    return watch.getAsBoolean();
  }

  private MemorySegment read(String key, long sizeBytes) {
    MemorySegment bytes = allocateReserved(sizeBytes);
    store.copy(key, bytes);
    return bytes.asReadOnly();
  }

  private MemorySegment allocateReserved(long sizeBytes) {
    residentBytes += sizeBytes;
    return arena.allocate(sizeBytes, ALIGNMENT);
  }

  @Override
  public void close() {
    arena.close();
    closers.forEach(Runnable::run);
    memory.release(residentBytes);
    memory.addMapped(-mappedBytes);
    memory.budget().mappings().release(mappings);
  }
}
