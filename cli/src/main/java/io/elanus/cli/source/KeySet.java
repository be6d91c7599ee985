package io.elanus.cli.source;

import com.dynatrace.hash4j.hashing.Hashing;
import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import java.util.Arrays;

/// Detects repeated primary keys by their 64-bit values or hashes. It uses at most 64 MB, and so
/// remembers only the first six million keys.
///
/// Not thread-safe.
public final class KeySet {
  private static final int MAX_SLOTS = 1 << 23;
  private static final long GOLDEN_RATIO = 0x9E3779B97F4A7C15L;

  /// An open-addressing table in which 0 marks a free slot.
  private long[] slots = new long[1 << 10];

  private int size;
  private boolean hasZero;

  /// Adds the key of `row`, and returns false if it was added before.
  public boolean add(Column keys, int row) {
    return add(valueOf(keys, row));
  }

  private static long valueOf(Column keys, int row) {
    return keys.type() == DataType.INT64
        ? keys.longAt(row)
        : Hashing.komihash5_0().hashBytesToLong(keys.bytesAt(row));
  }

  public boolean contains(Column keys, int row) {
    long key = valueOf(keys, row);
    return key == 0 ? hasZero : slots[find(key)] == key;
  }

  /// Returns whether further keys are not remembered.
  public boolean isExhausted() {
    return isFull() && slots.length == MAX_SLOTS;
  }

  boolean add(long key) {
    if (key == 0) {
      boolean isNew = !hasZero;
      hasZero = true;
      return isNew;
    }
    if (isFull() && slots.length < MAX_SLOTS) {
      long[] old = slots;
      slots = new long[2 * old.length];
      Arrays.stream(old).filter(each -> each != 0).forEach(each -> slots[find(each)] = each);
    }
    int slot = find(key);
    if (slots[slot] == key) {
      return false;
    }
    if (!isFull()) {
      slots[slot] = key;
      size++;
    }
    return true;
  }

  private boolean isFull() {
    return size >= slots.length / 4 * 3;
  }

  private int find(long key) {
    int slot = (int) ((key * GOLDEN_RATIO) >>> Long.numberOfLeadingZeros(slots.length - 1L));
    while (slots[slot] != 0 && slots[slot] != key) {
      slot = (slot + 1) & (slots.length - 1);
    }
    return slot;
  }
}
