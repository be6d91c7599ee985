package io.elanus.engine.index.vector.kernel;

import static io.elanus.engine.index.vector.kernel.NativeMemory.floatAt;
import static io.elanus.engine.index.vector.kernel.SimdSupport.HAS_FMA;
import static jdk.incubator.vector.FloatVector.fromMemorySegment;

import java.lang.foreign.MemorySegment;
import java.nio.ByteOrder;
import java.util.Arrays;
import jdk.incubator.vector.FloatVector;
import jdk.incubator.vector.VectorShuffle;
import jdk.incubator.vector.VectorSpecies;
import org.jspecify.annotations.Nullable;

/// Implements [VectorKernels] with the Vector API. Four or eight rows share each load of the query,
/// which also keeps several cache misses in flight.
///
/// If the dimension is not a multiple of the lane count, the tail is one overlapping load of the
/// row's last lanes, with the lanes already counted masked out. Vectors shorter than one register
/// use a scalar loop. All methods add a row's terms in the same order, so equal rows get equal
/// scores regardless of their position in a batch.
public final class SimdKernels implements VectorKernels {
  /// At most 512 bits, which [LaneSums] and the panels of [ArrayKernels] rely on.
  static final VectorSpecies<Float> S =
      FloatVector.SPECIES_PREFERRED.length() > 16
          ? FloatVector.SPECIES_512
          : FloatVector.SPECIES_PREFERRED;

  private static final int LANES = S.length();
  private static final ByteOrder LE = ByteOrder.LITTLE_ENDIAN;

  // `PAIR_n` swaps the lanes that are `n` apart.
  static final VectorShuffle<Float> PAIR_1 = pairs(1);
  static final VectorShuffle<Float> PAIR_2 = pairs(2);
  static final VectorShuffle<Float> PAIR_4 = pairs(4);
  static final VectorShuffle<Float> PAIR_8 = pairs(8);

  /// The vector at index `r` has ones in its last `r` lanes, and zeros in the others.
  static final float[] TAIL_MASKS = new float[2 * LANES];

  static {
    Arrays.fill(TAIL_MASKS, LANES, 2 * LANES, 1);
  }

  private static VectorShuffle<Float> pairs(int distance) {
    return VectorShuffle.fromOp(S, lane -> (lane ^ distance) % LANES);
  }

  static int lanes() {
    return LANES;
  }

  @Override
  public String name() {
    return "simd-" + LANES;
  }

  @Override
  public float dot(long a, long b, int dim) {
    return dim < LANES ? shortDot(a, b, dim) : scoreOne(a, b, dim, /* isL2= */ false);
  }

  @Override
  public float squaredL2(long a, long b, int dim) {
    return dim < LANES ? shortL2(a, b, dim) : scoreOne(a, b, dim, /* isL2= */ true);
  }

  private static float scoreOne(long a, long b, int dim, boolean isL2) {
    FloatVector sum = FloatVector.zero(S);
    for (int i = 0; i < (dim & -LANES); i += LANES) {
      MemorySegment memory = NativeMemory.forVectorLoad();
      FloatVector v = fromMemorySegment(S, memory, a + 4L * i, LE);
      FloatVector x = fromMemorySegment(S, memory, b + 4L * i, LE);
      if (isL2) {
        x = v.sub(x);
        v = x;
      }
      sum = HAS_FMA ? v.fma(x, sum) : v.mul(x).add(sum);
    }
    if ((dim & (LANES - 1)) != 0) {
      long p = 4L * (dim - LANES);
      FloatVector mask = FloatVector.fromArray(S, TAIL_MASKS, dim & (LANES - 1));
      FloatVector v = fromMemorySegment(S, NativeMemory.ALL, a + p, LE).mul(mask);
      FloatVector x = fromMemorySegment(S, NativeMemory.ALL, b + p, LE);
      if (isL2) {
        x = v.sub(x.mul(mask));
        v = x;
      }
      sum = v.mul(x).add(sum);
    }
    if (!SimdSupport.HAS_SHUFFLES) {
      float[] lanes = LaneSums.buffer();
      sum.intoArray(lanes, 0);
      return LaneSums.sum(lanes, 0);
    }
    // This is the order of LaneSums, whose buffer would double the cost of a single short row.
    sum = sum.add(sum.rearrange(PAIR_1));
    sum = sum.add(sum.rearrange(PAIR_2));
    if (LANES > 4) {
      sum = sum.add(sum.rearrange(PAIR_4));
    }
    if (LANES > 8) {
      sum = sum.add(sum.rearrange(PAIR_8));
    }
    return sum.lane(0);
  }

