package io.elanus.engine.index.vector;

/// Parameters for comparing MinHash signatures.
///
/// @param bandCount the number of LSH bands, each a run of consecutive elements
/// @param elementBytes the width of one hash value in the signature
/// @param scoreByJaccard whether a hit's score is the fraction of equal elements; otherwise every
///   row with a matching band scores 1
public record MinHashParams(int bandCount, int elementBytes, boolean scoreByJaccard) {
  /// Treats the whole signature as one band.
  public static final MinHashParams DEFAULT =
      new MinHashParams(/* bandCount= */ 1, /* elementBytes= */ 1, /* scoreByJaccard= */ false);
}
