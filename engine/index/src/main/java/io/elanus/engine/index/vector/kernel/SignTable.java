package io.elanus.engine.index.vector.kernel;

import io.elanus.base.work.WorkScope;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/// A query's lookup table for [RaBitQKernels]: for every four dimensions, its dot products with the
/// 16 possible sign patterns, rounded to small integers.
///
/// The dot product with a vector of signs is `offset + step × (the sum of its entries)`.
///
/// Not thread-safe. Instances are reusable.
public final class SignTable {
  /// The kernels add four entries in a byte, and all entries in 16 bits.
  private static final int MAX_ENTRY = 63;

  private static final int MAX_SUM = 0xFFFF;

  /// Entries are computed in four 16-bit lanes of a `long`, with 8 fractional bits.
  private static final int ONE = 256;

  private static final long ALL_LANES = 0x0001_0001_0001_0001L;
  private static final long ODD_LANES = 0x0001_0000_0001_0000L;
  private static final long UPPER_LANES = 0x0001_0001_0000_0000L;
  private static final long HIGH_BYTES = 0xFF00_FF00_FF00_FF00L;

  private static final VarHandle LONGS =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

  /// A kernel's buffer for the sums of a group: those of the even bytes of its rows, followed by
  /// those of the odd bytes.
  final short[] sums = new short[RaBitQKernels.GROUP];

  /// The scalar kernel's copy of the rows of a group, which [#byteEntries()] sizes.
  int[] codes = new int[0];

  byte[] entries = new byte[0];
  int dim;
  float step;
  float offset;
  private float smallestDot;
  private byte[][] byteEntries = new byte[0][];
  private boolean hasByteEntries;

  /// Fills the table from the first `newDim` values of `query`, which must be finite.
  ///
  /// @param newDim a multiple of 32
  public void fill(float[] query, int newDim) {
    dim = newDim;
    hasByteEntries = false;
    if (entries.length < 4 * dim) {
      entries = new byte[4 * dim];
    }
    float widest = 0;
    float total = 0;
    for (int i = 0; i < dim; i += 4) {
      float range =
          (Math.abs(query[i]) + Math.abs(query[i + 1]))
              + (Math.abs(query[i + 2]) + Math.abs(query[i + 3]));
      total += range;
      if (range > widest) {
        widest = range;
      }
    }
    float unit = widest / Math.min(MAX_ENTRY, MAX_SUM / (dim / 4));
    step = 2 * unit;
    smallestDot = -total;
    offset = smallestDot;
    float scale = ONE / unit < Float.POSITIVE_INFINITY ? ONE / unit : 0;
    for (int i = 0; i < dim; i += 4) {
      put(
          4 * i,
          (int) (query[i] * scale),
          (int) (query[i + 1] * scale),
          (int) (query[i + 2] * scale),
          (int) (query[i + 3] * scale));
    }
  }

  /// Writes the 16 subset sums of four values, shifted so that the smallest is zero.
  private void put(int pos, int a, int b, int c, int d) {
    int smallest = (a & a >> 31) + (b & b >> 31) + (c & c >> 31) + (d & d >> 31);
    long even = (ONE / 2 - smallest) * ALL_LANES + b * ODD_LANES + c * UPPER_LANES;
    LONGS.set(entries, pos, interleave(even, even + a * ALL_LANES));
    even += d * ALL_LANES;
    LONGS.set(entries, pos + 8, interleave(even, even + a * ALL_LANES));
  }

  private static long interleave(long even, long odd) {
    return (even & HIGH_BYTES) >>> 8 | (odd & HIGH_BYTES);
  }

  /// Returns a table of 256 entries for every eight dimensions, which halves the lookups of the
  /// scalar kernel. It is computed on first use, and reserved in the current [WorkScope].
  byte[][] byteEntries() {
    if (!hasByteEntries) {
      fillByteEntries();
      hasByteEntries = true;
    }
    return byteEntries;
  }

  private void fillByteEntries() {
    if (byteEntries.length < dim / Byte.SIZE) {
      WorkScope.reserve(256L * (dim / Byte.SIZE - byteEntries.length) + 4L * (dim - codes.length));
      byteEntries = new byte[dim / Byte.SIZE][256];
      codes = new int[dim];
    }
    for (int row = 0; row < dim / Byte.SIZE; row++) {
      for (int signs = 0; signs < 256; signs += Long.BYTES) {
        long low = (long) LONGS.get(entries, 32 * row + (signs & 15));
        long high = entries[32 * row + 16 + (signs >> 4)] * 0x0101_0101_0101_0101L;
        LONGS.set(byteEntries[row], signs, low + high);
      }
    }
  }

  /// Returns the heap size of the arrays that grow with the dimension.
  public long sizeBytes() {
    return entries.length + 256L * byteEntries.length + 4L * codes.length;
  }

  /// Returns the variance that the rounding of the entries adds to a dot product.
  public float roundingVariance() {
    return step * step * (dim / 4f) / 12;
  }

  /// Adds `margin` to every dot product, which turns estimates into upper bounds.
  public void setMargin(float margin) {
    offset = smallestDot + margin;
  }
}
