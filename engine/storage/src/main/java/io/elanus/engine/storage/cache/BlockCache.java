package io.elanus.engine.storage.cache;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.fs.DiskBudget;
import io.elanus.base.loop.Threads;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Timers;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.TempFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps the pages of remote objects that readers have needed on the local disk, across restarts.
///
/// Eviction follows the CLOCK algorithm. Its hand moves from file to file: it deletes a closed file
/// that has not been used since the last visit, and frees the unused pages of an open one. Pages
/// that running reads may access are never evicted. If these alone exceed the configured limit, the
/// cache does so too until the reads end, provided that the disk has room.
///
/// Thread-safe.
public final class BlockCache implements AutoCloseable {
  /// The most threads that wait for the object store. Further reads of uncached data fail at once,
  /// so a pool that can replace this many threads always has some left for cached data.
  public static final int MAX_WAITING_THREADS = 192;

  static final long MAX_READ_AHEAD_BYTES = 16 << 20;

  private static final Logger log = LoggerFactory.getLogger(BlockCache.class);

  /// One part in this many of the limit is left to the file system's metadata, and the maintenance
  /// keeps another free for the next fetches.
  private static final int SLACK_DIVISOR = 64;

  /// The hand clears the marks in its first round, and finds the unmarked pages in its second.
  private static final int ROUNDS = 2;

  private static final long COOLING_SECONDS = 30;

  private static final long MIN_CHECK_SECONDS = 15;
  private static final long MAX_CHECK_SECONDS = 600;
  private static final int CHECKS_PER_SECOND = 20;

  private final CacheDirectory directory;
  private final String location;
  private final BlockCacheConfig config;
  private final Fetcher fetcher;
  private final CacheWarmer warmer;
  private final Clock clock;
  private final WorkPool maintenance;
  private final DiskBudget disk = new DiskBudget();
  private final AtomicLong sizeBytes = new AtomicLong();
  private final LongAdder evictedBytes = new LongAdder();
  private final AtomicBoolean isChecking = new AtomicBoolean();
  private final AtomicLong temporaryFiles = new AtomicLong();

  /// In the order in which the hand visits them. Guarded by `this`.
  private final SequencedMap<Path, CacheEntry> entries = new LinkedHashMap<>();

  /// Held while making room, which can wait for the disk. Taken before the lock of `this`.
  private final Object hand = new Object();

  private final long startNanos;
  private volatile Timers.@Nullable Cancellable timer;
  private volatile long seconds;
  private volatile long diskLimitBytes = Long.MAX_VALUE;

  /// The size up to which the disk stays clear of its watermark. Running reads may exceed it.
  private volatile long budgetLimitBytes = Long.MAX_VALUE;

  /// After an eviction has fallen short, the size below which another one would too.
  private volatile long futileBelowBytes;

  /// Held while making room for a warm-up. Taken before the lock of `this`.
  private final Object warmupRoom = new Object();

  /// No page with less than this heat was left when a warm-up last looked for room.
  private volatile int exhaustedHeat;

  private volatile long cooledSeconds;

  /// The size of a cache, and its counters since the start.
  ///
  /// @param readRequests the `requests` that searches and queries have started
  /// @param warmupRequests the `requests` of [CacheSession#warm]
  /// @param warmupBytes the size of the pages that those have fetched
  /// @param misses the number of times that a reader has waited for the object store
  /// @param failures the number of these waits that have failed
  public record Stats(
      long sizeBytes,
      long limitBytes,
      long requests,
      long readRequests,
      long warmupRequests,
      long fetchedBytes,
      long warmupBytes,
      long evictedBytes,
      long misses,
      long failures) {}

  private BlockCache(
      ObjectStore store,
      String location,
      CacheDirectory directory,
      BlockCacheConfig config,
      Threads threads) {
    this.directory = directory;
    this.location = location + " ";
    this.config = config;
    this.fetcher = new Fetcher(store, config.fetchTimeout(), threads);
    this.warmer = new CacheWarmer(this, threads.clock());
    this.clock = threads.clock();
    this.startNanos = clock.nanoTime();
    this.maintenance = threads.pool("cache/maintenance", 1, 4);
  }

