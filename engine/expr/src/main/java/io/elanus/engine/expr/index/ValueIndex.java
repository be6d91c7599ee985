package io.elanus.engine.expr.index;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;

/// A sorted dictionary of keys, each with its rows. Rows of neighbouring keys lie side by side, so
/// a range of keys is one run of rows. A key that many rows hold has a bitmap besides.
///
/// Keys are numbered from 0 in their order; ranges of them are half open.
///
/// Immutable; the memory belongs to whoever opened it.
public final class ValueIndex {
  static final ValueLayout.OfInt INT =
      ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
  static final ValueLayout.OfLong LONG =
      ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  /// From this share of the rows on (one of so many), a bitmap is smaller than a list.
  static final int DENSE_RATIO = 32;

  private static final int BUFFER_ROWS = 1024;

  final int rows;
  final int count;
  final int widthBytes;
  final boolean truncated;
  final MemorySegment keys;
  final MemorySegment ends;
  final MemorySegment starts;
  final MemorySegment postings;
  final MemorySegment denseKeys;
  final MemorySegment bitmaps;

  /// The parts in memory.
  ///
  /// @param keys the keys' bytes one after another
  /// @param ends where each key ends, int32; empty when all have `widthBytes`
  /// @param starts a key's first row in `postings`, int32, and one more at the end
  /// @param postings rows, int32, rising within a key
  /// @param denseKeys keys with a bitmap, int32, rising
  /// @param bitmaps their rows, int64 words
  record Sections(
      MemorySegment keys,
      MemorySegment ends,
      MemorySegment starts,
      MemorySegment postings,
      MemorySegment denseKeys,
      MemorySegment bitmaps) {}

  /// `widthBytes` is 0 when keys differ in length; `truncated` says that some were longer.
  ValueIndex(int rows, int widthBytes, boolean truncated, Sections sections) {
    this.rows = rows;
    this.widthBytes = widthBytes;
    this.truncated = truncated;
    this.keys = sections.keys;
    this.ends = sections.ends;
    this.starts = sections.starts;
    this.postings = sections.postings;
    this.denseKeys = sections.denseKeys;
    this.bitmaps = sections.bitmaps;
    this.count = (int) (starts.byteSize() / 4) - 1;
  }

  Sections sections() {
    return new Sections(keys, ends, starts, postings, denseKeys, bitmaps);
  }

  public int rows() {
    return rows;
  }

  /// Number of different keys.
  public int count() {
    return count;
  }

  /// Whether what is found for a text are candidates, since long keys were cut.
  public boolean hasTruncatedKeys() {
    return truncated;
  }

  private long startOf(int key) {
    return widthBytes > 0 ? (long) key * widthBytes : key == 0 ? 0 : intAt(ends, key - 1);
  }

  private long endOf(int key) {
    return widthBytes > 0 ? (key + 1L) * widthBytes : intAt(ends, key);
  }

  private static int intAt(MemorySegment section, long index) {
    return section.get(INT, 4 * index);
  }

  /// The first key of a range; those of the range end before [#endOf].
  public int startOf(KeyRange range) {
    return range.low() == null
        ? 0
        : lowerBound(range.low(), range.lowIncluded() || truncated ? 0 : 1);
  }

  /// The first key behind a range.
  public int endOf(KeyRange range) {
    return range.high() == null
        ? count
        : lowerBound(range.high(), range.highIncluded() || truncated ? 1 : 0);
  }

  /// The first key above `target`, or with order 0 at it.
  private int lowerBound(byte[] target, int order) {
    MemorySegment key = MemorySegment.ofArray(truncated ? SortableKeys.truncate(target) : target);
    int low = 0;
    int high = count;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (compare(middle, key) < order) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  private int compare(int key, MemorySegment target) {
    long from = startOf(key);
    long length = endOf(key) - from;
    long mismatch = MemorySegment.mismatch(keys, from, from + length, target, 0, target.byteSize());
    if (mismatch < 0) {
      return 0;
    }
    if (mismatch >= length || mismatch >= target.byteSize()) {
      return Long.compare(length, target.byteSize());
    }
    return Byte.compareUnsigned(
        keys.get(ValueLayout.JAVA_BYTE, from + mismatch),
        target.get(ValueLayout.JAVA_BYTE, mismatch));
  }

  /// Copies a key to the start of `to`, which holds [SortableKeys#MAX_BYTES]; answers its length.
  public int copyKey(int key, byte[] to) {
    long from = startOf(key);
    int length = (int) (endOf(key) - from);
    MemorySegment.copy(keys, ValueLayout.JAVA_BYTE, from, to, 0, length);
    return length;
  }

  /// Entries of the keys `from .. to`: a row counts once for each of its keys.
  public long entries(int from, int to) {
    return from >= to ? 0 : intAt(starts, to) - (long) intAt(starts, from);
  }

  /// Sets the bits of all rows that have one of the keys `from .. to`.
  public void addRows(int from, int to, long[] bits) {
    int dense = (int) (denseKeys.byteSize() / 4);
    int key = from;
    for (int d = 0; d < dense && key < to; d++) {
      int denseOrdinal = intAt(denseKeys, d);
      if (denseOrdinal >= key && denseOrdinal < to) {
        addPostings(key, denseOrdinal, bits);
        addBitmap(d, bits);
        key = denseOrdinal + 1;
      }
    }
    addPostings(key, to, bits);
  }

  private void addBitmap(int dense, long[] bits) {
    int words = (rows + 63) >> 6;
    long offset = 8L * words * dense;
    for (int w = 0; w < words; w++) {
      bits[w] |= bitmaps.get(LONG, offset + 8L * w);
    }
  }

  private void addPostings(int from, int to, long[] bits) {
    if (from >= to) {
      return;
    }
    int end = intAt(starts, to);
    int[] buffer = new int[Math.min(BUFFER_ROWS, end - intAt(starts, from))];
    for (int offset = intAt(starts, from); offset < end; offset += buffer.length) {
      int n = Math.min(buffer.length, end - offset);
      MemorySegment.copy(postings, INT, 4L * offset, buffer, 0, n);
      for (int i = 0; i < n; i++) {
        bits[buffer[i] >> 6] |= 1L << buffer[i];
      }
    }
  }

  public long sizeBytes() {
    return keys.byteSize()
        + ends.byteSize()
        + starts.byteSize()
        + postings.byteSize()
        + denseKeys.byteSize()
        + bitmaps.byteSize();
  }
}
