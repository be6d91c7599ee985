package io.elanus.role.proxy.api;

import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/// A function chain as the client has sent it: operators that rescore, sort and select hits. Not
/// yet validated.
///
/// @param stage Milvus's name of the stage, such as `FunctionChainStageL2Rerank`
public record FunctionChain(String stage, List<Op> ops) {
  /// An operator. `inputs` and `outputs` are names of columns.
  ///
  /// @param expr the function of a `map`, whose arguments replace `inputs`; otherwise null
  public record Op(
      String name,
      @Nullable Call expr,
      List<String> inputs,
      List<String> outputs,
      Map<String, JsonNode> params) {}

  /// A function that is applied to columns.
  ///
  /// @param hasLiterals whether it has other arguments too, which no function takes
  public record Call(
      String name, List<String> columns, boolean hasLiterals, Map<String, JsonNode> params) {}
}
