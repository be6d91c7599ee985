package io.elanus.engine.segment.sealed;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.base.memory.SharedCache;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.segment.format.HashedKeys;
import io.elanus.engine.segment.format.SegmentMemory;
import io.elanus.engine.segment.format.SortedKeyIndex;
import io.elanus.engine.segment.memory.SegmentArena;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Spares a sealed segment the search for primary keys that it does not have. All bits of a key are
/// in one word, so a test is one memory access; see Putze et al., "Cache-, Hash- and
/// Space-Efficient Bloom Filters" (2007). It takes two bytes per row and passes 0.5 % of absent
/// keys.
///
/// The filter is built once the searches without it have cost about as much as a build, so rare
/// lookups do not read all keys. It is kept in the segment cache, and an evicted one must be earned
/// again.
///
/// Thread-safe.
final class KeyBloomFilter {
  private static final int ROWS_PER_WORD = 4;

  /// Up to this many rows get two words each, at most 4 KB. Visiting a small segment costs more
  /// than searching it, and with so few false positives even a large batch of keys skips it.
  private static final int SMALL_ROWS = 256;

  /// The rows that a build hashes in the time of one binary search.
  private static final int ROWS_PER_SEARCH = 16;

  private final SharedCache.Key<Built> key = new SharedCache.Key<>() {};
  private final SharedCache cache;
  private final SegmentMemory memory;

  /// The searches without a filter since the last attempt to build one.
  private final AtomicLong searches = new AtomicLong();

  /// A filter is valid only while [SegmentMemory#faults] is what it was before the build, which may
  /// have read a damaged file.
  @SuppressWarnings("ArrayRecordComponent") // Instances are never compared.
  private record Built(long[] words, long faults) {}

  KeyBloomFilter(SegmentArena arena, SegmentMemory memory) {
    this.cache = arena.cacheFor(key);
    this.memory = memory;
  }

  /// Returns true if the segment has none of `keys`. Reads no keys and builds nothing.
  boolean excludesAll(HashedKeys keys) {
    long[] words = cached();
    return words != null && nextPassing(words, keys.hashes(), 0) == keys.keys().size();
  }

  /// Returns the ascending indexes of those of `keys` that `index` may have. The caller is assumed
  /// to search for them.
  int[] candidates(SortedKeyIndex index, HashedKeys keys) {
    long[] words = cached();
    if (words == null) {
      int[] inRange =
          IntStream.range(0, keys.keys().size())
              .filter(i -> !index.isOutOfRange(keys.keys(), i))
              .toArray();
      long due = index.size / ROWS_PER_SEARCH;
      // Of concurrent callers, only the one that resets the count builds.
      boolean builds = searches.addAndGet(inRange.length) > due && searches.getAndSet(0) > due;
      words = builds ? build(index) : null;
      if (words == null) {
        return inRange;
      }
    }
    long[] hashes = keys.hashes();
    IntStream.Builder passing = IntStream.builder();
    for (int i = 0; (i = nextPassing(words, hashes, i)) < hashes.length; i++) {
      passing.add(i);
    }
    return passing.build().toArray();
  }

  private long @Nullable [] cached() {
    Built built = cache.get(key);
    return built != null && built.faults == memory.faults() ? built.words : null;
  }

  /// Builds and caches the filter. Returns null if there is no memory for it.
  private long @Nullable [] build(SortedKeyIndex index) {
    int count = 1 + Math.max(index.size / ROWS_PER_WORD, 2 * Math.min(index.size, SMALL_ROWS));
    long bytes = (long) Long.BYTES * count;
    try (Reservation heap = memory.budget().pool(MemoryUse.METADATA).open("a key filter")) {
      if (bytes > cache.capacityBytes() / 4 || !heap.tryGrow(bytes)) {
        return null;
      }
      Built built = new Built(new long[count], memory.faults());
      memory.repair(); // The count may include damage that the caller has not seen.
      Cancellation cancellation = WorkScope.cancellation();
      for (int i = 0; i < index.size; i++) {
        cancellation.check();
        long hash = index.hashAt(i);
        built.words[wordOf(hash, count)] |= bitsOf(hash);
      }
      memory.verifyCache(); // A read that this filter prunes checks nothing.
      cache.put(key, built, bytes);
      return built.words;
    }
  }

  /// Returns the index of the first hash from `from` on that passes, or the number of hashes.
  private static int nextPassing(long[] words, long[] hashes, int from) {
    int i = from;
    while (i < hashes.length
        && (bitsOf(hashes[i]) & ~words[wordOf(hashes[i], words.length)]) != 0) {
      i++;
    }
    return i;
  }

  private static int wordOf(long hash, int count) {
    return (int) (((hash >>> 32) * count) >>> 32);
  }

  /// Takes five bit numbers from the lower half of the hash. A shift uses the last six bits of its
  /// distance.
  private static long bitsOf(long hash) {
    int bits = (int) hash;
    return (1L << bits)
        | (1L << (bits >> 6))
        | (1L << (bits >> 12))
        | (1L << (bits >> 18))
        | (1L << (bits >> 24));
  }
}
