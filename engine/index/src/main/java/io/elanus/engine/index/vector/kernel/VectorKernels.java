package io.elanus.engine.index.vector.kernel;

/// Distances between float32 vectors in native memory.
///
/// An address points to `dim >= 1` little-endian floats with any alignment. The methods do not
/// allocate. Within a process, two vectors get the same score from every method, whether it is
/// compiled or not. Different implementations and processors agree only up to rounding.
public sealed interface VectorKernels permits SimdKernels, ScalarKernels, CheckedKernels {
  /// The fastest implementation available to this process. It is a constant, so calls are inlined.
  VectorKernels BEST = KernelProvider.best();

  /// Returns `simd-<lanes>` or `plain`, for diagnostics.
  String name();

  /// Returns the dot product of two vectors.
  float dot(long a, long b, int dim);

  /// Returns the squared Euclidean distance between two vectors.
  float squaredL2(long a, long b, int dim);

  /// Stores the dot product with row `ids[i]` in `out[i]`, for `i < count`.
  void dotGather(long query, RowMatrix rows, int[] ids, int count, float[] out);

  /// Stores the squared distance to row `ids[i]` in `out[i]`, for `i < count`.
  void squaredL2Gather(long query, RowMatrix rows, int[] ids, int count, float[] out);

  /// Stores the dot product with row `from + i` in `out[i]`, for `i < count`.
  void dotBlock(long query, RowMatrix rows, int from, int count, float[] out);

  /// Stores the squared distance to row `from + i` in `out[i]`, for `i < count`.
  void squaredL2Block(long query, RowMatrix rows, int from, int count, float[] out);

  /// Returns `1 / sqrt(squaredNorm)`, or 0 for the zero vector.
  static float inverseNorm(float squaredNorm) {
    return squaredNorm > 0 ? (float) (1 / Math.sqrt(squaredNorm)) : 0;
  }
}
