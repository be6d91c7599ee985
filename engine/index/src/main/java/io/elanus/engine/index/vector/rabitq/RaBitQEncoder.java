package io.elanus.engine.index.vector.rabitq;

import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.ArrayKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RaBitQKernels;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;
import java.util.Arrays;

/// Writes groups of RaBitQ codes in the layout of [RaBitQKernels].
///
/// A row `o` is encoded relative to an *anchor* `c`, which is either the center `m` of the space or
/// another row. Its code is the signs `x` of the rotated residual `r = o - c`. With the scale `s =
/// |r|² / (r · x)`, the dot product of `r` with any vector `v` is about `s (v · x)`, so:
///
/// | metric | similarity of `o` to the query `q`, less that of `c` |
/// | --- | --- |
/// | L2 | `-(r · r) + 2 s ((q - m) · x - (c - m) · x)` |
/// | IP, COSINE | `c · r + s ((q - m) · x - (c - m) · x)` |
///
/// Only `(q - m) · x` depends on the query; the rest is stored as the bias. The error is
/// proportional to the lengths of `r` and `q - c`, so codes relative to a nearby row stay precise
/// inside a tight cluster.
///
/// Not thread-safe.
public final class RaBitQEncoder {
  private static final ArrayKernels KERNELS = ArrayKernels.BEST;

  /// Squared lengths outside this range overflow or lose their precision in float32.
  static final float MIN_SQUARED_LENGTH = 1e-30f;

  static final float MAX_SQUARED_LENGTH = 1e30f;

  /// The factors of an empty lane: a bias that no estimate can lift above any floor.
  private static final int EMPTY = Float.floatToRawIntBits(Float.NEGATIVE_INFINITY);

  /// The factors of a row that cannot be estimated: a bias that gets it scored by every search.
  private static final int UNKNOWN = Float.floatToRawIntBits(Float.POSITIVE_INFINITY);

  private final RaBitQSpace space;
  private final VectorRows rows;
  private final MemorySegment buffer;
  private final float[] vector;
  private final float[] residual;
  private final float[] anchor;

  /// The rotated difference between the anchor and the center.
  private final float[] rotatedAnchor;

  private final int[] factors = new int[RaBitQKernels.GROUP];
  private final byte[] signs;

  /// Creates an encoder whose anchor is the center of `space`.
  public RaBitQEncoder(RaBitQSpace space, VectorRows rows) {
    this.space = space;
    this.rows = rows;
    buffer = NativeMemory.allocate(rows.queryBytes());
    vector = new float[space.dim];
    residual = new float[space.dim];
    anchor = space.center.clone();
    rotatedAnchor = new float[space.dim];
    signs = new byte[space.groupBytes() - RaBitQKernels.FACTOR_BYTES];
  }

  /// Makes `row` the anchor of the groups that are encoded next.
  public void setAnchor(int row) {
    read(row, anchor);
    subtract(anchor, space.center, rotatedAnchor);
    space.rotate(rotatedAnchor);
  }

  /// Writes the group of the 32 rows in `ids` to `address`. A negative id leaves its lane empty.
  public void encode(int[] ids, long address) {
    Arrays.fill(signs, (byte) 0);
    for (int lane = 0; lane < RaBitQKernels.GROUP; lane++) {
      factors[lane] = ids[lane] < 0 ? EMPTY : encodeRow(ids[lane], lane);
    }
    NativeMemory.copy(factors, address);
    long codes = address + RaBitQKernels.FACTOR_BYTES;
    NativeMemory.copy(MemorySegment.ofArray(signs), 0, codes, signs.length);
  }

  /// Stores the signs of a row and returns its packed factors.
  private int encodeRow(int row, int lane) {
    int dim = space.dim;
    read(row, vector);
    subtract(vector, anchor, residual);
    float squaredLength = KERNELS.dot(residual, residual, dim);
    float bias = rows.isL2() ? -squaredLength : KERNELS.dot(anchor, residual, dim);
    space.rotate(residual);
    putSigns(RaBitQKernels.byteOf(lane));
    float sumOfMagnitudes = KERNELS.dotSigns(residual, residual, dim);
    if (sumOfMagnitudes == 0) {
      return 0;
    }
    float scale = toBfloat16((rows.isL2() ? 2 : 1) * squaredLength / sumOfMagnitudes);
    bias -= scale * KERNELS.dotSigns(residual, rotatedAnchor, dim);
    boolean isRepresentable =
        squaredLength > MIN_SQUARED_LENGTH
            && squaredLength < MAX_SQUARED_LENGTH
            && Math.abs(bias) < MAX_SQUARED_LENGTH;
    return isRepresentable
        ? Float.floatToRawIntBits(roundUpToBfloat16(bias)) | Float.floatToRawIntBits(scale) >>> 16
        : UNKNOWN;
  }

  private void read(int row, float[] out) {
    try {
      rows.copyRow(row, NativeMemory.addressOf(buffer), out);
    } finally {
      Reference.reachabilityFence(buffer);
    }
  }

  private static void subtract(float[] a, float[] b, float[] out) {
    for (int i = 0; i < out.length; i++) {
      out[i] = a[i] - b[i];
    }
  }

  private void putSigns(int column) {
    for (int from = 0; from < space.dim; from += Integer.SIZE) {
      int bits = KERNELS.atLeast(residual, from, 0);
      int pos = 4 * from + column;
      signs[pos] = (byte) bits;
      signs[pos + RaBitQKernels.GROUP] = (byte) (bits >> 8);
      signs[pos + 2 * RaBitQKernels.GROUP] = (byte) (bits >> 16);
      signs[pos + 3 * RaBitQKernels.GROUP] = (byte) (bits >> 24);
    }
  }

  private static float toBfloat16(float value) {
    return Float.intBitsToFloat(Float.floatToRawIntBits(value) + 0x8000 & 0xFFFF0000);
  }

  /// Rounds toward positive infinity, so that upper bounds remain valid.
  private static float roundUpToBfloat16(float value) {
    return Float.intBitsToFloat(
        Float.floatToRawIntBits(value) + (value > 0 ? 0xFFFF : 0) & 0xFFFF0000);
  }
}
