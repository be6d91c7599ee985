package io.elanus.engine.storage.cache;

import io.elanus.base.cancel.Cancellation;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectWriter;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.Executor;
import java.util.function.Consumer;

/// A remote store together with its cache. Only [#mapForTask] and the sessions of the cache use the
/// local disk; all other calls go to the store.
///
/// Thread-safe.
public record CachedObjectStore(ObjectStore store, BlockCache cache) implements ObjectStore {
  private static final Executor NEVER = _ -> {};

  /// Fetches large ranges of the files that the task touches into a temporary file, so that a task
  /// evicts nothing that searches need.
  @Override
  public MemorySegment mapForTask(
      String key, long sizeBytes, Arena arena, Consumer<Runnable> closers, Cancellation task) {
    CachedObject object = cache.enterTemporary(key, sizeBytes, NEVER, task);
    closers.accept(() -> cache.leave(object, NEVER));
    return object.bytes();
  }

  @Override
  public long scratchBytes() {
    return cache.freeDiskBytes();
  }

  @Override
  public void put(String key, ByteBuffer content) {
    store.put(key, content);
  }

  @Override
  public void put(String key, ObjectWriter writer) {
    store.put(key, writer);
  }

  @Override
  public boolean putIfAbsent(String key, ByteBuffer content) {
    return store.putIfAbsent(key, content);
  }

  @Override
  public byte[] get(String key) {
    return store.get(key);
  }

  @Override
  public void readInto(String key, long offset, MemorySegment target) {
    store.readInto(key, offset, target);
  }

  @Override
  public MemorySegment map(String key, Arena arena) {
    return store.map(key, arena);
  }

  @Override
  public List<ObjectStat> list(String prefix) {
    return store.list(prefix);
  }

  @Override
  public boolean delete(String key) {
    return store.delete(key);
  }

  @Override
  public OptionalLong size(String key) {
    return store.size(key);
  }

  @Override
  public ObjectStore bucket() {
    return store.bucket();
  }

  /// Closes the cache, but not the store.
  @Override
  public void close() {
    cache.close();
  }
}
