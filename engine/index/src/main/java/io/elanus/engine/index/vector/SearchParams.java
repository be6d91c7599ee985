package io.elanus.engine.index.vector;

import io.elanus.base.schema.MetricType;

/// Validated search parameters. A range search has a radius and returns only these scores:
///
/// | metric | condition |
/// | --- | --- |
/// | smaller is better | `rangeFilter <= score < radius` |
/// | larger is better | `radius < score <= rangeFilter` |
///
/// @param ef HNSW and SCANN: the size of the candidate list. AUTOINDEX: a measure of the effort. 0
///   selects the default.
/// @param nprobe IVF: the number of lists to probe, or 0 for the default
/// @param radius the outer bound of a range search, or NaN for a top-k search
/// @param rangeFilter the inner bound of a range search, or NaN for none
/// @param refineK the multiple of `k` candidates that a quantized index rescores. For MAX_SIM, the
///   multiple of `k` neighbors to retrieve per query vector, or 0 to choose adaptively.
/// @param reproducible whether a scan must compute bit-identical scores in every process
/// @param effort the factor by which the search should miss fewer hits than at the default recall
///   target, for which `ef` and `nprobe` are only lower bounds; infinite to scan all rows; or
///   [#LITERAL]
public record SearchParams(
    int ef,
    int nprobe,
    float radius,
    float rangeFilter,
    float refineK,
    SparseParams sparse,
    MinHashParams minHash,
    boolean reproducible,
    float effort) {
  /// The effort of a search without a recall target, which takes its parameters literally.
  public static final float LITERAL = 0;

  /// The share of the hits that a search may miss at an effort of 1.
  public static final float DEFAULT_MISS_RATE = 0.03f;

  /// The highest factor by which a proxy corrects the effort. If a search needs that much, the
  /// index says nothing about its hits, so it scans all rows.
  private static final float MAX_CORRECTION = 64;

  /// A top-k search with the index's defaults.
  public static final SearchParams DEFAULT =
      new SearchParams(/* ef= */ 0, /* nprobe= */ 0, Float.NaN, Float.NaN);

  public SearchParams(
      int ef,
      int nprobe,
      float radius,
      float rangeFilter,
      float refineK,
      SparseParams sparse,
      MinHashParams minHash) {
    this(
        ef,
        nprobe,
        radius,
        rangeFilter,
        refineK,
        sparse,
        minHash,
        /* reproducible= */ false,
        LITERAL);
  }

  /// Creates parameters for dense vectors, without refinement.
  public SearchParams(int ef, int nprobe, float radius, float rangeFilter) {
    this(ef, nprobe, radius, rangeFilter, 1, SparseParams.DEFAULT, MinHashParams.DEFAULT);
  }

  public SearchParams withRange(float newRadius, float newRangeFilter) {
    return new SearchParams(
        ef, nprobe, newRadius, newRangeFilter, refineK, sparse, minHash, reproducible, effort);
  }

  public SearchParams withEf(int newEf) {
    return new SearchParams(
        newEf, nprobe, radius, rangeFilter, refineK, sparse, minHash, reproducible, effort);
  }

  public SearchParams withRefineK(float newRefineK) {
    return new SearchParams(
        ef, nprobe, radius, rangeFilter, newRefineK, sparse, minHash, reproducible, effort);
  }

  public SearchParams withReproducibleScores() {
    return new SearchParams(
        ef,
        nprobe,
        radius,
        rangeFilter,
        refineK,
        sparse,
        minHash,
        /* reproducible= */ true,
        effort);
  }

  public SearchParams withEffort(float newEffort) {
    return new SearchParams(
        ef, nprobe, radius, rangeFilter, refineK, sparse, minHash, reproducible, newEffort);
  }

  /// Returns a copy whose effort is multiplied by the proxy's correction. A search without a recall
  /// target stays literal.
  public SearchParams withEffortFactor(float factor) {
    return hasTarget()
        ? withEffort(factor >= MAX_CORRECTION ? Float.POSITIVE_INFINITY : effort * factor)
        : this;
  }

  public boolean hasTarget() {
    return effort != LITERAL;
  }

  public boolean isRange() {
    return !Float.isNaN(radius);
  }

  /// Returns whether `score` is within the range; always true for a top-k search. The negated
  /// comparisons also hold if `rangeFilter` is NaN.
  public boolean inRange(float score, MetricType metric) {
    if (!isRange()) {
      return true;
    }
    return metric.isLargerBetter()
        ? score > radius && !(score > rangeFilter)
        : score < radius && !(score < rangeFilter);
  }
}
