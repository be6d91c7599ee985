package io.elanus.engine.expr.index;

import static io.elanus.base.bytes.LittleEndian.INT;
import static io.elanus.base.bytes.LittleEndian.LONG;

import io.elanus.base.bytes.ByteRanges;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/// A sorted key dictionary with a postings list of rows per key. Postings are stored in key order,
/// so a key range is one contiguous read. Frequent keys also have a bitmap.
///
/// Keys are identified by their ordinal in sort order. Ordinal ranges are half-open.
///
/// Immutable. The underlying memory is owned by the caller that opened or built the index.
public final class ValueIndex {
  /// A key has a bitmap if it occurs in more than one in this many rows. The bitmap is then smaller
  /// than its postings.
  static final int DENSE_RATIO = 32;

  private static final int BUFFER_ROWS = 1024;

  final int rows;
  final int keyCount;
  final int widthBytes;
  final boolean truncated;
  final MemorySegment keys;
  final MemorySegment ends;
  final MemorySegment starts;
  final MemorySegment postings;
  final MemorySegment denseKeys;
  final MemorySegment bitmaps;

  /// The sections of an index.
  ///
  /// @param keys the concatenated key bytes
  /// @param ends the int32 end offset of each key; empty if keys have a fixed width
  /// @param starts the int32 index of each key's first posting, followed by the total count
  /// @param postings int32 rows, ascending within each key
  /// @param denseKeys the ascending int32 ordinals of the keys that have a bitmap
  /// @param bitmaps one bit set of int64 words per dense key
  record Sections(
      MemorySegment keys,
      MemorySegment ends,
      MemorySegment starts,
      MemorySegment postings,
      MemorySegment denseKeys,
      MemorySegment bitmaps) {}

  /// Wraps existing sections. `widthBytes` is 0 for variable-length keys.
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
    this.keyCount = (int) (starts.byteSize() / 4) - 1;
  }

  Sections sections() {
    return new Sections(keys, ends, starts, postings, denseKeys, bitmaps);
  }

  public int rows() {
    return rows;
  }

  /// Returns the number of distinct keys.
  public int keyCount() {
    return keyCount;
  }

  /// Returns whether any key was truncated. If so, lookups return a superset of the matching rows.
  public boolean hasTruncatedKeys() {
    return truncated;
  }

  /// Returns the byte offset in [#keys] of the key with the given ordinal.
  private long startOf(int key) {
    return widthBytes > 0 ? (long) key * widthBytes : key == 0 ? 0 : intAt(ends, key - 1);
  }

  private long endOf(int key) {
    return widthBytes > 0 ? (key + 1L) * widthBytes : intAt(ends, key);
  }

  private static int intAt(MemorySegment section, long index) {
    return section.get(INT, 4 * index);
  }

  /// Returns the ordinal of the first key in `range`. If keys are truncated, bounds count as
  /// inclusive, because a key that equals a bound may stand for a longer value.
  public int startOf(IndexKeyRange range) {
    return range.low() == null
        ? 0
        : lowerBound(range.low(), range.lowIncluded() || truncated ? 0 : 1);
  }

  /// Returns the ordinal of the first key after `range`.
  public int endOf(IndexKeyRange range) {
    return range.high() == null
        ? keyCount
        : lowerBound(range.high(), range.highIncluded() || truncated ? 1 : 0);
  }

  /// Returns the first ordinal whose key is at least `target` if `order` is 0, or greater than
  /// `target` if it is 1.
  private int lowerBound(byte[] target, int order) {
    MemorySegment key = MemorySegment.ofArray(truncated ? SortableKeys.truncate(target) : target);
    int low = 0;
    int high = keyCount;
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
    return ByteRanges.compare(keys, from, endOf(key) - from, target, 0, target.byteSize());
  }

  /// Copies the key with the given ordinal and returns its length.
  ///
  /// @param to a buffer of at least [SortableKeys#MAX_BYTES] bytes
  public int copyKey(int key, byte[] to) {
    long from = startOf(key);
    int length = (int) (endOf(key) - from);
    MemorySegment.copy(keys, ValueLayout.JAVA_BYTE, from, to, 0, length);
    return length;
  }

  /// Returns the number of postings of the ordinals `[from, to)`. A row counts once per key.
  public long postingCount(int from, int to) {
    return from >= to ? 0 : intAt(starts, to) - (long) intAt(starts, from);
  }

  /// Sets the bit of every row that has a key with an ordinal in `[from, to)`.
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

  /// Adds the rows of the key at index `dense` of `denseKeys`.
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
