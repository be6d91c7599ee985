package io.elanus.engine.expr.node;

import io.elanus.base.schema.DataType;
import io.elanus.engine.expr.index.IndexKeyRange;
import io.elanus.engine.expr.index.SortableKeys;
import io.elanus.engine.expr.source.ChunkCursor;
import io.elanus.engine.expr.tree.ArithOp;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.NumericOps;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;

/// Nodes for predicates on boolean, integer and floating-point columns. Every comparison with a
/// constant is reduced to a closed interval or its complement, so one loop serves all types.
///
/// Thread-safe.
final class NumberNodes {
  private static final VarHandle EIGHT_BYTES =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

  /// The bits of a real that grow with its distance from zero.
  private static final long MAGNITUDE = Long.MAX_VALUE;

  private NumberNodes() {}

  private static void fillWords(long[] out, int words, boolean value) {
    for (int w = 0; w < words; w++) {
      out[w] = value ? -1L : 0L;
    }
  }

  private static void invert(long[] out, int words) {
    for (int w = 0; w < words; w++) {
      out[w] = ~out[w];
    }
  }

  /// Evaluates `low <= x <= high`, negated if `inverted`. The interval is empty if `low > high`.
  static final class LongInterval extends FieldNode {
    private final long low;
    private final long high;
    private final boolean inverted;

    LongInterval(int slot, long low, long high, boolean inverted) {
      super(slot);
      this.low = low;
      this.high = high;
      this.inverted = inverted;
    }

    @Override
    public void fill(ChunkCursor chunk, long[] mask, long[] out) {
      if (low > high) {
        fillWords(out, chunk.words(), inverted);
        return;
      }
      fillInterval(chunk, slot, low, high, /* flip= */ 0, out);
      if (inverted) {
        invert(out, chunk.words());
      }
    }

    @Override
    List<IndexKeyRange> keyRanges() {
      return low > high
          ? List.of()
          : List.of(IndexKeyRange.between(SortableKeys.ofLong(low), SortableKeys.ofLong(high)));
    }

    @Override
    boolean isInverted() {
      return inverted;
    }

    @Override
    public int cost() {
      return 1;
    }
  }

  /// Sets the bits of the rows whose [key][#keyOf] is in a closed interval that is not empty.
  private static void fillInterval(
      ChunkCursor chunk, int slot, long low, long high, long flip, long[] out) {
    byte[] flags = chunk.flags();
    flagInterval(chunk.longs(slot), chunk.rows(), low, high - low, flip, flags);
    pack(flags, chunk.words(), out);
  }

  /// A key is in the interval if and only if `key - low <= span` as unsigned numbers, that is, if
  /// their difference does not borrow. C2 vectorizes the loop only without a comparison.
  private static void flagInterval(
      long[] values, int rows, long low, long span, long flip, byte[] flags) {
    for (int i = 0; i < rows; i++) {
      long offset = keyOf(values[i], flip) - low;
      flags[i] = (byte) (((span & ~offset) | ~((span ^ offset) | (span - offset))) >>> 63);
    }
  }

  /// Returns an int64 that has the order of a number.
  ///
  /// @param flip 0 for an integer, or [#MAGNITUDE] for the bits of a real, whose key is then lower
  ///   for -0.0 than for 0.0, and beyond the infinities for NaN
  private static long keyOf(long bits, long flip) {
    return bits ^ ((bits >> 63) & flip);
  }

  /// Turns bytes that are 0 or 1 into bits. The product gathers eight of them in its highest byte.
  private static void pack(byte[] flags, int words, long[] out) {
    for (int w = 0; w < words; w++) {
      long bits = 0;
      for (int i = 0; i < Long.SIZE; i += Long.BYTES) {
        long eight = (long) EIGHT_BYTES.get(flags, w * Long.SIZE + i);
        bits |= ((eight * 0x0102040810204080L) >>> 56) << i;
      }
      out[w] = bits;
    }
  }