  /// Opens a cache in a directory that no other process uses, and adopts the files in it.
  ///
  /// @param location identifies `store`; the files of other stores are deleted
  /// @param stem the path of the directory without its final `-<number>`
  /// @throws DbException IO_FAILED if the directory is not usable
  public static BlockCache open(
      ObjectStore store, String location, Path stem, BlockCacheConfig config, Threads threads) {
    try {
      BlockCache cache =
          new BlockCache(store, location, CacheDirectory.lock(stem), config, threads);
      cache.start(threads.timers());
      return cache;
    } catch (IOException e) {
      throw DbException.withMessageSuffix(
              ErrorCode.IO_FAILED, "cache directory " + stem + " cannot be opened: " + e)
          .causedBy(e);
    }
  }

  private synchronized void adopt(List<CacheEntry> found) {
    for (CacheEntry entry : found) {
      entry.usedSeconds = 0;
      scheduleCheck(entry);
      entries.put(entry.path, entry);
      sizeBytes.addAndGet(entry.allocatedBytes.get());
    }
  }

  private void start(Timers timers) throws IOException {
    adopt(directory.scan(location));
    maintain();
    timer = timers.every(Duration.ofSeconds(1), maintenance, this::maintain);
    log.atInfo()
        .addKeyValue("directory", directory)
        .addKeyValue("bytes", sizeBytes.get())
        .addKeyValue("limitBytes", limitBytes())
        .log("block cache opened");
  }

  /// Starts reading objects through the cache.
  ///
  /// @param version must differ whenever the content of one of the keys may
  /// @param afterReads runs a command once the reads that are running at the time have ended
  public CacheSession session(String version, Executor afterReads) {
    return new CacheSession(this, location + version, afterReads);
  }

  public Stats stats() {
    return new Stats(
        sizeBytes.get(),
        limitBytes(),
        fetcher.requests.sum(),
        fetcher.readRequests.sum(),
        fetcher.warmupRequests.sum(),
        fetcher.fetchedBytes.sum(),
        fetcher.warmupBytes.sum(),
        evictedBytes.sum(),
        fetcher.misses.sum(),
        fetcher.failures.sum());
  }

  public Path directory() {
    return directory.path();
  }

  /// Returns the budget of the cache's disk, which the caller measures.
  public DiskBudget disk() {
    return disk;
  }

  Fetcher fetcher() {
    return fetcher;
  }

  CacheWarmer warmer() {
    return warmer;
  }

  /// Returns the age of the cache, as of the last maintenance.
  long seconds() {
    return seconds;
  }

  private long limitBytes() {
    return config.maxBytes() == 0
        ? budgetLimitBytes
        : Math.min(config.maxBytes(), budgetLimitBytes);
  }

  /// Returns the usable space of the disk beside the cached pages, as of the last maintenance.
  long freeDiskBytes() {
    return budgetLimitBytes - sizeBytes.get();
  }

  long maxReadAheadBytes() {
    return Math.clamp(limitBytes() / 16, CacheFile.PAGE_BYTES, MAX_READ_AHEAD_BYTES);
  }

  /// Returns the size of an object that has a file, or -1.
  synchronized long sizeOf(String key, String identity) {
    CacheEntry entry = entries.get(directory.fileOf(key, identity));
    return entry == null ? -1 : entry.header.sizeBytes();
  }

  /// Opens an object, creating its file if necessary. The caller must [#leave] it.
  CachedObject enter(CacheFile.Header header, Executor user) {
    if (sizeOf(header.key(), header.identity()) < 0) {
      makeRoom(header.dataOffset());
    }
    return enterCached(header, user);
  }

  private synchronized CachedObject enterCached(CacheFile.Header header, Executor user) {
    Path path = directory.fileOf(header.key(), header.identity());
    CacheEntry entry = entries.get(path);
    if (entry != null && (entry.isDiscarded || !entry.header.equals(header))) {
      remove(entry);
      entry = null;
    }
    if (entry == null) {
      entry = new CacheEntry(path, header, /* isTemporary= */ false);
      checkDisk(entry, header.dataOffset());
      account(entry, header.dataOffset());
      entries.put(path, entry);
    }
    entry.usedSeconds = seconds;
    return enter(entry, user, /* task= */ null);
  }

