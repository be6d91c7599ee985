package io.elanus.engine.index.vector.rabitq;

import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.ArrayKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RaBitQKernels;
import io.elanus.engine.index.vector.kernel.SignTable;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/// A query that is prepared for estimating similarities from RaBitQ codes.
///
/// Estimates have their own unit, because IP queries are rescaled; [#toEstimate] converts a
/// similarity of [VectorRows] to it.
///
/// Not thread-safe. Instances are reusable.
public final class RaBitQQuery {
  private static final RaBitQKernels KERNELS = RaBitQKernels.BEST;
  private static final ValueLayout.OfFloat FLOAT =
      ValueLayout.JAVA_FLOAT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  /// The variance of an estimated dot product per squared query length and squared scale: `1 -
  /// 2/π`, and a little more for the variation between rows.
  private static final float CODE_VARIANCE = 0.38f;

  /// The relative rounding error that upper bounds allow for in sums of float32 values.
  private static final float ROUNDING_SLACK = 1e-6f;

  /// A bound that lies this many standard deviations above its estimate fails for 0.02% of the
  /// rows.
  public static final float SAFE_MARGIN = 3.5f;

  /// The largest relative error of a stored bias, which is rounded up to bfloat16.
  private static final float BIAS_ROUNDING = 0x1p-7f;

  /// From this dimension on, the [head][#mayExceed] of a code says enough about most rows.
  private static final int MIN_DIM_FOR_HEAD = 768;

  /// A head has a quarter of the dimensions, but at least this many.
  private static final int MIN_HEAD_DIM = 256;

  /// The head of a query may have this much more or less than its share of the magnitudes. A
  /// rotation that has left peaks exceeds it.
  private static final float MAX_HEAD_SKEW = 0.2f;

  /// The highest [#headCredit].
  private static final int MAX_HEAD_CREDIT = 16;

  private final SignTable table = new SignTable();
  private final SignTable headTable = new SignTable();
  private final float[] headBounds = new float[RaBitQKernels.GROUP];
  private float[] head = new float[0];

  /// The variance that the omitted dimensions add to a dot product, or NaN if no head is used.
  private float headVariance;

  /// Rises when a head rules out a group, and falls when it does not. While it is negative, groups
  /// are not tried.
  private int headCredit;

  private float[] vector = new float[0];

  private float unit;
  private float centerEstimate;
  private float squaredDistanceToCenter;

  /// The estimate of a row that equals the query.
  private float selfEstimate;

  private boolean isL2;

  // The state of the current anchor: the query's similarity to it, including the slack for
  // rounding, and the distance between an estimate and its bound per unit of a code's scale.
  private float anchorEstimate;
  private float slack;
  private float marginPerScale;

  /// Prepares the query at `address`, whose `factor` is as in [VectorRows#scoreRows].
  ///
  /// @return false if the query is too long or too short for estimates in float32
  public boolean prepare(RaBitQSpace space, VectorRows rows, long address, float factor) {
    if (vector.length != space.dim) {
      vector = new float[space.dim];
    }
    NativeMemory.copyOut(address, vector, rows.dim());
    Arrays.fill(vector, rows.dim(), space.dim, 0);
    isL2 = rows.isL2();
    float squaredNorm = ArrayKernels.BEST.dot(vector, vector, space.dim);
    if (!isL2 && !isRepresentable(squaredNorm)) {
      return false;
    }
    boolean isRescaled = rows.metric() == MetricType.IP && space.typicalNorm > 0;
    unit = isRescaled ? space.typicalNorm / (float) Math.sqrt(squaredNorm) : 1;
    float multiplier = unit * factor;
    float dotCenter = multiplier * ArrayKernels.BEST.dot(vector, space.center, space.dim);
    selfEstimate = isL2 ? 0 : multiplier * multiplier * squaredNorm;
    for (int i = 0; i < vector.length; i++) {
      vector[i] = vector[i] * multiplier - space.center[i];
    }
    squaredDistanceToCenter = ArrayKernels.BEST.dot(vector, vector, space.dim);
    centerEstimate = isL2 ? -squaredDistanceToCenter : dotCenter;
    if (!isRepresentable(squaredDistanceToCenter) || !Float.isFinite(centerEstimate)) {
      return false;
    }
    space.rotate(vector);
    table.fill(vector, space.dim);
    prepareHead();
    return true;
  }

