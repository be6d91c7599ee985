package io.elanus.engine.storage.cache;

import static io.elanus.engine.storage.cache.CacheFile.PAGE_BYTES;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.memory.DiskWait;
import io.elanus.base.memory.RemoteMemory;
import io.elanus.base.work.WorkScope;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// An open object of the cache: the state of its pages, and the fetches that fill them.
///
/// Readers access the mapping without locks, so a page is evicted in two steps. [#age] clears the
/// marks of all pages, which sends later readers to [#load], where they mark their pages again.
/// Once the reads that were running at that time have ended, [#evict] may free the unmarked pages.
///
/// The *heat* of a page, from 0 to [#MAX_HEAT], says how much it has been read in the last minutes.
/// It is the logarithm of a score that decays with each [#cool], and only guides the [CacheWarmer].
///
/// Thread-safe. The flags are written under the instance's lock, which is never held during a fetch
/// or an eviction, and may be taken under those of the [BlockCache] and the [CacheWarmer].
final class CachedObject extends RemoteMemory {
  static final int MAX_HEAT = 7;

  /// Stands for the heat of a page that is not cached.
  static final byte ABSENT = -1;

  /// After this many calls of [#cool], no heat is left.
  static final int COOLING_STEPS = 16;

  /// Larger ranges are split, because parallel requests are faster.
  static final int MAX_FETCH_PAGES = 256;

  /// The table has an entry for the page, and the page counts toward the size of the cache.
  private static final int PRESENT = 1;

  /// The page has been fetched or compared with its entry since the file was opened.
  private static final int VALID = 1 << 1;

  /// The page has been used since the last [#age].
  private static final int USED = 1 << 2;

  /// Running reads may access the page.
  private static final int READABLE = 1 << 3;

  /// Reads that started before the last [#age] may access the page.
  private static final int DRAINING = 1 << 4;

  private static final int RETAINED = 1 << 5;
  private static final int HELD = 1 << 6;

  /// The page has been read since the last [#cool]. Readers set this flag without the lock, so it
  /// can get lost.
  private static final int TOUCHED = 1 << 7;

  /// What a touch adds to the score of a borrowed page. Other pages get twice as much, because they
  /// are index structures or filtered columns, which many reads share.
  private static final int TOUCH_SCORE = 8;

  /// Fetching this many pages in vain is cheaper than another request.
  private static final int MAX_GAP_PAGES = 16;

  private static final int RESTORE_BATCH_PAGES = 4096;

  /// After this many fetches of which a part was evicted at once, a reader stops borrowing.
  private static final int MAX_BORROW_ROUNDS = 2;

  private static final VarHandle FLAGS = MethodHandles.arrayElementVarHandle(byte[].class);

  private final BlockCache cache;
  private final CacheEntry entry;
  private final CacheFile file;
  private final byte[] flags;

  /// The score of each page as of the last [#cool]. Guarded by `this`.
  private final byte[] scores;

  /// Makes callers of [#verifyIfModified] wait for a running one. Taken before the lock of `this`.
  private final Object verification = new Object();

  /// The task that has the object to itself, if any.
  private final @Nullable Cancellation task;

  /// For each user, runs a command once the reads that are running now have ended.
  final List<Executor> users = new CopyOnWriteArrayList<>();

  /// The number of users and fetches.
  final AtomicInteger references = new AtomicInteger();

  /// The running fetches and evictions by their first page. They do not overlap, and cover only
  /// absent pages.
  private final TreeMap<Integer, Fetch> fetches = new TreeMap<>();

  private final AtomicLong evictions = new AtomicLong();
  private final AtomicLong ages = new AtomicLong();

  /// The value of `ages` at which all retained pages were readable.
  private volatile long restoredAge;

  private final AtomicLong damages = new AtomicLong();

  /// The value of `damages` at which all held pages were readable.
  private volatile long repairedDamage;

  /// The checksums of all pages that have been valid. Readers verify a block only once, so a page
  /// must not change when it is fetched again. Allocated by the first eviction.
  private int @Nullable [] evictedChecksums;

  private boolean isDraining;
  private volatile boolean isGone;

