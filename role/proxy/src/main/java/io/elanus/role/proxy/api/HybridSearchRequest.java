package io.elanus.role.proxy.api;

import java.util.List;
import java.util.Map;

/// A hybrid search: several searches of one collection whose hits are fused into one ranking.
///
/// Immutable.
///
/// @param target the collection, the output fields, and the partitions of every sub-search that
///   names none
/// @param searches the sub-searches, each with its own filter and partitions
/// @param rankParams `limit`, `offset`, `strategy`, `params` and the grouping options
/// @param functionScore boosts and an optional reranker, which overrides `strategy`
public record HybridSearchRequest(
    ReadTarget target,
    List<SearchRequest> searches,
    Map<String, String> rankParams,
    Consistency consistency,
    FunctionScore functionScore) {

  /// Creates a request that is ranked by the `strategy` in `rankParams`.
  public HybridSearchRequest(
      ReadTarget target,
      List<SearchRequest> searches,
      Map<String, String> rankParams,
      Consistency consistency) {
    this(target, searches, rankParams, consistency, FunctionScore.NONE);
  }

  /// Returns a copy with different sub-searches.
  public HybridSearchRequest withSearches(List<SearchRequest> newSearches) {
    return new HybridSearchRequest(target, newSearches, rankParams, consistency, functionScore);
  }
}
