package io.elanus.engine.expr.json;

import static io.elanus.base.bytes.LittleEndian.INT;
import static io.elanus.base.bytes.LittleEndian.LONG;
import static io.elanus.base.bytes.LittleEndian.SHORT;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;

import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.function.IntPredicate;

/// Reads the values that one path has in one block of [ShreddedJson], as a dictionary and a code
/// per row. Code 0 means that the path is missing. The other codes are ordered by kind and then by
/// value. `docs/internals/format/segment.md` has the layout.
///
/// Not thread-safe.
final class Subcolumn {
  // The kinds of values. All but strings are represented by an int64.

  /// One of [#EMPTY], [#OBJECT], [#FALSE] and [#TRUE].
  static final int SIMPLE = 0;

  /// Twice the length, plus 1 if the array contains a non-null scalar at any depth.
  static final int ARRAY = 1;

  static final int INTEGER = 2;

  /// Any other number, as the [#flipNegative] of its bits.
  static final int REAL = 3;

  static final int STRING = 4;
  static final int KINDS = 5;

  /// Null, or an object without a non-null scalar at any depth.
  static final int EMPTY = 0;

  static final int OBJECT = 1;
  static final int FALSE = 2;
  static final int TRUE = 3;

  /// The default code of a subcolumn that stores the code of every row.
  static final int DENSE = 0xffff;

  /// The length of the zeros at the end, which let an int64 be read at any value.
  static final int PADDING = 8;

  private final MemorySegment bytes;

  /// The first code of each kind, and the number of codes.
  private final int[] starts = new int[KINDS + 1];

  // By kind: the offset of the values, what is added to them, and their width in bytes.
  private final long[] offsets = new long[KINDS];
  private final long[] bases = new long[STRING];
  private final int[] widths = new int[STRING];

  private final int defaultCode;
  private final int storedCodes;
  private final int stringLimit;
  private byte[] text = new byte[64];

  Subcolumn(MemorySegment bytes) {
    this.bytes = bytes;
    defaultCode = u16(0);
    storedCodes = u16(2);
    stringLimit = u16(4);
    starts[0] = 1;
    long offset = 6 + 2 * KINDS;
    for (int kind = 0; kind < KINDS; kind++) {
      int count = u16(6 + 2 * kind);
      starts[kind + 1] = starts[kind] + count;
      offsets[kind] = offset;
      if (kind != STRING && count > 0) {
        bases[kind] = bytes.get(LONG, offset);
        widths[kind] = bytes.get(JAVA_BYTE, offset + Long.BYTES);
        offsets[kind] += Long.BYTES + 1;
        offset = offsets[kind] + (long) widths[kind] * count;
      }
    }
  }

  /// Converts between the bits of a double and an int64 that has the same order.
  static long flipNegative(long bits) {
    return bits ^ (bits >> 63 >>> 1);
  }

  /// Returns the first index in `[from, to)` from which on `isReached` holds, or `to`.
  static int search(int from, int to, IntPredicate isReached) {
    int low = from;
    int high = to;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (isReached.test(middle)) {
        high = middle;
      } else {
        low = middle + 1;
      }
    }
    return low;
  }

  static int codeBytes(int codes) {
    return codes <= 256 ? 1 : 2;
  }

  private int u16(long offset) {
    return Short.toUnsignedInt(bytes.get(SHORT, offset));
  }

  int start(int kind) {
    return starts[kind];
  }

  int end(int kind) {
    return starts[kind + 1];
  }

  /// Returns the number of codes, including that of missing values.
  int codes() {
    return starts[KINDS];
  }

  long value(int kind, int code) {
    long packed = bytes.get(LONG, offsets[kind] + (long) widths[kind] * (code - starts[kind]));
    return bases[kind] + (packed & -1L >>> (Long.SIZE - Byte.SIZE * widths[kind]));
  }

  double real(int code) {
    return Double.longBitsToDouble(flipNegative(value(REAL, code)));
  }

  /// Returns the length in bytes from which strings are *truncated*: stored as a prefix of this
  /// length, followed by the [String#hashCode] of the whole as an int32.
  int stringLimit() {
    return stringLimit == 0 ? Integer.MAX_VALUE : stringLimit;
  }

  /// Copies a string or its stored prefix to the start of [#text], and returns its length.
  int loadString(int code) {
    long from = stringOffset(code);
    int length = (int) Math.min(stringOffset(code + 1) - from, stringLimit());
    if (length > text.length) {
      text = new byte[2 * length];
    }
    MemorySegment.copy(bytes, JAVA_BYTE, from, text, 0, length);
    return length;
  }

  byte[] text() {
    return text;
  }

  int hashOfTruncated(int code) {
    return bytes.get(INT, stringOffset(code) + stringLimit);
  }

  private long stringOffset(int code) {
    return offsets[STRING] + bytes.get(INT, offsets[STRING] + 4L * (code - starts[STRING]));
  }

  /// Sets each element of `byRow` to the element of `byCode` for the code of that row.
  void translate(byte[] byCode, byte[] byRow) {
    int width = codeBytes(codes());
    long from = bytes.byteSize() - PADDING - (long) width * storedCodes;
    byte[] out = defaultCode == DENSE ? byRow : new byte[storedCodes];
    if (width == 1) {
      MemorySegment.copy(bytes, JAVA_BYTE, from, out, 0, storedCodes);
      lookUp(Arrays.copyOf(byCode, 256), out, storedCodes);
    } else {
      lookUp(byCode, shorts(from), out);
    }
    if (defaultCode != DENSE) {
      Arrays.fill(byRow, byCode[defaultCode]);
      short[] rows = shorts(from - 2L * storedCodes);
      for (int i = 0; i < rows.length; i++) {
        byRow[rows[i]] = out[i];
      }
    }
  }

  private short[] shorts(long offset) {
    short[] values = new short[storedCodes];
    MemorySegment.copy(bytes, SHORT, offset, values, 0, storedCodes);
    return values;
  }

  private static void lookUp(byte[] table, byte[] codes, int count) {
    for (int i = 0; i < count; i++) {
      // Masking with the length spares the bounds check.
      codes[i] = table[codes[i] & (table.length - 1)];
    }
  }

  private static void lookUp(byte[] table, short[] codes, byte[] out) {
    for (int i = 0; i < codes.length; i++) {
      out[i] = table[codes[i]];
    }
  }
}