  /// The page at which the next eviction continues.
  private int hand;

  private record Fetch(int first, int end, CompletableFuture<@Nullable Void> done) {
    long bytes() {
      return (long) (end - first) * PAGE_BYTES;
    }
  }

  CachedObject(BlockCache cache, CacheEntry entry, CacheFile file, @Nullable Cancellation task) {
    super(file.data().asSlice(0, entry.header.sizeBytes()));
    this.cache = cache;
    this.entry = entry;
    this.file = file;
    this.task = task;
    this.flags = new byte[entry.header.pages()];
    this.scores = new byte[flags.length];
    long bytes = entry.header.dataOffset();
    int[] entries = file.readEntries(0, flags.length);
    for (int page = 0; page < flags.length; page++) {
      if (entries[page] != 0) {
        flags[page] = PRESENT;
        bytes += PAGE_BYTES;
      }
    }
    cache.account(entry, bytes - entry.allocatedBytes.get());
    register();
  }

  /// Returns whether a fetch has found that the store no longer has the object.
  boolean isGone() {
    return isGone;
  }

  CacheEntry entry() {
    return entry;
  }

  private static int pageOf(long offset) {
    return (int) (offset / PAGE_BYTES);
  }

  private static int endPageOf(long from, long to) {
    return from >= to ? pageOf(from) : pageOf(to - 1) + 1;
  }

  private boolean has(int page, int anyOf) {
    return (flags[page] & anyOf) != 0;
  }

  private void update(int page, int set, int cleared) {
    FLAGS.setRelease(flags, page, (byte) ((flags[page] | set) & ~cleared));
  }

  private static int marksOf(Use use) {
    return switch (use) {
      case BORROW -> USED;
      case READ -> USED | READABLE;
      case RETAIN -> USED | READABLE | RETAINED;
      case HOLD -> USED | READABLE | HELD;
    };
  }

  @Override
  protected boolean isLoaded(long from, long to, Use use) {
    int marks = marksOf(use);
    for (int page = pageOf(from), last = pageOf(to - 1); page <= last; page++) {
      byte state = (byte) FLAGS.getAcquire(flags, page);
      if ((state & marks) != marks) {
        return false;
      }
      if ((state & TOUCHED) == 0) {
        byte _ = (byte) FLAGS.getAndBitwiseOr(flags, page, (byte) TOUCHED);
      }
    }
    return true;
  }

  @Override
  protected synchronized boolean isRequested(long from, long to) {
    return IntStream.range(pageOf(from), endPageOf(from, to)).noneMatch(this::isMissing);
  }

  private boolean isMissing(int page) {
    return !has(page, PRESENT) && fetchOf(page) == null;
  }

  private @Nullable Fetch fetchOf(int page) {
    Map.Entry<Integer, Fetch> floor = fetches.floorEntry(page);
    return floor != null && page < floor.getValue().end ? floor.getValue() : null;
  }

  @Override
  protected long load(long[] ranges, Use use) {
    int rounds = 0;
    while (true) {
      int[] unchecked;
      List<Fetch> created = List.of();
      List<CompletableFuture<?>> awaited = new ArrayList<>();
      synchronized (this) {
        int[] invalid = mark(ranges, marksOf(use) | (rounds > MAX_BORROW_ROUNDS ? READABLE : 0));
        if (invalid.length == 0) {
          return evictions.get();
        }
        unchecked = IntStream.of(invalid).filter(page -> has(page, PRESENT)).toArray();
        if (unchecked.length == 0) {
          created = claim(invalid);
          int covered = 0;
          for (int page : invalid) {
            if (page >= covered) {
              Fetch fetch = Objects.requireNonNull(fetchOf(page));
              awaited.add(fetch.done);
              covered = fetch.end;
            }
          }
        }
      }
      if (unchecked.length > 0) {
        DiskWait.run(() -> check(unchecked));
      } else {
        start(created);
        cache.fetcher().await(entry.header.key(), awaited, cancellation());
        rounds++;
      }
    }
  }

  private Cancellation cancellation() {
    return task == null ? WorkScope.waitCancellation() : task;
  }

