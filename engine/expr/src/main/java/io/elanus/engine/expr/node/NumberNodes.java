package io.elanus.engine.expr.node;

import io.elanus.base.schema.DataType;
import io.elanus.engine.expr.index.IndexKeyRange;
import io.elanus.engine.expr.index.SortableKeys;
import io.elanus.engine.expr.source.ChunkCursor;
import io.elanus.engine.expr.tree.ArithOp;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.NumericOps;
import java.util.ArrayList;
import java.util.List;

/// Nodes for predicates on boolean, integer and floating-point columns. Every comparison with a
/// constant is reduced to a closed interval or its complement, so each type needs only one loop.
///
/// Thread-safe.
final class NumberNodes {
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
      switch (chunk.type(slot)) {
        case INT8 -> byteInterval(chunk.bytes(slot), chunk.rows(), low, high - low, out);
        case INT16 -> shortInterval(chunk.shorts(slot), chunk.rows(), low, high - low, out);
        case INT32 -> intInterval(chunk.ints(slot), chunk.rows(), low, high - low, out);
        default -> longInterval(chunk.longs(slot), chunk.rows(), low, high - low, out);
      }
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

  // The next four loops need one comparison per row: x is in the interval if and only if x - low,
  // as an unsigned number, is at most span.

  private static void byteInterval(byte[] values, int rows, long low, long span, long[] out) {
    for (int base = 0; base < rows; base += 64) {
      int end = Math.min(64, rows - base);
      long bits = 0;
      for (int i = 0; i < end; i++) {
        bits |= (Long.compareUnsigned(values[base + i] - low, span) <= 0 ? 1L : 0L) << i;
      }
      out[base >>> 6] = bits;
    }
  }

  private static void shortInterval(short[] values, int rows, long low, long span, long[] out) {
    for (int base = 0; base < rows; base += 64) {
      int end = Math.min(64, rows - base);
      long bits = 0;
      for (int i = 0; i < end; i++) {
        bits |= (Long.compareUnsigned(values[base + i] - low, span) <= 0 ? 1L : 0L) << i;
      }
      out[base >>> 6] = bits;
    }
  }

  private static void intInterval(int[] values, int rows, long low, long span, long[] out) {
    for (int base = 0; base < rows; base += 64) {
      int end = Math.min(64, rows - base);
      long bits = 0;
      for (int i = 0; i < end; i++) {
        bits |= (Long.compareUnsigned(values[base + i] - low, span) <= 0 ? 1L : 0L) << i;
      }
      out[base >>> 6] = bits;
    }
  }

  private static void longInterval(long[] values, int rows, long low, long span, long[] out) {
    for (int base = 0; base < rows; base += 64) {
      int end = Math.min(64, rows - base);
      long bits = 0;
      for (int i = 0; i < end; i++) {
        bits |= (Long.compareUnsigned(values[base + i] - low, span) <= 0 ? 1L : 0L) << i;
      }
      out[base >>> 6] = bits;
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
      int rows = chunk.rows();
      if (chunk.type(slot) == DataType.FLOAT) {
        floatInterval(chunk.floats(slot), rows, (float) low, (float) high, out);
      } else {
        doubleInterval(chunk.doubles(slot), rows, low, high, out);
      }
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

  private static void floatInterval(float[] values, int rows, float low, float high, long[] out) {
    for (int base = 0; base < rows; base += 64) {
      int end = Math.min(64, rows - base);
      long bits = 0;
      for (int i = 0; i < end; i++) {
        float x = values[base + i];
        bits |= ((x >= low ? 1L : 0L) & (x <= high ? 1L : 0L)) << i;
      }
      out[base >>> 6] = bits;
    }
  }

  private static void doubleInterval(
      double[] values, int rows, double low, double high, long[] out) {
    for (int base = 0; base < rows; base += 64) {
      int end = Math.min(64, rows - base);
      long bits = 0;
      for (int i = 0; i < end; i++) {
        double x = values[base + i];
        bits |= ((x >= low ? 1L : 0L) & (x <= high ? 1L : 0L)) << i;
      }
      out[base >>> 6] = bits;
    }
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
