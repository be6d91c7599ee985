package io.elanus.engine.index.vector.kernel;

/// Estimates the similarities of 32 vectors at a time from their 1-bit RaBitQ codes, with
/// in-register table lookups.
///
/// A *group* has [#groupBytes] bytes. It starts with one int32 per vector, whose high half is the
/// vector's *bias* and whose low half is its *scale*, both as bfloat16. Then follow `dim / 8` rows
/// of 32 bytes. Row `r` has the sign bits of the dimensions `8r` to `8r + 7` of vector `v` in byte
/// [#byteOf], lowest bit first.
///
/// The estimate of a vector is `base + bias + scale × (the query's dot product with its signs)`.
public sealed interface RaBitQKernels
    permits ScalarRaBitQKernels, Simd128RaBitQKernels, Simd512RaBitQKernels {
  /// The fastest implementation available to this process.
  RaBitQKernels BEST = KernelProvider.bestRaBitQ();

  /// The number of vectors in a group.
  int GROUP = 32;

  /// The size of the biases and scales at the start of a group.
  int FACTOR_BYTES = GROUP * Integer.BYTES;

  /// Stores the estimate of each vector `v` of the group at address `group` in `out[pos + v]`.
  ///
  /// @return a mask whose bit `v` is set if the estimate of vector `v` exceeds `floor`
  int estimate(long group, SignTable table, float base, float floor, float[] out, int pos);

  /// Returns the size of a group for `dim` dimensions, which must be a multiple of 32.
  static int groupBytes(int dim) {
    return FACTOR_BYTES + GROUP * (dim / Byte.SIZE);
  }

  /// Returns the offset of vector `v` within a row. The order is the one in which the SIMD kernels'
  /// sums end up in their lanes, so that they need no shuffle.
  static int byteOf(int v) {
    return 4 * (v & 7) + (v >> 4) + (v >> 2 & 2);
  }
}