  private static float shortDot(long a, long b, int dim) {
    float total = 0;
    for (int i = 0; i < dim; i++) {
      total += floatAt(a + 4L * i) * floatAt(b + 4L * i);
    }
    return total;
  }

  private static float shortL2(long a, long b, int dim) {
    float total = 0;
    for (int i = 0; i < dim; i++) {
      float d = floatAt(a + 4L * i) - floatAt(b + 4L * i);
      total += d * d;
    }
    return total;
  }

  @Override
  public void dotGather(long query, RowMatrix rows, int[] ids, int count, float[] out) {
    score(query, rows, ids, /* from= */ 0, count, /* isL2= */ false, out);
  }

  @Override
  public void squaredL2Gather(long query, RowMatrix rows, int[] ids, int count, float[] out) {
    score(query, rows, ids, /* from= */ 0, count, /* isL2= */ true, out);
  }

  @Override
  public void dotBlock(long query, RowMatrix rows, int from, int count, float[] out) {
    score(query, rows, /* ids= */ null, from, count, /* isL2= */ false, out);
  }

  @Override
  public void squaredL2Block(long query, RowMatrix rows, int from, int count, float[] out) {
    score(query, rows, /* ids= */ null, from, count, /* isL2= */ true, out);
  }

  /// Scores the rows in `ids`, or those that start at `from` if it is null.
  private void score(
      long query,
      RowMatrix rows,
      int @Nullable [] ids,
      int from,
      int count,
      boolean isL2,
      float[] out) {
    int dim = rows.dim();
    float[] lanes = LaneSums.buffer();
    int last = count - 1;
    int i = 0;
    // For distances, the differences of eight rows would not fit in the registers.
    if (!isL2 && dim >= LANES) {
      for (; i + 8 <= count; i += 8) {
        dot8(query, rows, ids, from + i, lanes);
        LaneSums.store(lanes, 0, out, i, 4);
        LaneSums.store(lanes, 4 * LANES, out, i + 4, 4);
      }
    }
    for (; i < last && dim >= LANES; i += 4) {
      // Two or three rows are padded to four by repeating the last one.
      long r0 = addressOf(rows, ids, from + i);
      long r1 = addressOf(rows, ids, from + i + 1);
      long r2 = addressOf(rows, ids, from + Math.min(i + 2, last));
      long r3 = addressOf(rows, ids, from + Math.min(i + 3, last));
      if (isL2) {
        squaredL2x4(query, r0, r1, r2, r3, dim, lanes);
      } else {
        dot4(query, r0, r1, r2, r3, dim, lanes);
      }
      LaneSums.store(lanes, 0, out, i, Math.min(4, count - i));
    }
    for (; i < count; i++) {
      long row = addressOf(rows, ids, from + i);
      out[i] = isL2 ? squaredL2(query, row, dim) : dot(query, row, dim);
    }
  }

  private static long addressOf(RowMatrix rows, int @Nullable [] ids, int i) {
    return rows.addressOf(ids == null ? i : ids[i]);
  }

