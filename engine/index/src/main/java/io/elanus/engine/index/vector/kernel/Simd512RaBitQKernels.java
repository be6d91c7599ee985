package io.elanus.engine.index.vector.kernel;

import java.lang.foreign.MemorySegment;
import java.nio.ByteOrder;
import jdk.incubator.vector.ByteVector;
import jdk.incubator.vector.FloatVector;
import jdk.incubator.vector.IntVector;
import jdk.incubator.vector.ShortVector;
import jdk.incubator.vector.VectorOperators;
import jdk.incubator.vector.VectorShuffle;
import jdk.incubator.vector.VectorSpecies;

/// Implements [RaBitQKernels] with 512-bit vectors. One shuffle performs 64 lookups in the tables
/// of two rows, which is a single instruction only with AVX-512 VBMI.
final class Simd512RaBitQKernels implements RaBitQKernels {
  private static final VectorSpecies<Byte> BYTES = ByteVector.SPECIES_512;
  private static final ByteOrder LE = ByteOrder.LITTLE_ENDIAN;

  /// The start of the low nibble's table for each byte: the second row's tables follow the first's.
  private static final ByteVector LOW_TABLES = ByteVector.zero(BYTES).addIndex(1).and((byte) GROUP);

  private static final ByteVector HIGH_TABLES = LOW_TABLES.add((byte) 16);

  private static final VectorShuffle<Integer> SWAP_HALVES =
      VectorShuffle.fromOp(IntVector.SPECIES_512, i -> i ^ 8);

  /// Selects the low 16 bits in the first eight lanes and the high 16 bits in the others.
  private static final IntVector HALF_SHIFTS =
      IntVector.zero(IntVector.SPECIES_512).addIndex(2).and(16);

  @Override
  public int estimate(long group, SignTable table, float base, float floor, float[] out, int pos) {
    NativeMemory.check(group, RaBitQKernels.groupBytes(table.dim));
    sumEntries(group + FACTOR_BYTES, table.entries, 4 * table.dim, out, pos);
    return applyFactors(group, table, base, floor, out, pos)
        | applyFactors(group + FACTOR_BYTES / 2, table, base, floor, out, pos + 16) << 16;
  }

  private static void sumEntries(long codes, byte[] entries, int end, float[] out, int pos) {
    ShortVector all = ShortVector.zero(ShortVector.SPECIES_512);
    ShortVector odd = all;
    for (int i = 0; i < end; i += 4 * GROUP) {
      MemorySegment memory = NativeMemory.forVectorLoad();
      ByteVector a = ByteVector.fromMemorySegment(BYTES, memory, codes + i, LE);
      ByteVector b = ByteVector.fromMemorySegment(BYTES, memory, codes + i + 2 * GROUP, LE);
      ByteVector highA =
          a.reinterpretAsShorts().lanewise(VectorOperators.LSHR, 4).reinterpretAsBytes();
      ByteVector highB =
          b.reinterpretAsShorts().lanewise(VectorOperators.LSHR, 4).reinterpretAsBytes();
      ByteVector tablesA = ByteVector.fromArray(BYTES, entries, i);
      ByteVector tablesB = ByteVector.fromArray(BYTES, entries, i + 2 * GROUP);
      ShortVector pairs =
          a.and((byte) 15)
              .or(LOW_TABLES)
              .selectFrom(tablesA)
              .add(highA.and((byte) 15).or(HIGH_TABLES).selectFrom(tablesA))
              .add(b.and((byte) 15).or(LOW_TABLES).selectFrom(tablesB))
              .add(highB.and((byte) 15).or(HIGH_TABLES).selectFrom(tablesB))
              .reinterpretAsShorts();
      // `all` accumulates even + 256 × odd; the odd part is subtracted after the loop.
      all = all.add(pairs);
      odd = odd.add(pairs.lanewise(VectorOperators.LSHR, 8));
    }
    IntVector lower = all.sub(odd.lanewise(VectorOperators.LSHL, 8)).reinterpretAsInts();
    IntVector upper = odd.reinterpretAsInts();
    // Adds the sums of the even and the odd rows, which are in the two halves.
    lower = lower.add(lower.rearrange(SWAP_HALVES)).lanewise(VectorOperators.LSHR, HALF_SHIFTS);
    upper = upper.add(upper.rearrange(SWAP_HALVES)).lanewise(VectorOperators.LSHR, HALF_SHIFTS);
    ((FloatVector) lower.and(0xFFFF).convert(VectorOperators.I2F, 0)).intoArray(out, pos);
    ((FloatVector) upper.and(0xFFFF).convert(VectorOperators.I2F, 0)).intoArray(out, pos + 16);
  }

  /// Replaces 16 sums in `out` with their estimates.
  private static int applyFactors(
      long address, SignTable table, float base, float floor, float[] out, int pos) {
    IntVector factors =
        IntVector.fromMemorySegment(
            IntVector.SPECIES_512, NativeMemory.forVectorLoad(), address, LE);
    FloatVector estimates =
        FloatVector.fromArray(FloatVector.SPECIES_512, out, pos)
            .mul(table.step)
            .add(table.offset)
            .mul(factors.lanewise(VectorOperators.LSHL, 16).reinterpretAsFloats())
            .add(factors.and(0xFFFF0000).reinterpretAsFloats().add(base));
    estimates.intoArray(out, pos);
    return (int) estimates.compare(VectorOperators.GT, floor).toLong();
  }
}
