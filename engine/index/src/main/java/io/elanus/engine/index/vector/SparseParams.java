package io.elanus.engine.index.vector;

/// Parameters for scoring sparse vectors. A row's score is the sum of `query weight × impact` over
/// the terms that it shares with the query.
///
/// For IP, the impact is the row's value. For BM25, it is the saturated term frequency, and the
/// caller has already multiplied the query weights by the IDF. See Robertson and Zaragoza, "The
/// Probabilistic Relevance Framework: BM25 and Beyond" (2009).
///
/// @param dropRatio the fraction of the query's smallest weights to ignore, in `[0, 1)`
/// @param k1 BM25: term frequency saturation
/// @param b BM25: document length normalization
/// @param averageLength BM25: the average document length of the searched corpus, in terms
public record SparseParams(
    float dropRatio, boolean isBm25, float k1, float b, float averageLength) {
  /// Inner product with all query terms.
  public static final SparseParams DEFAULT =
      new SparseParams(
          /* dropRatio= */ 0, /* isBm25= */ false, /* k1= */ 0, /* b= */ 0, /* averageLength= */ 1);

  /// Returns the impact of a value in a document of `length` terms. It is non-decreasing in `value`
  /// and non-increasing in `length`, so the maximum value and the minimum length bound a block of
  /// postings.
  public double impact(float value, float length) {
    if (!isBm25 || value == 0) {
      return value;
    }
    return value * (k1 + 1.0) / (value + k1 * (1 - b + b * length / averageLength));
  }
}