  /// After the rotation, the first dimensions are a random sample of all. The dot product over
  /// them, scaled up, is therefore an unbiased estimate of the whole.
  private void prepareHead() {
    int dim = vector.length;
    headVariance = Float.NaN;
    headCredit = 0;
    if (dim < MIN_DIM_FOR_HEAD) {
      return;
    }
    int headDim = Math.max(MIN_HEAD_DIM, RaBitQSpace.paddedDim(dim / 4));
    float weight = (float) dim / headDim;
    float squares = ArrayKernels.BEST.dot(vector, vector, headDim) / squaredDistanceToCenter;
    float magnitudes =
        ArrayKernels.BEST.dotSigns(vector, vector, headDim)
            / ArrayKernels.BEST.dotSigns(vector, vector, dim);
    if (Math.abs(weight * squares - 1) > 2 * MAX_HEAD_SKEW
        || Math.abs(weight * magnitudes - 1) > MAX_HEAD_SKEW) {
      return;
    }
    head = head.length == headDim ? head : new float[headDim];
    for (int i = 0; i < headDim; i++) {
      head[i] = weight * vector[i];
    }
    headTable.fill(head, headDim);
    headVariance =
        squaredDistanceToCenter * ((weight - 1) * (weight - 1) * squares + (1 - squares))
            + headTable.roundingVariance();
  }

  private static boolean isRepresentable(float squaredLength) {
    return squaredLength > RaBitQEncoder.MIN_SQUARED_LENGTH
        && squaredLength < RaBitQEncoder.MAX_SQUARED_LENGTH;
  }

  /// Copies the query's point (see [RaBitQEncoder]) to `to`, as float32 values.
  public void copyPoint(MemorySegment to) {
    MemorySegment.copy(vector, 0, to, FLOAT, 0, vector.length);
  }

  /// Returns the lookup table of the query's point, with the margin of the current anchor.
  public SignTable table() {
    return table;
  }

  /// Returns the squared distance to an anchor.
  ///
  /// @param dot the dot product of the query's and the anchor's points
  /// @param squaredNorm the squared norm of the anchor's point
  public float squaredDistanceTo(float dot, float squaredNorm) {
    return Math.max(0, squaredDistanceToCenter - 2 * dot + squaredNorm);
  }

  /// Returns the similarity to an anchor, in the unit of estimates. See [#squaredDistanceTo] and
  /// [RaBitQEncoder#dotCenter] for the arguments.
  public float similarityTo(float dot, float squaredNorm, float dotCenter) {
    return isL2 ? -squaredDistanceTo(dot, squaredNorm) : centerEstimate + dot + dotCenter;
  }

  /// Selects the anchor of the groups that are bounded next. The first three arguments are those of
  /// [#similarityTo], and are 0 for the center.
  ///
  /// @param margin the distance between an estimate and its bound, in standard deviations of the
  ///   error of the code
  public void setAnchor(float dot, float squaredNorm, float dotCenter, float margin) {
    slack = ROUNDING_SLACK * (Math.abs(centerEstimate) + selfEstimate + squaredNorm);
    anchorEstimate = similarityTo(dot, squaredNorm, dotCenter) + slack;
    float squaredDistance = squaredDistanceTo(dot, squaredNorm);
    // Under IP, the error for an anchor that is much longer than the query hardly depends on the
    // query, so a narrow margin would hide the same rows from every search.
    boolean isLong = !isL2 && squaredDistance > 4 * selfEstimate;
    float deviations = isLong ? Math.max(margin, SAFE_MARGIN) : margin;
    float codeVariance = deviations * deviations * CODE_VARIANCE * squaredDistance;
    // The table's error dominates in tight clusters, where every hit is barely among the best.
    float tableVariance = SAFE_MARGIN * SAFE_MARGIN * table.roundingVariance();
    marginPerScale = (float) Math.sqrt(codeVariance + tableVariance);
    table.setMargin(marginPerScale);
    if (headVariance > 0) {
      float variance = CODE_VARIANCE * squaredDistance + headVariance;
      headTable.setMargin(Math.max(margin, SAFE_MARGIN) * (float) Math.sqrt(variance));
    }
  }

