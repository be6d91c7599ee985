package io.elanus.common.inference;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.net.URI;
import java.util.List;
import java.util.Map;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// The HTTP protocol of a remote rerank provider, configured for one search.
///
/// @param headers the authentication headers, which must not be logged
record RerankProvider(
    URI uri,
    Map<String, String> headers,
    BatchLimit limit,
    RequestEncoder encoder,
    ResponseDecoder decoder) {
  /// Builds the request body that scores a batch of documents against `query`.
  interface RequestEncoder {
    ObjectNode encode(String query, List<String> documents);
  }

  /// Locates the scores in a response. `items` is the JSON pointer of the result array, and `score`
  /// is the member that holds each score.
  record ResponseDecoder(String items, String score) {
    private static final ResponseDecoder RESULTS =
        new ResponseDecoder("/results", "relevance_score");

    /// Returns the scores in input order. Throws FUNCTION_FAILED if they cannot be assigned to
    /// inputs.
    List<Float> scores(JsonNode response) {
      List<JsonNode> results = ModelHttpClient.sortByIndex(response.at(items), "index");
      for (int i = 0; i < results.size(); i++) {
        if (results.get(i).has("index") && results.get(i).get("index").asInt(-1) != i) {
          throw DbException.withMessagePrefix(
              ErrorCode.FUNCTION_FAILED,
              "call rerank service failed, invalid or duplicated result index");
        }
      }
      return results.stream()
          .map(item -> item.path(score))
          .filter(JsonNode::isNumber)
          .map(JsonNode::floatValue)
          .toList();
    }
  }

  /// Returns the provider that `params` selects. Throws if it is unknown or its parameters are
  /// invalid.
  static RerankProvider of(ModelParams params) {
    return switch (params.provider()) {
      case "tei" -> tei(params);
      case "vllm" -> vllm(params);
      case "cohere" ->
          hosted(
              params,
              "https://api.cohere.com/v2/rerank",
              "MILVUS_COHERE_API_KEY",
              ResponseDecoder.RESULTS,
              "max_tokens_per_doc");
      case "siliconflow" ->
          hosted(
              params,
              "https://api.siliconflow.cn/v1/rerank",
              "MILVUS_SILICONFLOW_API_KEY",
              ResponseDecoder.RESULTS,
              "max_chunks_per_doc",
              "overlap_tokens");
      case "voyageai" -> voyage(params);
      case "ali" -> dashScope(params);
      case "huggingface" ->
          throw DbException.invalid(
              "unknown rerank model provider:huggingface; instead, serve the model with Text"
                  + " Embeddings Inference and use the provider tei, or run its ONNX export in the"
                  + " server with the provider onnx");
      default -> throw DbException.invalid("unknown rerank model provider:" + params.provider());
    };
  }

  /// Returns a request with `documents` in the array member `list`.
  private static ObjectNode body(String query, String list, List<String> documents) {
    ObjectNode body = ModelHttpClient.JSON.createObjectNode().put("query", query);
    documents.forEach(body.putArray(list)::add);
    return body;
  }

  private static RerankProvider tei(ModelParams params) {
    ObjectNode options = params.teiTruncation();
    return new RerankProvider(
        params.endpoint("/rerank"),
        params.bearerOfEndpoint("MILVUS_TEI_API_KEY"),
        new BatchLimit(params.batchSize(/* defaultValue= */ 32)),
        (query, documents) -> body(query, "texts", documents).setAll(options),
        new ResponseDecoder("", "score"));
  }

  private static RerankProvider vllm(ModelParams params) {
    return new RerankProvider(
        params.endpoint("/rerank"),
        params.bearerOfEndpoint("MILVUS_VLLM_API_KEY"),
        new BatchLimit(params.batchSize(/* defaultValue= */ 32)),
        (query, documents) ->
            withNumbers(body(query, "documents", documents), params, "truncate_prompt_tokens"),
        ResponseDecoder.RESULTS);
  }

  private static RerankProvider voyage(ModelParams params) {
    RerankProvider plain =
        hosted(
            params,
            "https://api.voyageai.com/v1/rerank",
            "MILVUS_VOYAGEAI_API_KEY",
            new ResponseDecoder("/data", "relevance_score"));
    ObjectNode options = params.flagIfSet("truncation");
    return new RerankProvider(
        plain.uri,
        plain.headers,
        new BatchLimit(plain.limit.texts(), params.model().equals("rerank-1") ? 100_000 : 300_000),
        (query, documents) -> plain.encoder.encode(query, documents).setAll(options),
        plain.decoder);
  }

  /// Copies those of the integer parameters `names` that are set into `body`.
  private static ObjectNode withNumbers(ObjectNode body, ModelParams params, String... names) {
    for (String name : names) {
      if (!params.get(name, "").isEmpty()) {
        body.put(name, params.getLong(name, 0));
      }
    }
    return body;
  }

  /// Configures a provider with a Cohere-style API. `numericParams` are passed through if they are
  /// set.
  private static RerankProvider hosted(
      ModelParams params,
      String address,
      String keyEnvVariable,
      ResponseDecoder decoder,
      String... numericParams) {
    String model = params.required("model_name");
    return new RerankProvider(
        params.url(address),
        params.bearer(keyEnvVariable),
        new BatchLimit(params.batchSize(/* defaultValue= */ 128)),
        (query, documents) ->
            withNumbers(
                body(query, "documents", documents).put("model", model), params, numericParams),
        decoder);
  }

  private static RerankProvider dashScope(ModelParams params) {
    String model = params.required("model_name");
    return new RerankProvider(
        params.url("https://dashscope.aliyuncs.com/api/v1/services/rerank/text-rerank/text-rerank"),
        params.bearer("MILVUS_DASHSCOPE_API_KEY"),
        new BatchLimit(params.batchSize(/* defaultValue= */ 128)),
        (query, documents) -> {
          ObjectNode body = ModelHttpClient.JSON.createObjectNode().put("model", model);
          body.set("input", body(query, "documents", documents));
          return body;
        },
        new ResponseDecoder("/output/results", "relevance_score"));
  }
}