  /// Marks the valid pages of the ranges, and returns the others in ascending order.
  private int[] mark(long[] ranges, int marks) {
    IntStream.Builder invalid = IntStream.builder();
    for (int i = 0; i < ranges.length; i += 2) {
      for (int page = pageOf(ranges[i]); page < endPageOf(ranges[i], ranges[i + 1]); page++) {
        if (!has(page, VALID)) {
          invalid.add(page);
        } else if (marks != 0) {
          update(page, marks | TOUCHED, 0);
        }
      }
    }
    return invalid.build().sorted().distinct().toArray();
  }

  /// Compares pages that an earlier user of the file has left with their entries.
  private void check(int[] pages) {
    for (int page : pages) {
      long damage = damages.get();
      boolean matches = file.matches(page);
      synchronized (this) {
        // Another thread may have checked, evicted, fetched or distrusted the page meanwhile.
        if (has(page, PRESENT) && !has(page, VALID) && damage == damages.get()) {
          if (matches) {
            update(page, VALID, 0);
          } else {
            forget(page);
          }
        }
      }
    }
  }

  /// Treats a page as absent without changing its bytes, which the next fetch overwrites.
  private void forget(int page) {
    if (has(page, PRESENT)) {
      update(page, 0, PRESENT | VALID | USED | READABLE);
      cache.account(entry, -PAGE_BYTES);
    }
  }

  @Override
  protected synchronized void invalidate(long from, long to) {
    for (int page = pageOf(from); page < endPageOf(from, to); page++) {
      if (has(page, READABLE)) {
        update(page, DRAINING, 0);
      }
      forget(page);
      if (evictedChecksums != null) {
        evictedChecksums[page] = 0;
      }
    }
    ages.incrementAndGet();
  }

  @Override
  protected void prefetch(long[] ranges) {
    List<Fetch> created;
    synchronized (this) {
      created = claim(mark(ranges, 0));
    }
    start(created);
  }

  /// Creates the fetches for those of the ascending pages that are missing.
  private List<Fetch> claim(int[] pages) {
    int[] missing = IntStream.of(pages).filter(this::isMissing).toArray();
    List<Fetch> created = new ArrayList<>();
    int next = 0;
    while (next < missing.length) {
      int first = missing[next++];
      int end = first + 1;
      while (next < missing.length
          && missing[next] - first < MAX_FETCH_PAGES
          && missing[next] - end <= MAX_GAP_PAGES
          && IntStream.range(end, missing[next]).allMatch(this::isMissing)) {
        end = missing[next++] + 1;
      }
      created.add(new Fetch(first, end, new CompletableFuture<>()));
      fetches.put(first, created.getLast());
      references.incrementAndGet();
    }
    return created;
  }

  private void start(Collection<Fetch> created) {
    if (!created.isEmpty() && WorkScope.isInExecution()) {
      cache.fetcher().readRequests.add(created.size());
    }
    for (Fetch fetch : created) {
      cache
          .fetcher()
          .submit(
              entry.header.key(),
              () -> fill(fetch, target -> download(fetch, target)),
              error -> finish(fetch, error));
    }
  }

  private void download(Fetch fetch, MemorySegment target) {
    cache.fetcher().read(entry.header.key(), (long) fetch.first * PAGE_BYTES, target);
  }

  private int scoreOf(int page) {
    int touch = has(page, READABLE | DRAINING) ? 2 * TOUCH_SCORE : TOUCH_SCORE;
    return Math.min(Byte.MAX_VALUE, scores[page] + (has(page, TOUCHED) ? touch : 0));
  }

  /// Every read needs the retained and the held pages, although it does not load them again.
  private int heatOf(int page) {
    return has(page, RETAINED | HELD)
        ? MAX_HEAT
        : Integer.SIZE - Integer.numberOfLeadingZeros(scoreOf(page));
  }

  /// Adds the recent touches to the scores, and lets those decay.
  synchronized void cool() {
    for (int page = 0; page < flags.length; page++) {
      scores[page] = (byte) (scoreOf(page) * 3 / 4);
      if (has(page, TOUCHED)) {
        update(page, 0, TOUCHED);
      }
    }
  }

