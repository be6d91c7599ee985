package io.elanus.role.proxy.api;

import java.util.List;
import java.util.Map;

/// The scoring functions of a search, not yet validated.
///
/// @param functions the boosts and at most one reranker of `function_score`
/// @param params `boost_mode` and `function_mode`, which define how boosts are combined
/// @param chains the `function_chains`, which exclude `functions`
public record FunctionScore(
    List<Function> functions, Map<String, String> params, List<FunctionChain> chains) {
  /// The value for a search without scoring functions.
  public static final FunctionScore NONE = new FunctionScore(List.of(), Map.of());

  /// Creates a value without function chains.
  public FunctionScore(List<Function> functions, Map<String, String> params) {
    this(functions, params, List.of());
  }

  /// Returns a copy with function chains.
  public FunctionScore withChains(List<FunctionChain> newChains) {
    return new FunctionScore(functions, params, newChains);
  }

  /// Returns whether there is no function and no chain.
  public boolean isEmpty() {
    return functions.isEmpty() && chains.isEmpty();
  }

  /// A scoring function. `type` must be `Rerank`, `inputs` and `outputs` are field names, and the
  /// parameter `reranker` selects the algorithm.
  public record Function(
      String type, List<String> inputs, List<String> outputs, Map<String, String> params) {}
}
