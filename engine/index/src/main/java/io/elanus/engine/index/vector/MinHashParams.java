package io.elanus.engine.index.vector;

/// How MinHash signatures are compared: as numbers of `elementBytes` bytes each, in `bandCount`
/// bands of neighbouring ones. `scoreByJaccard` scores a row by the share of numbers that are
/// equal; else every row that has a whole band in common scores 1, and no other is a hit.
///
/// Immutable.
public record MinHashParams(int bandCount, int elementBytes, boolean scoreByJaccard) {
  /// The whole signature is one band.
  public static final MinHashParams DEFAULT = new MinHashParams(1, 1, false);
}
