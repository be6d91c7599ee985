package io.elanus.engine.index.vector.kernel;

import java.lang.foreign.MemorySegment;
import java.nio.ByteOrder;
import jdk.incubator.vector.ByteVector;
import jdk.incubator.vector.ShortVector;
import jdk.incubator.vector.VectorOperators;
import jdk.incubator.vector.VectorSpecies;

/// Implements [FastScanKernels] with the Vector API. One byte shuffle looks up 16 codes. Four
/// lookups are added as bytes; even and odd bytes are then accumulated separately in 16-bit lanes.
public final class SimdFastScanKernels implements FastScanKernels {
  private static final VectorSpecies<Byte> BYTES = ByteVector.SPECIES_128;
  private static final VectorSpecies<Short> SHORTS = ShortVector.SPECIES_128;
  private static final ByteOrder LE = ByteOrder.LITTLE_ENDIAN;

  @Override
  public int scoreGroup(Group group, byte[] table, int floor, short[] out, int pos) {
    NativeMemory.check(group.codes(), 8L * group.subspaces());
    long codes = group.codes();
    int subspaces = group.subspaces();
    ShortVector all = ShortVector.zero(SHORTS);
    ShortVector odd = all;
    for (int s = 0; s < subspaces; s += 4) {
      // Each 16-byte row holds two subspaces of all 16 vectors, one per nibble.
      MemorySegment memory = NativeMemory.forVectorLoad();
      ByteVector a = ByteVector.fromMemorySegment(BYTES, memory, codes + 8L * s, LE);
      ByteVector b = ByteVector.fromMemorySegment(BYTES, memory, codes + 8L * s + 16, LE);
      ByteVector highA =
          a.reinterpretAsShorts().lanewise(VectorOperators.LSHR, 4).reinterpretAsBytes();
      ByteVector highB =
          b.reinterpretAsShorts().lanewise(VectorOperators.LSHR, 4).reinterpretAsBytes();
      // selectFrom wraps its indexes, which discards the high nibble.
      ShortVector pairs =
          a.selectFrom(ByteVector.fromArray(BYTES, table, 16 * s))
              .add(highA.selectFrom(ByteVector.fromArray(BYTES, table, 16 * s + 16)))
              .add(b.selectFrom(ByteVector.fromArray(BYTES, table, 16 * s + 32)))
              .add(highB.selectFrom(ByteVector.fromArray(BYTES, table, 16 * s + 48)))
              .reinterpretAsShorts();
      // `all` accumulates even + 256 × odd; the odd part is subtracted after the loop.
      all = all.add(pairs);
      odd = odd.add(pairs.lanewise(VectorOperators.LSHR, 8));
    }
    ShortVector even = all.sub(odd.lanewise(VectorOperators.LSHL, 8));
    // Even bytes hold the vectors 0 to 7, and odd bytes the vectors 8 to 15.
    even.intoArray(out, pos);
    odd.intoArray(out, pos + 8);
    if (!SimdSupport.HAS_CONVERSIONS) {
      int mask = 0;
      for (int v = 0; v < 16; v++) {
        mask |= out[pos + v] > floor ? 1 << v : 0;
      }
      return mask;
    }
    long lower = even.compare(VectorOperators.GT, (short) floor).toLong();
    long upper = odd.compare(VectorOperators.GT, (short) floor).toLong();
    return (int) (lower | upper << 8);
  }
}
