package io.elanus.base.memory;

import io.elanus.base.memory.RemoteMemory.Use;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.VarHandle;
import java.util.function.IntToLongFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Loads ranges of one part of a [RemoteMemory], such as a column, and decides what to fetch ahead.
/// Offsets are relative to the part, and read-ahead stays within it.
///
/// Thread-safe. The window is only a hint and is updated without synchronization.
final class RemoteReader {
  /// A request of this size takes no longer than one for a single page.
  private static final long MIN_FETCH_BYTES = 64 << 10;

  /// A part up to this size is fetched whole.
  private static final long SMALL_PART_BYTES = 1 << 20;

  /// A batch is part of a scan if it has this many ascending ranges that cover at least one in this
  /// many bytes.
  private static final int SCAN_DENSITY = 16;

  /// The rows of a batch whose requests take longer than fetching [#MAX_WHOLE_BYTES].
  private static final int MANY_ROWS = 16;

  private static final long MAX_WHOLE_BYTES = 8 << 20;

  private final RemoteMemory memory;

  /// The offset of the part in the object.
  private final long base;

  private final long sizeBytes;

  /// The range that the last miss has requested.
  private long windowStart = -1;

  private long windowEnd = -1;

  private RemoteReader(RemoteMemory memory, long base, long sizeBytes) {
    this.memory = memory;
    this.base = base;
    this.sizeBytes = sizeBytes;
  }

  /// Returns null for local memory.
  static @Nullable RemoteReader of(MemorySegment part) {
    RemoteMemory memory = RemoteMemory.of(part);
    return memory == null
        ? null
        : new RemoteReader(memory, part.address() - memory.bytes().address(), part.byteSize());
  }

  RemoteReader slice(long offset, long length) {
    return new RemoteReader(memory, base + offset, length);
  }

  boolean isLoaded(long from, long to, Use use) {
    return from >= to || memory.isLoaded(base + from, base + to, use);
  }

  boolean isRequested(long from, long to) {
    return isLoaded(from, to, Use.BORROW) || memory.isRequested(base + from, base + to);
  }

  /// Loads a range, which may extend to the checksum blocks around the part. Returns the stamp for
  /// [#isIntact].
  ///
  /// @param isScan whether the ranges that follow will be loaded next
  long load(long from, long to, Use use, boolean isScan) {
    long stamp = memory.evictions();
    if (isLoaded(from, to, use)) {
      return stamp;
    }
    readAhead(from, to, isScan);
    return memory.load(new long[] {base + from, base + to}, use);
  }

  /// Like [#load], for the ranges `[from(i), to(i))` of all `i < count`.
  long loadAll(int count, IntToLongFunction from, IntToLongFunction to, Use use) {
    long stamp = memory.evictions();
    return areLoaded(count, from, to, use)
        ? stamp
        : memory.load(batch(count, from, to, /* mayBeScan= */ true), use);
  }

  void prefetchAll(int count, IntToLongFunction from, IntToLongFunction to) {
    if (!areLoaded(count, from, to, Use.BORROW)) {
      memory.prefetch(batch(count, from, to, /* mayBeScan= */ false));
    }
  }

  /// Starts fetching a small part whole if that costs less than `count` scattered requests.
  void prefetchIfCheaperThan(int count) {
    if (count >= MANY_ROWS
        && sizeBytes <= Math.min(MAX_WHOLE_BYTES, 2 * memory.maxReadAheadBytes())
        && !isRequested(0, sizeBytes)) {
      memory.prefetch(new long[] {base, base + sizeBytes});
    }
  }

  /// Starts fetching as much of the part as a scan would.
  void prefetchStart() {
    memory.prefetch(new long[] {base, base + Math.min(sizeBytes, memory.maxReadAheadBytes())});
  }

  long stamp() {
    return memory.evictions();
  }

  /// Returns whether the bytes that were read since a load had not been evicted.
  boolean isIntact(long stamp) {
    VarHandle.acquireFence();
    return memory.evictions() == stamp;
  }

  void invalidate(long from, long to) {
    memory.invalidate(base + from, base + to);
  }

  private boolean areLoaded(int count, IntToLongFunction from, IntToLongFunction to, Use use) {
    for (int i = 0; i < count; i++) {
      if (!isLoaded(from.applyAsLong(i), to.applyAsLong(i), use)) {
        return false;
      }
    }
    return true;
  }

  /// Returns the ranges of a batch in the object, and reads ahead if it is part of a scan. A reader
  /// that prefetches its ranges, such as the lists of a search, knows all that it needs.
  private long[] batch(int count, IntToLongFunction from, IntToLongFunction to, boolean mayBeScan) {
    long[] ranges = new long[2 * count];
    long total = 0;
    boolean isAscending = true;
    for (int i = 0; i < count; i++) {
      ranges[2 * i] = base + from.applyAsLong(i);
      ranges[2 * i + 1] = base + to.applyAsLong(i);
      total += ranges[2 * i + 1] - ranges[2 * i];
      isAscending &= i == 0 || ranges[2 * i] > ranges[2 * i - 2];
    }
    long first = ranges[0] - base;
    long end = ranges[ranges.length - 1] - base;
    if (mayBeScan
        && isAscending
        && count >= SCAN_DENSITY
        && end - first <= SCAN_DENSITY * total
        && !IntStream.range(0, count)
            .allMatch(i -> isRequested(from.applyAsLong(i), to.applyAsLong(i)))) {
      readAhead(first, end, /* isScan= */ true);
    } else if (memory.isReadWhole() || sizeBytes <= SMALL_PART_BYTES) {
      for (int i = 0; i < ranges.length; i += 2) {
        readAhead(ranges[i] - base, ranges[i + 1] - base, /* isScan= */ false);
      }
    }
    return ranges;
  }

  /// If a range is missing, requests it together with its surroundings. A miss that continues the
  /// previous one quadruples their size.
  private void readAhead(long from, long to, boolean isScan) {
    if (isRequested(from, to)) {
      return;
    }
    long most = memory.maxReadAheadBytes();
    boolean isSequential = from >= windowStart && from <= windowEnd;
    long ahead = isScan ? most : isSequential ? 4 * (windowEnd - windowStart) : 0;
    long unit =
        sizeBytes <= SMALL_PART_BYTES
            ? SMALL_PART_BYTES
            : memory.isReadWhole() ? most : MIN_FETCH_BYTES;
    long start = Math.min(from, from / unit * unit);
    long stop = Math.ceilDiv(Math.max(to, from + Math.min(ahead, most)), unit) * unit;
    long end = Math.max(to, Math.min(stop, sizeBytes));
    memory.prefetch(new long[] {base + start, base + end});
    windowStart = start;
    windowEnd = end;
  }
}