  /// Opens an object in a file of its own, which has no name and from which nothing is evicted.
  synchronized CachedObject enterTemporary(
      String key, long objectBytes, Executor user, Cancellation task) {
    String identity = "task " + temporaryFiles.incrementAndGet();
    CacheFile.Header header = new CacheFile.Header(key, identity, objectBytes);
    CacheEntry entry =
        new CacheEntry(directory.fileOf(key, identity), header, /* isTemporary= */ true);
    try {
      return enter(entry, user, task);
    } finally {
      TempFiles.discard(entry.path);
    }
  }

  private CachedObject enter(CacheEntry entry, Executor user, @Nullable Cancellation task) {
    CachedObject object = entry.open;
    if (object == null) {
      try {
        object = new CachedObject(this, entry, CacheFile.open(entry.path, entry.header), task);
      } catch (IOException e) {
        remove(entry);
        throw Fetcher.failure(entry.header.key(), "cannot write to the cache: " + e).causedBy(e);
      }
      entry.open = object;
    }
    object.users.add(user);
    object.references.incrementAndGet();
    return object;
  }

  void leave(CachedObject object, Executor user) {
    object.users.remove(user);
    release(object);
  }

  /// Adds a reference, which the caller must [#release], unless the object has been closed.
  synchronized boolean retain(CachedObject object) {
    return object.references.updateAndGet(count -> count == 0 ? 0 : count + 1) > 0;
  }

  /// Drops a reference, and closes the file with the last one.
  synchronized void release(CachedObject object) {
    if (object.references.decrementAndGet() > 0) {
      return;
    }
    CacheEntry entry = object.entry();
    entry.open = null;
    entry.isRecent = true;
    scheduleCheck(entry);
    try {
      object.close();
    } catch (IOException e) {
      entry.isDiscarded = true;
    }
    if (entry.isDiscarded) {
      remove(entry);
    }
    onEvictable();
  }

  /// Makes later users of an object start with an empty file.
  synchronized void discard(String key, String identity) {
    CacheEntry entry = entries.get(directory.fileOf(key, identity));
    if (entry != null) {
      remove(entry);
    }
  }

  /// Deletes a file. An open one takes its space until it is closed.
  private void remove(CacheEntry entry) {
    entry.isDiscarded = true;
    if (entries.remove(entry.path, entry)) {
      TempFiles.discard(entry.path);
    }
    if (entry.open == null) {
      account(entry, -entry.allocatedBytes.get());
    }
  }

  void account(CacheEntry entry, long deltaBytes) {
    entry.allocatedBytes.addAndGet(deltaBytes);
    sizeBytes.addAndGet(entry.isTemporary ? 0 : deltaBytes);
  }

  /// Makes room for `bytes` of an entry and accounts for them.
  void reserve(CacheEntry entry, long bytes) {
    if (entry.isTemporary) {
      account(entry, bytes);
      return;
    }
    if (tryAccount(entry, bytes, limitBytes() - slackBytes())) {
      return;
    }
    synchronized (hand) {
      makeRoom(bytes);
      checkDisk(entry, bytes);
      account(entry, bytes);
    }
  }

  private boolean tryAccount(CacheEntry entry, long bytes, long maxSizeBytes) {
    long ceiling = maxSizeBytes - bytes;
    boolean fits = sizeBytes.getAndUpdate(size -> size <= ceiling ? size + bytes : size) <= ceiling;
    entry.allocatedBytes.addAndGet(fits ? bytes : 0);
    return fits;
  }

  /// Beyond this size, the maintenance would move the hand, which evicts regardless of heat.
  private long warmupLimitBytes() {
    return limitBytes() - 2 * slackBytes();
  }

  /// Returns whether a warm-up can add `bytes` without evicting anything.
  boolean hasRoomForWarmup(long bytes) {
    return sizeBytes.get() + bytes <= warmupLimitBytes();
  }

