package io.elanus.engine.index.vector.kernel;

/// Scores 16 quantized vectors at a time with in-register table lookups (PQ Fast Scan; André,
/// Kermarrec and Le Scouarnec, 2015).
///
/// A *group* holds 16 vectors of `subspaces` 4-bit codes each, in rows of 16 bytes. Row `p` has one
/// byte per vector, with the code of subspace `2p` in the low nibble and that of `2p + 1` in the
/// high nibble. Vector `v < 8` is in byte `2v` and vector `v >= 8` in byte `2(v - 8) + 1`, because
/// the SIMD kernel accumulates even and odd bytes separately.
///
/// The lookup table has 16 bytes per subspace. Entries are at most 63, so the sum of four fits in a
/// byte. `subspaces` is a multiple of 4 and at most 512, so the total fits in a `short`.
public sealed interface FastScanKernels permits SimdFastScanKernels, ScalarFastScanKernels {
  /// The fastest implementation available to this process.
  FastScanKernels BEST = KernelProvider.bestFastScan();

  /// Sums the table entries of each vector `v` of a group into `out[pos + v]`.
  ///
  /// @return a mask whose bit `v` is set if vector `v` scored more than `floor`
  int scoreGroup(Group group, byte[] table, int floor, short[] out, int pos);

  /// The address and subspace count of a group. Instances are created per call and not retained.
  record Group(long codes, int subspaces) {}

  /// Returns the offset of vector `v` within a 16-byte row.
  static int laneOf(int v) {
    return v < 8 ? 2 * v : 2 * (v - 8) + 1;
  }
}
