package io.elanus.engine.index.vector.quantize;

import io.elanus.base.cancel.Cancellation;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import java.util.Arrays;

/// Trains the per-dimension ranges of scalar quantization. The most extreme sample values are
/// ignored, because one outlier would coarsen the steps for all other values.
final class QuantizationRanges {
  /// One in this many values is ignored at each end of the range.
  private static final int VALUES_PER_OUTLIER = 2000;

  private QuantizationRanges() {}

  /// Returns the lower bounds of all dimensions, followed by their step sizes. With `isUniform`,
  /// all dimensions share one range.
  static float[] train(
      RowMatrix sample, Cancellation cancellation, int maxLevel, boolean isUniform) {
    int dim = sample.dim();
    float[] trained = new float[2 * dim];
    float[] values = new float[sample.rows()];
    float min = Float.POSITIVE_INFINITY;
    float max = Float.NEGATIVE_INFINITY;
    for (int i = 0; i < dim; i++) {
      for (int row = 0; row < sample.rows(); row++) {
        values[row] = NativeMemory.floatAt(sample.addressOf(row) + 4L * i);
      }
      cancellation.check();
      Arrays.sort(values);
      int outliers = values.length / VALUES_PER_OUTLIER;
      float low = values[outliers];
      float high = values[values.length - 1 - outliers];
      trained[i] = low;
      trained[dim + i] = (high - low) / maxLevel;
      min = Math.min(min, low);
      max = Math.max(max, high);
    }
    if (isUniform) {
      Arrays.fill(trained, 0, dim, min);
      Arrays.fill(trained, dim, 2 * dim, (max - min) / maxLevel);
    }
    return trained;
  }

  /// Returns the level in `[0, maxLevel]` that is nearest to `value`.
  static int level(float value, float low, float step, int maxLevel) {
    return step > 0 ? Math.clamp(Math.round((value - low) / step), 0, maxLevel) : 0;
  }
}
