package io.elanus.common.inference;

import io.elanus.base.error.DbException;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Set;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// The HTTP protocol of a remote embedding provider, configured for one function. Parameter names
/// follow Milvus. Only TEI (Text Embeddings Inference) takes its address from the function; other
/// addresses come from the server's settings.
///
/// @param headers the authentication headers, which must not be logged
record EmbeddingProvider(
    URI uri,
    Map<String, String> headers,
    BatchLimit limit,
    RequestEncoder encoder,
    ResponseDecoder decoder) {
  /// The prompt is copied for each text, and the client chooses the size of a batch.
  private static final int MAX_PROMPT_CHARS_PER_BATCH = 256 << 10;

  private static final BatchLimit OPENAI_LIMIT =
      new BatchLimit(/* texts= */ 128, /* tokens= */ 300_000);

  private static final Set<String> INT8_PROVIDERS = Set.of("voyageai", "cohere");

  /// Builds the request body for a batch of queries or documents.
  interface RequestEncoder {
    ObjectNode encode(List<String> texts, boolean isQuery);
  }

  /// Extracts the vectors from a response, in input order.
  interface ResponseDecoder {
    List<JsonNode> vectors(JsonNode response);
  }

  /// Returns the provider that `params` selects. Throws if it is unknown or its parameters are
  /// invalid.
  static EmbeddingProvider of(EmbeddingParams params) {
    String provider = params.provider();
    EmbeddingProvider service =
        switch (provider) {
          case "openai" -> openAi(params);
          case "azure_openai" -> azure(params);
          case "siliconflow" -> siliconFlow(params);
          case "voyageai" -> voyage(params);
          case "cohere" -> cohere(params);
          case "tei" -> tei(params);
          case "dashscope" -> dashScope(params);
          case "gemini" -> gemini(params);
          default ->
              throw DbException.invalid(
                  "unsupported text embedding service provider: ["
                      + provider
                      + "] , list of supported [openai, azure_openai, voyageai, cohere, siliconflow,"
                      + " tei, dashscope, gemini, onnx]"
                      + alternativeTo(provider));
        };
    if (!INT8_PROVIDERS.contains(provider)) {
      params.requireFloats();
    }
    return service;
  }

  /// Returns the end of the error for a provider that only Milvus has, or else an empty string.
  private static String alternativeTo(String provider) {
    String gateway =
        "the provider openai with function.textEmbedding.providers.openai.url set to an"
            + " OpenAI-compatible gateway, or compute the vectors in the client";
    return switch (provider) {
      case "bedrock", "yc" -> "; instead, use " + gateway;
      case "vertexai" -> "; instead, use the provider gemini with a Gemini API key, or " + gateway;
      case "huggingface" ->
          "; instead, serve the model with Text Embeddings Inference and use the provider tei, or"
              + " run its ONNX export in the server with the provider onnx";
      default -> "";
    };
  }

  /// Returns a request with `texts` in the array member `list`. An empty `model` is omitted.
  private static ObjectNode body(String model, String list, List<String> texts) {
    ObjectNode body = ModelHttpClient.JSON.createObjectNode();
    if (!model.isEmpty()) {
      body.put("model", model);
    }
    texts.forEach(body.putArray(list)::add);
    return body;
  }

  /// Decodes the OpenAI format: `data[].embedding`, ordered by `index`.
  private static List<JsonNode> decodeOpenAiVectors(JsonNode response) {
    return ModelHttpClient.sortByIndex(response.path("data"), "index").stream()
        .map(item -> item.path("embedding"))
        .toList();
  }

  /// Encodes the OpenAI format. As for all providers, a `dim` of 0 is unset and is not sent.
  private static RequestEncoder openAiRequest(EmbeddingParams params) {
    return (texts, _) -> {
      ObjectNode body = body(params.model(), "input", texts).put("encoding_format", "float");
      if (!params.get("user", "").isEmpty()) {
        body.put("user", params.get("user", ""));
      }
      return params.dim() == 0 ? body : body.put("dimensions", params.dim());
    };
  }

  private static EmbeddingProvider openAi(EmbeddingParams params) {
    return new EmbeddingProvider(
        params.url("https://api.openai.com/v1/embeddings"),
        params.bearer("MILVUS_OPENAI_API_KEY"),
        OPENAI_LIMIT,
        openAiRequest(params),
        EmbeddingProvider::decodeOpenAiVectors);
  }

  private static EmbeddingProvider azure(EmbeddingParams params) {
    String resource = params.setting("resource_name");
    if (resource == null) {
      resource = ModelParams.environment("MILVUS_AZURE_OPENAI_RESOURCE_NAME");
    }
    if (resource == null && params.setting("url") == null) {
      throw DbException.invalid(
          "must configure the MILVUS_AZURE_OPENAI_RESOURCE_NAME environment variable in the Milvus"
              + " service");
    }
    String model = URLEncoder.encode(params.model(), StandardCharsets.UTF_8).replace("+", "%20");
    String key = params.requiredKey("MILVUS_AZURE_OPENAI_API_KEY");
    return new EmbeddingProvider(
        params
            .url("https://" + resource + ".openai.azure.com")
            .resolve("/openai/deployments/" + model + "/embeddings?api-version=2024-06-01"),
        Map.of("api-key", key),
        OPENAI_LIMIT,
        openAiRequest(params),
        EmbeddingProvider::decodeOpenAiVectors);
  }

  private static EmbeddingProvider siliconFlow(EmbeddingParams params) {
    return new EmbeddingProvider(
        params.url("https://api.siliconflow.cn/v1/embeddings"),
        params.bearer("MILVUS_SILICONFLOW_API_KEY"),
        new BatchLimit(/* texts= */ 32),
        openAiRequest(params),
        EmbeddingProvider::decodeOpenAiVectors);
  }

  private static EmbeddingProvider voyage(EmbeddingParams params) {
    ObjectNode options = params.flagIfSet("truncation");
    return new EmbeddingProvider(
        params.url("https://api.voyageai.com/v1/embeddings"),
        params.bearer("MILVUS_VOYAGEAI_API_KEY"),
        // Some models accept more tokens.
        new BatchLimit(/* texts= */ 128, /* tokens= */ 120_000),
        (texts, isQuery) -> {
          ObjectNode body =
              body(params.model(), "input", texts)
                  .put("input_type", isQuery ? "query" : "document")
                  .put("output_dtype", params.isInt8() ? "int8" : "float")
                  .setAll(options);
          return params.dim() == 0 ? body : body.put("output_dimension", params.dim());
        },
        EmbeddingProvider::decodeOpenAiVectors);
  }

  private static EmbeddingProvider cohere(EmbeddingParams params) {
    String truncate = params.get("truncate", "END");
    if (!List.of("NONE", "START", "END").contains(truncate)) {
      throw DbException.invalid("illegal parameters, truncate only supports [NONE, START, END]");
    }
    String type = params.isInt8() ? "int8" : "float";
    return new EmbeddingProvider(
        params.url("https://api.cohere.com/v2/embed"),
        params.bearer("MILVUS_COHERE_API_KEY"),
        new BatchLimit(/* texts= */ 96),
        (texts, isQuery) -> {
          ObjectNode body = body(params.model(), "texts", texts).put("truncate", truncate);
          body.putArray("embedding_types").add(type);
          if (!params.model().endsWith("v2.0")) { // v2.0 models have no input type.
            body.put("input_type", isQuery ? "search_query" : "search_document");
          }
          return params.dim() == 0 ? body : body.put("output_dimension", params.dim());
        },
        response -> List.copyOf(response.path("embeddings").path(type).values()));
  }

  private static EmbeddingProvider tei(EmbeddingParams params) {
    ObjectNode options = params.teiTruncation();
    return new EmbeddingProvider(
        params.endpoint("/embed"),
        params.bearerOfEndpoint("MILVUS_TEI_API_KEY"),
        new BatchLimit(params.batchSize(/* defaultValue= */ 32)),
        (texts, isQuery) -> {
          String prompt = params.prompt(isQuery);
          if ((long) prompt.length() * texts.size() > MAX_PROMPT_CHARS_PER_BATCH) {
            throw DbException.outOfRange(
                "length of the prompt times the texts of a batch",
                (long) prompt.length() * texts.size(),
                0,
                MAX_PROMPT_CHARS_PER_BATCH);
          }
          return body("", "inputs", texts.stream().map(prompt::concat).toList()).setAll(options);
        },
        response -> List.copyOf(response.values()));
  }

  private static EmbeddingProvider dashScope(EmbeddingParams params) {
    return new EmbeddingProvider(
        params.url(
            "https://dashscope.aliyuncs.com/api/v1/services/embeddings/text-embedding/text-embedding"),
        params.bearer("MILVUS_DASHSCOPE_API_KEY"),
        new BatchLimit(
            switch (params.model()) {
              case "text-embedding-v3" -> 6;
              case "text-embedding-v4" -> 10;
              default -> 25;
            }),
        (texts, isQuery) -> {
          ObjectNode body = ModelHttpClient.JSON.createObjectNode().put("model", params.model());
          texts.forEach(body.putObject("input").putArray("texts")::add);
          ObjectNode parameters =
              body.putObject("parameters")
                  .put("text_type", isQuery ? "query" : "document")
                  .put("output_type", "dense");
          if (params.dim() != 0) {
            parameters.put("dimension", params.dim());
          }
          return body;
        },
        response ->
            ModelHttpClient.sortByIndex(response.path("output").path("embeddings"), "text_index")
                .stream()
                .map(item -> item.path("embedding"))
                .toList());
  }

  private static EmbeddingProvider gemini(EmbeddingParams params) {
    String name = params.required("model_name").replaceFirst("^models/", "");
    String task = params.get("task", "");
    return new EmbeddingProvider(
        params.url(
            "https://generativelanguage.googleapis.com/v1beta/models/"
                + URLEncoder.encode(name, StandardCharsets.UTF_8)
                + ":batchEmbedContents"),
        Map.of("x-goog-api-key", params.requiredKey("MILVUS_GEMINI_API_KEY")),
        new BatchLimit(/* texts= */ 32),
        (texts, isQuery) -> {
          ObjectNode body = ModelHttpClient.JSON.createObjectNode();
          ArrayNode requests = body.putArray("requests");
          String defaultTask = isQuery ? "RETRIEVAL_QUERY" : "RETRIEVAL_DOCUMENT";
          for (String text : texts) {
            ObjectNode request = requests.addObject().put("model", "models/" + name);
            request.putObject("content").putArray("parts").addObject().put("text", text);
            request.put("taskType", task.isEmpty() ? defaultTask : task);
            if (params.dim() != 0) {
              request.put("outputDimensionality", params.dim());
            }
          }
          return body;
        },
        response ->
            response.path("embeddings").valueStream().map(item -> item.path("values")).toList());
  }
}
