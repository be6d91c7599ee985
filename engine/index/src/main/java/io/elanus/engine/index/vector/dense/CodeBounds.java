package io.elanus.engine.index.vector.dense;

/// Computes upper bounds of the similarities of an index's rows from their codes, without reading
/// the vectors. Similarities are those of [VectorRows].
///
/// Not thread-safe. The index must stay reachable while an instance is in use.
public interface CodeBounds {
  /// A margin that a row's error exceeds with a probability of less than 3 × 10⁻⁷ (decision 0014).
  /// Bounds with this margin also allow for the errors that are not random.
  float STRICT_MARGIN = 5;

  /// Receives rows in no particular order.
  interface Sink {
    void accept(int row, float bound);
  }

  /// Selects query `q` of a batch. Returns false if it is too long or too short for estimates.
  boolean prepare(QueryBatch queries, int q);

  /// Passes every row whose bound exceeds `floor` to `sink`. Rows without a code have an infinite
  /// bound.
  ///
  /// @param margin the distance between an estimate and its bound, in standard deviations
  void scan(float margin, float floor, Sink sink);

  /// Returns a value that about `share` of the bounds exceed, judging from a sample.
  float quantile(float margin, double share);

  /// Passes the estimates of about `share` of the rows, which tend to be near the query, to `sink`.
  void scanNearest(float share, Sink sink);
}
