package io.elanus.engine.index.vector.kernel;

import io.elanus.base.schema.DataType;
import java.nio.ByteOrder;
import jdk.incubator.vector.FloatVector;
import jdk.incubator.vector.IntVector;
import jdk.incubator.vector.ShortVector;
import jdk.incubator.vector.VectorOperators;
import jdk.incubator.vector.VectorShape;
import jdk.incubator.vector.VectorSpecies;

/// SIMD kernels for bfloat16 rows. A bfloat16 value is the upper half of a float32, so widening is
/// a shift. The tail of a row is handled as in [SimdKernels].
///
/// The kernels score four rows at once: `r0` to `r3` are the row addresses and `s0` to `s3` their
/// running sums. The loops are duplicated per element type so that the JIT compiler specializes
/// them.
final class SimdBFloat16Kernels extends NarrowKernels {
  private static final VectorSpecies<Float> S = FloatVector.SPECIES_PREFERRED;
  private static final VectorSpecies<Short> HALF =
      VectorSpecies.of(short.class, VectorShape.forBitSize(S.vectorBitSize() / 2));
  private static final int LANES = S.length();

  private final ScalarNarrowKernels scalarFallback =
      new ScalarNarrowKernels(DataType.BFLOAT16_VECTOR);

  SimdBFloat16Kernels() {
    super(Short.BYTES);
  }

  private static FloatVector load(long address) {
    IntVector bits =
        (IntVector)
            ShortVector.fromMemorySegment(
                    HALF, NativeMemory.forVectorLoad(), address, ByteOrder.LITTLE_ENDIAN)
                .convertShape(VectorOperators.S2I, IntVector.SPECIES_PREFERRED, 0);
    return bits.lanewise(VectorOperators.LSHL, 16).reinterpretAsFloats();
  }

  private static FloatVector loadQuery(long address) {
    return FloatVector.fromMemorySegment(
        S, NativeMemory.forVectorLoad(), address, ByteOrder.LITTLE_ENDIAN);
  }

  @Override
  void dot4(long query, Rows rows, int pos, float[] out) {
    int dim = rows.matrix().dim();
    if (dim < LANES) {
      scalarFallback.dot4(query, rows, pos, out);
      return;
    }
    long r0 = rows.addressOf(pos);
    long r1 = rows.addressOf(pos + 1);
    long r2 = rows.addressOf(pos + 2);
    long r3 = rows.addressOf(pos + 3);
    FloatVector s0 = FloatVector.zero(S);
    FloatVector s1 = s0;
    FloatVector s2 = s0;
    FloatVector s3 = s0;
    int loopBound = S.loopBound(dim);
    for (int i = 0; i < loopBound; i += LANES) {
      FloatVector v = loadQuery(query + 4L * i);
      s0 = v.fma(load(r0 + 2L * i), s0);
      s1 = v.fma(load(r1 + 2L * i), s1);
      s2 = v.fma(load(r2 + 2L * i), s2);
      s3 = v.fma(load(r3 + 2L * i), s3);
    }
    if (loopBound < dim) {
      int i = dim - LANES;
      FloatVector v = SimdKernels.keepLast(loadQuery(query + 4L * i), dim - loopBound);
      s0 = v.fma(load(r0 + 2L * i), s0);
      s1 = v.fma(load(r1 + 2L * i), s1);
      s2 = v.fma(load(r2 + 2L * i), s2);
      s3 = v.fma(load(r3 + 2L * i), s3);
    }
    out[pos] = s0.reduceLanes(VectorOperators.ADD);
    out[pos + 1] = s1.reduceLanes(VectorOperators.ADD);
    out[pos + 2] = s2.reduceLanes(VectorOperators.ADD);
    out[pos + 3] = s3.reduceLanes(VectorOperators.ADD);
  }

  @Override
  void squaredL2x4(long query, Rows rows, int pos, float[] out) {
    int dim = rows.matrix().dim();
    if (dim < LANES) {
      scalarFallback.squaredL2x4(query, rows, pos, out);
      return;
    }
    long r0 = rows.addressOf(pos);
    long r1 = rows.addressOf(pos + 1);
    long r2 = rows.addressOf(pos + 2);
    long r3 = rows.addressOf(pos + 3);
    FloatVector s0 = FloatVector.zero(S);
    FloatVector s1 = s0;
    FloatVector s2 = s0;
    FloatVector s3 = s0;
    int loopBound = S.loopBound(dim);
    for (int i = 0; i < loopBound; i += LANES) {
      FloatVector v = loadQuery(query + 4L * i);
      FloatVector d0 = v.sub(load(r0 + 2L * i));
      s0 = d0.fma(d0, s0);
      FloatVector d1 = v.sub(load(r1 + 2L * i));
      s1 = d1.fma(d1, s1);
      FloatVector d2 = v.sub(load(r2 + 2L * i));
      s2 = d2.fma(d2, s2);
      FloatVector d3 = v.sub(load(r3 + 2L * i));
      s3 = d3.fma(d3, s3);
    }
    if (loopBound < dim) {
      int i = dim - LANES;
      FloatVector v = loadQuery(query + 4L * i);
      FloatVector d0 = SimdKernels.keepLast(v.sub(load(r0 + 2L * i)), dim - loopBound);
      s0 = d0.fma(d0, s0);
      FloatVector d1 = SimdKernels.keepLast(v.sub(load(r1 + 2L * i)), dim - loopBound);
      s1 = d1.fma(d1, s1);
      FloatVector d2 = SimdKernels.keepLast(v.sub(load(r2 + 2L * i)), dim - loopBound);
      s2 = d2.fma(d2, s2);
      FloatVector d3 = SimdKernels.keepLast(v.sub(load(r3 + 2L * i)), dim - loopBound);
      s3 = d3.fma(d3, s3);
    }
    out[pos] = s0.reduceLanes(VectorOperators.ADD);
    out[pos + 1] = s1.reduceLanes(VectorOperators.ADD);
    out[pos + 2] = s2.reduceLanes(VectorOperators.ADD);
    out[pos + 3] = s3.reduceLanes(VectorOperators.ADD);
  }

  @Override
  void widenUnchecked(long from, int dim, long to) {
    if (dim < LANES) {
      scalarFallback.widen(from, dim, to);
      return;
    }
    for (int i = 0; i < dim; i += LANES) {
      int pos = Math.min(i, dim - LANES);
      load(from + 2L * pos)
          .intoMemorySegment(NativeMemory.ALL, to + 4L * pos, ByteOrder.LITTLE_ENDIAN);
    }
  }
}