  /// Returns the heat of each page, or [#ABSENT].
  synchronized byte[] heat() {
    byte[] heat = new byte[flags.length];
    for (int page = 0; page < flags.length; page++) {
      heat[page] = has(page, PRESENT) ? (byte) heatOf(page) : ABSENT;
    }
    return heat;
  }

  /// Makes each page at least as hot as in another cache, whose readers are about to come here.
  synchronized void inherit(byte[] heat) {
    for (int page = 0; page < flags.length; page++) {
      int score = (1 << Math.clamp(heat[page], 0, MAX_HEAT)) - 1;
      scores[page] = (byte) Math.max(scores[page], score);
    }
    entry.usedSeconds = cache.seconds();
  }

  /// Returns the first missing pages at or after `from` that have the heat `level` in `heat`, as
  /// many as share a request.
  ///
  /// @param withGaps whether the request may also cover other pages
  synchronized int[] nextMissing(byte[] heat, int level, int from, boolean withGaps) {
    long maxPages = Math.min(MAX_FETCH_PAGES, cache.maxReadAheadBytes() / PAGE_BYTES);
    IntStream.Builder pages = IntStream.builder();
    int first = -1;
    int end = flags.length;
    for (int page = from; page < end; page++) {
      if (heat[page] == level && isMissing(page)) {
        pages.add(page);
        first = first < 0 ? page : first;
        long reach = Math.min(first + maxPages, page + 2L + (withGaps ? MAX_GAP_PAGES : 0));
        end = (int) Math.min(flags.length, reach);
      } else if (first >= 0 && !isMissing(page)) {
        break;
      }
    }
    return pages.build().toArray();
  }

  /// Fetches ascending pages on the calling thread, which must hold a reference. Returns false if
  /// some were left out because the cache has no room for pages of this heat.
  boolean warm(int[] pages, int heat) {
    List<Fetch> created;
    synchronized (this) {
      created = claim(pages);
    }
    boolean hasRoom = true;
    DbException error = null;
    for (Fetch fetch : created) {
      try {
        hasRoom = hasRoom && error == null && cache.reserveForWarmup(entry, fetch.bytes(), heat);
        if (hasRoom) {
          cache.fetcher().warmupRequests.increment();
          store(fetch, target -> download(fetch, target));
          cache.fetcher().warmupBytes.add(fetch.bytes());
        }
      } catch (RuntimeException e) {
        error = Futures.errorOf(e);
      } finally {
        finish(fetch, error); // A reader that waits for omitted pages then fetches them itself.
      }
    }
    if (error != null) {
      throw error;
    }
    return hasRoom;
  }

  /// Stores the content of an object that has just been created.
  void install(byte[] content) {
    List<Fetch> created;
    synchronized (this) {
      created = claim(IntStream.range(0, flags.length).toArray());
    }
    for (Fetch fetch : created) {
      MemorySegment source =
          MemorySegment.ofArray(content).asSlice(fetch.first * (long) PAGE_BYTES);
      DbException error = null;
      try {
        fill(fetch, target -> target.copyFrom(source.asSlice(0, target.byteSize())));
      } catch (DbException e) {
        error = e;
      } finally {
        finish(fetch, error);
      }
    }
  }

  private void fill(Fetch fetch, Consumer<MemorySegment> source) {
    if (users.isEmpty()) {
      return;
    }
    cache.reserve(entry, fetch.bytes());
    store(fetch, source);
  }

