package io.elanus.engine.index.vector.rabitq;

import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.ArrayKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RaBitQKernels;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.ref.Reference;
import java.nio.ByteOrder;
import java.util.Arrays;

/// Writes RaBitQ codes in the layout of [RaBitQKernels].
///
/// A row `o` is encoded relative to an *anchor* `c`, which is either the center `m` of the space or
/// a centroid. Its code is the signs `x` of the rotated residual `r = o - c`. With the scale `s =
/// |r|² / (r · x)`, the dot product of `r` with any vector `v` is about `s (v · x)`, so:
///
/// | metric | similarity of `o` to the query `q`, less that of `c` |
/// | --- | --- |
/// | L2 | `-(r · r) + 2 s ((q - m) · x - (c - m) · x)` |
/// | IP, COSINE | `c · r + s ((q - m) · x - (c - m) · x)` |
///
/// Only `(q - m) · x` depends on the query; the rest is stored as the bias. The error is
/// proportional to the lengths of `r` and `q - c`, so codes relative to a nearby centroid stay
/// precise inside a tight cluster.
///
/// A *point* is a vector in the coordinates of the space: less the center, and rotated. The
/// *position* of a code is its lane plus 32 times the number of its group.
///
/// Not thread-safe. Several encoders may write different positions of one group concurrently.
public final class RaBitQEncoder {
  private static final ArrayKernels KERNELS = ArrayKernels.BEST;
  private static final ValueLayout.OfInt INT =
      ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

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
  private final float[] residual;
  private final float[] rotatedCenter;

  /// The point of the center, which is all zeros.
  private final float[] origin;

  public RaBitQEncoder(RaBitQSpace space, VectorRows rows) {
    this.space = space;
    this.rows = rows;
    buffer = NativeMemory.allocate(rows.queryBytes());
    residual = new float[space.dim];
    origin = new float[space.dim];
    rotatedCenter = space.center.clone();
    space.rotate(rotatedCenter);
  }

  /// Stores the point of `row` in `point`, which has the padded dimension.
  public void readPoint(int row, float[] point) {
    try {
      rows.copyRow(row, NativeMemory.addressOf(buffer), point);
    } finally {
      Reference.reachabilityFence(buffer);
    }
    Arrays.fill(point, rows.dim(), space.dim, 0);
    subtract(point, space.center);
    space.rotate(point);
  }

  /// Returns the dot product of the center with the vector from the center to `point`.
  public float dotCenter(float[] point) {
    return KERNELS.dot(rotatedCenter, point, space.dim);
  }

  /// Writes the code of `row` relative to the center.
  void encode(int row, MemorySegment groups, int position) {
    readPoint(row, residual);
    encode(residual, origin, groups, position);
  }

  /// Writes the code of a row's `point` relative to the point `anchor`.
  ///
  /// @return the squared distance between the two
  public float encode(float[] point, float[] anchor, MemorySegment groups, int position) {
    System.arraycopy(point, 0, residual, 0, residual.length);
    subtract(residual, anchor);
    putSigns(groups, position);
    float squaredLength = KERNELS.dot(residual, residual, space.dim);
    groups.set(INT, factorsOffset(position), factors(anchor, squaredLength));
    return squaredLength;
  }

  /// Returns whether the code in a lane of the group at address `group` is that of `point` relative
  /// to `anchor`. Two signs may differ, because another processor rounds differently.
  public boolean isCodeOf(float[] point, float[] anchor, long group, int lane) {
    System.arraycopy(point, 0, residual, 0, residual.length);
    subtract(residual, anchor);
    long address = group + RaBitQKernels.FACTOR_BYTES + RaBitQKernels.byteOf(lane);
    int differences = 0;
    for (int from = 0; from < space.dim && differences <= 2; from += Integer.SIZE) {
      int bits = KERNELS.atLeast(residual, from, 0);
      for (int shift = 0; shift < Integer.SIZE; shift += Byte.SIZE) {
        differences += Integer.bitCount((bits >> shift ^ NativeMemory.byteAt(address)) & 0xFF);
        address += RaBitQKernels.GROUP;
      }
    }
    return differences <= 2;
  }

  /// Marks a position that has no row.
  public void encodeEmpty(MemorySegment groups, int position) {
    groups.set(INT, factorsOffset(position), EMPTY);
  }

  private int factors(float[] anchor, float squaredLength) {
    int dim = space.dim;
    float sumOfMagnitudes = KERNELS.dotSigns(residual, residual, dim);
    if (sumOfMagnitudes == 0) {
      return 0;
    }
    float scale = toBfloat16((rows.isL2() ? 2 : 1) * squaredLength / sumOfMagnitudes);
    float bias =
        rows.isL2() ? -squaredLength : dotCenter(residual) + KERNELS.dot(anchor, residual, dim);
    bias -= scale * KERNELS.dotSigns(residual, anchor, dim);
    boolean isRepresentable =
        squaredLength > MIN_SQUARED_LENGTH
            && squaredLength < MAX_SQUARED_LENGTH
            && Math.abs(bias) < MAX_SQUARED_LENGTH;
    return isRepresentable ? packFactors(bias, scale) : UNKNOWN;
  }

  /// Returns the stored form of a code's bias and scale.
  public static int packFactors(float bias, float scale) {
    return Float.floatToRawIntBits(roundUpToBfloat16(bias))
        | Float.floatToRawIntBits(toBfloat16(scale)) >>> 16;
  }

  private static void subtract(float[] from, float[] values) {
    for (int i = 0; i < from.length; i++) {
      from[i] -= values[i];
    }
  }

  private long groupOffset(int position) {
    return (long) (position / RaBitQKernels.GROUP) * space.groupBytes();
  }

  private long factorsOffset(int position) {
    return groupOffset(position) + (long) Integer.BYTES * (position % RaBitQKernels.GROUP);
  }

  private void putSigns(MemorySegment groups, int position) {
    long offset =
        groupOffset(position)
            + RaBitQKernels.FACTOR_BYTES
            + RaBitQKernels.byteOf(position % RaBitQKernels.GROUP);
    for (int from = 0; from < space.dim; from += Integer.SIZE) {
      int bits = KERNELS.atLeast(residual, from, 0);
      for (int shift = 0; shift < Integer.SIZE; shift += Byte.SIZE) {
        groups.set(ValueLayout.JAVA_BYTE, offset, (byte) (bits >> shift));
        offset += RaBitQKernels.GROUP;
      }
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
