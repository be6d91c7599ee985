package io.elanus.engine.index.vector.kernel;

import static io.elanus.engine.index.vector.kernel.NativeMemory.INT;
import static io.elanus.engine.index.vector.kernel.SimdSupport.HAS_FMA;
import static jdk.incubator.vector.VectorOperators.B2F;
import static jdk.incubator.vector.VectorOperators.LSHL;
import static jdk.incubator.vector.VectorOperators.S2I;

import io.elanus.base.schema.DataType;
import java.lang.foreign.MemorySegment;
import java.nio.ByteOrder;
import jdk.incubator.vector.ByteVector;
import jdk.incubator.vector.FloatVector;
import jdk.incubator.vector.IntVector;
import jdk.incubator.vector.ShortVector;
import jdk.incubator.vector.VectorMask;
import jdk.incubator.vector.VectorShape;
import jdk.incubator.vector.VectorSpecies;

/// Implements [NarrowKernels] with the Vector API, in the order of summation of [SimdKernels].
///
/// The kernels score four rows at once: `r0` to `r3` are the row addresses, `x0` to `x3` their
/// widened values and `s0` to `s3` their running sums. Each repeats the conversion of the method
/// before it.
final class SimdNarrowKernels extends NarrowKernels {
  private static final VectorSpecies<Float> S = SimdKernels.S;
  private static final VectorSpecies<Integer> INTS = S.withLanes(int.class);
  private static final VectorSpecies<Short> SHORTS =
      VectorSpecies.of(short.class, VectorShape.forBitSize(S.vectorBitSize() / 2));
  private static final VectorSpecies<Byte> BYTES =
      VectorSpecies.of(byte.class, VectorShape.forBitSize(Math.max(64, S.vectorBitSize() / 4)));
  private static final int LANES = S.length();
  private static final ByteOrder LE = ByteOrder.LITTLE_ENDIAN;

  /// The difference between the float32 and float16 exponent biases, shifted into the exponent
  /// field.
  private static final int REBIAS = (127 - 15) << 23;

  private static final int ONE_EXPONENT = 1 << 23;
  private static final int MAGNITUDE = 0x7FFF << 13;
  private static final int SIGN = Integer.MIN_VALUE;
  private static final float SMALLEST_NORMAL = 0x1p-14f;

  private final ScalarNarrowKernels scalar;

  SimdNarrowKernels(DataType type) {
    super(type);
    scalar = new ScalarNarrowKernels(type);
  }

  @Override
  void widenUnchecked(long from, int dim, long to) {
    if (dim < LANES) {
      scalar.widenUnchecked(from, dim, to);
    } else if (type == DataType.INT8_VECTOR) {
      widenInt8(from, dim, to);
    } else if (type == DataType.FLOAT16_VECTOR) {
      widenFloat16(from, dim, to);
    } else {
      widenBFloat16(from, dim, to);
    }
  }

  @Override
  void score(long query, Rows rows, boolean isL2, float[] out) {
    if (rows.matrix().dim() < LANES) {
      scalar.score(query, rows, isL2, out);
      return;
    }
    int dim = rows.matrix().dim();
    int tail = dim % LANES;
    float[] lanes = LaneSums.buffer();
    for (int pos = 0; pos < rows.count(); pos += 4) {
      accumulate(query, rows, pos, /* from= */ 0, dim - tail, isL2, lanes);
      if (tail > 0) {
        accumulate(query, rows, pos, dim - LANES, LANES, isL2, lanes);
        addTails(lanes, tail);
      }
      LaneSums.store(lanes, 0, out, pos, 4);
    }
  }

  /// Accumulates the dimensions `[from, from + count)` of the entries `[pos, pos + 4)`. The results
  /// are the first four vectors of `lanes` if `from` is 0, and otherwise the next four.
  private void accumulate(
      long query, Rows rows, int pos, int from, int count, boolean isL2, float[] lanes) {
    if (type == DataType.INT8_VECTOR) {
      scoreInt8(query, rows, pos, from, count, isL2, lanes);
    } else if (type == DataType.FLOAT16_VECTOR) {
      scoreFloat16(query, rows, pos, from, count, isL2, lanes);
    } else {
      scoreBFloat16(query, rows, pos, from, count, isL2, lanes);
    }
  }

  /// Adds the last `tail` lanes of the second four vectors to the first four.
  private static void addTails(float[] lanes, int tail) {
    VectorMask<Float> isNew = FloatVector.fromArray(S, SimdKernels.TAIL_MASKS, tail).eq(1);
    for (int i = 0; i < 4 * LANES; i += LANES) {
      FloatVector terms = FloatVector.fromArray(S, lanes, 4 * LANES + i);
      FloatVector.fromArray(S, lanes, i).add(terms, isNew).intoArray(lanes, i);
    }
  }

