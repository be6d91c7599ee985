package io.elanus.engine.index.vector.kernel;

import io.elanus.base.schema.DataType;
import java.nio.ByteOrder;
import jdk.incubator.vector.ByteVector;
import jdk.incubator.vector.FloatVector;
import jdk.incubator.vector.IntVector;
import jdk.incubator.vector.VectorOperators;
import jdk.incubator.vector.VectorShape;
import jdk.incubator.vector.VectorSpecies;

/// SIMD kernels for int8 rows. Sums are accumulated in float32 and are exact up to 2²⁴. The tail of
/// a row is handled as in [SimdKernels].
///
/// The kernels score four rows at once: `r0` to `r3` are the row addresses and `s0` to `s3` their
/// running sums. The loops are duplicated per element type so that the JIT compiler specializes
/// them.
final class SimdInt8Kernels extends NarrowKernels {
  private static final VectorSpecies<Float> S = FloatVector.SPECIES_PREFERRED;
  private static final VectorSpecies<Byte> QUARTER =
      VectorSpecies.of(byte.class, VectorShape.forBitSize(Math.max(64, S.vectorBitSize() / 4)));
  private static final int LANES = S.length();

  private final ScalarNarrowKernels scalarFallback = new ScalarNarrowKernels(DataType.INT8_VECTOR);

  /// Moves byte `i` of an int to the top of lane `i`.
  private static final IntVector BYTE_SHIFTS =
      IntVector.fromArray(IntVector.SPECIES_128, new int[] {24, 16, 8, 0}, 0);

  SimdInt8Kernels() {
    super(Byte.BYTES);
  }

  private static FloatVector load(long address) {
    if (LANES == 4) {
      // The smallest vector shape has 8 bytes, which would read past the end of the last row.
      return (FloatVector)
          IntVector.broadcast(IntVector.SPECIES_128, NativeMemory.intAt(address))
              .lanewise(VectorOperators.LSHL, BYTE_SHIFTS)
              .lanewise(VectorOperators.ASHR, 24)
              .convert(VectorOperators.I2F, 0);
    }
    return (FloatVector)
        ByteVector.fromMemorySegment(
                QUARTER, NativeMemory.forVectorLoad(), address, ByteOrder.LITTLE_ENDIAN)
            .convertShape(VectorOperators.B2F, S, 0);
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
      s0 = v.fma(load(r0 + i), s0);
      s1 = v.fma(load(r1 + i), s1);
      s2 = v.fma(load(r2 + i), s2);
      s3 = v.fma(load(r3 + i), s3);
    }
    if (loopBound < dim) {
      int i = dim - LANES;
      FloatVector v = SimdKernels.keepLast(loadQuery(query + 4L * i), dim - loopBound);
      s0 = v.fma(load(r0 + i), s0);
      s1 = v.fma(load(r1 + i), s1);
      s2 = v.fma(load(r2 + i), s2);
      s3 = v.fma(load(r3 + i), s3);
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
      FloatVector d0 = v.sub(load(r0 + i));
      s0 = d0.fma(d0, s0);
      FloatVector d1 = v.sub(load(r1 + i));
      s1 = d1.fma(d1, s1);
      FloatVector d2 = v.sub(load(r2 + i));
      s2 = d2.fma(d2, s2);
      FloatVector d3 = v.sub(load(r3 + i));
      s3 = d3.fma(d3, s3);
    }
    if (loopBound < dim) {
      int i = dim - LANES;
      FloatVector v = loadQuery(query + 4L * i);
      FloatVector d0 = SimdKernels.keepLast(v.sub(load(r0 + i)), dim - loopBound);
      s0 = d0.fma(d0, s0);
      FloatVector d1 = SimdKernels.keepLast(v.sub(load(r1 + i)), dim - loopBound);
      s1 = d1.fma(d1, s1);
      FloatVector d2 = SimdKernels.keepLast(v.sub(load(r2 + i)), dim - loopBound);
      s2 = d2.fma(d2, s2);
      FloatVector d3 = SimdKernels.keepLast(v.sub(load(r3 + i)), dim - loopBound);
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
      load(from + pos).intoMemorySegment(NativeMemory.ALL, to + 4L * pos, ByteOrder.LITTLE_ENDIAN);
    }
  }
}
