package io.elanus.engine.index.vector.kernel;

import static io.elanus.engine.index.vector.kernel.NativeMemory.floatAt;

import java.nio.ByteOrder;
import jdk.incubator.vector.FloatVector;
import jdk.incubator.vector.IntVector;
import jdk.incubator.vector.VectorOperators;
import jdk.incubator.vector.VectorSpecies;

/// Implements [VectorKernels] with the Vector API. Four or eight rows share each load of the query,
/// which also keeps several cache misses in flight.
///
/// If the dimension is not a multiple of the lane count, the tail is one overlapping load of the
/// row's last lanes, with the lanes already counted masked out. Vectors shorter than one register
/// use a scalar loop. All methods add a row's terms in the same order, so equal rows get equal
/// scores regardless of their position in a batch.
public final class SimdKernels implements VectorKernels {
  private static final VectorSpecies<Float> S = FloatVector.SPECIES_PREFERRED;
  private static final VectorSpecies<Integer> SI = IntVector.SPECIES_PREFERRED;
  private static final int LANES = S.length();
  private static final ByteOrder LE = ByteOrder.LITTLE_ENDIAN;

  /// The mask at index `r × LANES` selects the last `r` lanes.
  private static final int[] TAIL_MASKS = tailMasks();

  private static int[] tailMasks() {
    int[] masks = new int[LANES * LANES];
    for (int r = 0; r < LANES; r++) {
      for (int lane = LANES - r; lane < LANES; lane++) {
        masks[r * LANES + lane] = -1;
      }
    }
    return masks;
  }

  static int lanes() {
    return LANES;
  }

  @Override
  public String name() {
    return "simd-" + LANES;
  }

  private static FloatVector load(long address) {
    return FloatVector.fromMemorySegment(S, NativeMemory.forVectorLoad(), address, LE);
  }

  /// Zeroes all lanes except the last `count`.
  static FloatVector keepLast(FloatVector vector, int count) {
    return masked(vector, tailMask(count));
  }

  private static IntVector tailMask(int count) {
    return IntVector.fromArray(SI, TAIL_MASKS, count * LANES);
  }

  private static FloatVector masked(FloatVector vector, IntVector mask) {
    return vector.reinterpretAsInts().and(mask).reinterpretAsFloats();
  }

  private static float sum(FloatVector vector) {
    return vector.reduceLanes(VectorOperators.ADD);
  }

  @Override
  public float dot(long a, long b, int dim) {
    if (dim < LANES) {
      return shortDot(a, b, dim);
    }
    FloatVector sum = FloatVector.zero(S);
    int loopBound = S.loopBound(dim);
    for (int i = 0; i < loopBound; i += LANES) {
      sum = load(a + 4L * i).fma(load(b + 4L * i), sum);
    }
    if (loopBound < dim) {
      long p = 4L * (dim - LANES);
      sum = keepLast(load(a + p), dim - loopBound).fma(load(b + p), sum);
    }
    return sum(sum);
  }

