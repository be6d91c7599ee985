package io.elanus.base.memory;

import java.util.Arrays;
import java.util.function.IntToLongFunction;

/// Brings ranges of one mapped file into the page cache before they are accessed: scattered ranges
/// in parallel and without read-ahead, and consecutive ones in growing windows.
///
/// A *probe* asks the cache whether a range is resident, and costs a system call. After a long run
/// of successful probes the file is *warm*, and only a sample of the ranges is probed. A single
/// miss ends that, so a partly resident file is always read in batches.
///
/// Thread-safe. The fields are only hints and are updated without synchronization. A warm file
/// writes none of them, so that cores do not compete for their cache line.
final class PageReader {
  /// The number of consecutive hits that make a file warm.
  static final int WARM_HITS = 512;

  /// The largest read of a scan.
  static final int MAX_WINDOW_BYTES = 2 << 20;

  /// The most that one batch reads. Beyond it, a batch could evict its own pages.
  static final int MAX_BATCH_BYTES = 64 << 20;

  /// A warm file probes once in this many pages of single ranges.
  private static final int SCAN_SAMPLE = 256;

  /// After this many misses, a batch requests its other ranges without probing them. It has to wait
  /// anyway, and a request for a resident page costs less than a probe.
  private static final int MAX_PROBED_MISSES = 4;

  private static final int MAX_DEBT = 1 << 14;

  /// A *span* of pages is packed into a long: its first page above this many bits of length.
  private static final int LENGTH_BITS = 28;

  private static final long LENGTH_MASK = (1L << LENGTH_BITS) - 1;

  /// The kinds of batches.
  enum Batch {
    /// Announces the ranges of later loads, and does not wait.
    PREFETCH(64),
    /// Rows, of which a graph search loads a few every microsecond.
    ROWS(1024),
    /// Longer ranges, which a search loads once.
    RANGES(16);

    /// A warm file probes once in this many ranges.
    final int sample;

    Batch(int sample) {
      this.sample = sample;
    }
  }

  private final PageCache cache;
  private final long address;
  private final long sizeBytes;
  private final int pageShift;

  /// The hits since the last miss. After a prefetch with misses it is the negated number of ranges
  /// that are yet to be loaded. Those are not probed, because one wait also maps all their pages.
  private int hits;

  /// The pages `[windowStart, windowEnd)` that the last miss of a single range has read.
  private long windowStart = -1;

  private long windowEnd = -1;

  /// Creates a reader of the `sizeBytes` at `address`, to which all offsets are relative.
  PageReader(PageCache cache, long address, long sizeBytes) {
    this.cache = cache;
    this.address = address;
    this.sizeBytes = sizeBytes;
    this.pageShift = Integer.numberOfTrailingZeros(cache.pageBytes());
  }

  /// Waits until the range `[from, to)` is resident.
  ///
  /// @param isFirstUse whether the range has not been accessed before, so that hits on other ranges
  ///   say little about it
  void load(long from, long to, boolean isFirstUse) {
    long first = firstPage(from);
    long end = endPage(to);
    if ((first >= windowStart && end <= windowEnd)
        || (isWarm() && !isFirstUse && !isSampled(from, end - first, SCAN_SAMPLE))) {
      return;
    }
    if (contains(span(first, end))) {
      recordHits(1);
      return;
    }
    hits = Math.min(hits, 0);
    boolean isSequential = first >= windowStart && first <= windowEnd;
    long ahead =
        isSequential
            ? Math.clamp(2 * (windowEnd - windowStart), 0, MAX_WINDOW_BYTES >> pageShift)
            : 0;
    long stop = Math.min(endPage(sizeBytes), Math.max(end, first + ahead));
    long window = span(first, stop);
    DiskWait.run(() -> {
      cache.request(addressOf(window), bytesOf(window));
      cache.await(addressOf(window), bytesOf(window));
    });
    windowStart = first;
    windowEnd = stop;
  }

  /// Returns whether [#readAll] should be called for a batch. Usually false for a warm file.
  ///
  /// @param key varies from batch to batch
  boolean wantsBatch(long key, int count, Batch kind) {
    return !isWarm() || isSampled(key, count, kind.sample);
  }

