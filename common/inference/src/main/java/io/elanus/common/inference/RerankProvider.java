package io.elanus.common.inference;

import io.elanus.base.error.DbException;
import java.net.URI;
import java.util.List;
import java.util.Map;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// How the service is asked that ranks texts for one search: where, by which headers, at most
/// `batchSize` texts at a time, and in which words.
///
/// Immutable.
record RerankProvider(
    URI uri,
    Map<String, String> headers,
    int batchSize,
    RequestEncoder encoder,
    ResponseDecoder decoder) {
  /// The body that asks how well texts answer `query`.
  interface RequestEncoder {
    ObjectNode encode(String query, List<String> texts);
  }

  /// Where the answer has its items, and the name under which each has its score.
  record ResponseDecoder(String items, String score) {
    private static final ResponseDecoder RESULTS =
        new ResponseDecoder("/results", "relevance_score");

    /// A score for each text.
    List<Float> scores(JsonNode response) {
      return ModelHttpClient.sortByIndex(response.at(items), "index").stream()
          .map(item -> item.path(score))
          .filter(JsonNode::isNumber)
          .map(JsonNode::floatValue)
          .toList();
    }
  }

  /// Error 1100 for parameters that can't be.
  static RerankProvider of(ModelParams params) {
    return switch (params.provider()) {
      case "tei" -> tei(params);
      case "vllm" -> vllm(params);
      case "cohere" ->
          hosted(
              params,
              "https://api.cohere.com/v2/rerank",
              "MILVUS_COHERE_API_KEY",
              ResponseDecoder.RESULTS);
      case "siliconflow" ->
          hosted(
              params,
              "https://api.siliconflow.cn/v1/rerank",
              "MILVUS_SILICONFLOW_API_KEY",
              ResponseDecoder.RESULTS,
              "max_chunks_per_doc",
              "overlap_tokens");
      case "voyageai" ->
          hosted(
              params,
              "https://api.voyageai.com/v1/rerank",
              "MILVUS_VOYAGEAI_API_KEY",
              new ResponseDecoder("/data", "relevance_score"));
      case "ali" -> dashScope(params);
      default -> throw DbException.invalid("unknown rerank model provider:" + params.provider());
    };
  }

  private static ObjectNode body(String query, String list, List<String> texts) {
    ObjectNode body = ModelHttpClient.JSON.createObjectNode().put("query", query);
    texts.forEach(body.putArray(list)::add);
    return body;
  }

  private static RerankProvider tei(ModelParams params) {
    boolean truncate = params.getBoolean("truncate", false);
    String direction = params.truncationDirection();
    return new RerankProvider(
        params.endpoint("/rerank"),
        params.bearerOfEndpoint("MILVUS_TEI_API_KEY"),
        params.batchSize(32),
        (query, texts) -> {
          ObjectNode body = body(query, "texts", texts).put("truncate", truncate);
          return direction.isEmpty() ? body : body.put("truncation_direction", direction);
        },
        new ResponseDecoder("", "score"));
  }

  private static RerankProvider vllm(ModelParams params) {
    return new RerankProvider(
        params.endpoint("/rerank"),
        params.bearerOfEndpoint("MILVUS_VLLM_API_KEY"),
        params.batchSize(32),
        (query, texts) ->
            withNumbers(body(query, "documents", texts), params, "truncate_prompt_tokens"),
        ResponseDecoder.RESULTS);
  }

  private static ObjectNode withNumbers(ObjectNode body, ModelParams params, String... names) {
    for (String name : names) {
      if (!params.get(name, "").isEmpty()) {
        body.put(name, params.getLong(name, 0));
      }
    }
    return body;
  }

  /// `numericParams` are parameters that the service takes as they are.
  private static RerankProvider hosted(
      ModelParams params,
      String address,
      String variable,
      ResponseDecoder decoder,
      String... numericParams) {
    String model = params.required("model_name");
    return new RerankProvider(
        params.url(address),
        params.bearer(variable),
        params.batchSize(128),
        (query, texts) ->
            withNumbers(body(query, "documents", texts).put("model", model), params, numericParams),
        decoder);
  }

  private static RerankProvider dashScope(ModelParams params) {
    String model = params.required("model_name");
    return new RerankProvider(
        params.url("https://dashscope.aliyuncs.com/api/v1/services/rerank/text-rerank/text-rerank"),
        params.bearer("MILVUS_DASHSCOPE_API_KEY"),
        params.batchSize(128),
        (query, texts) -> {
          ObjectNode body = ModelHttpClient.JSON.createObjectNode().put("model", model);
          body.set("input", body(query, "documents", texts));
          return body;
        },
        new ResponseDecoder("/output/results", "relevance_score"));
  }
}
