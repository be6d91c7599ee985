package io.elanus.engine.index.vector.kernel;

import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;
import java.lang.ref.ReferenceQueue;
import java.lang.ref.WeakReference;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import org.jspecify.annotations.Nullable;

/// The segments whose addresses have been taken, for the checked mode of [NativeMemory]. A range is
/// *live* until its arena is closed or garbage collected.
///
/// Thread-safe.
final class LiveRanges {
  private static final int CACHE_SLOTS = 1 << 16;

  /// By start address. Ranges can overlap, because a segment can be a slice of another.
  private static final ConcurrentSkipListMap<Long, Range> RANGES = new ConcurrentSkipListMap<>();

  private static final ReferenceQueue<MemorySegment.Scope> COLLECTED = new ReferenceQueue<>();

  // The ranges last found in each page, and in each cache line for small ones that share a page.
  // Races are benign, because every entry is validated and a miss falls back to RANGES.
  private static final @Nullable Range[] BY_PAGE = new Range[CACHE_SLOTS];
  private static final @Nullable Range[] BY_LINE = new Range[CACHE_SLOTS];

  private LiveRanges() {}

  /// The reference is weak so that an automatic arena is freed as it would be in production.
  private static final class Range extends WeakReference<MemorySegment.Scope> {
    final long start;
    final long end;

    Range(MemorySegment segment) {
      super(segment.scope(), COLLECTED);
      start = segment.address();
      end = start + segment.byteSize();
    }

    boolean isLive() {
      MemorySegment.Scope scope = get();
      return scope != null && scope.isAlive();
    }

    boolean covers(long address, long bytes) {
      return address >= start && bytes <= end - address && isLive();
    }
  }

  static void add(MemorySegment segment) {
    if (segment.byteSize() == 0 || isCached(segment.address(), segment.byteSize())) {
      return;
    }
    if (!segment.isNative()) {
      throw new AssertionError("a heap segment has no address");
    }
    for (Reference<?> dead = COLLECTED.poll(); dead != null; dead = COLLECTED.poll()) {
      RANGES.remove(((Range) dead).start, dead);
    }
    if (segment.scope().isAlive()) {
      Range added = new Range(segment);
      cache(
          added.start,
          RANGES.merge(
              added.start, added, (old, _) -> old.end >= added.end && old.isLive() ? old : added));
    }
  }

  /// Throws an `AssertionError` unless one live range contains all the bytes.
  static void check(long address, long bytes) {
    if (bytes != 0 && !isCached(address, bytes)) {
      cache(address, find(address, bytes));
    }
  }

  private static boolean isCached(long address, long bytes) {
    Range range = BY_PAGE[slot(address >>> 12)];
    if (range != null && range.covers(address, bytes)) {
      return true;
    }
    range = BY_LINE[slot(address >>> 6)];
    return range != null && range.covers(address, bytes);
  }

  private static void cache(long address, Range range) {
    BY_PAGE[slot(address >>> 12)] = range;
    BY_LINE[slot(address >>> 6)] = range;
  }

  private static int slot(long key) {
    return (int) key & (CACHE_SLOTS - 1);
  }

  private static Range find(long address, long bytes) {
    for (Map.Entry<Long, Range> entry = RANGES.floorEntry(address);
        entry != null;
        entry = RANGES.lowerEntry(entry.getKey())) {
      Range range = entry.getValue();
      if (range.covers(address, bytes)) {
        return range;
      }
      if (!range.isLive()) {
        RANGES.remove(range.start, range);
      }
    }
    throw new AssertionError(
        "%d bytes at 0x%x are outside every live segment".formatted(bytes, address));
  }
}
