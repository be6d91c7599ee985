package io.elanus.engine.storage.object;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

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

  /// Maps an object. Its bytes may be fetched on demand, so they must be accessed through
  /// [io.elanus.base.memory.PagedMemory].
  ///
  /// @param sizeBytes the expected size, which saves a request, or -1
  /// @param closers may receive an action, which the caller must run when it closes `arena`
  MemorySegment mapLazily(String key, long sizeBytes, Arena arena, Consumer<Runnable> closers);

  /// Returns a test of whether another program may have written to an object in place, which its
  /// mappings would show, since this call or the previous test. A test costs a system call.
  default BooleanSupplier watch(String key) {
    return () -> false;
  }
}
