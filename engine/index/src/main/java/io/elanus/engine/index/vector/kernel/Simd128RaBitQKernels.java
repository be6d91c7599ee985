package io.elanus.engine.index.vector.kernel;

import java.nio.ByteOrder;
import jdk.incubator.vector.ByteVector;
import jdk.incubator.vector.FloatVector;
import jdk.incubator.vector.IntVector;
import jdk.incubator.vector.ShortVector;
import jdk.incubator.vector.VectorOperators;
import jdk.incubator.vector.VectorSpecies;

/// Implements [RaBitQKernels] with 128-bit vectors. AVX2 uses it too, because its byte shuffle
/// cannot cross 128-bit lanes.
final class Simd128RaBitQKernels implements RaBitQKernels {
  private static final VectorSpecies<Byte> BYTES = ByteVector.SPECIES_128;
  private static final ByteOrder LE = ByteOrder.LITTLE_ENDIAN;

  @Override
  public int estimate(long group, SignTable table, float base, float floor, float[] out, int pos) {
    NativeMemory.check(group, RaBitQKernels.groupBytes(table.dim));
    return estimateHalf(group, 0, table, base, floor, out, pos)
        | estimateHalf(group, 4, table, base, floor, out, pos);
  }

  /// Scores the 16 vectors in one half of the rows: `first` to `first + 3`, and those 8, 16 and 24
  /// further on.
  private static int estimateHalf(
      long group, int first, SignTable table, float base, float floor, float[] out, int pos) {
    long codes = group + FACTOR_BYTES + 4L * first;
    byte[] entries = table.entries;
    ShortVector all = ShortVector.zero(ShortVector.SPECIES_128);
    ShortVector odd = all;
    int end = 4 * table.dim;
    for (int i = 0; i < end; i += 2 * GROUP) {
      ShortVector pairs =
          lookUp(codes + i, entries, i)
              .add(lookUp(codes + i + GROUP, entries, i + GROUP))
              .reinterpretAsShorts();
      // `all` accumulates even + 256 × odd; the odd part is subtracted after the loop.
      all = all.add(pairs);
      odd = odd.add(pairs.lanewise(VectorOperators.LSHR, 8));
    }
    IntVector evenSums = all.sub(odd.lanewise(VectorOperators.LSHL, 8)).reinterpretAsInts();
    IntVector oddSums = odd.reinterpretAsInts();
    // Staged in `out`, because the JIT compiler boxes vectors that it passes to a large method.
    toFloats(evenSums.and(0xFFFF)).intoArray(out, pos + first);
    toFloats(evenSums.lanewise(VectorOperators.LSHR, 16)).intoArray(out, pos + first + 8);
    toFloats(oddSums.and(0xFFFF)).intoArray(out, pos + first + 16);
    toFloats(oddSums.lanewise(VectorOperators.LSHR, 16)).intoArray(out, pos + first + 24);
    return applyFactors(group, first, table, base, floor, out, pos);
  }

  private static FloatVector toFloats(IntVector sums) {
    return (FloatVector) sums.convert(VectorOperators.I2F, 0);
  }

  /// Returns the sums of the entries for both nibbles of 16 bytes.
  private static ByteVector lookUp(long address, byte[] entries, int from) {
    ByteVector signs =
        ByteVector.fromMemorySegment(BYTES, NativeMemory.forVectorLoad(), address, LE);
    ByteVector shifted =
        signs.reinterpretAsShorts().lanewise(VectorOperators.LSHR, 4).reinterpretAsBytes();
    // selectFrom wraps its indexes, which discards the high nibble.
    return signs
        .selectFrom(ByteVector.fromArray(BYTES, entries, from))
        .add(shifted.selectFrom(ByteVector.fromArray(BYTES, entries, from + 16)));
  }

  private static int applyFactors(
      long group, int first, SignTable table, float base, float floor, float[] out, int pos) {
    int mask = 0;
    for (int v = first; v < GROUP; v += 8) {
      IntVector factors =
          IntVector.fromMemorySegment(
              IntVector.SPECIES_128, NativeMemory.forVectorLoad(), group + 4L * v, LE);
      FloatVector estimates =
          FloatVector.fromArray(FloatVector.SPECIES_128, out, pos + v)
              .mul(table.step)
              .add(table.offset)
              .mul(factors.lanewise(VectorOperators.LSHL, 16).reinterpretAsFloats())
              .add(factors.and(0xFFFF0000).reinterpretAsFloats().add(base));
      estimates.intoArray(out, pos + v);
      mask |= (int) estimates.compare(VectorOperators.GT, floor).toLong() << v;
    }
    return mask;
  }
}
