package io.elanus.engine.storage.object;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.fs.DiskBudget;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.function.Consumer;

/// The service provider interface of the object store, which holds segments, indexes and delta logs
/// as byte sequences under `/`-separated keys.
///
/// Writes are atomic: readers see the complete old object or the complete new one. Once a write
/// returns, it is durable and visible to all reads and listings.
///
/// Methods throw [io.elanus.base.error.DbException]. In addition to the codes listed per method:
///
/// - IO_FAILED: the disk or the remote service failed. A failed write never leaves a partial
///   object.
/// - PARAMETER_INVALID: the key violates the rules of [ObjectKeys].
///
/// Implementations must pass `ObjectStoreContract`, and `PersistentObjectStoreContract` if they are
/// durable.
///
/// Thread-safe. Calls block on I/O, so they must not run on a non-blocking event loop.
public interface ObjectStore extends ObjectReader, AutoCloseable {
  /// Returns the budget of the local disk that holds the objects, which the embedded WAL shares.
  default DiskBudget disk() {
    return DiskBudget.UNLIMITED;
  }

  /// Returns the budget of the local disk to which streamed content is written first. The caller
  /// may update it.
  default DiskBudget stagingDisk() {
    return new DiskBudget();
  }

  /// Returns a view whose writes are [those of a flush][DiskBudget#forFlush]. The view must not be
  /// closed.
  default ObjectStore forFlushes() {
    return this;
  }

  /// Returns the free local space for a task's copies of remote objects, or `Long.MAX_VALUE` if it
  /// makes none.
  default long scratchBytes() {
    return Long.MAX_VALUE;
  }

  /// Creates or replaces an object.
  ///
  /// @param content a buffer whose remaining bytes are stored; its position is left unchanged
  void put(String key, ByteBuffer content);

  /// Creates or replaces an object with all bytes of `content`.
  default void put(String key, byte[] content) {
    put(key, ByteBuffer.wrap(content));
  }

  /// Creates or replaces an object from streamed content, which need not fit in memory.
  ///
  /// @param writer invoked once, on the calling thread. If it throws, the store is unchanged; an
  ///   `IOException` becomes IO_FAILED and an unchecked exception propagates.
  void put(String key, ObjectWriter writer);

  /// Atomically creates an object unless the key exists. Exactly one of several concurrent creators
  /// succeeds.
  ///
  /// @param content a buffer whose remaining bytes are stored; its position is left unchanged
  /// @return true if the object was created, false if it already existed. A remote store also
  ///   returns false if it lost the response to its own upload and repeated it.
  boolean putIfAbsent(String key, ByteBuffer content);

  /// Equivalent to [#putIfAbsent(String, ByteBuffer)] with all bytes of `content`.
  default boolean putIfAbsent(String key, byte[] content) {
    return putIfAbsent(key, ByteBuffer.wrap(content));
  }

  /// Reads an entire object, which must be smaller than 2 GiB.
  ///
  /// @return a new array that the caller owns
  /// @throws io.elanus.base.error.DbException IO_KEY_NOT_FOUND if the object does not exist
  @Override
  byte[] get(String key);

  /// Reads part of an object.
  ///
  /// @param offset the zero-based byte offset
  /// @return a new array of exactly `length` bytes
  /// @throws io.elanus.base.error.DbException IO_KEY_NOT_FOUND if the object does not exist,
  ///   IO_UNEXPECTED_EOF if the range is out of bounds
  default byte[] getRange(String key, long offset, int length) {
    byte[] bytes = new byte[length];
    readInto(key, offset, MemorySegment.ofArray(bytes));
    return bytes;
  }

  /// Reads part of an object into caller-provided memory.
  ///
  /// @param offset the zero-based byte offset in the object
  /// @param target a heap or native segment, which is filled completely; its content is undefined
  ///   after a failure
  /// @throws io.elanus.base.error.DbException IO_KEY_NOT_FOUND if the object does not exist,
  ///   IO_UNEXPECTED_EOF if the range is out of bounds
  void readInto(String key, long offset, MemorySegment target);

  /// Maps an entire object into off-heap memory. The local store maps the file directly; other
  /// stores copy the object first.
  ///
  /// @param arena controls the lifetime of the mapping
  /// @return a read-only segment that stays valid until `arena` is closed, even if the object is
  ///   deleted or replaced
  /// @throws io.elanus.base.error.DbException IO_KEY_NOT_FOUND if the object does not exist
  MemorySegment map(String key, Arena arena);

  @Override
  default MemorySegment mapLazily(
      String key, long sizeBytes, Arena arena, Consumer<Runnable> closers) {
    return map(key, arena);
  }

  /// Like [#mapLazily], for a background task that reads most of each file that it touches.
  ///
  /// @param task ends the waits for the object's bytes
  default MemorySegment mapForTask(
      String key, long sizeBytes, Arena arena, Consumer<Runnable> closers, Cancellation task) {
    return map(key, arena);
  }

  @Override
  default void copy(String key, MemorySegment target) {
    readInto(key, 0, target);
  }

  @Override
  default long sizeOrFail(String key) {
    return size(key).orElseThrow(() -> ObjectKeys.notFound(key));
  }

  /// Lists objects recursively. The listing is not a snapshot with respect to concurrent writes.
  ///
  /// @param prefix a string prefix, which need not end at a `/`; empty to list all objects
  /// @return the matching objects, sorted by key
  List<ObjectStat> list(String prefix);

  /// Deletes an object if it exists.
  ///
  /// @return whether the object existed
  boolean delete(String key);

  /// Like [#delete], for a key that a listing has just returned. It saves the request that a remote
  /// service may need to tell whether the object exists.
  default void deleteListed(String key) {
    delete(key);
  }

  /// Deletes all objects whose keys start with `prefix`. Not atomic, but safe to retry.
  ///
  /// @return the number of objects deleted
  default int deleteAll(String prefix) {
    int deleted = 0;
    for (ObjectStat stat : list(prefix)) {
      if (delete(stat.key())) {
        deleted++;
      }
    }
    return deleted;
  }

  /// Deletes what a task wrote under `prefix` before it failed with `failure`. An error of the
  /// store is added to `failure` as suppressed, because garbage collection removes the remaining
  /// objects.
  default void deleteLeftovers(String prefix, RuntimeException failure) {
    try {
      deleteAll(prefix);
    } catch (DbException e) {
      failure.addSuppressed(e);
    }
  }

  /// Returns the size of an object in bytes, or an empty optional if it does not exist.
  OptionalLong size(String key);

  /// Returns whether an object exists. A directory of objects is not itself an object.
  default boolean exists(String key) {
    return size(key).isPresent();
  }

  /// Checks that the store responds, without changing any object. A store on a local disk also
  /// checks that it is writable.
  ///
  /// @throws io.elanus.base.error.DbException IO_FAILED if it is not usable
  default void probe() {
    size("probe");
  }

  /// Returns the number of requests that a remote service has failed for good, which it can do
  /// although [#probe] succeeds. Does not block.
  default long failedRequests() {
    return 0;
  }

  /// Returns the live counts of the requests to a remote service by kind, such as `put`. Each
  /// attempt counts. Does not block.
  default Map<String, ? extends Number> requestCounts() {
    return Map.of();
  }

  /// Returns a view of the whole bucket if this store is a directory in one, and otherwise this
  /// store. The view shares this store's connections and must not be closed.
  default ObjectStore bucket() {
    return this;
  }

  /// Releases the store's connections and locks. Existing mappings remain valid. Idempotent.
  @Override
  void close();
}
