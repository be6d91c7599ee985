package io.elanus.engine.storage.cache;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.memory.PagedMemory;
import io.elanus.base.time.Deadline;
import io.elanus.engine.storage.object.ObjectReader;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/// Reads objects that are used together, such as those of one segment, through a [BlockCache].
///
/// A mapped object must be accessed through [PagedMemory], and only during a *read*: a period that
/// the executor of [BlockCache#session] waits for, and in which [#restore] has been called.
///
/// Thread-safe.
public final class CacheSession implements ObjectReader {
  /// An object up to this size is fetched whole when it is announced.
  private static final long SMALL_OBJECT_BYTES = 1 << 20;

  private final BlockCache cache;
  private final String identity;
  private final Executor afterReads;
  private final List<CachedObject> mapped = new CopyOnWriteArrayList<>();
  private final Map<String, CompletableFuture<Long>> announced = new ConcurrentHashMap<>();
  private final Map<String, Runnable> optional = new ConcurrentHashMap<>();
  private final Set<String> keys = ConcurrentHashMap.newKeySet();

  CacheSession(BlockCache cache, String identity, Executor afterReads) {
    this.cache = cache;
    this.identity = identity;
    this.afterReads = afterReads;
  }

  /// Loads the held ranges again if a file of the cache has been found damaged. Nearly free
  /// otherwise, and needs no read.
  public void repair() {
    mapped.forEach(CachedObject::repair);
  }

  /// Compares the pages of the files that another program may have written to with their checksums.
  /// Costs a system call per file otherwise. Does not wait for the store.
  public void verifyModified() {
    mapped.forEach(CachedObject::verifyIfModified);
  }

  /// Has every page compared with its checksum before its next use, because an access has faulted.
  public void distrust() {
    mapped.forEach(CachedObject::distrust);
  }

  /// Returns a check for work whose result outlasts a read. It fails with a retriable IO_FAILED if
  /// a file has been damaged since this call, and costs a system call per file.
  public Runnable watchForDamage() {
    return watch(mapped);
  }

  private static Runnable watch(List<CachedObject> objects) {
    LongSupplier damages = () -> objects.stream().mapToLong(CachedObject::damages).sum();
    long before = damages.getAsLong();
    return () -> {
      objects.forEach(CachedObject::verifyIfModified);
      if (damages.getAsLong() != before) {
        throw damaged();
      }
    };
  }

  /// Returns the error of work that may have read a damaged file, which does not blame its object.
  public static DbException damaged() {
    return DbException.withMessageSuffix(
            ErrorCode.IO_FAILED, "a file of the block cache was damaged")
        .asRetriable();
  }

  /// Returns a number that changes whenever a file is truncated or turns out to be damaged, or an
  /// [optional][#makeOptional] object to be missing. A read is valid if the number is the same
  /// before and after it. Nearly free.
  public long faults() {
    long faults = 0;
    for (CachedObject object : mapped) {
      boolean isAbandoned = object.isGone() && optional.containsKey(object.entry().header.key());
      faults += object.damages() + (isAbandoned ? 1 : 0);
    }
    return faults;
  }

  /// Loads what earlier reads have retained or held, and has been evicted or found damaged since.
  /// Nearly free otherwise.
  public void restore() {
    repair();
    long now = cache.seconds();
    for (CachedObject object : mapped) {
      if (object.entry().usedSeconds != now) {
        object.entry().usedSeconds = now;
      }
      abandonIfGone(object);
      try {
        object.restore();
      } catch (DbException e) {
        abandonIfGone(object);
        throw e;
      }
    }
  }

  /// Like [#restore], for a read that uses no [optional][#makeOptional] object.
  public void restoreRequired() {
    repair();
    mapped.stream()
        .filter(object -> !optional.containsKey(object.entry().header.key()))
        .forEach(CachedObject::restore);
  }

  /// Declares that reads can do without an object once `onGone` has run. It runs, possibly more
  /// than once, if the store turns out not to have the object, or only a part of it.
  public void makeOptional(String key, Runnable onGone) {
    optional.put(key, onGone);
  }

  /// Fails the running reads, which may still use an optional object, and lets later ones skip it.
  private void abandonIfGone(CachedObject object) {
    String key = object.entry().header.key();
    Runnable onGone = object.isGone() ? optional.get(key) : null;
    if (onGone != null) {
      onGone.run();
      cache.discard(key, identity);
      afterReads.execute(() -> mapped.remove(object));
      throw DbException.withMessageSuffix(
          ErrorCode.SERVICE_UNAVAILABLE, "object " + key + " is missing or truncated");
    }
  }

