package io.elanus.engine.index.vector.sparse;

import io.elanus.engine.index.vector.util.ScratchPool;

/// What a sparse search needs beside its result. Between searches the sums are zero.
///
/// Confined to the caller, from a [ScratchPool].
final class SparseScratch {
  /// Rows that are looked at together.
  static final int WINDOW = 1 << 13;

  static final ScratchPool<SparseScratch> POOL =
      new ScratchPool<>(SparseScratch::new, scratch -> scratch.query.sizeBytes());

  final SparseQuery query = new SparseQuery();
  final double[] sums = new double[WINDOW];

  /// One more than there can be: the place behind the last one is written to.
  final int[] candidates = new int[WINDOW + 1];

  final double[] candidateSums = new double[WINDOW];
}