  /// Four bytes are loaded as an int, because the smallest vector has 8 bytes, which would read
  /// past the end of the last row.
  private static void widenInt8(long from, int dim, long to) {
    for (int i = 0; i < dim; i += LANES) {
      MemorySegment memory = NativeMemory.forVectorLoad();
      long p = Math.min(i, dim - LANES);
      ByteVector b =
          LANES == 4
              ? IntVector.broadcast(INTS, memory.get(INT, from + p)).reinterpretAsBytes()
              : ByteVector.fromMemorySegment(BYTES, memory, from + p, LE);
      FloatVector x = (FloatVector) b.convertShape(B2F, S, 0);
      x.intoMemorySegment(memory, to + 4 * p, LE);
    }
  }

  private static void scoreInt8(
      long query, Rows rows, int pos, int from, int count, boolean isL2, float[] lanes) {
    long q = query + 4L * from;
    long r0 = rows.addressOf(pos) + from;
    long r1 = rows.addressOf(pos + 1) + from;
    long r2 = rows.addressOf(pos + 2) + from;
    long r3 = rows.addressOf(pos + 3) + from;
    FloatVector s0 = FloatVector.zero(S);
    FloatVector s1 = s0;
    FloatVector s2 = s0;
    FloatVector s3 = s0;
    for (int i = 0; i < count; i += LANES) {
      MemorySegment memory = NativeMemory.forVectorLoad();
      FloatVector v = FloatVector.fromMemorySegment(S, memory, q + 4L * i, LE);
      ByteVector b0 =
          LANES == 4
              ? IntVector.broadcast(INTS, memory.get(INT, r0 + i)).reinterpretAsBytes()
              : ByteVector.fromMemorySegment(BYTES, memory, r0 + i, LE);
      FloatVector x0 = (FloatVector) b0.convertShape(B2F, S, 0);
      ByteVector b1 =
          LANES == 4
              ? IntVector.broadcast(INTS, memory.get(INT, r1 + i)).reinterpretAsBytes()
              : ByteVector.fromMemorySegment(BYTES, memory, r1 + i, LE);
      FloatVector x1 = (FloatVector) b1.convertShape(B2F, S, 0);
      ByteVector b2 =
          LANES == 4
              ? IntVector.broadcast(INTS, memory.get(INT, r2 + i)).reinterpretAsBytes()
              : ByteVector.fromMemorySegment(BYTES, memory, r2 + i, LE);
      FloatVector x2 = (FloatVector) b2.convertShape(B2F, S, 0);
      ByteVector b3 =
          LANES == 4
              ? IntVector.broadcast(INTS, memory.get(INT, r3 + i)).reinterpretAsBytes()
              : ByteVector.fromMemorySegment(BYTES, memory, r3 + i, LE);
      FloatVector x3 = (FloatVector) b3.convertShape(B2F, S, 0);
      if (isL2) {
        x0 = v.sub(x0);
        x1 = v.sub(x1);
        x2 = v.sub(x2);
        x3 = v.sub(x3);
        s0 = HAS_FMA ? x0.fma(x0, s0) : x0.mul(x0).add(s0);
        s1 = HAS_FMA ? x1.fma(x1, s1) : x1.mul(x1).add(s1);
        s2 = HAS_FMA ? x2.fma(x2, s2) : x2.mul(x2).add(s2);
        s3 = HAS_FMA ? x3.fma(x3, s3) : x3.mul(x3).add(s3);
      } else {
        s0 = HAS_FMA ? v.fma(x0, s0) : v.mul(x0).add(s0);
        s1 = HAS_FMA ? v.fma(x1, s1) : v.mul(x1).add(s1);
        s2 = HAS_FMA ? v.fma(x2, s2) : v.mul(x2).add(s2);
        s3 = HAS_FMA ? v.fma(x3, s3) : v.mul(x3).add(s3);
      }
    }
    int to = from == 0 ? 0 : 4 * LANES;
    s0.intoArray(lanes, to);
    s1.intoArray(lanes, to + LANES);
    s2.intoArray(lanes, to + 2 * LANES);
    s3.intoArray(lanes, to + 3 * LANES);
  }

  /// A bfloat16 value is the upper half of a float32.
  private static void widenBFloat16(long from, int dim, long to) {
    for (int i = 0; i < dim; i += LANES) {
      MemorySegment memory = NativeMemory.forVectorLoad();
      long p = Math.min(i, dim - LANES);
      ShortVector h = ShortVector.fromMemorySegment(SHORTS, memory, from + 2 * p, LE);
      FloatVector x =
          ((IntVector) h.convertShape(S2I, INTS, 0)).lanewise(LSHL, 16).reinterpretAsFloats();
      x.intoMemorySegment(memory, to + 4 * p, LE);
    }
  }

