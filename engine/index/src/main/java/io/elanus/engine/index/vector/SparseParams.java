package io.elanus.engine.index.vector;

/// How sparse vectors are searched.
///
/// The smallest `dropRatio` of a query's values are left out. An entry of a row is worth its value
/// times the query's weight by inner product. By BM25 it is worth the weight times what the entry's
/// value, the number of times that a term is in a text of `length` terms, saturates to: `k1` and
/// `b` are the parameters of BM25 (Robertson and Zaragoza, 2009), `averageLength` is that of all
/// texts searched. The query's weights are the terms' inverse document frequencies: whoever makes
/// the query knows them.
///
/// Immutable.
public record SparseParams(
    float dropRatio, boolean isBm25, float k1, float b, float averageLength) {
  /// Inner product, nothing left out.
  public static final SparseParams DEFAULT = new SparseParams(0, false, 0, 0, 1);

  /// Never falls with `value`, never rises with `length`: so of several entries the largest value
  /// and the smallest length bound them all.
  public double impact(float value, float length) {
    if (!isBm25 || value == 0) {
      return value;
    }
    return value * (k1 + 1.0) / (value + k1 * (1 - b + b * length / averageLength));
  }
}
