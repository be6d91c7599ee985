package io.elanus.base.reduce;

import static io.elanus.base.bytes.ByteArrayViews.INT;
import static io.elanus.base.bytes.ByteArrayViews.LONG;
import static io.elanus.base.bytes.ByteArrayViews.SHORT;

import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import io.elanus.base.work.WorkScope;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The selected values of one column in the current block of rows. They are copied into arrays on
/// first use, because loops over arrays stay fast for any mix of heap, native and mapped columns.
///
/// Each value has a *code*, a `long` that sorts as the value does. The code of a string covers only
/// its first eight bytes.
///
/// Not thread-safe.
final class Values {
  static final int BLOCK_ROWS = 2048;

  /// The bytes after a string that let it be read in whole words.
  static final int PADDING = Long.BYTES;

  /// A multiplier for Fibonacci hashing.
  private static final long GOLDEN_RATIO = 0x9E3779B97F4A7C15L;

  /// An arbitrary number that sets the hash of a null apart from that of zero.
  private static final long NULL_HASH = 0x6A09E667F3BCC908L;

  private static final byte[] ALL_PRESENT = new byte[BLOCK_ROWS];

  static {
    Arrays.fill(ALL_PRESENT, (byte) 1);
  }

  final DataType type;
  final boolean isString;

  /// The type of the column or of its elements, which differs from `type` only with buckets.
  final DataType storedType;

  private final @Nullable Buckets buckets;
  private final RowBytes copy = new RowBytes();
  private long[] codes = {};
  private byte[] present = {};

  // Value `i` is at `data[starts[i]]`. If it is a string, it ends before `ends[i]`.
  private byte[] data = {};
  private int[] starts = {};
  private int[] ends = {};

  private @Nullable Column column;
  private int first;
  private int[] rows = {};
  private int size;
  private boolean hasNulls;
  private boolean isLoaded;

  Values(DataType type) {
    this(type, /* bucketWidth= */ 0);
  }

  /// Creates values that are rounded down to multiples of `bucketWidth`, unless that is 0.
  Values(DataType storedType, double bucketWidth) {
    this.storedType = storedType;
    this.buckets = bucketWidth == 0 ? null : new Buckets(storedType, bucketWidth);
    this.type = buckets == null ? storedType : Buckets.typeOf(storedType);
    this.isString = type == DataType.VARCHAR;
  }

  /// Makes value `i` that of row `newFirst + newRows[i]`, for `newSize` rows that never descend.
  void moveTo(Column newColumn, int newFirst, int[] newRows, int newSize) {
    column = newColumn;
    first = newFirst;
    rows = newRows;
    size = newSize;
    isLoaded = false;
    MemorySegment bits = newColumn.validity();
    hasNulls = bits != null;
    if (bits != null) {
      int bytes = ((first + rows[size - 1]) >> 3) - (first >> 3) + 1;
      byte[] validity = bits.asSlice(first >> 3, bytes).toArray(ValueLayout.JAVA_BYTE);
      if (present.length == 0) {
        WorkScope.reserve(BLOCK_ROWS);
        present = new byte[BLOCK_ROWS];
      }
      for (int i = 0; i < newSize; i++) {
        int bit = (newFirst & 7) + newRows[i];
        present[i] = (byte) ((validity[bit >> 3] >> (bit & 7)) & 1);
      }
    }
  }

  /// Makes value `i` the element at `bytes[newStarts[i], newEnds[i])`. [#PADDING] must follow the
  /// last.
  void moveToElements(byte[] bytes, int[] newStarts, int[] newEnds, int newSize) {
    data = bytes;
    starts = newStarts;
    ends = newEnds;
    size = newSize;
    encode();
    isLoaded = true;
  }

  boolean isNull(int i) {
    return hasNulls && present[i] == 0;
  }

  /// Returns 0 for each null, and 1 for each other value.
  byte[] present() {
    return hasNulls ? present : ALL_PRESENT;
  }

  /// Returns the codes of the values of an orderable type. That of a null is zero.
  long[] codes() {
    if (!isLoaded) {
      load(Objects.requireNonNull(column));
      isLoaded = true;
    }
    return codes;
  }

  private void load(Column from) {
    copy.load(from, first, rows[size - 1] + 1);
    data = copy.data();
    if (starts.length < size) {
      int capacity = Math.min(2 * size, BLOCK_ROWS);
      WorkScope.reserve(2L * Integer.BYTES * (capacity - starts.length));
      starts = new int[capacity];
      ends = new int[isString ? capacity : 0];
    }
    if (isString) {
      for (int i = 0; i < size; i++) {
        starts[i] = copy.start(rows[i]);
        ends[i] = copy.start(rows[i] + 1);
      }
    } else {
      int width = storedType.widthBytes(/* dim= */ 0);
      for (int i = 0; i < size; i++) {
        starts[i] = width * rows[i];
      }
    }
    encode();
    for (int i = 0; hasNulls && i < size; i++) {
      codes[i] &= -present[i];
    }
  }

