package io.elanus.engine.segment.format;

import static io.elanus.base.bytes.LittleEndian.INT;
import static io.elanus.base.bytes.LittleEndian.LONG;

import io.elanus.base.bytes.ByteRanges;
import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SegmentAllocator;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;
import java.util.function.IntToLongFunction;
import java.util.stream.IntStream;

/// The primary key index of a sealed segment. A *position* is an index into the rows sorted by key;
/// rows with equal keys are adjacent.
///
/// Immutable.
public abstract sealed class SortedKeyIndex {
  private final MemorySegment rows;
  public final int size;

  private SortedKeyIndex(MemorySegment rows, int size) {
    this.rows = rows;
    this.size = size;
  }

  /// Opens the index of INT64 keys from `size` sorted int64 keys and their int32 rows.
  public static SortedKeyIndex ofLongs(MemorySegment sorted, MemorySegment rows, int size) {
    return new Longs(sorted, rows, size);
  }

  /// Opens the index of VARCHAR keys from the key column and its int32 rows in key order.
  public static SortedKeyIndex ofStrings(Column keys, MemorySegment rows) {
    return new Strings(keys, rows, keys.rows());
  }

  /// Returns the row at a position.
  public int rowAt(int position) {
    return rows.get(INT, 4L * position);
  }

  /// Returns the first position whose key is not less than the key at `index` of `keys`.
  public abstract int lowerBound(PrimaryKeys keys, int index);

  /// Returns the first position of each key, or -1 if it is absent.
  public int[] positionsOf(PrimaryKeys keys) {
    int[] positions = new int[keys.size()];
    for (int i = 0; i < positions.length; i++) {
      int position = lowerBound(keys, i);
      positions[i] = matchesAt(position, keys, i) ? position : -1;
    }
    return positions;
  }

  /// Returns whether `position` is in bounds and holds the key at `index` of `keys`.
  public abstract boolean matchesAt(int position, PrimaryKeys keys, int index);

  /// Returns true if the key at `index` of `keys` is known to be absent without a search.
  public boolean isOutOfRange(PrimaryKeys keys, int index) {
    return false;
  }

  /// Returns the [hash][HashedKeys#hashes] of the `i`-th key in the order in which they are stored.
  public abstract long hashAt(int i);

  /// Returns whether two positions hold the same key.
  public abstract boolean isSameKey(int a, int b);

  /// Returns an index with another order among the rows of equal keys.
  abstract SortedKeyIndex withRows(MemorySegment reordered);

  /// Returns whether the rows of each key are in timestamp order. The file has them in row order,
  /// which can differ after a compaction.
  public boolean isInTimestampOrder(IntToLongFunction rowTs) {
    // Most segments are in timestamp order as a whole, which needs no key comparisons.
    return isAscending(rowTs)
        || IntStream.range(1, size).allMatch(at -> compareVersions(rowTs, at - 1, at) <= 0);
  }

  private boolean isAscending(IntToLongFunction rowTs) {
    long previous = 0;
    for (int row = 0; row < size; row++) {
      long ts = rowTs.applyAsLong(row);
      if (Long.compareUnsigned(previous, ts) > 0) {
        return false;
      }
      previous = ts;
    }
    return true;
  }

  /// Returns a copy in which the rows of each key are in timestamp order.
  ///
  /// @param allocator provides the 4 bytes per row of the copy
  public SortedKeyIndex inTimestampOrder(
      IntToLongFunction rowTs, SegmentAllocator allocator, Workspace scratch) {
    IntArray order = IntArray.sortedIndexes(scratch, size, (a, b) -> compareVersions(rowTs, a, b));
    MemorySegment reordered = allocator.allocate(4L * size, 4);
    for (int position = 0; position < size; position++) {
      reordered.set(INT, 4L * position, rowAt(order.get(position)));
    }
    return withRows(reordered);
  }

  /// Orders two positions by key and then by timestamp.
  private int compareVersions(IntToLongFunction rowTs, int a, int b) {
    return isSameKey(a, b) ? compareTs(rowTs, rowAt(a), rowAt(b)) : Integer.compare(a, b);
  }

  private static int compareTs(IntToLongFunction rowTs, int rowA, int rowB) {
    return Long.compareUnsigned(rowTs.applyAsLong(rowA), rowTs.applyAsLong(rowB));
  }

  private static final class Longs extends SortedKeyIndex {
    private static final int GROUP_KEYS = 256;

    private final MemorySegment sorted;
    private final long smallest;
    private final long largest;

