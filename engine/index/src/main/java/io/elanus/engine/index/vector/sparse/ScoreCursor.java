package io.elanus.engine.index.vector.sparse;

/// A cursor over one summand of a sparse query's score, which advances one window of rows at a
/// time.
///
/// Its methods take a `minScore`, below which the summand cannot make a row competitive. Such a
/// score may be left out.
///
/// Not thread-safe.
abstract sealed class ScoreCursor permits PostingsCursor, AlternativesCursor {
  /// An upper bound on the score in the current window.
  double windowMaxScore;

  /// Advances to the rows `[base, base + window)` and updates `windowMaxScore`.
  abstract void advanceToWindow(int base, int window);

  /// Adds the scores to the window's accumulators.
  ///
  /// @param touched the window offsets with a non-zero sum, of which there are `count`; new ones
  ///   are appended
  /// @return the new number of touched offsets
  abstract int addTo(double[] sums, int[] touched, int count, int base, double minScore);

  /// Adds the scores to the sums of `count` rows of the current window, and removes those that
  /// remain below `minSum`. Returns the number of the others.
  abstract int addToCandidates(
      int[] rows, double[] sums, int count, double minSum, double minScore);
}