  /// Returns false if the *head* of the codes, which is their first dimensions, shows that no row
  /// of a group exceeds `floor`. That takes a third of the time and the memory of [#upperBounds].
  /// Its bounds are much wider, but at least as safe as those of [#SAFE_MARGIN].
  public boolean mayExceed(long group, float floor) {
    if (!(headVariance > 0)) {
      return true;
    }
    if (headCredit < 0) {
      headCredit++;
      return true;
    }
    if (KERNELS.estimate(group, headTable, anchorEstimate, floor, headBounds, /* pos= */ 0) == 0) {
      headCredit = Math.min(MAX_HEAD_CREDIT, headCredit + 2);
      return false;
    }
    headCredit = headCredit > 0 ? headCredit - 1 : -MAX_HEAD_CREDIT / 4;
    return true;
  }

  /// Widens the upper bounds of the current anchor to allow for the errors that are not random.
  ///
  /// @param anchor the anchor's point, which this method overwrites; null if the dimension is a
  ///   power of two
  /// @param margin as in [#setAnchor]
  public void widenBounds(float @Nullable [] anchor, float margin) {
    int dim = vector.length;
    double peaks = anchor == null ? 0 : squaredPeaks(anchor);
    // The table also truncates the query, which shifts estimates by up to 2.5 of its deviations.
    double tableVariance = 3 * margin * margin * table.roundingVariance();
    float floatError = (dim + 16) * 0x1p-24f;
    double random = Math.sqrt((double) marginPerScale * marginPerScale + tableVariance);
    table.setMargin((float) (random + Math.sqrt(dim) * (Math.sqrt(peaks) + floatError * length())));
    anchorEstimate += slack / ROUNDING_SLACK * floatError;
  }

  /// Unless the dimension is a power of two, the rotation can leave peaks of a sparse vector in the
  /// same places for the query and a row. Their share of the error gets its worst case.
  private double squaredPeaks(float[] anchor) {
    int dim = vector.length;
    for (int i = 0; i < dim; i++) {
      anchor[i] -= vector[i];
    }
    float ordinary =
        SAFE_MARGIN * (float) Math.sqrt(ArrayKernels.BEST.dot(anchor, anchor, dim) / dim);
    double peaks = 0;
    for (float value : anchor) {
      float excess = Math.abs(value) - ordinary;
      if (excess > 0) {
        peaks += excess * excess;
      }
    }
    return peaks;
  }

  /// Stores upper bounds of the similarities of a group; see [RaBitQKernels#estimate].
  public int upperBounds(long group, float floor, float[] out, int pos) {
    return KERNELS.estimate(group, table, anchorEstimate, floor, out, pos);
  }

  /// Returns the estimate that belongs to the upper bound of a lane.
  public float estimateOf(long group, int lane, float upperBound) {
    return upperBound - marginOf(group, lane);
  }

  /// Returns the lower bound that belongs to the upper bound of a lane, or NaN if it has none. Its
  /// margin is half as wide again, which costs little because high estimates are rare.
  public float lowerBoundOf(long group, int lane, float upperBound) {
    float bias = Float.intBitsToFloat(factorsAt(group, lane) & 0xFFFF0000);
    return upperBound - 2.5f * (marginOf(group, lane) + slack) - BIAS_ROUNDING * Math.abs(bias);
  }

  /// Returns the first 32 sign bits of the code in a lane.
  public static int signatureOf(long group, int lane) {
    long first = group + RaBitQKernels.FACTOR_BYTES + RaBitQKernels.byteOf(lane);
    int bits = 0;
    for (long row = 0; row < Integer.BYTES; row++) {
      bits =
          bits << Byte.SIZE
              | Byte.toUnsignedInt(NativeMemory.byteAt(first + row * RaBitQKernels.GROUP));
    }
    return bits;
  }

  private float marginOf(long group, int lane) {
    return marginPerScale * Float.intBitsToFloat(factorsAt(group, lane) << 16);
  }

  private static int factorsAt(long group, int lane) {
    return NativeMemory.intAt(group + (long) Integer.BYTES * lane);
  }

  /// Converts an exact similarity to the unit of estimates.
  public float toEstimate(float similarity) {
    return similarity * unit;
  }

  /// The inverse of [#toEstimate].
  public float toSimilarity(float estimate) {
    return estimate / unit;
  }

  /// Returns the length of the query in the unit of estimates, or 0 for L2.
  public float length() {
    return (float) Math.sqrt(selfEstimate);
  }

  /// Returns the size on the heap.
  public long sizeBytes() {
    return 4L * (vector.length + head.length) + table.sizeBytes() + headTable.sizeBytes();
  }
}