    Longs(MemorySegment sorted, MemorySegment rows, int size) {
      super(rows, size);
      this.sorted = sorted;
      this.smallest = size == 0 ? Long.MAX_VALUE : sorted.get(LONG, 0);
      this.largest = size == 0 ? Long.MIN_VALUE : sorted.get(LONG, 8L * (size - 1));
    }

    @Override
    SortedKeyIndex withRows(MemorySegment reordered) {
      return new Longs(sorted, reordered, size);
    }

    @Override
    public boolean isOutOfRange(PrimaryKeys keys, int index) {
      long key = ((PrimaryKeys.Longs) keys).values()[index];
      return key < smallest || key > largest;
    }

    @Override
    public long hashAt(int i) {
      return HashedKeys.hash(sorted.get(LONG, 8L * i));
    }

    /// Advances a group of binary searches in lockstep, so that their cache misses overlap.
    @Override
    public int[] positionsOf(PrimaryKeys keys) {
      long[] values = ((PrimaryKeys.Longs) keys).values();
      int[] positions = new int[values.length];
      for (int from = 0; from < values.length; from += GROUP_KEYS) {
        int to = Math.min(values.length, from + GROUP_KEYS);
        for (int length = size; length > 1; length -= length / 2) {
          int half = length / 2;
          for (int i = from; i < to; i++) {
            // A branch would be mispredicted half of the time. See Hacker's Delight, section 2-12.
            long probe = sorted.get(LONG, 8L * (positions[i] + half - 1));
            long difference = probe - values[i];
            long isLess = (difference ^ ((probe ^ values[i]) & (difference ^ probe))) >> 63;
            positions[i] += half & (int) isLess;
          }
        }
        for (int i = from; i < to; i++) {
          positions[i] = matchesAt(positions[i], keys, i) ? positions[i] : -1;
        }
      }
      return positions;
    }

    @Override
    public int lowerBound(PrimaryKeys keys, int index) {
      long key = ((PrimaryKeys.Longs) keys).values()[index];
      int low = 0;
      int high = size;
      while (low < high) {
        int middle = (low + high) >>> 1;
        if (sorted.get(LONG, 8L * middle) < key) {
          low = middle + 1;
        } else {
          high = middle;
        }
      }
      return low;
    }

    @Override
    public boolean matchesAt(int position, PrimaryKeys keys, int index) {
      return position < size
          && sorted.get(LONG, 8L * position) == ((PrimaryKeys.Longs) keys).values()[index];
    }

    @Override
    public boolean isSameKey(int a, int b) {
      return sorted.get(LONG, 8L * a) == sorted.get(LONG, 8L * b);
    }
  }

  private static final class Strings extends SortedKeyIndex {
    private final Column column;

    Strings(Column column, MemorySegment rows, int size) {
      super(rows, size);
      this.column = column;
    }

    @Override
    SortedKeyIndex withRows(MemorySegment reordered) {
      return new Strings(column, reordered, size);
    }

    @Override
    public int lowerBound(PrimaryKeys keys, int index) {
      MemorySegment key = bytesOf(keys, index);
      int low = 0;
      int high = size;
      while (low < high) {
        int middle = (low + high) >>> 1;
        if (compare(rowAt(middle), key) < 0) {
          low = middle + 1;
        } else {
          high = middle;
        }
      }
      return low;
    }

    @Override
    public boolean matchesAt(int position, PrimaryKeys keys, int index) {
      return position < size && compare(rowAt(position), bytesOf(keys, index)) == 0;
    }

    @Override
    public boolean isSameKey(int a, int b) {
      int rowA = rowAt(a);
      int rowB = rowAt(b);
      long fromA = column.offsetAt(rowA);
      long fromB = column.offsetAt(rowB);
      return MemorySegment.mismatch(
              column.data(),
              fromA,
              fromA + column.lengthBytesAt(rowA),
              column.data(),
              fromB,
              fromB + column.lengthBytesAt(rowB))
          < 0;
    }

    @Override
    public long hashAt(int i) {
      MemorySegment key = column.data().asSlice(column.offsetAt(i), column.lengthBytesAt(i));
      return HashedKeys.hash(key.toArray(ValueLayout.JAVA_BYTE));
    }

    private static MemorySegment bytesOf(PrimaryKeys keys, int index) {
      String key = ((PrimaryKeys.Strings) keys).values()[index];
      return MemorySegment.ofArray(key.getBytes(StandardCharsets.UTF_8));
    }

    private int compare(int row, MemorySegment key) {
      return ByteRanges.compare(
          column.data(), column.offsetAt(row), column.lengthBytesAt(row), key, 0, key.byteSize());
    }
  }
}