  /// Requests the missing pages of the ranges `[from(i), to(i))` for all `i < count`, and waits for
  /// them unless this is a prefetch.
  void readAll(int count, IntToLongFunction from, IntToLongFunction to, Batch kind) {
    if (isWarm() && isSampleResident(count, from, to, kind)) {
      return;
    }
    long[] spans = new long[count];
    Arrays.setAll(spans, i -> spanOf(from.applyAsLong(i), to.applyAsLong(i)));
    int merged = coalesce(spans);
    int missing = 0;
    long pagesLeft = MAX_BATCH_BYTES >> pageShift;
    boolean isPrefetch = kind == Batch.PREFETCH;
    boolean isAnnounced = !isPrefetch && hits <= -count;
    for (int i = 0; i < merged && pagesLeft > 0; i++) {
      if (isAnnounced || missing >= MAX_PROBED_MISSES || !contains(spans[i])) {
        long first = spans[i] >>> LENGTH_BITS;
        long pages = Math.min(pagesLeft, endOf(spans[i]) - first);
        spans[missing++] = span(first, first + pages);
        pagesLeft -= pages;
      }
    }
    if (missing == 0) {
      recordHits(count);
      return;
    }
    hits = Math.clamp((long) Math.min(hits, 0) + (isPrefetch ? -count : count), -MAX_DEBT, 0);
    read(Arrays.copyOf(spans, missing), isPrefetch);
  }

  private void read(long[] spans, boolean isPrefetch) {
    long[] ranges = new long[2 * spans.length];
    Arrays.setAll(ranges, i -> i % 2 == 0 ? addressOf(spans[i / 2]) : bytesOf(spans[i / 2]));
    // Even a request blocks once the device's queue is full.
    DiskWait.run(() -> {
      cache.requestAll(ranges);
      if (!isPrefetch) {
        cache.awaitAll(ranges);
      }
    });
  }

  /// Probes from the end, because the first ranges of a batch tend to be the most popular ones.
  private boolean isSampleResident(
      int count, IntToLongFunction from, IntToLongFunction to, Batch kind) {
    for (int i = count - 1; i >= 0; i -= kind.sample) {
      long span = spanOf(from.applyAsLong(i), to.applyAsLong(i));
      if (span != 0 && !contains(span)) {
        return false;
      }
    }
    return true;
  }

  /// Sorts the spans, drops empty ones, joins those that touch, and returns how many remain.
  private static int coalesce(long[] spans) {
    Arrays.sort(spans);
    int count = 0;
    for (long span : spans) {
      if (count > 0 && span >>> LENGTH_BITS <= endOf(spans[count - 1])) {
        long previous = spans[count - 1];
        spans[count - 1] = span(previous >>> LENGTH_BITS, Math.max(endOf(previous), endOf(span)));
      } else if (span != 0) {
        spans[count++] = span;
      }
    }
    return count;
  }

  /// Returns whether the range `[from, to)` is resident. A warm file assumes that it is.
  boolean isResident(long from, long to) {
    return isWarm() || contains(spanOf(from, to));
  }

  boolean isWarm() {
    return hits >= WARM_HITS;
  }

  private void recordHits(int count) {
    if (!isWarm()) {
      hits += count;
    }
  }

  /// Returns true for about `weight` in `interval` keys. Hashing needs no shared counter.
  private static boolean isSampled(long key, long weight, int interval) {
    return (((key + 1) * 0x9E3779B97F4A7C15L) >>> 40 & (interval - 1)) < weight;
  }

  private boolean contains(long span) {
    return cache.contains(addressOf(span), bytesOf(span));
  }

  private long firstPage(long offset) {
    return (address + offset) >>> pageShift;
  }

  private long endPage(long offset) {
    return firstPage(offset - 1) + 1;
  }

  private long spanOf(long from, long to) {
    return from >= to ? 0 : span(firstPage(from), endPage(to));
  }

  private static long span(long first, long end) {
    return first << LENGTH_BITS | (end - first);
  }

  private static long endOf(long span) {
    return (span >>> LENGTH_BITS) + (span & LENGTH_MASK);
  }

  private long addressOf(long span) {
    return span >>> LENGTH_BITS << pageShift;
  }

  private long bytesOf(long span) {
    return (span & LENGTH_MASK) << pageShift;
  }
}