  /// Stores the accumulators of four dot products in `lanes`. The rows need not be distinct.
  private static void dot4(long q, long r0, long r1, long r2, long r3, int dim, float[] lanes) {
    FloatVector s0 = FloatVector.zero(S);
    FloatVector s1 = s0;
    FloatVector s2 = s0;
    FloatVector s3 = s0;
    for (int i = 0; i < (dim & -LANES); i += LANES) {
      MemorySegment memory = NativeMemory.forVectorLoad();
      long p = 4L * i;
      FloatVector v = fromMemorySegment(S, memory, q + p, LE);
      FloatVector x0 = fromMemorySegment(S, memory, r0 + p, LE);
      s0 = HAS_FMA ? v.fma(x0, s0) : v.mul(x0).add(s0);
      FloatVector x1 = fromMemorySegment(S, memory, r1 + p, LE);
      s1 = HAS_FMA ? v.fma(x1, s1) : v.mul(x1).add(s1);
      FloatVector x2 = fromMemorySegment(S, memory, r2 + p, LE);
      s2 = HAS_FMA ? v.fma(x2, s2) : v.mul(x2).add(s2);
      FloatVector x3 = fromMemorySegment(S, memory, r3 + p, LE);
      s3 = HAS_FMA ? v.fma(x3, s3) : v.mul(x3).add(s3);
    }
    if ((dim & (LANES - 1)) != 0) {
      long p = 4L * (dim - LANES);
      FloatVector mask = FloatVector.fromArray(S, TAIL_MASKS, dim & (LANES - 1));
      FloatVector v = fromMemorySegment(S, NativeMemory.ALL, q + p, LE).mul(mask);
      s0 = v.mul(fromMemorySegment(S, NativeMemory.ALL, r0 + p, LE)).add(s0);
      s1 = v.mul(fromMemorySegment(S, NativeMemory.ALL, r1 + p, LE)).add(s1);
      s2 = v.mul(fromMemorySegment(S, NativeMemory.ALL, r2 + p, LE)).add(s2);
      s3 = v.mul(fromMemorySegment(S, NativeMemory.ALL, r3 + p, LE)).add(s3);
    }
    s0.intoArray(lanes, 0);
    s1.intoArray(lanes, LANES);
    s2.intoArray(lanes, 2 * LANES);
    s3.intoArray(lanes, 3 * LANES);
  }

  /// Like [#dot4], for eight rows, starting at entry `pos`. Eight accumulators hide the latency of
  /// fused multiply-add when the rows are cached.
  private static void dot8(long q, RowMatrix rows, int @Nullable [] ids, int pos, float[] lanes) {
    int dim = rows.dim();
    long r0 = addressOf(rows, ids, pos);
    long r1 = addressOf(rows, ids, pos + 1);
    long r2 = addressOf(rows, ids, pos + 2);
    long r3 = addressOf(rows, ids, pos + 3);
    long r4 = addressOf(rows, ids, pos + 4);
    long r5 = addressOf(rows, ids, pos + 5);
    long r6 = addressOf(rows, ids, pos + 6);
    long r7 = addressOf(rows, ids, pos + 7);
    FloatVector s0 = FloatVector.zero(S);
    FloatVector s1 = s0;
    FloatVector s2 = s0;
    FloatVector s3 = s0;
    FloatVector s4 = s0;
    FloatVector s5 = s0;
    FloatVector s6 = s0;
    FloatVector s7 = s0;
    for (int i = 0; i < (dim & -LANES); i += LANES) {
      MemorySegment memory = NativeMemory.forVectorLoad();
      long p = 4L * i;
      FloatVector v = fromMemorySegment(S, memory, q + p, LE);
      FloatVector x0 = fromMemorySegment(S, memory, r0 + p, LE);
      s0 = HAS_FMA ? v.fma(x0, s0) : v.mul(x0).add(s0);
      FloatVector x1 = fromMemorySegment(S, memory, r1 + p, LE);
      s1 = HAS_FMA ? v.fma(x1, s1) : v.mul(x1).add(s1);
      FloatVector x2 = fromMemorySegment(S, memory, r2 + p, LE);
      s2 = HAS_FMA ? v.fma(x2, s2) : v.mul(x2).add(s2);
      FloatVector x3 = fromMemorySegment(S, memory, r3 + p, LE);
      s3 = HAS_FMA ? v.fma(x3, s3) : v.mul(x3).add(s3);
      FloatVector x4 = fromMemorySegment(S, memory, r4 + p, LE);
      s4 = HAS_FMA ? v.fma(x4, s4) : v.mul(x4).add(s4);
      FloatVector x5 = fromMemorySegment(S, memory, r5 + p, LE);
      s5 = HAS_FMA ? v.fma(x5, s5) : v.mul(x5).add(s5);
      FloatVector x6 = fromMemorySegment(S, memory, r6 + p, LE);
      s6 = HAS_FMA ? v.fma(x6, s6) : v.mul(x6).add(s6);
      FloatVector x7 = fromMemorySegment(S, memory, r7 + p, LE);
      s7 = HAS_FMA ? v.fma(x7, s7) : v.mul(x7).add(s7);
    }
    if ((dim & (LANES - 1)) != 0) {
      long p = 4L * (dim - LANES);
      FloatVector mask = FloatVector.fromArray(S, TAIL_MASKS, dim & (LANES - 1));
      FloatVector v = fromMemorySegment(S, NativeMemory.ALL, q + p, LE).mul(mask);
      s0 = v.mul(fromMemorySegment(S, NativeMemory.ALL, r0 + p, LE)).add(s0);
      s1 = v.mul(fromMemorySegment(S, NativeMemory.ALL, r1 + p, LE)).add(s1);
      s2 = v.mul(fromMemorySegment(S, NativeMemory.ALL, r2 + p, LE)).add(s2);
      s3 = v.mul(fromMemorySegment(S, NativeMemory.ALL, r3 + p, LE)).add(s3);
      s4 = v.mul(fromMemorySegment(S, NativeMemory.ALL, r4 + p, LE)).add(s4);
      s5 = v.mul(fromMemorySegment(S, NativeMemory.ALL, r5 + p, LE)).add(s5);
      s6 = v.mul(fromMemorySegment(S, NativeMemory.ALL, r6 + p, LE)).add(s6);
      s7 = v.mul(fromMemorySegment(S, NativeMemory.ALL, r7 + p, LE)).add(s7);
    }
    s0.intoArray(lanes, 0);
    s1.intoArray(lanes, LANES);
    s2.intoArray(lanes, 2 * LANES);
    s3.intoArray(lanes, 3 * LANES);
    s4.intoArray(lanes, 4 * LANES);
    s5.intoArray(lanes, 5 * LANES);
    s6.intoArray(lanes, 6 * LANES);
    s7.intoArray(lanes, 7 * LANES);
  }

