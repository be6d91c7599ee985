package io.elanus.role.proxy.api;

import io.elanus.base.error.DbException;
import java.util.List;
import java.util.Map;

/// A hybrid search: several searches of one collection whose hits are fused into one ranking.
///
/// @param target the collection, the output fields, and the partitions of every sub-search that
///   names none
/// @param searches the sub-searches, each with its own filter and partitions
/// @param rankParams `limit`, `offset`, `strategy`, `params` and the grouping options
/// @param functionScore boosts and an optional reranker, which overrides `strategy`, or a function
///   chain
public record HybridSearchRequest(
    ReadTarget target,
    List<SearchRequest> searches,
    Map<String, String> rankParams,
    Consistency consistency,
    FunctionScore functionScore) {
  private static final int MAX_SEARCHES = 1024;

  /// Throws PARAMETER_INVALID if a request has too many sub-searches. Decoders call this before
  /// they convert them, because an empty one expands a hundredfold.
  public static void checkSearchCount(int count) {
    if (count > MAX_SEARCHES) {
      throw invalidSearchCount(count);
    }
  }

  /// Returns the error for a request with no sub-searches or too many, in Milvus's wording.
  public static DbException invalidSearchCount(int count) {
    return DbException.invalid(
        "maximum of ann search requests is " + MAX_SEARCHES + ", but got " + count);
  }

  /// Returns the target with the first filter of any sub-search, to describe the request to people.
  public ReadTarget targetWithFirstFilter() {
    String filter =
        searches.stream()
            .map(search -> search.target().filter())
            .filter(text -> !text.isEmpty())
            .findFirst()
            .orElse("");
    return new ReadTarget(
        target.database(),
        target.collection(),
        target.partitions(),
        filter,
        target.templates(),
        target.outputFields());
  }

  /// Returns a copy with different sub-searches.
  public HybridSearchRequest withSearches(List<SearchRequest> newSearches) {
    return new HybridSearchRequest(target, newSearches, rankParams, consistency, functionScore);
  }
}
