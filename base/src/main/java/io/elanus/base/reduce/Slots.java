package io.elanus.base.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.work.WorkScope;
import java.util.Arrays;

/// A growable array of the values that a reducer keeps, in the encoding of [Values]. A slot is null
/// until it is set.
///
/// Not thread-safe.
final class Slots {
  private static final int ARRAY_HEADER_BYTES = 24;

  private final DataType type;
  private long[] codes = {};
  private byte[] present = {};
  private byte[][] strings = {};
  private long stringBytes;
  private long reservedStringBytes;

  Slots(DataType type) {
    this.type = type;
  }

  void grow(int capacity) {
    WorkScope.reserve(17L * (capacity - codes.length));
    codes = Arrays.copyOf(codes, capacity);
    present = Arrays.copyOf(present, capacity);
    strings = Arrays.copyOf(strings, type == DataType.VARCHAR ? capacity : 0);
  }

  boolean isNull(int slot) {
    return present[slot] == 0;
  }

  long codeAt(int slot) {
    return codes[slot];
  }

  void set(int slot, Values from, int i) {
    codes[slot] = from.codes()[i];
    present[slot] = from.present()[i];
    if (from.isString) {
      byte[] value = from.stringAt(i);
      stringBytes +=
          value.length + (strings[slot] == null ? ARRAY_HEADER_BYTES : -strings[slot].length);
      if (stringBytes > reservedStringBytes) {
        // Reserving ahead spares most values the call.
        long more = stringBytes + stringBytes / 8 - reservedStringBytes;
        WorkScope.reserve(more);
        reservedStringBytes += more;
      }
      strings[slot] = value;
    }
  }

  /// Compares value `i` of `values` with a slot. Neither may be null.
  int compare(Values values, int i, int slot) {
    int order = Long.compare(values.codes()[i], codes[slot]);
    return order == 0 && values.isString ? values.compareString(i, strings[slot]) : order;
  }

  /// Compares two slots that are not null.
  int compare(int a, int b) {
    int order = Long.compare(codes[a], codes[b]);
    return order == 0 && type == DataType.VARCHAR
        ? Arrays.compareUnsigned(strings[a], strings[b])
        : order;
  }

  /// Returns whether a slot holds value `i` of `values`. Nulls equal each other.
  boolean holds(int slot, Values values, int i) {
    return values.present()[i] == present[slot] && (isNull(slot) || compare(values, i, slot) == 0);
  }

  /// Sets `slots[i]` to -1 unless that slot holds value `i`.
  void verify(Values values, int[] slots, int count) {
    long[] newCodes = values.codes();
    byte[] newPresent = values.present();
    for (int i = 0; i < count; i++) {
      int slot = slots[i];
      if (slot >= 0 && (codes[slot] != newCodes[i] || present[slot] != newPresent[i])) {
        slots[i] = -1;
      }
    }
    for (int i = 0; values.isString && i < count; i++) {
      if (slots[i] >= 0 && values.compareString(i, strings[slots[i]]) != 0) {
        slots[i] = -1;
      }
    }
  }

  /// Returns the first `i` from `from` on, or else `count`, for which the codes do not prove that
  /// value `i` comes after that of `slots[i]`. `flip` is -1 to reverse the order, and otherwise 0.
  int nextCandidate(long[] newCodes, int[] slots, long flip, int from, int count) {
    int i = from;
    while (i < count && (newCodes[i] ^ flip) > (codes[slots[i]] ^ flip) && !isNull(slots[i])) {
      i++;
    }
    return i;
  }

  Column toColumn(int[] slots) {
    ColumnBuilder out = new ColumnBuilder(type, /* dim= */ 0, slots.length);
    for (int slot : slots) {
      if (isNull(slot)) {
        out.addNull();
        continue;
      }
      switch (type.physicalType()) {
        case BYTES ->
            out.addBytes(Arrays.copyOf(strings[slot], strings[slot].length - Values.PADDING));
        case FLOAT32 -> out.addFloat((float) Values.realOf(codes[slot]));
        case FLOAT64 -> out.addDouble(Values.realOf(codes[slot]));
        case BOOLEAN -> out.addBool(codes[slot] != 0);
        default -> out.addInteger(codes[slot]);
      }
    }
    return out.build();
  }
}