  private static void scoreBFloat16(
      long query, Rows rows, int pos, int from, int count, boolean isL2, float[] lanes) {
    long q = query + 4L * from;
    long r0 = rows.addressOf(pos) + 2L * from;
    long r1 = rows.addressOf(pos + 1) + 2L * from;
    long r2 = rows.addressOf(pos + 2) + 2L * from;
    long r3 = rows.addressOf(pos + 3) + 2L * from;
    FloatVector s0 = FloatVector.zero(S);
    FloatVector s1 = s0;
    FloatVector s2 = s0;
    FloatVector s3 = s0;
    for (int i = 0; i < count; i += LANES) {
      MemorySegment memory = NativeMemory.forVectorLoad();
      FloatVector v = FloatVector.fromMemorySegment(S, memory, q + 4L * i, LE);
      ShortVector h0 = ShortVector.fromMemorySegment(SHORTS, memory, r0 + 2L * i, LE);
      FloatVector x0 =
          ((IntVector) h0.convertShape(S2I, INTS, 0)).lanewise(LSHL, 16).reinterpretAsFloats();
      ShortVector h1 = ShortVector.fromMemorySegment(SHORTS, memory, r1 + 2L * i, LE);
      FloatVector x1 =
          ((IntVector) h1.convertShape(S2I, INTS, 0)).lanewise(LSHL, 16).reinterpretAsFloats();
      ShortVector h2 = ShortVector.fromMemorySegment(SHORTS, memory, r2 + 2L * i, LE);
      FloatVector x2 =
          ((IntVector) h2.convertShape(S2I, INTS, 0)).lanewise(LSHL, 16).reinterpretAsFloats();
      ShortVector h3 = ShortVector.fromMemorySegment(SHORTS, memory, r3 + 2L * i, LE);
      FloatVector x3 =
          ((IntVector) h3.convertShape(S2I, INTS, 0)).lanewise(LSHL, 16).reinterpretAsFloats();
      if (isL2) {
        x0 = v.sub(x0);
        x1 = v.sub(x1);
        x2 = v.sub(x2);
        x3 = v.sub(x3);
        s0 = HAS_FMA ? x0.fma(x0, s0) : x0.mul(x0).add(s0);
        s1 = HAS_FMA ? x1.fma(x1, s1) : x1.mul(x1).add(s1);
        s2 = HAS_FMA ? x2.fma(x2, s2) : x2.mul(x2).add(s2);
        s3 = HAS_FMA ? x3.fma(x3, s3) : x3.mul(x3).add(s3);
      } else {
        s0 = HAS_FMA ? v.fma(x0, s0) : v.mul(x0).add(s0);
        s1 = HAS_FMA ? v.fma(x1, s1) : v.mul(x1).add(s1);
        s2 = HAS_FMA ? v.fma(x2, s2) : v.mul(x2).add(s2);
        s3 = HAS_FMA ? v.fma(x3, s3) : v.mul(x3).add(s3);
      }
    }
    int to = from == 0 ? 0 : 4 * LANES;
    s0.intoArray(lanes, to);
    s1.intoArray(lanes, to + LANES);
    s2.intoArray(lanes, to + 2 * LANES);
    s3.intoArray(lanes, to + 3 * LANES);
  }

  /// The Vector API has no float16 conversion, so `y` moves the exponent and the mantissa into
  /// place. That is wrong for a subnormal value, which has no implicit leading one. Its magnitude
  /// is `z`, which has the next exponent and that one subtracted. `z` is less than `y` for no other
  /// value, so the minimum is always exact. No operand is a subnormal float32, which is slow on
  /// some CPUs.
  private static void widenFloat16(long from, int dim, long to) {
    for (int i = 0; i < dim; i += LANES) {
      MemorySegment memory = NativeMemory.forVectorLoad();
      long p = Math.min(i, dim - LANES);
      ShortVector h = ShortVector.fromMemorySegment(SHORTS, memory, from + 2 * p, LE);
      IntVector b = (IntVector) h.convertShape(S2I, INTS, 0);
      IntVector y = b.lanewise(LSHL, 13).and(MAGNITUDE).add(REBIAS);
      FloatVector z = y.add(ONE_EXPONENT).reinterpretAsFloats().sub(SMALLEST_NORMAL);
      FloatVector x = y.min(z.reinterpretAsInts()).or(b.and(SIGN)).reinterpretAsFloats();
      x.intoMemorySegment(memory, to + 4 * p, LE);
    }
  }