  @Override
  public float squaredL2(long a, long b, int dim) {
    if (dim < LANES) {
      return shortL2(a, b, dim);
    }
    FloatVector sum = FloatVector.zero(S);
    int loopBound = S.loopBound(dim);
    for (int i = 0; i < loopBound; i += LANES) {
      FloatVector d = load(a + 4L * i).sub(load(b + 4L * i));
      sum = d.fma(d, sum);
    }
    if (loopBound < dim) {
      long p = 4L * (dim - LANES);
      FloatVector d = keepLast(load(a + p).sub(load(b + p)), dim - loopBound);
      sum = d.fma(d, sum);
    }
    return sum(sum);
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

  /// Stores four dot products in `out`, starting at `pos`. The row addresses need not be distinct.
  private static void dot4(
      long q, long r0, long r1, long r2, long r3, int dim, float[] out, int pos) {
    FloatVector s0 = FloatVector.zero(S);
    FloatVector s1 = s0;
    FloatVector s2 = s0;
    FloatVector s3 = s0;
    int loopBound = S.loopBound(dim);
    for (int i = 0; i < loopBound; i += LANES) {
      long p = 4L * i;
      FloatVector v = load(q + p);
      s0 = v.fma(load(r0 + p), s0);
      s1 = v.fma(load(r1 + p), s1);
      s2 = v.fma(load(r2 + p), s2);
      s3 = v.fma(load(r3 + p), s3);
    }
    if (loopBound < dim) {
      long p = 4L * (dim - LANES);
      FloatVector v = keepLast(load(q + p), dim - loopBound);
      s0 = v.fma(load(r0 + p), s0);
      s1 = v.fma(load(r1 + p), s1);
      s2 = v.fma(load(r2 + p), s2);
      s3 = v.fma(load(r3 + p), s3);
    }
    out[pos] = sum(s0);
    out[pos + 1] = sum(s1);
    out[pos + 2] = sum(s2);
    out[pos + 3] = sum(s3);
  }

  /// Computes the dot products of eight rows, starting at `ids[pos]`. Eight accumulators hide the
  /// latency of fused multiply-add when the rows are cached.
  private static void dot8(
      long q, long base, long stride, int dim, int[] ids, float[] out, int pos) {
    long r0 = base + ids[pos] * stride;
    long r1 = base + ids[pos + 1] * stride;
    long r2 = base + ids[pos + 2] * stride;
    long r3 = base + ids[pos + 3] * stride;
    long r4 = base + ids[pos + 4] * stride;
    long r5 = base + ids[pos + 5] * stride;
    long r6 = base + ids[pos + 6] * stride;
    long r7 = base + ids[pos + 7] * stride;
    FloatVector s0 = FloatVector.zero(S);
    FloatVector s1 = s0;
    FloatVector s2 = s0;
    FloatVector s3 = s0;
    FloatVector s4 = s0;
    FloatVector s5 = s0;
    FloatVector s6 = s0;
    FloatVector s7 = s0;
    int loopBound = S.loopBound(dim);
    for (int i = 0; i < loopBound; i += LANES) {
      long p = 4L * i;
      FloatVector v = load(q + p);
      s0 = v.fma(load(r0 + p), s0);
      s1 = v.fma(load(r1 + p), s1);
      s2 = v.fma(load(r2 + p), s2);
      s3 = v.fma(load(r3 + p), s3);
      s4 = v.fma(load(r4 + p), s4);
      s5 = v.fma(load(r5 + p), s5);
      s6 = v.fma(load(r6 + p), s6);
      s7 = v.fma(load(r7 + p), s7);
    }
    if (loopBound < dim) {
      long p = 4L * (dim - LANES);
      FloatVector v = keepLast(load(q + p), dim - loopBound);
      s0 = v.fma(load(r0 + p), s0);
      s1 = v.fma(load(r1 + p), s1);
      s2 = v.fma(load(r2 + p), s2);
      s3 = v.fma(load(r3 + p), s3);
      s4 = v.fma(load(r4 + p), s4);
      s5 = v.fma(load(r5 + p), s5);
      s6 = v.fma(load(r6 + p), s6);
      s7 = v.fma(load(r7 + p), s7);
    }
    out[pos] = sum(s0);
    out[pos + 1] = sum(s1);
    out[pos + 2] = sum(s2);
    out[pos + 3] = sum(s3);
    out[pos + 4] = sum(s4);
    out[pos + 5] = sum(s5);
    out[pos + 6] = sum(s6);
    out[pos + 7] = sum(s7);
  }

  /// Like [#dot4], for squared Euclidean distances.
  private static void squaredL2x4(
      long q, long r0, long r1, long r2, long r3, int dim, float[] out, int pos) {
    FloatVector s0 = FloatVector.zero(S);
    FloatVector s1 = s0;
    FloatVector s2 = s0;
    FloatVector s3 = s0;
    int loopBound = S.loopBound(dim);
    for (int i = 0; i < loopBound; i += LANES) {
      long p = 4L * i;
      FloatVector v = load(q + p);
      FloatVector d0 = v.sub(load(r0 + p));
      s0 = d0.fma(d0, s0);
      FloatVector d1 = v.sub(load(r1 + p));
      s1 = d1.fma(d1, s1);
      FloatVector d2 = v.sub(load(r2 + p));
      s2 = d2.fma(d2, s2);
      FloatVector d3 = v.sub(load(r3 + p));
      s3 = d3.fma(d3, s3);
    }
    if (loopBound < dim) {
      long p = 4L * (dim - LANES);
      IntVector mask = tailMask(dim - loopBound);
      FloatVector v = load(q + p);
      FloatVector d0 = masked(v.sub(load(r0 + p)), mask);
      s0 = d0.fma(d0, s0);
      FloatVector d1 = masked(v.sub(load(r1 + p)), mask);
      s1 = d1.fma(d1, s1);
      FloatVector d2 = masked(v.sub(load(r2 + p)), mask);
      s2 = d2.fma(d2, s2);
      FloatVector d3 = masked(v.sub(load(r3 + p)), mask);
      s3 = d3.fma(d3, s3);
    }
    out[pos] = sum(s0);
    out[pos + 1] = sum(s1);
    out[pos + 2] = sum(s2);
    out[pos + 3] = sum(s3);
  }

  @Override
  public void dotGather(long query, RowMatrix rows, int[] ids, int count, float[] out) {
    long base = rows.address();
    long stride = rows.strideBytes();
    int dim = rows.dim();
    int i = 0;
    if (dim >= LANES) {
      for (; i + 8 <= count; i += 8) {
        dot8(query, base, stride, dim, ids, out, i);
      }
      if (i + 4 <= count) {
        long r0 = base + ids[i] * stride;
        long r1 = base + ids[i + 1] * stride;
        long r2 = base + ids[i + 2] * stride;
        long r3 = base + ids[i + 3] * stride;
        dot4(query, r0, r1, r2, r3, dim, out, i);
        i += 4;
      }
      if (i + 2 <= count && i + 4 <= out.length) {
        // Pad two or three rows to a batch of four by repeating the last one.
        long r0 = base + ids[i] * stride;
        long r1 = base + ids[i + 1] * stride;
        long r2 = base + ids[count - 1] * stride;
        dot4(query, r0, r1, r2, r2, dim, out, i);
        return;
      }
    }
    for (; i < count; i++) {
      out[i] = dot(query, base + ids[i] * stride, dim);
    }
  }

  @Override
  public void squaredL2Gather(long query, RowMatrix rows, int[] ids, int count, float[] out) {
    long base = rows.address();
    long stride = rows.strideBytes();
    int dim = rows.dim();
    int i = 0;
    if (dim >= LANES) {
      // Four rows rather than eight, because the differences would not fit in the registers.
      for (; i + 4 <= count; i += 4) {
        long r0 = base + ids[i] * stride;
        long r1 = base + ids[i + 1] * stride;
        long r2 = base + ids[i + 2] * stride;
        long r3 = base + ids[i + 3] * stride;
        squaredL2x4(query, r0, r1, r2, r3, dim, out, i);
      }
      if (i + 2 <= count && i + 4 <= out.length) {
        // Pad two or three rows to a batch of four by repeating the last one.
        long r0 = base + ids[i] * stride;
        long r1 = base + ids[i + 1] * stride;
        long r2 = base + ids[count - 1] * stride;
        squaredL2x4(query, r0, r1, r2, r2, dim, out, i);
        return;
      }
    }
    for (; i < count; i++) {
      out[i] = squaredL2(query, base + ids[i] * stride, dim);
    }
  }

  @Override
  public void dotBlock(long query, RowMatrix rows, int from, int count, float[] out) {
    long stride = rows.strideBytes();
    int dim = rows.dim();
    long row = rows.addressOf(from);
    int i = 0;
    if (dim >= LANES) {
      for (; i + 4 <= count; i += 4, row += 4 * stride) {
        dot4(query, row, row + stride, row + 2 * stride, row + 3 * stride, dim, out, i);
      }
    }
    for (; i < count; i++, row += stride) {
      out[i] = dot(query, row, dim);
    }
  }

  @Override
  public void squaredL2Block(long query, RowMatrix rows, int from, int count, float[] out) {
    long stride = rows.strideBytes();
    int dim = rows.dim();
    long row = rows.addressOf(from);
    int i = 0;
    if (dim >= LANES) {
      for (; i + 4 <= count; i += 4, row += 4 * stride) {
        squaredL2x4(query, row, row + stride, row + 2 * stride, row + 3 * stride, dim, out, i);
      }
    }
    for (; i < count; i++, row += stride) {
      out[i] = squaredL2(query, row, dim);
    }
  }
}
