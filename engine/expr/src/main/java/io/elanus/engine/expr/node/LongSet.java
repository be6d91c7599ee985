package io.elanus.engine.expr.node;

import io.elanus.base.bytes.SlotHash;
import java.util.Arrays;
import java.util.BitSet;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/// A set of longs for `in` predicates. Dense values are stored in a bitmap, others in an
/// open-addressing hash table that is at most half full.
///
/// Immutable.
final class LongSet {
  private final long min;
  private final long max;
  private final long @Nullable [] bitmap;
  private final long[] table;
  private final int shift;
  private final boolean empty;

  private LongSet(long[] sorted) {
    empty = sorted.length == 0;
    min = empty ? 0 : sorted[0];
    max = empty ? 0 : sorted[sorted.length - 1];
    long span = max - min;
    // Use a bitmap if it needs at most 512 bytes or one word per value. A negative span overflowed.
    boolean dense = span >= 0 && span < Math.max(4096L, 64L * sorted.length);
    if (dense) {
      long[] bits = new long[(int) (span >>> 6) + 1];
      for (long value : sorted) {
        long index = value - min;
        bits[(int) (index >>> 6)] |= 1L << (index & 63);
      }
      bitmap = bits;
      table = new long[0];
      shift = 0;
      return;
    }
    bitmap = null;
    // The table size is the smallest power of two above twice the number of values.
    int bits = 33 - Integer.numberOfLeadingZeros(sorted.length);
    shift = 64 - bits;
    table = new long[1 << bits];
    // The minimum marks empty slots, so contains() tests for it separately.
    Arrays.fill(table, min);
    for (long value : sorted) {
      int index = slotOf(value);
      while (table[index] != min && table[index] != value) {
        index = (index + 1) & (table.length - 1);
      }
      table[index] = value;
    }
  }

  static LongSet of(long[] values) {
    long[] sorted = values.clone();
    Arrays.sort(sorted);
    return new LongSet(sorted);
  }

  private int slotOf(long value) {
    return (int) (SlotHash.of(value) >>> shift);
  }

  boolean isEmpty() {
    return empty;
  }

  /// Returns the distinct values in no particular order.
  LongStream values() {
    if (empty) {
      return LongStream.empty();
    }
    if (bitmap != null) {
      return BitSet.valueOf(bitmap).stream().mapToLong(index -> min + index);
    }
    return LongStream.concat(
        LongStream.of(min), Arrays.stream(table).filter(value -> value != min));
  }

  boolean contains(long value) {
    if (empty || value < min || value > max) {
      return false;
    }
    if (bitmap != null) {
      long index = value - min;
      return (bitmap[(int) (index >>> 6)] >>> (index & 63) & 1) != 0;
    }
    if (value == min) {
      return true;
    }
    int index = slotOf(value);
    while (table[index] != min) {
      if (table[index] == value) {
        return true;
      }
      index = (index + 1) & (table.length - 1);
    }
    return false;
  }
}
