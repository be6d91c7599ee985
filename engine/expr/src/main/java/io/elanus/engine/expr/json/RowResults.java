package io.elanus.engine.expr.json;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;

/// Operations on arrays with one of [#NO], [#UNDECIDED] and [#YES] per row, most of which process
/// eight rows in one int64.
///
/// Thread-safe.
final class RowResults {
  static final byte NO = 0;

  /// The document has to be parsed.
  static final byte UNDECIDED = 2;

  static final byte YES = 3;

  /// The bits of a code in each of its two bytes. The spare bit takes the borrow of a subtraction.
  static final int DIGIT_BITS = 7;

  static final int DIGIT_MASK = (1 << DIGIT_BITS) - 1;

  /// Beyond this many passes over the codes, looking up each one is faster.
  private static final int MAX_PASSES = 6;

  private static final long LOW_BITS = 0x0101010101010101L;
  private static final long HIGH_BITS = LOW_BITS << DIGIT_BITS;
  private static final VarHandle EIGHT =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

  private RowResults() {}

  static byte of(boolean result) {
    return result ? YES : NO;
  }

  /// Sets each row of `out` to the result for its code, whose digits are in `high` and `low`. These
  /// three arrays have the same length, a multiple of 8.
  static void lookUp(byte[] byCode, byte[] high, byte[] low, byte[] out) {
    // Dictionaries are sorted, so most predicates change their result at only a few codes.
    int[] changes = new int[MAX_PASSES + 1];
    int count = 0;
    for (int code = nextChange(byCode, 0);
        code > 0 && count < changes.length;
        code = nextChange(byCode, code)) {
      changes[count++] = code;
    }
    if (count > MAX_PASSES) {
      for (int i = 0; i < out.length; i++) {
        out[i] = byCode[high[i] << DIGIT_BITS | low[i]];
      }
      return;
    }
    Arrays.fill(out, byCode[0]);
    for (int i = 0; i < count; i++) {
      flipFrom(changes[i], byCode[changes[i]] ^ byCode[changes[i] - 1], high, low, out);
    }
  }

  /// Returns the next code with another result than `code`, or 0 if there is none.
  private static int nextChange(byte[] byCode, int code) {
    int run = Arrays.mismatch(byCode, code, byCode.length - 1, byCode, code + 1, byCode.length);
    return run < 0 ? 0 : code + run + 1;
  }

  /// Flips `bits` in the rows whose code is at least `code`.
  private static void flipFrom(int code, int bits, byte[] high, byte[] low, byte[] out) {
    long lowDigits = HIGH_BITS - LOW_BITS * (code & DIGIT_MASK);
    long highDigits = HIGH_BITS - LOW_BITS * ((code >>> DIGIT_BITS) + 1);
    long flipped = LOW_BITS * bits;
    for (int i = 0; i < out.length; i += Long.BYTES) {
      long noBorrow = ((long) EIGHT.get(low, i) + lowDigits) >>> DIGIT_BITS & LOW_BITS;
      long atLeast = ((long) EIGHT.get(high, i) + highDigits + noBorrow) & HIGH_BITS;
      long mask = atLeast >>> DIGIT_BITS | atLeast >>> (DIGIT_BITS - 1);
      EIGHT.set(out, i, (long) EIGHT.get(out, i) ^ (mask & flipped));
    }
  }

  static void and(byte[] results, byte[] other) {
    for (int i = 0; i < results.length; i++) {
      results[i] &= other[i];
    }
  }

  static void or(byte[] results, byte[] other) {
    for (int i = 0; i < results.length; i++) {
      results[i] |= other[i];
    }
  }

  /// Stores the 64 results at `from` in word `w` of two bit sets.
  static void toBits(byte[] results, int from, int w, long[] matches, long[] undecided) {
    // Row 8i + j first goes to bit i of byte j.
    long yes = 0;
    long notNo = 0;
    for (int i = 0; i < Long.BYTES; i++) {
      long eight = (long) EIGHT.get(results, from + Long.BYTES * i);
      yes |= (eight & LOW_BITS) << i;
      notNo |= (eight >>> 1 & LOW_BITS) << i;
    }
    matches[w] = transpose(yes);
    undecided[w] = notNo == yes ? 0 : transpose(notNo & ~yes);
  }

  /// Transposes an 8 × 8 bit matrix by swapping ever larger blocks.
  private static long transpose(long bits) {
    return swap(swap(swap(bits, 0x00aa00aa00aa00aaL, 7), 0x0000cccc0000ccccL, 14), 0xf0f0f0f0L, 28);
  }

  private static long swap(long bits, long mask, int distance) {
    long differing = (bits ^ bits >>> distance) & mask;
    return bits ^ differing ^ differing << distance;
  }
}
