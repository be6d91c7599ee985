package io.elanus.engine.index.vector.kernel;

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

  private static ByteVector load(long address) {
    return ByteVector.fromMemorySegment(BYTES, NativeMemory.forVectorLoad(), address, LE);
  }

  /// Looks up the low nibble of each byte in the table of `subspace`.
  private static ByteVector low(ByteVector codes, byte[] table, int subspace) {
    return codes.and((byte) 15).selectFrom(ByteVector.fromArray(BYTES, table, 16 * subspace));
  }

  /// Looks up the high nibble of each byte in the table of `subspace`.
  private static ByteVector high(ByteVector codes, byte[] table, int subspace) {
    ByteVector shifted =
        codes.reinterpretAsShorts().lanewise(VectorOperators.LSHR, 4).reinterpretAsBytes();
    return low(shifted, table, subspace);
  }

  @Override
  public int scoreGroup(Group group, byte[] table, int floor, short[] out, int pos) {
    NativeMemory.check(group.codes(), 8L * group.subspaces());
    long codes = group.codes();
    int subspaces = group.subspaces();
    ShortVector all = ShortVector.zero(SHORTS);
    ShortVector odd = all;
    for (int s = 0; s < subspaces; s += 4) {
      // Each 16-byte row holds two subspaces of all 16 vectors, one per nibble.
      ByteVector a = load(codes + 8L * s);
      ByteVector b = load(codes + 8L * s + 16);
      ByteVector sum =
          low(a, table, s)
              .add(high(a, table, s + 1))
              .add(low(b, table, s + 2).add(high(b, table, s + 3)));
      ShortVector pairs = sum.reinterpretAsShorts();
      // `all` accumulates even + 256 × odd; the odd part is subtracted after the loop.
      all = all.add(pairs);
      odd = odd.add(pairs.lanewise(VectorOperators.LSHR, 8));
    }
    ShortVector even = all.sub(odd.lanewise(VectorOperators.LSHL, 8));
    // Even bytes hold the vectors 0 to 7, and odd bytes the vectors 8 to 15.
    even.intoArray(out, pos);
    odd.intoArray(out, pos + 8);
    long lower = even.compare(VectorOperators.GT, (short) floor).toLong();
    long upper = odd.compare(VectorOperators.GT, (short) floor).toLong();
    return (int) (lower | upper << 8);
  }
}
