package io.elanus.engine.storage.object;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/// Reads immutable objects, either from an [ObjectStore] or through a cache. Methods block, and
/// throw IO_KEY_NOT_FOUND for a missing object and IO_FAILED if the store fails.
///
/// Thread-safe.
public interface ObjectReader {
  /// Reads an entire object, which must be smaller than 2 GiB, into a new array.
  byte[] get(String key);

  /// Returns the size of an object in bytes.
  long sizeOrFail(String key);

  /// Reads an entire object into `target`, which has its size.
  void copy(String key, MemorySegment target);

  /// Maps an object until `arena` is closed. Its bytes may be fetched on demand, so they must be
  /// accessed through [io.elanus.base.memory.PagedMemory].
  ///
  /// @param sizeBytes the expected size, which saves a request, or -1
  MemorySegment mapLazily(String key, long sizeBytes, Arena arena);
}
