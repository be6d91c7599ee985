package io.elanus.role.proxy.api;

import java.util.List;
import java.util.Map;

/// The `function_score` of a search: boosts and at most one reranker, not yet validated.
///
/// @param params `boost_mode` and `function_mode`, which define how boosts are combined
public record FunctionScore(List<Function> functions, Map<String, String> params) {
  /// The value for a search without scoring functions.
  public static final FunctionScore NONE = new FunctionScore(List.of(), Map.of());

  /// A scoring function. `type` must be `Rerank`, `inputs` and `outputs` are field names, and the
  /// parameter `reranker` selects the algorithm.
  public record Function(
      String type, List<String> inputs, List<String> outputs, Map<String, String> params) {}
}
