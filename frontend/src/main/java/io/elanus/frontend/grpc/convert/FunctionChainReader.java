package io.elanus.frontend.grpc.convert;

import com.google.protobuf.Message;
import io.elanus.role.proxy.api.FunctionChain;
import io.elanus.wire.proto.chain.FunctionChainExpr;
import io.elanus.wire.proto.chain.FunctionChainExprArg;
import io.elanus.wire.proto.chain.FunctionChainOp;
import io.elanus.wire.proto.chain.FunctionParamValue;
import io.elanus.wire.proto.newer.SearchRequestPart;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;

/// Converts the function chains of a search. They were added after Milvus 2.6, so they arrive as
/// unknown fields.
///
/// Thread-safe.
public final class FunctionChainReader {
  /// The number of `function_chains` in a SearchRequest.
  public static final int SEARCH_FIELD = SearchRequestPart.FUNCTION_CHAINS_FIELD_NUMBER;

  /// The number of `function_chains` in a HybridSearchRequest.
  public static final int HYBRID_SEARCH_FIELD = 15;

  private static final JsonNodeFactory NODES = JsonNodeFactory.instance;

  private FunctionChainReader() {}

  /// Returns the chains in the unknown `field`. Throws PARAMETER_INVALID if one is malformed.
  static List<FunctionChain> read(Message request, int field) {
    return request.getUnknownFields().getField(field).getLengthDelimitedList().stream()
        .map(bytes ->
            NestedMessages.parse(
                io.elanus.wire.proto.chain.FunctionChain.parser(), bytes, "function chain"))
        .map(chain ->
            new FunctionChain(
                chain.getStage().name(),
                chain.getOpsList().stream().map(FunctionChainReader::readOp).toList()))
        .toList();
  }

  private static FunctionChain.Op readOp(FunctionChainOp op) {
    return new FunctionChain.Op(
        op.getOp(),
        op.hasExpr() ? readCall(op.getExpr()) : null,
        List.copyOf(op.getInputsList()),
        List.copyOf(op.getOutputsList()),
        readParams(op.getParamsMap()));
  }

  private static FunctionChain.Call readCall(FunctionChainExpr expr) {
    List<String> columns =
        expr.getArgsList().stream()
            .filter(FunctionChainExprArg::hasColumn)
            .map(argument -> argument.getColumn().getName())
            .toList();
    return new FunctionChain.Call(
        expr.getName(),
        columns,
        columns.size() < expr.getArgsCount(),
        readParams(expr.getParamsMap()));
  }

  private static Map<String, JsonNode> readParams(Map<String, FunctionParamValue> values) {
    Map<String, JsonNode> params = new TreeMap<>();
    values.forEach((key, value) -> params.put(key, readValue(value)));
    return params;
  }

  /// A value of another kind becomes null, which every parameter rejects.
  private static JsonNode readValue(FunctionParamValue value) {
    return switch (value.getValueCase()) {
      case BOOL_VALUE -> NODES.booleanNode(value.getBoolValue());
      case INT64_VALUE -> NODES.numberNode(value.getInt64Value());
      case DOUBLE_VALUE -> NODES.numberNode(value.getDoubleValue());
      case STRING_VALUE -> NODES.stringNode(value.getStringValue());
      case ARRAY_VALUE ->
          NODES
              .arrayNode()
              .addAll(
                  value.getArrayValue().getValuesList().stream()
                      .map(FunctionChainReader::readValue)
                      .toList());
      case VALUE_NOT_SET -> NODES.nullNode();
    };
  }
}
