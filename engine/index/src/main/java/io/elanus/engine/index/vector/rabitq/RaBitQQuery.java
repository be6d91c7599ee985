package io.elanus.engine.index.vector.rabitq;

import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.ArrayKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RaBitQKernels;
import io.elanus.engine.index.vector.kernel.SignTable;
import io.elanus.engine.index.vector.kernel.VectorKernels;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;

/// A query that is prepared for estimating similarities from RaBitQ codes.
///
/// Estimates have their own unit, because IP queries are rescaled; [#toEstimate] converts a
/// similarity of [VectorRows] to it.
///
/// Not thread-safe. Instances are reusable.
public final class RaBitQQuery {
  private static final RaBitQKernels KERNELS = RaBitQKernels.BEST;

  /// The variance of an estimated dot product per squared query length and squared scale: `1 -
  /// 2/π`, and a little more for the variation between rows.
  private static final float CODE_VARIANCE = 0.38f;

  /// The relative rounding error that upper bounds allow for in sums of float32 values.
  private static final float ROUNDING_SLACK = 1e-6f;

  private final SignTable table = new SignTable();
  private float[] vector = new float[0];

  /// Holds one row while it is widened to float32.
  private MemorySegment buffer = MemorySegment.NULL;

  private float unit;
  private float centerEstimate;
  private float squaredDistanceToCenter;

  /// The estimate of a row that equals the query.
  private float selfEstimate;

  private boolean isL2;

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
    return true;
  }

  private static boolean isRepresentable(float squaredLength) {
    return squaredLength > RaBitQEncoder.MIN_SQUARED_LENGTH
        && squaredLength < RaBitQEncoder.MAX_SQUARED_LENGTH;
  }

  /// Raises all later estimates relative to the center by this many standard deviations of their
  /// error.
  void addMargin(float deviations) {
    double variance = CODE_VARIANCE * squaredDistanceToCenter + table.roundingVariance();
    table.addMargin(deviations * (float) Math.sqrt(variance));
    centerEstimate += ROUNDING_SLACK * (Math.abs(centerEstimate) + selfEstimate);
  }

  /// Converts an exact similarity to the unit of estimates.
  public float toEstimate(float similarity) {
    return similarity * unit;
  }

  /// Returns the query's similarity to the center of the space, in the unit of estimates.
  public float centerEstimate() {
    return centerEstimate;
  }

  /// Returns the estimate of a row that is farther from the query than `row`, whose exact
  /// similarity is given, by the fraction `slack` of its squared distance.
  public float loosen(VectorRows rows, int row, float similarity, float slack) {
    float estimate = toEstimate(similarity);
    // Similarities are -d² for L2, and otherwise (|q|² + |row|² - d²) / 2.
    float rowTerm = rows.metric() == MetricType.IP ? squaredNorm(rows, row) : selfEstimate;
    return estimate - slack * Math.abs((selfEstimate + rowTerm) / 2 - estimate);
  }

  private float squaredNorm(VectorRows rows, int row) {
    if (buffer.byteSize() < rows.queryBytes()) {
      buffer = NativeMemory.allocate(rows.queryBytes());
    }
    long address = rows.asQuery(row, NativeMemory.addressOf(buffer));
    return VectorKernels.BEST.dot(address, address, rows.dim());
  }

  /// Returns whether an anchor with this similarity is so close to the query that the rounding of
  /// the lookup table, rather than the codes, would dominate the error of estimates. For IP, this
  /// assumes that the anchor has the typical norm.
  public boolean isTooCloseToEstimate(float anchorEstimate) {
    float squaredDistance = (isL2 ? 1 : 2) * Math.abs(selfEstimate - anchorEstimate);
    return CODE_VARIANCE * squaredDistance < 2 * table.roundingVariance();
  }

  /// Estimates the similarities of a group; see [RaBitQKernels#estimate].
  ///
  /// @param anchorEstimate the query's similarity to the group's anchor, in the unit of estimates
  public int estimate(long group, float anchorEstimate, float floor, float[] out, int pos) {
    return KERNELS.estimate(group, table, anchorEstimate, floor, out, pos);
  }

  /// Returns the size on the heap.
  public long sizeBytes() {
    return 8L * vector.length;
  }
}
