package io.elanus.engine.index.vector.kernel;

import java.lang.foreign.MemorySegment;
import java.nio.ByteOrder;
import jdk.incubator.vector.ByteVector;
import jdk.incubator.vector.FloatVector;
import jdk.incubator.vector.IntVector;
import jdk.incubator.vector.ShortVector;
import jdk.incubator.vector.VectorOperators;
import jdk.incubator.vector.VectorSpecies;

/// Implements [RaBitQKernels] with 128-bit lookups. AVX2 uses them too, because the Vector API
/// emulates a 256-bit byte shuffle with five instructions, but converts the sums eight at a time.
final class Simd128RaBitQKernels implements RaBitQKernels {
  private static final VectorSpecies<Byte> BYTES = ByteVector.SPECIES_128;
  private static final VectorSpecies<Integer> INTS =
      SimdKernels.lanes() >= 8 ? IntVector.SPECIES_256 : IntVector.SPECIES_128;
  private static final VectorSpecies<Short> SHORTS = INTS.withLanes(short.class);
  private static final ByteOrder LE = ByteOrder.LITTLE_ENDIAN;

  @Override
  public int estimate(long group, SignTable table, float base, float floor, float[] out, int pos) {
    NativeMemory.check(group, RaBitQKernels.groupBytes(table.dim));
    sumEntries(group + FACTOR_BYTES, table, /* to= */ 0);
    sumEntries(group + FACTOR_BYTES + 16, table, /* to= */ 8);
    return SimdSupport.HAS_CONVERSIONS
        ? applyFactors(group, table, base, floor, out, pos)
        : ScalarRaBitQKernels.applyFactors(group, table, base, floor, out, pos);
  }

  /// Stores the sums of the even bytes in one half of the rows at `to` in [SignTable#sums], and
  /// those of the odd bytes 16 further on.
  private static void sumEntries(long codes, SignTable table, int to) {
    byte[] entries = table.entries;
    ShortVector all = ShortVector.zero(ShortVector.SPECIES_128);
    ShortVector odd = all;
    int end = 4 * table.dim;
    for (int i = 0; i < end; i += 2 * GROUP) {
      MemorySegment memory = NativeMemory.forVectorLoad();
      ByteVector a = ByteVector.fromMemorySegment(BYTES, memory, codes + i, LE);
      ByteVector b = ByteVector.fromMemorySegment(BYTES, memory, codes + i + GROUP, LE);
      ByteVector highA =
          a.reinterpretAsShorts().lanewise(VectorOperators.LSHR, 4).reinterpretAsBytes();
      ByteVector highB =
          b.reinterpretAsShorts().lanewise(VectorOperators.LSHR, 4).reinterpretAsBytes();
      // selectFrom wraps its indexes, which discards the high nibble.
      ShortVector pairs =
          a.selectFrom(ByteVector.fromArray(BYTES, entries, i))
              .add(highA.selectFrom(ByteVector.fromArray(BYTES, entries, i + 16)))
              .add(b.selectFrom(ByteVector.fromArray(BYTES, entries, i + GROUP)))
              .add(highB.selectFrom(ByteVector.fromArray(BYTES, entries, i + GROUP + 16)))
              .reinterpretAsShorts();
      // `all` accumulates even + 256 × odd; the odd part is subtracted after the loop.
      all = all.add(pairs);
      odd = odd.add(pairs.lanewise(VectorOperators.LSHR, 8));
    }
    all.sub(odd.lanewise(VectorOperators.LSHL, 8)).intoArray(table.sums, to);
    odd.intoArray(table.sums, to + 16);
  }

  private static int applyFactors(
      long group, SignTable table, float base, float floor, float[] out, int pos) {
    int mask = 0;
    for (int v = 0; v < GROUP; v += INTS.length()) {
      // Inverts byteOf: the sums of the vectors v and v + 8 are the two halves of an int.
      IntVector sums =
          ShortVector.fromArray(SHORTS, table.sums, (v & 16) + 2 * (v & 7))
              .reinterpretAsInts()
              .lanewise(VectorOperators.LSHR, 2 * (v & 8))
              .and(0xFFFF);
      IntVector factors =
          IntVector.fromMemorySegment(INTS, NativeMemory.forVectorLoad(), group + 4L * v, LE);
      FloatVector estimates =
          ((FloatVector) sums.convert(VectorOperators.I2F, 0))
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
