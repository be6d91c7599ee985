package io.elanus.engine.expr.index;

import static io.elanus.base.bytes.LittleEndian.INT;
import static io.elanus.base.bytes.LittleEndian.LONG;

import com.dynatrace.hash4j.hashing.Hasher64;
import com.dynatrace.hash4j.hashing.Hashing;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.LongArray;
import io.elanus.base.memory.Workspace;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;

/// Builds a [ValueIndex] in two passes. The first collects the distinct keys and counts their
/// postings, and the second fills in the postings. All large buffers are off-heap.
///
/// A key's *id* is its number in insertion order, and indexes the arrays of this class. Its
/// *ordinal* is its number in sort order.
///
/// Not thread-safe.
public final class ValueIndexBuilder {
  private static final Hasher64 HASHER = Hashing.komihash5_0();
  private static final VarHandle BIG_ENDIAN =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);
  private static final int MAX_ARRAY = Integer.MAX_VALUE - 64;

  private final int rows;
  private final Workspace workspace;
  private final Workspace temporary;
  private final byte[] keyCopy = new byte[SortableKeys.MAX_BYTES];
  private final byte[] otherKeyCopy = new byte[SortableKeys.MAX_BYTES];

  /// The distinct keys, concatenated. Key `id` ends at `ends[id]`.
  private MemorySegment bytes;

  private IntArray ends;

  /// The [#prefix] of each key.
  private LongArray prefixes;

  /// The number of postings of each key.
  private IntArray counts;

  /// The last row that had each key, so that a row gets at most one posting per key.
  private IntArray lastRows;

  /// An open-addressing hash table that holds key id + 1, or 0 for an empty slot.
  private IntArray table;

  private int keyCount;
  private long postingCount;
  private boolean truncated;

  private ValueIndexBuilder(int rows, Workspace workspace, Workspace temporary) {
    this.rows = rows;
    this.workspace = workspace;
    this.temporary = temporary;
    bytes = temporary.allocate(1 << 12);
    ends = IntArray.allocate(temporary, 256);
    prefixes = LongArray.allocate(temporary, 256);
    counts = IntArray.allocate(temporary, 256);
    lastRows = IntArray.allocate(temporary, 256);
    table = IntArray.allocate(temporary, 1024);
  }

  /// Receives the keys of a column.
  public interface KeySink {
    /// Adds `bytes[from, to)` as a key of `row`. Rows must ascend. Duplicates within a row are
    /// ignored.
    void add(int row, byte[] bytes, int from, int to);
  }

  /// Produces the keys of a column.
  public interface KeySource {
    /// Passes all keys to `sink`. Every call must produce the same sequence.
    void read(KeySink sink);
  }

  /// Builds an index that is valid while `workspace` is open.
  ///
  /// @throws DbException `INDEX_NOT_SUPPORTED` if the keys or postings exceed the int32 limits of
  ///   the format
  public static ValueIndex build(int rows, KeySource source, Workspace workspace) {
    try (Workspace temporary = workspace.phase()) {
      return new ValueIndexBuilder(rows, workspace, temporary).build(source);
    }
  }

  private ValueIndex build(KeySource source) {
    source.read(this::count);
    // Maps ordinals to ids.
    IntArray order = IntArray.sortedIndexes(temporary, keyCount, this::compare);
    MemorySegment starts = workspace.allocate(4L * (keyCount + 1));
    // By id, the index at which the key's next posting is written.
    IntArray next = IntArray.allocate(temporary, keyCount);
    int start = 0;
    for (int ordinal = 0; ordinal < keyCount; ordinal++) {
      workspace.checkCancelled();
      starts.set(INT, 4L * ordinal, start);
      next.set(order.get(ordinal), start);
      start += counts.get(order.get(ordinal));
    }
    starts.set(INT, 4L * keyCount, start);
    MemorySegment postings = workspace.allocate(4L * postingCount);
    lastRows.memory().fill((byte) -1);
    source.read((row, key, from, to) -> {
      int id = idOf(key, from, Math.min(to, from + SortableKeys.MAX_BYTES));
      if (lastRows.get(id) != row) {
        lastRows.set(id, row);
        postings.set(INT, 4L * next.getAndIncrement(id), row);
      }
    });
    int width = commonWidth();
    MemorySegment sortedEnds = workspace.allocate(width > 0 ? 0 : 4L * keyCount);
    MemorySegment sortedKeys = workspace.allocate(keyCount == 0 ? 0 : ends.get(keyCount - 1));
    long offset = 0;
    for (int ordinal = 0; ordinal < keyCount; ordinal++) {
      workspace.checkCancelled();
      int from = startOf(order.get(ordinal));
      int length = ends.get(order.get(ordinal)) - from;
      MemorySegment.copy(bytes, from, sortedKeys, offset, length);
      offset += length;
      if (width == 0) {
        sortedEnds.set(INT, 4L * ordinal, (int) offset);
      }
    }
    return withBitmaps(order, width, sortedKeys, sortedEnds, starts, postings);
  }

  /// Completes the index with a bitmap for each frequent key.
  private ValueIndex withBitmaps(
      IntArray order,
      int width,
      MemorySegment sortedKeys,
      MemorySegment sortedEnds,
      MemorySegment starts,
      MemorySegment postings) {
    IntArray dense = IntArray.allocate(temporary, keyCount);
    int denseCount = 0;
    for (int ordinal = 0; ordinal < keyCount; ordinal++) {
      workspace.checkCancelled();
      if (counts.get(order.get(ordinal)) > rows / ValueIndex.DENSE_RATIO) {
        dense.set(denseCount++, ordinal);
      }
    }
    int words = (rows + 63) >> 6;
    MemorySegment denseKeys = workspace.allocate(4L * denseCount);
    MemorySegment bitmaps = workspace.allocate(8L * words * denseCount);
    for (int d = 0; d < denseCount; d++) {
      denseKeys.set(INT, 4L * d, dense.get(d));
      long base = 8L * words * d;
      int end = starts.get(INT, 4L * (dense.get(d) + 1));
      for (int i = starts.get(INT, 4L * dense.get(d)); i < end; i++) {
        int row = postings.get(INT, 4L * i);
        long word = base + 8L * (row >> 6);
        bitmaps.set(LONG, word, bitmaps.get(LONG, word) | 1L << row);
      }
    }
    return new ValueIndex(
        rows,
        width,
        truncated,
        new ValueIndex.Sections(sortedKeys, sortedEnds, starts, postings, denseKeys, bitmaps));
  }

  private int startOf(int id) {
    return id == 0 ? 0 : ends.get(id - 1);
  }

  /// Returns the length shared by all keys, or 0 if lengths differ.
  private int commonWidth() {
    int width = keyCount == 0 ? 0 : ends.get(0);
    for (int id = 1; id < keyCount; id++) {
      if (ends.get(id) - ends.get(id - 1) != width) {
        return 0;
      }
    }
    return width;
  }

  private void count(int row, byte[] key, int from, int to) {
    int end = Math.min(to, from + SortableKeys.MAX_BYTES);
    truncated |= end < to;
    int id = idOf(key, from, end);
    if (lastRows.get(id) != row) {
      lastRows.set(id, row);
      counts.getAndIncrement(id);
      if (++postingCount > MAX_ARRAY) {
        throw tooLarge();
      }
    }
  }

  private static DbException tooLarge() {
    return DbException.withMessageSuffix(
        ErrorCode.INDEX_NOT_SUPPORTED, "the segment has more keys than a scalar index can hold");
  }

  /// Returns the id of a key, adding it if it is new. Ids are assigned in insertion order.
  private int idOf(byte[] key, int from, int to) {
    workspace.checkCancelled();
    long prefix = prefix(key, from, to);
    int slot = hash(key, from, to) & (table.length() - 1);
    while (table.get(slot) != 0) {
      int id = table.get(slot) - 1;
      if (prefixes.get(id) == prefix
          && Arrays.equals(keyCopy, 0, copyKey(id, keyCopy), key, from, to)) {
        return id;
      }
      slot = (slot + 1) & (table.length() - 1);
    }
    table.set(slot, keyCount + 1);
    append(key, from, to);
    if (2 * keyCount > table.length()) {
      rehash();
    }
    return keyCount - 1;
  }

  private static int hash(byte[] key, int from, int to) {
    return HASHER.hashBytesToInt(key, from, to - from);
  }

  private void append(byte[] key, int from, int to) {
    int start = keyCount == 0 ? 0 : ends.get(keyCount - 1);
    long end = (long) start + to - from;
    if (end > MAX_ARRAY || keyCount == MAX_ARRAY / 4) {
      throw tooLarge();
    }
    if (end > bytes.byteSize()) {
      bytes = temporary.allocate(Math.max(end, 2 * bytes.byteSize())).copyFrom(bytes);
    }
    if (keyCount == ends.length()) {
      ends = ends.doubled(temporary);
      prefixes = prefixes.doubled(temporary);
      counts = counts.doubled(temporary);
      lastRows = lastRows.doubled(temporary);
    }
    MemorySegment.copy(key, from, bytes, ValueLayout.JAVA_BYTE, start, to - from);
    ends.set(keyCount, (int) end);
    prefixes.set(keyCount, prefix(key, from, to));
    lastRows.set(keyCount, -1);
    keyCount++;
  }

  /// Returns the first eight bytes as a long with the same order, for fast comparisons.
  private static long prefix(byte[] key, int from, int to) {
    if (to - from >= Long.BYTES) {
      return (long) BIG_ENDIAN.get(key, from) ^ Long.MIN_VALUE;
    }
    long prefix = 0;
    for (int i = 0; i < Long.BYTES; i++) {
      prefix = prefix << 8 | (from + i < to ? key[from + i] & 0xff : 0);
    }
    return prefix ^ Long.MIN_VALUE;
  }

  private void rehash() {
    table = IntArray.allocate(temporary, 2 * table.length());
    for (int id = 0; id < keyCount; id++) {
      workspace.checkCancelled();
      int slot = hash(keyCopy, 0, copyKey(id, keyCopy)) & (table.length() - 1);
      while (table.get(slot) != 0) {
        slot = (slot + 1) & (table.length() - 1);
      }
      table.set(slot, id + 1);
    }
  }

  private int compare(int a, int b) {
    if (prefixes.get(a) != prefixes.get(b)) {
      return Long.compare(prefixes.get(a), prefixes.get(b));
    }
    return Arrays.compareUnsigned(
        keyCopy, 0, copyKey(a, keyCopy), otherKeyCopy, 0, copyKey(b, otherKeyCopy));
  }

  /// Copies a key to the start of `to` and returns its length.
  private int copyKey(int id, byte[] to) {
    int length = ends.get(id) - startOf(id);
    MemorySegment.copy(bytes, ValueLayout.JAVA_BYTE, startOf(id), to, 0, length);
    return length;
  }
}