  /// Describes the cached pages of the mapped objects, by key, for the [#warm] of another cache.
  /// Each array has a byte per page.
  public Map<String, byte[]> heat() {
    Map<String, byte[]> heat = new TreeMap<>();
    mapped.forEach(object -> heat.put(object.entry().header.key(), object.heat()));
    return heat;
  }

  /// Fetches the pages of the mapped objects that another cache has, hottest first, as far as that
  /// evicts only colder ones. Needs no read, and skips objects that are closed meanwhile.
  ///
  /// @param heat the [#heat] of the other cache's session
  /// @param deadline after which no request is started
  /// @return completes with false if pages are left because of the deadline, and fails if a request
  ///   does
  public CompletableFuture<Boolean> warm(Map<String, byte[]> heat, Deadline deadline) {
    List<CacheWarmer.Part> parts = new ArrayList<>();
    for (CachedObject object : mapped) {
      byte[] pages = heat.get(object.entry().header.key());
      if (pages != null && pages.length == object.entry().header.pages()) {
        parts.add(new CacheWarmer.Part(object, pages));
      }
    }
    return cache.warmer().warm(parts, deadline);
  }

  /// Starts the request for the size of an object that will be opened soon.
  public void announce(String key) {
    if (cache.sizeOf(key, identity) < 0) {
      announced.computeIfAbsent(key, this::requestSize);
    }
  }

  private CompletableFuture<Long> requestSize(String key) {
    return cache.fetcher().start(key, () -> cache.fetcher().size(key));
  }

  /// Removes the objects of this session whose key starts with `prefix` from the cache, because
  /// they may be corrupt.
  public void discard(String prefix) {
    keys.stream()
        .filter(key -> key.startsWith(prefix))
        .forEach(key -> cache.discard(key, identity));
    announced.clear();
  }

  @Override
  public long sizeOrFail(String key) {
    long cached = cache.sizeOf(key, identity);
    CompletableFuture<Long> requested = announced.remove(key);
    return cached >= 0
        ? cached
        : cache.fetcher().join(key, requested == null ? requestSize(key) : requested);
  }

  @Override
  public byte[] get(String key) {
    long size = cache.sizeOf(key, identity);
    if (size >= 0) {
      byte[] bytes = new byte[Math.toIntExact(size)];
      copy(key, MemorySegment.ofArray(bytes));
      return bytes;
    }
    byte[] bytes =
        cache.fetcher().join(key, cache.fetcher().start(key, () -> cache.fetcher().get(key)));
    CachedObject object;
    try {
      object = enter(key, bytes.length);
    } catch (DbException _) {
      return bytes; // The disk is full, which matters only to those who map objects.
    }
    try {
      object.install(bytes);
    } finally {
      cache.leave(object, afterReads);
    }
    return bytes;
  }

  @Override
  public void copy(String key, MemorySegment target) {
    // The copy may need pages to stay, although it is not a read.
    CompletableFuture<Boolean> copied = new CompletableFuture<>();
    Executor afterCopy = command -> Futures.onSuccess(copied, _ -> command.run());
    keys.add(key);
    CachedObject object =
        cache.enter(new CacheFile.Header(key, identity, target.byteSize()), afterCopy);
    try {
      Runnable check = watch(List.of(object));
      PagedMemory.of(object.bytes()).copyTo(target);
      check.run();
    } finally {
      copied.complete(true);
      cache.leave(object, afterCopy);
    }
  }

  @Override
  public MemorySegment mapLazily(
      String key, long sizeBytes, Arena arena, Consumer<Runnable> closers) {
    CachedObject object = enter(key, sizeBytes < 0 ? sizeOrFail(key) : sizeBytes);
    mapped.add(object);
    closers.accept(() -> {
      mapped.remove(object);
      cache.leave(object, afterReads);
    });
    if (object.bytes().byteSize() <= SMALL_OBJECT_BYTES) {
      PagedMemory.of(object.bytes()).prefetchStart();
    }
    return object.bytes();
  }

  private CachedObject enter(String key, long sizeBytes) {
    keys.add(key);
    return cache.enter(new CacheFile.Header(key, identity, sizeBytes), afterReads);
  }
}
