package io.elanus.engine.index.vector;

import io.elanus.base.schema.MetricType;

/// How to search, after defaults and checks.
///
/// `ef` (HNSW) and `nprobe` (IVF) are 0 when the index shall choose. `refineK` is how many times
/// the asked hits a search by codes scores by their vectors, and one by lists takes as the nearest
/// vectors to one of a list's (0: as the search finds best). `radius` and `rangeFilter` are NaN
/// when not given; a range search has at least a radius.
///
/// | metric | a hit must satisfy |
/// | --- | --- |
/// | smaller is better | `rangeFilter <= score < radius` |
/// | larger is better | `radius < score <= rangeFilter` |
///
/// With `reproducible`, a scan gives a row the same score in every process and at any time.
///
/// Immutable.
public record SearchParams(
    int ef,
    int nprobe,
    float radius,
    float rangeFilter,
    float refineK,
    SparseParams sparse,
    MinHashParams minHash,
    boolean reproducible) {
  /// Everything by default, no range.
  public static final SearchParams DEFAULT = new SearchParams(0, 0, Float.NaN, Float.NaN);

  public SearchParams(
      int ef,
      int nprobe,
      float radius,
      float rangeFilter,
      float refineK,
      SparseParams sparse,
      MinHashParams minHash) {
    this(ef, nprobe, radius, rangeFilter, refineK, sparse, minHash, false);
  }

  /// For dense vectors.
  public SearchParams(int ef, int nprobe, float radius, float rangeFilter) {
    this(ef, nprobe, radius, rangeFilter, 1, SparseParams.DEFAULT, MinHashParams.DEFAULT);
  }

  /// For sparse vectors.
  public static SearchParams ofSparse(SparseParams sparse) {
    return new SearchParams(0, 0, Float.NaN, Float.NaN, 1, sparse, MinHashParams.DEFAULT);
  }

  public static SearchParams ofEf(int ef) {
    return new SearchParams(ef, 0, Float.NaN, Float.NaN);
  }

  public static SearchParams ofNprobe(int nprobe) {
    return new SearchParams(0, nprobe, Float.NaN, Float.NaN);
  }

  public SearchParams withRange(float newRadius, float newRangeFilter) {
    return new SearchParams(
        ef, nprobe, newRadius, newRangeFilter, refineK, sparse, minHash, reproducible);
  }

  public SearchParams withEf(int newEf) {
    return new SearchParams(
        newEf, nprobe, radius, rangeFilter, refineK, sparse, minHash, reproducible);
  }

  public SearchParams withRefineK(float newRefineK) {
    return new SearchParams(
        ef, nprobe, radius, rangeFilter, newRefineK, sparse, minHash, reproducible);
  }

  public SearchParams withReproducibleScores() {
    return new SearchParams(ef, nprobe, radius, rangeFilter, refineK, sparse, minHash, true);
  }

  public boolean isRange() {
    return !Float.isNaN(radius);
  }

  /// Whether a score lies in the range; true for all when there is no range.
  public boolean inRange(float score, MetricType metric) {
    if (!isRange()) {
      return true;
    }
    return metric.isLargerBetter()
        ? score > radius && !(score > rangeFilter)
        : score < radius && !(score < rangeFilter);
  }
}