  /// Evaluates `low <= x <= high` at the precision of the column. NaN is in no interval.
  static final class RealInterval extends FieldNode {
    private final double low;
    private final double high;
    private final boolean inverted;

    RealInterval(int slot, double low, double high, boolean inverted) {
      super(slot);
      this.low = low;
      this.high = high;
      this.inverted = inverted;
    }

    @Override
    public void fill(ChunkCursor chunk, long[] mask, long[] out) {
      boolean isFloat = chunk.type(slot) == DataType.FLOAT;
      double from = isFloat ? (float) low : low;
      double to = isFloat ? (float) high : high;
      if (!(from <= to)) {
        fillWords(out, chunk.words(), inverted);
        return;
      }
      long first = keyOf(bitsOf(from == 0 ? -0.0 : from, isFloat), MAGNITUDE);
      long last = keyOf(bitsOf(to == 0 ? 0.0 : to, isFloat), MAGNITUDE);
      fillInterval(chunk, slot, first, last, MAGNITUDE, out);
      if (inverted) {
        invert(out, chunk.words());
      }
    }

    @Override
    List<IndexKeyRange> keyRanges() {
      return low <= high
          ? List.of(IndexKeyRange.between(SortableKeys.ofReal(low), SortableKeys.ofReal(high)))
          : List.of();
    }

    @Override
    boolean isInverted() {
      return inverted;
    }

    @Override
    public int cost() {
      return 1;
    }
  }

  /// Returns the form in which [ChunkCursor#longs] reads `value` from a column.
  private static long bitsOf(double value, boolean isFloat) {
    return isFloat ? Float.floatToRawIntBits((float) value) : Double.doubleToRawLongBits(value);
  }

  /// Tests a BOOL column against the set of accepted values.
  static final class BoolIn extends FieldNode {
    private final boolean allowFalse;
    private final boolean allowTrue;

    BoolIn(int slot, boolean allowFalse, boolean allowTrue) {
      super(slot);
      this.allowFalse = allowFalse;
      this.allowTrue = allowTrue;
    }

    @Override
    public void fill(ChunkCursor chunk, long[] mask, long[] out) {
      if (allowFalse == allowTrue) {
        fillWords(out, chunk.words(), allowTrue);
        return;
      }
      byte[] values = chunk.bytes(slot);
      int rows = chunk.rows();
      for (int base = 0; base < rows; base += 64) {
        int end = Math.min(64, rows - base);
        long bits = 0;
        for (int i = 0; i < end; i++) {
          bits |= (values[base + i] != 0 ? 1L : 0L) << i;
        }
        out[base >>> 6] = allowTrue ? bits : ~bits;
      }
    }

    @Override
    List<IndexKeyRange> keyRanges() {
      List<IndexKeyRange> keys = new ArrayList<>();
      if (allowFalse) {
        keys.add(IndexKeyRange.of(SortableKeys.ofLong(0)));
      }
      if (allowTrue) {
        keys.add(IndexKeyRange.of(SortableKeys.ofLong(1)));
      }
      return keys;
    }

    @Override
    public int cost() {
      return 1;
    }
  }

  /// Evaluates `in` on an integer column.
  static final class LongIn extends FieldNode {
    private final LongSet set;

    LongIn(int slot, LongSet set) {
      super(slot);
      this.set = set;
    }

    @Override
    public void fill(ChunkCursor chunk, long[] mask, long[] out) {
      if (set.isEmpty()) {
        fillWords(out, chunk.words(), false);
        return;
      }
      long[] values = chunk.longs(slot);
      int rows = chunk.rows();
      for (int base = 0; base < rows; base += 64) {
        int end = Math.min(64, rows - base);
        long bits = 0;
        for (int i = 0; i < end; i++) {
          bits |= (set.contains(values[base + i]) ? 1L : 0L) << i;
        }
        out[base >>> 6] = bits;
      }
    }