  /// Like [#dot4], for squared Euclidean distances.
  private static void squaredL2x4(
      long q, long r0, long r1, long r2, long r3, int dim, float[] lanes) {
    FloatVector s0 = FloatVector.zero(S);
    FloatVector s1 = s0;
    FloatVector s2 = s0;
    FloatVector s3 = s0;
    for (int i = 0; i < (dim & -LANES); i += LANES) {
      MemorySegment memory = NativeMemory.forVectorLoad();
      long p = 4L * i;
      FloatVector v = fromMemorySegment(S, memory, q + p, LE);
      FloatVector d0 = v.sub(fromMemorySegment(S, memory, r0 + p, LE));
      s0 = HAS_FMA ? d0.fma(d0, s0) : d0.mul(d0).add(s0);
      FloatVector d1 = v.sub(fromMemorySegment(S, memory, r1 + p, LE));
      s1 = HAS_FMA ? d1.fma(d1, s1) : d1.mul(d1).add(s1);
      FloatVector d2 = v.sub(fromMemorySegment(S, memory, r2 + p, LE));
      s2 = HAS_FMA ? d2.fma(d2, s2) : d2.mul(d2).add(s2);
      FloatVector d3 = v.sub(fromMemorySegment(S, memory, r3 + p, LE));
      s3 = HAS_FMA ? d3.fma(d3, s3) : d3.mul(d3).add(s3);
    }
    if ((dim & (LANES - 1)) != 0) {
      long p = 4L * (dim - LANES);
      FloatVector mask = FloatVector.fromArray(S, TAIL_MASKS, dim & (LANES - 1));
      FloatVector v = fromMemorySegment(S, NativeMemory.ALL, q + p, LE).mul(mask);
      FloatVector d0 = v.sub(fromMemorySegment(S, NativeMemory.ALL, r0 + p, LE).mul(mask));
      s0 = d0.mul(d0).add(s0);
      FloatVector d1 = v.sub(fromMemorySegment(S, NativeMemory.ALL, r1 + p, LE).mul(mask));
      s1 = d1.mul(d1).add(s1);
      FloatVector d2 = v.sub(fromMemorySegment(S, NativeMemory.ALL, r2 + p, LE).mul(mask));
      s2 = d2.mul(d2).add(s2);
      FloatVector d3 = v.sub(fromMemorySegment(S, NativeMemory.ALL, r3 + p, LE).mul(mask));
      s3 = d3.mul(d3).add(s3);
    }
    s0.intoArray(lanes, 0);
    s1.intoArray(lanes, LANES);
    s2.intoArray(lanes, 2 * LANES);
    s3.intoArray(lanes, 3 * LANES);
  }
}