  /// Like [#reserve], but evicts only what has less than `heat`, and returns false if that is not
  /// enough. Closed files have no heat.
  boolean reserveForWarmup(CacheEntry entry, long bytes, int heat) {
    synchronized (warmupRoom) {
      while (!tryAccount(entry, bytes, warmupLimitBytes())) {
        int coldest = exhaustedHeat;
        if (coldest >= heat) {
          return false;
        }
        // Finding pages takes a scan, so it frees enough for many requests.
        if (!evictColder(warmupLimitBytes() - bytes - slackBytes(), coldest + 1)) {
          exhaustedHeat = coldest + 1;
        }
      }
      return true;
    }
  }

  /// Evicts what has less than `heat` until the cache has `targetBytes`, and returns whether it
  /// has.
  private boolean evictColder(long targetBytes, int heat) {
    for (CacheEntry entry : closedFirst()) {
      long wantedBytes = sizeBytes.get() - targetBytes;
      if (wantedBytes <= 0) {
        break;
      }
      evictFrom(
          entry,
          object ->
              evictedBytes.add(
                  config.isEvictionEnabled() ? object.evictColder(wantedBytes, heat) : 0));
    }
    return sizeBytes.get() <= targetBytes;
  }

  private synchronized List<CacheEntry> closedFirst() {
    return entries.values().stream()
        .sorted(Comparator.comparing(entry -> entry.open != null))
        .toList();
  }

  /// Deletes a closed file, or passes the object of an open one to `action`.
  private void evictFrom(CacheEntry entry, Consumer<CachedObject> action) {
    CachedObject object = retainOrEvict(entry, /* isClosedEvictable= */ true);
    if (object != null) {
      try {
        action.accept(object);
      } finally {
        release(object);
      }
    }
  }

  private void checkDisk(CacheEntry entry, long bytes) {
    if (sizeBytes.get() + bytes > diskLimitBytes) {
      throw Fetcher.failure(
          entry.header.key(), "the disk of the cache in " + directory + " is full");
    }
  }

  private long slackBytes() {
    return limitBytes() / SLACK_DIVISOR;
  }

  void onEvictable() {
    futileBelowBytes = 0;
  }

  /// Must not be called under the lock of `this`.
  private void makeRoom(long bytes) {
    long target = limitBytes() - slackBytes() - bytes;
    if (sizeBytes.get() <= target || sizeBytes.get() < futileBelowBytes) {
      return;
    }
    synchronized (hand) {
      for (int steps = ROUNDS * entryCount(); steps > 0 && sizeBytes.get() > target; steps--) {
        visitNext(sizeBytes.get() - target);
      }
      futileBelowBytes = sizeBytes.get() > target + bytes ? sizeBytes.get() + slackBytes() : 0;
    }
  }

  private synchronized int entryCount() {
    return entries.size();
  }

  /// Evicts up to about `wantedBytes` of an entry. If that is all it can give, the hand moves on.
  private void visitNext(long wantedBytes) {
    CacheEntry entry;
    CachedObject object;
    synchronized (this) {
      if (entries.isEmpty()) {
        return;
      }
      entry = entries.firstEntry().getValue();
      object = retainOrEvict(entry, /* isClosedEvictable= */ !entry.isRecent);
    }
    if (object != null) {
      try {
        if (config.isEvictionEnabled()) {
          if (evict(object, wantedBytes) >= wantedBytes) {
            return;
          }
          object.age();
        }
      } finally {
        release(object);
      }
    }
    synchronized (this) {
      entry.isRecent = false;
      if (!entry.isDiscarded) {
        entries.putLast(entry.path, entry);
      }
    }
  }

  /// Returns the object of an open file, which the caller must [#release].
  private synchronized @Nullable CachedObject retainOrEvict(
      CacheEntry entry, boolean isClosedEvictable) {
    CachedObject object = entry.open;
    if (object != null) {
      object.references.incrementAndGet();
    } else if (isClosedEvictable) {
      evictedBytes.add(entry.allocatedBytes.get());
      remove(entry);
    }
    return object;
  }

