package io.elanus.engine.index.vector.kernel;

/// Adds the lanes of a kernel's accumulators in a fixed order.
///
/// The order of the Vector API's `reduceLanes` changes when the JIT compiler compiles its caller,
/// and the last bits of a score with it. The kernels store their accumulators in a buffer instead.
/// Unlike a series of shuffles, this works on every processor and can be shared between kernels.
final class LaneSums {
  /// Eight accumulators of 512 bits.
  private static final ThreadLocal<float[]> BUFFER =
      ThreadLocal.withInitial(() -> new float[8 * 16]);

  private static final int LANES = SimdKernels.lanes();

  private LaneSums() {}

  /// Returns the calling thread's buffer, which any other kernel may overwrite.
  static float[] buffer() {
    return BUFFER.get();
  }

  /// Returns the sum of the accumulator that starts at `lanes[from]`.
  static float sum(float[] lanes, int from) {
    float sum = sumOfFour(lanes, from);
    if (LANES > 4) {
      sum += sumOfFour(lanes, from + 4);
    }
    if (LANES > 8) {
      sum += sumOfFour(lanes, from + 8) + sumOfFour(lanes, from + 12);
    }
    return sum;
  }

  /// Stores the sums of `count` consecutive accumulators in `out`, starting at `pos`. A loop of so
  /// few iterations would cost more than the sums.
  ///
  /// @param count from 2 to 4
  static void store(float[] lanes, int from, float[] out, int pos, int count) {
    out[pos] = sum(lanes, from);
    out[pos + 1] = sum(lanes, from + LANES);
    if (count > 2) {
      out[pos + 2] = sum(lanes, from + 2 * LANES);
    }
    if (count > 3) {
      out[pos + 3] = sum(lanes, from + 3 * LANES);
    }
  }

  private static float sumOfFour(float[] lanes, int from) {
    return (lanes[from] + lanes[from + 1]) + (lanes[from + 2] + lanes[from + 3]);
  }
}
