package io.elanus.engine.index.vector.kernel;

/// Linear algebra on float arrays, for quantizers and index builds. Every length is a multiple of
/// 32, so no kernel has a tail loop.
public sealed interface ArrayKernels permits ScalarArrayKernels, SimdArrayKernels {
  /// The fastest implementation available to this process.
  ArrayKernels BEST = KernelProvider.bestArray();

  /// The number of columns in a panel of a [Product].
  int PANEL = 32;

  /// Returns the dot product of the first `length` values.
  float dot(float[] a, float[] b, int length);

  /// Multiplies `values[from, from + size)` by `factors`, then applies the unnormalized
  /// Walsh-Hadamard transform in place.
  ///
  /// @param factors `size` values; `size` is a power of two
  void hadamard(float[] values, int from, float[] factors);

  /// Replaces each value `a` of the first half of `values[0, length)` and its counterpart `b` in
  /// the second half with `(a + b) / √2` and `(a - b) / √2`.
  void mixHalves(float[] values, int length);

  /// Returns the dot product of `other` with the signs of `values`. Zero counts as positive.
  float dotSigns(float[] values, float[] other, int length);

  /// Returns a mask whose bit `i` is set if `values[from + i] >= floor`, for `i < 32`.
  int atLeast(float[] values, int from, float floor);

  /// Computes the columns of one panel for the first `rows` rows, rounded up to a multiple of 4.
  void multiply(Product product, int rows, int panel);

  /// Replaces each dot product `values[from + i]` with `|norm + norms[i] - 2 × values[from + i]|`,
  /// which is the squared distance if the norms are squared.
  void productsToDistances(float[] values, int from, float norm, float[] norms, int length);

  /// The operands and the result of a matrix product.
  ///
  /// @param left rows of `dim` values
  /// @param right panels of `dim × PANEL` values; dimension `k` of column `j` is at `k × PANEL + j`
  /// @param out rows of `outStride` dot products
  record Product(float[] left, float[] right, int dim, float[] out, int outStride) {}

  /// Returns the index of the first smallest finite value in `values[from, from + count)`, relative
  /// to `from`, or -1 if there is none.
  ///
  /// @param values has room for `count` rounded up to a multiple of 32
  default int indexOfMin(float[] values, int from, int count) {
    int best = -1;
    float min = Float.POSITIVE_INFINITY;
    for (int start = 0; start < count; start += Integer.SIZE) {
      for (int below = ~atLeast(values, from + start, min); below != 0; below &= below - 1) {
        int i = start + Integer.numberOfTrailingZeros(below);
        if (i < count && values[from + i] < min) {
          best = i;
          min = values[from + i];
        }
      }
    }
    return best;
  }
}