  private long evict(CachedObject object, long wantedBytes) {
    long freed = object.evict(wantedBytes);
    evictedBytes.add(freed);
    return freed;
  }

  /// Adapts to the free disk space, makes room for the next fetches, and removes what has expired
  /// or been deleted from the store.
  void maintain() {
    seconds = Duration.ofNanos(clock.nanoTime() - startNanos).toSeconds();
    try {
      long available = sizeBytes.get() + directory.usableBytes();
      diskLimitBytes = directory.capacityBytes(available);
      budgetLimitBytes = Math.clamp(available - 2 * disk.watermarkBytes(), 0, diskLimitBytes);
    } catch (IOException e) {
      log.atDebug().setCause(e).log("failed to read the free space of the cache's disk");
    }
    onEvictable();
    exhaustedHeat = 0;
    makeRoom(slackBytes());
    if (config.isEvictionEnabled() && config.ttl().isPositive()) {
      unusedSince(seconds - config.ttl().toSeconds())
          .forEach(entry -> evictFrom(entry, this::expire));
    }
    if (seconds - cooledSeconds >= COOLING_SECONDS) {
      openAndUsedSince(cooledSeconds - COOLING_SECONDS * CachedObject.COOLING_STEPS)
          .forEach(CachedObject::cool);
      cooledSeconds = seconds;
    }
    startChecks();
  }

  private synchronized List<CacheEntry> unusedSince(long oldest) {
    return entries.values().stream().filter(entry -> entry.usedSeconds < oldest).toList();
  }

  private synchronized List<CachedObject> openAndUsedSince(long oldest) {
    return entries.values().stream()
        .filter(entry -> entry.usedSeconds >= oldest)
        .map(entry -> entry.open)
        .filter(Objects::nonNull)
        .toList();
  }

  private synchronized void startChecks() {
    List<CacheEntry> due =
        entries.values().stream()
            .filter(entry -> entry.open == null && entry.checkSeconds <= seconds)
            .sorted(Comparator.comparingLong(entry -> entry.checkSeconds))
            .limit(CHECKS_PER_SECOND)
            .toList();
    if (!due.isEmpty() && isChecking.compareAndSet(false, true)) {
      fetcher.submit("", () -> due.forEach(this::checkExists), _ -> isChecking.set(false));
    }
  }

  private void expire(CachedObject object) {
    CacheEntry entry = object.entry();
    object.age();
    evict(object, entry.allocatedBytes.get());
    entry.usedSeconds = object.isDraining() ? entry.usedSeconds : seconds;
  }

  /// Checks an object less often the longer it has been unused. One of a single page is rarely
  /// worth a request, and is checked when another object of its directory turns out to be deleted.
  private void scheduleCheck(CacheEntry entry) {
    long delay = entry.header.pages() > 1 ? (seconds - entry.usedSeconds) / 4 : MAX_CHECK_SECONDS;
    entry.checkSeconds = seconds + Math.clamp(delay, MIN_CHECK_SECONDS, MAX_CHECK_SECONDS);
  }

  private void checkExists(CacheEntry entry) {
    synchronized (this) {
      scheduleCheck(entry);
    }
    try {
      long _ = fetcher.size(entry.header.key());
    } catch (DbException e) {
      if (e.code() != ErrorCode.IO_KEY_NOT_FOUND) {
        throw e;
      }
      onDeleted(entry);
    }
  }

  private synchronized void onDeleted(CacheEntry deleted) {
    remove(deleted);
    String prefix = deleted.directory();
    for (CacheEntry entry : entries.values()) {
      if (entry.header.pages() <= 1 && entry.header.key().startsWith(prefix)) {
        entry.checkSeconds = seconds;
      }
    }
  }

  /// Stops all fetches and unlocks the directory. The files stay.
  @Override
  public void close() {
    Timers.Cancellable started = timer;
    if (started != null) {
      started.cancel();
    }
    maintenance.close();
    fetcher.close();
    try {
      directory.close();
    } catch (IOException e) {
      log.atWarn().setCause(e).log("failed to unlock the cache directory");
    }
  }
}