  /// Writes the pages of a fetch, whose bytes are reserved.
  private void store(Fetch fetch, Consumer<MemorySegment> source) {
    boolean isStored = false;
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment pages = arena.allocate(fetch.bytes());
      long rest = entry.header.sizeBytes() - (long) fetch.first * PAGE_BYTES;
      source.accept(pages.asSlice(0, Math.min(fetch.bytes(), rest)));
      int[] checksums = new int[fetch.end - fetch.first];
      Arrays.setAll(checksums, i -> file.checksumOf(fetch.first + i, pages, (long) i * PAGE_BYTES));
      checkUnchanged(fetch, checksums);
      long damage = damages.get();
      file.write(fetch.first, pages, checksums);
      synchronized (this) {
        // Damage that was found meanwhile may have followed the write.
        int state = damage == damages.get() ? PRESENT | VALID | USED : PRESENT;
        IntStream.range(fetch.first, fetch.end).forEach(page -> update(page, state, 0));
        fetches.remove(fetch.first);
      }
      isStored = true;
    } catch (IOException e) {
      throw Fetcher.failure(entry.header.key(), "cannot write to the cache: " + e).causedBy(e);
    } finally {
      if (!isStored) {
        cache.account(entry, -fetch.bytes());
      }
    }
  }

  private synchronized void checkUnchanged(Fetch fetch, int[] checksums) {
    for (int i = 0; evictedChecksums != null && i < checksums.length; i++) {
      int before = evictedChecksums[fetch.first + i];
      if (before != 0 && before != checksums[i]) {
        throw Fetcher.failure(entry.header.key(), "its content has changed since it was loaded");
      }
    }
  }

  private void finish(Fetch fetch, @Nullable Throwable error) {
    synchronized (this) {
      fetches.remove(fetch.first, fetch);
    }
    if (error instanceof DbException failure
        && (failure.code() == ErrorCode.IO_KEY_NOT_FOUND
            || failure.code() == ErrorCode.IO_UNEXPECTED_EOF)) {
      isGone = true;
    }
    cache.release(this);
    if (error == null) {
      fetch.done.complete(null);
    } else {
      fetch.done.completeExceptionally(error);
    }
  }

  /// Distrusts all pages if another program has written to the file and a valid one has changed.
  void verifyIfModified() {
    synchronized (verification) {
      if (!file.takeForeignChange()) {
        return;
      }
      for (int page = 0; page < flags.length; page++) {
        if (has(page, VALID) && !file.matches(page)) {
          synchronized (this) {
            if (has(page, VALID) && !file.matches(page)) { // It may have been evicted meanwhile.
              distrust();
            }
          }
        }
      }
      synchronized (this) {
        evictedChecksums = null; // They may stem from overwritten entries.
      }
    }
  }

  /// Has every page compared with its entry before its next use.
  synchronized void distrust() {
    for (int page = 0; page < flags.length; page++) {
      update(page, has(page, READABLE) ? DRAINING : 0, VALID | USED | READABLE);
    }
    evictedChecksums = null;
    ages.incrementAndGet();
    damages.incrementAndGet();
  }

  /// Checks the file for a truncation, and returns how often it has been found damaged.
  long damages() {
    if (file.isTruncated()) {
      synchronized (this) {
        if (file.isTruncated()) {
          distrust(); // First, so that whoever finds the length intact also finds the new count.
          file.restoreLength();
        }
      }
    }
    return damages.get();
  }

  /// Makes the held pages readable again after [#distrust].
  void repair() {
    long damage = damages();
    if (damage != repairedDamage) {
      reload(HELD, Use.HOLD);
      repairedDamage = damage;
    }
  }

  /// Makes all retained pages readable for the current read.
  void restore() {
    long age = ages.get();
    if (age != restoredAge) {
      reload(RETAINED, Use.RETAIN);
      restoredAge = age;
    }
  }

  private void reload(int kind, Use use) {
    for (int first = 0; first < flags.length; first += RESTORE_BATCH_PAGES) {
      long[] ranges;
      synchronized (this) {
        ranges =
            IntStream.range(first, Math.min(flags.length, first + RESTORE_BATCH_PAGES))
                .filter(page -> has(page, kind) && !has(page, READABLE))
                .mapToLong(page -> (long) page * PAGE_BYTES)
                .mapMulti((start, out) -> {
                  out.accept(start);
                  out.accept(start + 1);
                })
                .toArray();
      }
      load(ranges, use);
    }
  }

  /// Makes the pages that are not used again evictable once the running reads have ended.
  void age() {
    List<Executor> readers;
    long age;
    synchronized (this) {
      boolean hasReaders = false;
      for (int page = 0; page < flags.length; page++) {
        boolean drains = !isDraining && has(page, READABLE | DRAINING) && !has(page, HELD);
        hasReaders |= drains;
        if (drains) {
          update(page, DRAINING, USED | READABLE);
        } else if (has(page, USED) && !has(page, READABLE)) {
          update(page, 0, USED);
        }
      }
      if (!hasReaders) {
        return;
      }
      isDraining = true;
      age = ages.incrementAndGet();
      readers = List.copyOf(users);
    }
    AtomicInteger pending = new AtomicInteger(readers.size() + 1);
    Runnable onEnded =
        () -> {
          if (pending.decrementAndGet() == 0) {
            onDrained(age);
          }
        };
    readers.forEach(afterReads -> afterReads.execute(onEnded));
    onEnded.run();
  }

  synchronized boolean isDraining() {
    return isDraining;
  }

  private synchronized void onDrained(long age) {
    // Pages that were invalidated meanwhile may have later readers, which the next age waits for.
    for (int page = 0; page < flags.length && age == ages.get(); page++) {
      update(page, 0, DRAINING);
    }
    isDraining = false;
    cache.onEvictable();
  }

  /// Frees unmarked pages until they amount to `wantedBytes`, and returns how many bytes they had.
  long evict(long wantedBytes) {
    return evict(wantedBytes, page -> isUnpinned(page) && !has(page, USED));
  }

  /// Like [#evict(long)], for the pages with less than `heat` that no read has pinned.
  long evictColder(long wantedBytes, int heat) {
    return evict(wantedBytes, page -> isUnpinned(page) && heatOf(page) < heat);
  }

  private long evict(long wantedBytes, IntPredicate isEvictable) {
    long freed = 0;
    while (freed < wantedBytes) {
      Fetch run = claimEvictable(wantedBytes - freed, isEvictable);
      if (run == null || !free(run)) {
        break;
      }
      freed += run.bytes();
    }
    return freed;
  }

  /// Makes the next evictable pages absent, and keeps fetches away from them as a fetch would.
  private synchronized @Nullable Fetch claimEvictable(long wantedBytes, IntPredicate isEvictable) {
    for (int step = 0; step < flags.length; step++) {
      int first = (hand + step) % flags.length;
      if (!isEvictable.test(first)) {
        continue;
      }
      int[] checksums = evictedChecksums == null ? new int[flags.length] : evictedChecksums;
      evictedChecksums = checksums;
      long limit = Math.min(flags.length, first + Math.ceilDiv(wantedBytes, PAGE_BYTES));
      int end = first;
      while (end < limit && isEvictable.test(end)) {
        end++;
      }
      int[] entries = file.readEntries(first, end);
      for (int page = first; page < end; page++) {
        checksums[page] = has(page, VALID) ? entries[page - first] : checksums[page];
        update(page, 0, PRESENT | VALID | USED);
      }
      evictions.incrementAndGet(); // Last, so that a borrower with the new value finds no mark.
      hand = end;
      Fetch run = new Fetch(first, end, new CompletableFuture<>());
      fetches.put(first, run);
      return run;
    }
    return null;
  }

  private boolean isUnpinned(int page) {
    return has(page, PRESENT) && !has(page, READABLE | DRAINING | HELD);
  }

  /// Runs without the lock, because punching a hole can wait for the disk.
  private boolean free(Fetch run) {
    boolean isFreed = false;
    try {
      isFreed = file.free(run.first, run.end);
      return isFreed;
    } finally {
      synchronized (this) {
        if (isFreed) {
          cache.account(entry, -run.bytes());
        } else {
          IntStream.range(run.first, run.end).forEach(page -> update(page, PRESENT, 0));
        }
        fetches.remove(run.first);
      }
      run.done.complete(null);
    }
  }

  @Override
  protected long evictions() {
    return evictions.get();
  }

  @Override
  protected long maxReadAheadBytes() {
    return task == null ? cache.maxReadAheadBytes() : BlockCache.MAX_READ_AHEAD_BYTES;
  }

  @Override
  protected boolean isReadWhole() {
    return task != null;
  }

  void close() throws IOException {
    unregister();
    file.close();
  }
}