  private void encode() {
    if (codes.length < size) {
      int capacity = Math.min(2 * size, BLOCK_ROWS);
      WorkScope.reserve((long) Long.BYTES * (capacity - codes.length));
      codes = new long[capacity];
    }
    encode(data, starts, size);
    if (buckets != null) {
      buckets.round(codes, size);
    }
  }

  private void encode(byte[] in, int[] at, int count) {
    long[] out = codes;
    switch (storedType.physicalType()) {
      case INT64 -> {
        for (int i = 0; i < count; i++) {
          out[i] = (long) LONG.get(in, at[i]);
        }
      }
      case INT32 -> {
        for (int i = 0; i < count; i++) {
          out[i] = (int) INT.get(in, at[i]);
        }
      }
      case INT16 -> {
        for (int i = 0; i < count; i++) {
          out[i] = (short) SHORT.get(in, at[i]);
        }
      }
      case FLOAT64 -> {
        for (int i = 0; i < count; i++) {
          out[i] = codeOf(Double.longBitsToDouble((long) LONG.get(in, at[i])));
        }
      }
      case FLOAT32 -> {
        for (int i = 0; i < count; i++) {
          out[i] = codeOf(Float.intBitsToFloat((int) INT.get(in, at[i])));
        }
      }
      case BYTES -> {
        for (int i = 0; i < count; i++) {
          out[i] = wordAt(start(i), end(i)) ^ Long.MIN_VALUE;
        }
      }
      default -> {
        for (int i = 0; i < count; i++) {
          out[i] = in[at[i]];
        }
      }
    }
  }

  /// Orders NaN last. Adding zero turns -0.0 into 0.0, because filters find them equal.
  static long codeOf(double value) {
    long bits = Double.doubleToLongBits(value + 0.0);
    return bits ^ (bits >> 63 >>> 1);
  }

  /// Returns the floating-point number with this code.
  static double realOf(long code) {
    return Double.longBitsToDouble(code ^ (code >> 63 >>> 1));
  }

  private int start(int i) {
    return starts[i];
  }

  private int end(int i) {
    return ends[i];
  }

  /// Returns up to eight bytes of `data[from, to)`, big-endian and padded with zeros.
  private long wordAt(int from, int to) {
    long word = Long.reverseBytes((long) LONG.get(data, from));
    // Two shifts, because one by 64 bits would do nothing, and a branch would be unpredictable.
    int half = 4 * Math.min(to - from, Long.BYTES);
    return word & ~(-1L >>> half >>> half);
  }

  /// Returns a copy of a string that is followed by [#PADDING] zeros. [#codes] must have been
  /// called.
  byte[] stringAt(int i) {
    byte[] padded = new byte[end(i) - start(i) + PADDING];
    System.arraycopy(data, start(i), padded, 0, padded.length - PADDING);
    return padded;
  }

  /// Compares string `i` with a result of [#stringAt] that has the same code.
  int compareString(int i, byte[] other) {
    int from = start(i);
    int to = end(i);
    int common = Math.min(to - from, other.length - PADDING);
    for (int at = Long.BYTES; at < common; at += Long.BYTES) {
      long word = wordAt(from + at, to);
      long otherWord = Long.reverseBytes((long) LONG.get(other, at));
      if (word != otherWord) {
        return Long.compareUnsigned(word, otherWord);
      }
    }
    return Integer.compare(to - from, other.length - PADDING);
  }

  /// Mixes each value into its entry of `hashes`, whose high bits are the best.
  void hashInto(long[] hashes) {
    long[] loaded = codes();
    for (int i = 0; i < size; i++) {
      hashes[i] = mix(hashes[i], loaded[i]);
    }
    for (int i = 0; hasNulls && i < size; i++) {
      hashes[i] += (present[i] - 1) & NULL_HASH;
    }
    for (int i = 0; isString && i < size; i++) {
      for (int at = start(i) + Long.BYTES, to = end(i); at < to; at += Long.BYTES) {
        hashes[i] = mix(hashes[i], wordAt(at, to));
      }
    }
  }

  private static long mix(long hash, long word) {
    long sum = hash + word;
    return (sum ^ (sum >>> 32)) * GOLDEN_RATIO;
  }
}
