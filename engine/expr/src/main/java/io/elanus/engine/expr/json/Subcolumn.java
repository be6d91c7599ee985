package io.elanus.engine.expr.json;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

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

  private final ByteBuffer bytes;

  /// The first code of each kind, and the number of codes.
  private final int[] starts = new int[KINDS + 1];

  // By kind: the offset of the values, what is added to them, and their width in bytes.
  private final int[] offsets = new int[KINDS];
  private final long[] bases = new long[STRING];
  private final int[] widths = new int[STRING];

  private final int defaultCode;
  private final int storedCodes;
  private final int stringLimit;
  private byte[] text = new byte[64];

  /// The position of a string, with its quotes, in the document of a row of the block.
  record Literal(int row, int from, int to, boolean hasEscapes) {}

  Subcolumn(ByteBuffer bytes) {
    this.bytes = bytes;
    defaultCode = bytes.getChar(0);
    storedCodes = bytes.getChar(2);
    stringLimit = bytes.getChar(4);
    starts[0] = 1;
    int offset = 6 + 2 * KINDS;
    for (int kind = 0; kind < KINDS; kind++) {
      int count = bytes.getChar(6 + 2 * kind);
      starts[kind + 1] = starts[kind] + count;
      offsets[kind] = offset;
      if (kind != STRING && count > 0) {
        bases[kind] = bytes.getLong(offset);
        widths[kind] = bytes.get(offset + Long.BYTES);
        offsets[kind] += Long.BYTES + 1;
        offset = offsets[kind] + widths[kind] * count;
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

  static boolean hasHighDigits(int codes) {
    return codes > 1 << RowResults.DIGIT_BITS;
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
    long packed = bytes.getLong(offsets[kind] + widths[kind] * (code - starts[kind]));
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
    int from = stringOffset(code);
    int length = Math.min(stringOffset(code + 1) - from, stringLimit());
    if (length > text.length) {
      text = new byte[2 * length];
    }
    bytes.get(from, text, 0, length);
    return length;
  }

  byte[] text() {
    return text;
  }

  int hashOfTruncated(int code) {
    return bytes.getInt(stringOffset(code) + stringLimit);
  }

  /// Returns where the whole of a truncated string can be read, or null if that is not stored or
  /// the string is not truncated.
  @Nullable Literal literalOf(int code) {
    int at = stringOffset(code) + stringLimit + Integer.BYTES;
    if (stringLimit == 0 || at >= stringOffset(code + 1)) {
      return null;
    }
    int row = bytes.getChar(at);
    return new Literal(row / 2, bytes.getChar(at + 2), bytes.getChar(at + 4), row % 2 == 1);
  }

  private int stringOffset(int code) {
    return offsets[STRING]
        + bytes.getInt(offsets[STRING] + Integer.BYTES * (code - starts[STRING]));
  }

  /// Sets each element of `byRow`, whose length is a multiple of 8, to the element of `byCode` for
  /// the code of that row.
  void translate(byte[] byCode, byte[] byRow) {
    boolean isDense = defaultCode == DENSE;
    byte[] out = isDense ? byRow : new byte[Math.ceilDiv(storedCodes, Long.BYTES) * Long.BYTES];
    byte[] low = new byte[out.length];
    byte[] high = new byte[out.length];
    int from = bytes.limit() - PADDING - storedCodes;
    bytes.get(from, low, 0, storedCodes);
    if (hasHighDigits(codes())) {
      from -= storedCodes;
      bytes.get(from, high, 0, storedCodes);
    }
    RowResults.lookUp(byCode, high, low, out);
    if (!isDense) {
      Arrays.fill(byRow, byCode[defaultCode]);
      for (int i = 0; i < storedCodes; i++) {
        byRow[bytes.getChar(from - Character.BYTES * (storedCodes - i))] = out[i];
      }
    }
  }
}