    @Override
    List<IndexKeyRange> keyRanges() {
      return set.values().mapToObj(value -> IndexKeyRange.of(SortableKeys.ofLong(value))).toList();
    }

    @Override
    public int cost() {
      return 2;
    }
  }

  /// Evaluates `in` on a FLOAT or DOUBLE column, with constants encoded by [#realKey].
  static final class RealIn extends FieldNode {
    private final LongSet keys;

    RealIn(int slot, LongSet keys) {
      super(slot);
      this.keys = keys;
    }

    @Override
    public void fill(ChunkCursor chunk, long[] mask, long[] out) {
      double[] values = chunk.doubles(slot);
      int rows = chunk.rows();
      for (int base = 0; base < rows; base += 64) {
        int end = Math.min(64, rows - base);
        long bits = 0;
        for (int i = 0; i < end; i++) {
          double x = values[base + i];
          bits |= (!Double.isNaN(x) && keys.contains(realKey(x)) ? 1L : 0L) << i;
        }
        out[base >>> 6] = bits;
      }
    }

    @Override
    List<IndexKeyRange> keyRanges() {
      return keys.values()
          .mapToObj(key -> IndexKeyRange.of(SortableKeys.ofReal(Double.longBitsToDouble(key))))
          .toList();
    }

    @Override
    public int cost() {
      return 2;
    }
  }

  /// Returns the bits of `value`, with -0.0 normalized to 0.0.
  static long realKey(double value) {
    return Double.doubleToLongBits(value + 0.0);
  }

  /// Evaluates `(x arith operand) op value` on integers without overflow.
  static final class LongArithmetic extends FieldNode {
    private final ArithOp arith;
    private final long operand;
    private final CompareOp op;
    private final long value;

    LongArithmetic(int slot, ArithOp arith, long operand, CompareOp op, long value) {
      super(slot);
      this.arith = arith;
      this.operand = operand;
      this.op = op;
      this.value = value;
    }

    @Override
    public void fill(ChunkCursor chunk, long[] mask, long[] out) {
      long[] values = chunk.longs(slot);
      int rows = chunk.rows();
      for (int base = 0; base < rows; base += 64) {
        int end = Math.min(64, rows - base);
        long bits = 0;
        for (int i = 0; i < end; i++) {
          int order = NumericOps.compareResult(arith, values[base + i], operand, value);
          bits |= (op.holds(order) ? 1L : 0L) << i;
        }
        out[base >>> 6] = bits;
      }
    }

    @Override
    public int cost() {
      return 2;
    }
  }

  /// Evaluates `(x arith operand) op value`, in single precision for FLOAT columns.
  static final class RealArithmetic extends FieldNode {
    private final ArithOp arith;
    private final double operand;
    private final CompareOp op;
    private final double value;

    RealArithmetic(int slot, ArithOp arith, double operand, CompareOp op, double value) {
      super(slot);
      this.arith = arith;
      this.operand = operand;
      this.op = op;
      this.value = value;
    }

    @Override
    public void fill(ChunkCursor chunk, long[] mask, long[] out) {
      boolean isFloat = chunk.type(slot) == DataType.FLOAT;
      double[] values = chunk.doubles(slot);
      double k = isFloat ? (float) operand : operand;
      double v = isFloat ? (float) value : value;
      int rows = chunk.rows();
      for (int base = 0; base < rows; base += 64) {
        int end = Math.min(64, rows - base);
        long bits = 0;
        for (int i = 0; i < end; i++) {
          // For + - * /, rounding the double result to float equals computing in float.
          double result = NumericOps.apply(arith, values[base + i], k);
          bits |= (NumericOps.holds(op, isFloat ? (float) result : result, v) ? 1L : 0L) << i;
        }
        out[base >>> 6] = bits;
      }
    }

    @Override
    public int cost() {
      return 2;
    }
  }
}
