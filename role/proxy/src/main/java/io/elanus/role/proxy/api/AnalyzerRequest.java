package io.elanus.role.proxy.api;

import java.util.List;

/// A request to tokenize strings, either with explicit analyzer parameters or with the analyzer of
/// a field.
///
/// @param params the analyzer definition as JSON; must be empty if `collection` is set
/// @param collection the collection that contains `field`; empty to use `params`
/// @param analyzerNames selects among the analyzers of a multi-analyzer field: one name for all
///   strings, or one per string
public record AnalyzerRequest(
    String params,
    String database,
    String collection,
    String field,
    List<String> analyzerNames,
    List<String> texts) {
  public AnalyzerRequest {
    analyzerNames = List.copyOf(analyzerNames);
    texts = List.copyOf(texts);
  }
}
