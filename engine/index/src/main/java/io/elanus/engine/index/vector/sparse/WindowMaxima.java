package io.elanus.engine.index.vector.sparse;

/// The highest score that was offered for each row of a window.
///
/// Not thread-safe.
final class WindowMaxima {
  /// By row offset within the window; 0 for a row without an offer.
  final double[] scores = new double[SparseScratch.WINDOW];

  /// The `count` offsets with a positive score, and a spare entry for the branchless append.
  final int[] offsets = new int[SparseScratch.WINDOW + 1];

  int count;

  void offer(int offset, double score) {
    double before = scores[offset];
    offsets[count] = offset;
    count += before == 0 && score > 0 ? 1 : 0;
    scores[offset] = Math.max(before, score);
  }

  void clear() {
    for (int i = 0; i < count; i++) {
      scores[offsets[i]] = 0;
    }
    count = 0;
  }
}