  private static void scoreFloat16(
      long query, Rows rows, int pos, int from, int count, boolean isL2, float[] lanes) {
    long q = query + 4L * from;
    long r0 = rows.addressOf(pos) + 2L * from;
    long r1 = rows.addressOf(pos + 1) + 2L * from;
    long r2 = rows.addressOf(pos + 2) + 2L * from;
    long r3 = rows.addressOf(pos + 3) + 2L * from;
    FloatVector s0 = FloatVector.zero(S);
    FloatVector s1 = s0;
    FloatVector s2 = s0;
    FloatVector s3 = s0;
    for (int i = 0; i < count; i += LANES) {
      MemorySegment memory = NativeMemory.forVectorLoad();
      FloatVector v = FloatVector.fromMemorySegment(S, memory, q + 4L * i, LE);
      ShortVector h0 = ShortVector.fromMemorySegment(SHORTS, memory, r0 + 2L * i, LE);
      IntVector b0 = (IntVector) h0.convertShape(S2I, INTS, 0);
      IntVector y0 = b0.lanewise(LSHL, 13).and(MAGNITUDE).add(REBIAS);
      FloatVector z0 = y0.add(ONE_EXPONENT).reinterpretAsFloats().sub(SMALLEST_NORMAL);
      FloatVector x0 = y0.min(z0.reinterpretAsInts()).or(b0.and(SIGN)).reinterpretAsFloats();
      ShortVector h1 = ShortVector.fromMemorySegment(SHORTS, memory, r1 + 2L * i, LE);
      IntVector b1 = (IntVector) h1.convertShape(S2I, INTS, 0);
      IntVector y1 = b1.lanewise(LSHL, 13).and(MAGNITUDE).add(REBIAS);
      FloatVector z1 = y1.add(ONE_EXPONENT).reinterpretAsFloats().sub(SMALLEST_NORMAL);
      FloatVector x1 = y1.min(z1.reinterpretAsInts()).or(b1.and(SIGN)).reinterpretAsFloats();
      ShortVector h2 = ShortVector.fromMemorySegment(SHORTS, memory, r2 + 2L * i, LE);
      IntVector b2 = (IntVector) h2.convertShape(S2I, INTS, 0);
      IntVector y2 = b2.lanewise(LSHL, 13).and(MAGNITUDE).add(REBIAS);
      FloatVector z2 = y2.add(ONE_EXPONENT).reinterpretAsFloats().sub(SMALLEST_NORMAL);
      FloatVector x2 = y2.min(z2.reinterpretAsInts()).or(b2.and(SIGN)).reinterpretAsFloats();
      ShortVector h3 = ShortVector.fromMemorySegment(SHORTS, memory, r3 + 2L * i, LE);
      IntVector b3 = (IntVector) h3.convertShape(S2I, INTS, 0);
      IntVector y3 = b3.lanewise(LSHL, 13).and(MAGNITUDE).add(REBIAS);
      FloatVector z3 = y3.add(ONE_EXPONENT).reinterpretAsFloats().sub(SMALLEST_NORMAL);
      FloatVector x3 = y3.min(z3.reinterpretAsInts()).or(b3.and(SIGN)).reinterpretAsFloats();
      if (isL2) {
        x0 = v.sub(x0);
        x1 = v.sub(x1);
        x2 = v.sub(x2);
        x3 = v.sub(x3);
        s0 = HAS_FMA ? x0.fma(x0, s0) : x0.mul(x0).add(s0);
        s1 = HAS_FMA ? x1.fma(x1, s1) : x1.mul(x1).add(s1);
        s2 = HAS_FMA ? x2.fma(x2, s2) : x2.mul(x2).add(s2);
        s3 = HAS_FMA ? x3.fma(x3, s3) : x3.mul(x3).add(s3);
      } else {
        s0 = HAS_FMA ? v.fma(x0, s0) : v.mul(x0).add(s0);
        s1 = HAS_FMA ? v.fma(x1, s1) : v.mul(x1).add(s1);
        s2 = HAS_FMA ? v.fma(x2, s2) : v.mul(x2).add(s2);
        s3 = HAS_FMA ? v.fma(x3, s3) : v.mul(x3).add(s3);
      }
    }
    int to = from == 0 ? 0 : 4 * LANES;
    s0.intoArray(lanes, to);
    s1.intoArray(lanes, to + LANES);
    s2.intoArray(lanes, to + 2 * LANES);
    s3.intoArray(lanes, to + 3 * LANES);
  }
}
