package io.elanus.engine.index.vector.sparse;

import io.elanus.engine.index.vector.util.ScratchPool;
import org.jspecify.annotations.Nullable;

/// The reusable buffers of a sparse search. `sums` is all zeros between searches.
///
/// Not thread-safe: acquire an instance from [#POOL] for each search.
final class SparseScratch {
  /// The number of consecutive rows that are scored together.
  static final int WINDOW = 1 << 13;

  static final ScratchPool<SparseScratch> POOL =
      new ScratchPool<>(SparseScratch::new, scratch -> scratch.query.sizeBytes());

  final SparseQuery query = new SparseQuery();

  /// The score accumulators of [MaxScoreSearcher], indexed by row offset within the window.
  final double[] sums = new double[WINDOW];

  /// Has one spare entry, because the branchless append writes past the last candidate.
  final int[] candidates = new int[WINDOW + 1];

  final double[] candidateSums = new double[WINDOW];

  private @Nullable WindowMaxima maxima;

  /// Returns the buffer of the [AlternativesCursor]s, which is empty between their calls.
  WindowMaxima maxima() {
    if (maxima == null) {
      maxima = new WindowMaxima();
    }
    return maxima;
  }
}
