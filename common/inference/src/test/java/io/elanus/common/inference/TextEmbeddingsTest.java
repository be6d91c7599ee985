package io.elanus.common.inference;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.engine.model.LocalModels;
import io.elanus.testkit.TestThreads;
import io.elanus.testkit.TinyModels;
import io.elanus.wire.service.CallContext;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests embedding functions against a stub provider and a tiny local model.
class TextEmbeddingsTest {
  private static final CallContext CONTEXT = CallContext.background("test");
  private static final FieldSchema TEXT = FieldSchema.of(101, "text", DataType.VARCHAR);
  private static final FieldSchema VECTOR =
      FieldSchema.of(102, "v", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "2"));

  private final SystemThreads threads = new SystemThreads("test", (where, failure) -> {});
  private final Map<String, String> settings = new TreeMap<>();
  private StubModelServer stub;

  @BeforeEach
  void start() throws IOException {
    stub = new StubModelServer();
    settings.put("elanus.model.allowedEndpoints", "http://127.0.0.1:*");
    settings.put(
        "credential.mine.providers", "openai, azure_openai, siliconflow, dashscope, gemini");
  }

  @AfterEach
  void stop() {
    stub.close();
    threads.close();
  }

  private static FunctionSchema function(String provider, Map<String, String> more) {
    Map<String, String> params = new TreeMap<>(more);
    params.put("provider", provider);
    return new FunctionSchema(
        100, "f", "", FunctionType.TEXT_EMBEDDING, List.of("text"), List.of("v"), params);
  }

  private TextEmbeddings embeddings() {
    ModelConfig config = ConfigBinder.bind(ModelConfig.class, Settings.of(settings));
    return new TextEmbeddings(
        config,
        threads,
        new LocalModels(
            config.localDirectory(), config.localLimits(), MemoryBudget.unlimited(), threads),
        UnaryOperator.identity());
  }

  private float[] vector(FunctionSchema function, String text, boolean isQuery) {
    try (TextEmbeddings embeddings = embeddings()) {
      List<byte[]> vectors =
          embeddings.embed(function, VECTOR, List.of(text), isQuery, CONTEXT).join();
      ColumnBuilder out =
          new ColumnBuilder(DataType.FLOAT_VECTOR, /* dim= */ 2, /* expectedRows= */ 1);
      vectors.forEach(out::addBytes);
      return out.build().floatVectorAt(0);
    }
  }

  @Test
  void callsTeiAtFunctionEndpoint() {
    stub.handler = body -> "[[1.5, -2]]";
    FunctionSchema function =
        function(
            "TEI", Map.of("endpoint", stub.address, "search_prompt", "find: ", "truncate", "true"));

    assertThat(vector(function, "a \"b\"", /* isQuery= */ true)).containsExactly(1.5f, -2);

    assertThat(stub.requests)
        .containsExactly(
            new StubModelServer.RecordedRequest(
                "/embed", "", "{\"inputs\":[\"find: a \\\"b\\\"\"],\"truncate\":true}"));
  }

  @Test
  void ordersOpenAiVectorsByIndex() {
    settings.put("function.textEmbedding.providers.openai.url", stub.address + "/v1/embeddings");
    settings.put("credential.mine.apikey", "secret");
    stub.handler =
        body -> "{\"data\":[{\"index\":1,\"embedding\":[3,4]},{\"index\":0,\"embedding\":[1,2]}]}";
    CollectionSchema schema =
        new CollectionSchema(
            "c",
            "",
            /* dynamicFieldEnabled= */ false,
            /* version= */ 1,
            List.of(TEXT, VECTOR),
            List.of(),
            List.of(
                function("openai", Map.of("model_name", "m", "credential", "mine", "dim", "2"))));
    ColumnBuilder texts = new ColumnBuilder(DataType.VARCHAR, /* dim= */ 0, /* expectedRows= */ 2);
    texts.addString("a");
    texts.addString("b");

    ColumnBatch rows;
    try (TextEmbeddings embeddings = embeddings()) {
      rows =
          embeddings
              .complete(
                  schema, new ColumnBatch(2, Map.of(new FieldId(101), texts.build())), CONTEXT)
              .join();
    }

    Column vectors = Objects.requireNonNull(rows.columns().get(VECTOR.id()));
    assertThat(vectors.floatVectorAt(0)).containsExactly(1, 2);
    assertThat(vectors.floatVectorAt(1)).containsExactly(3, 4);
    assertThat(stub.requests)
        .containsExactly(
            new StubModelServer.RecordedRequest(
                "/v1/embeddings",
                "Bearer secret",
                "{\"model\":\"m\",\"input\":[\"a\",\"b\"],\"encoding_format\":\"float\","
                    + "\"dimensions\":2}"));
  }

  @Test
  void sendsInputTypeToCohereAndVoyage() {
    settings.put("function.textEmbedding.providers.cohere.url", stub.address + "/v2/embed");
    settings.put("function.textEmbedding.providers.cohere.credential", "mine");
    settings.put("function.textEmbedding.providers.voyageai.url", stub.address + "/v1/embeddings");
    settings.put("function.textEmbedding.providers.voyageai.credential", "mine");
    settings.put("credential.mine.apikey", "secret");

    stub.handler = body -> "{\"embeddings\":{\"float\":[[1,2]]}}";
    assertThat(vector(function("cohere", Map.of()), "a", /* isQuery= */ true))
        .containsExactly(1, 2);
    stub.handler = body -> "{\"data\":[{\"embedding\":[1,2]}]}";
    assertThat(vector(function("voyageai", Map.of()), "a", /* isQuery= */ false))
        .containsExactly(1, 2);

    assertThat(stub.requests.get(0).body()).contains("\"input_type\":\"search_query\"");
    assertThat(stub.requests.get(1).body()).contains("\"input_type\":\"document\"");
  }

  /// A request may take five provider calls, so batches of 2 limit it to 10 texts.
  @Test
  void splitsRequestIntoProviderBatches() {
    stub.handler = body -> body.contains("\"b\"") ? "[[1,2],[3,4]]" : "[[5,6]]";
    FunctionSchema function =
        function("TEI", Map.of("endpoint", stub.address, "max_client_batch_size", "2"));

    try (TextEmbeddings embeddings = embeddings()) {
      assertThat(
              embeddings
                  .embed(function, VECTOR, List.of("a", "b", "c"), /* areQueries= */ false, CONTEXT)
                  .join())
          .hasSize(3);
      assertThat(stub.requests).hasSize(2);
      assertThatThrownBy(() ->
              embeddings
                  .embed(
                      function,
                      VECTOR,
                      Collections.nCopies(11, "a"),
                      /* areQueries= */ false,
                      CONTEXT)
                  .join())
          .hasMessageContaining("embedding supports up to [10] pieces of data at a time, got [11]");
    }
  }

  @Test
  void importsBypassInputLimit() {
    stub.handler = body -> "[[1,2],[3,4]]";
    FunctionSchema function =
        function("TEI", Map.of("endpoint", stub.address, "max_client_batch_size", "2"));
    CollectionSchema schema =
        new CollectionSchema(
            "c",
            "",
            /* dynamicFieldEnabled= */ false,
            /* version= */ 1,
            List.of(TEXT, VECTOR),
            List.of(),
            List.of(function));
    ColumnBuilder texts = new ColumnBuilder(DataType.VARCHAR, /* dim= */ 0, /* expectedRows= */ 12);
    for (int i = 0; i < 12; i++) {
      texts.addString("a");
    }
    ColumnBatch rows = new ColumnBatch(12, Map.of(TEXT.id(), texts.build()));

    try (TextEmbeddings embeddings = embeddings()) {
      ColumnBatch complete = embeddings.completeImported(schema, rows, CONTEXT).join();
      Column vectors = Objects.requireNonNull(complete.columns().get(VECTOR.id()));
      assertThat(vectors.floatVectorAt(11)).containsExactly(3, 4);
      assertThat(stub.requests).hasSize(6);
      assertThatThrownBy(() -> embeddings.complete(schema, rows, CONTEXT))
          .hasMessageContaining("embedding supports up to [10] pieces of data at a time, got [12]");
    }
  }

  @Test
  void reportsProviderErrorWithoutApiKey() {
    settings.put("function.textEmbedding.providers.siliconflow.url", stub.address);
    settings.put("credential.mine.apikey", "secret");
    stub.status = 401;
    stub.handler = body -> "who are you?";

    assertThatThrownBy(() ->
            vector(
                function("siliconflow", Map.of("credential", "mine")), "a", /* isQuery= */ false))
        .hasMessageContaining("call service failed, errs:[401 Unauthorized, who are you?]")
        .hasMessageNotContaining("secret");
    assertThat(ConfigBinder.bind(ModelConfig.class, Settings.of(settings)).toString())
        .doesNotContain("secret");
  }

  @Test
  void vectorsMustFitTheirField() {
    stub.handler = body -> "[[1,2,3]]";

    assertThatThrownBy(() ->
            vector(function("TEI", Map.of("endpoint", stub.address)), "a", /* isQuery= */ false))
        .hasMessageContaining(
            "the required embedding dim is [2], but the embedding obtained from the model is [3]");
  }

  @Test
  void sendsApiKeyOnlyToConfiguredEndpoint() {
    settings.put("credential.forTei.apikey", "known");
    settings.put("function.textEmbedding.providers.tei.credential", "forTei");
    stub.handler = body -> "[[1,2]]";
    FunctionSchema function = function("tei", Map.of("endpoint", stub.address));

    vector(function, "a", /* isQuery= */ false);
    assertThatThrownBy(() ->
            vector(
                function("tei", Map.of("endpoint", stub.address, "credential", "forTei")),
                "a",
                /* isQuery= */ false))
        .hasMessageContaining("which is not the configured url of the provider tei");
    settings.put("function.textEmbedding.providers.tei.url", stub.address + "/v1");
    vector(function, "a", /* isQuery= */ false);

    assertThat(stub.requests)
        .extracting(StubModelServer.RecordedRequest::authorization)
        .containsExactly("", "Bearer known");
  }

  @Test
  void timesOutUnresponsiveProvider() throws IOException {
    try (ServerSocket silent = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
        TestThreads manual = new TestThreads();
        TextEmbeddings embeddings =
            new TextEmbeddings(
                ConfigBinder.bind(ModelConfig.class, Settings.of(settings)),
                manual,
                new LocalModels(
                    "", ModelConfig.DEFAULT.localLimits(), MemoryBudget.unlimited(), manual),
                UnaryOperator.identity())) {
      String endpoint = "http://127.0.0.1:" + silent.getLocalPort();
      CompletableFuture<List<byte[]>> vectors =
          embeddings.embed(
              function("tei", Map.of("endpoint", endpoint)),
              VECTOR,
              List.of("a"),
              /* areQueries= */ false,
              CONTEXT);

      assertThatThrownBy(() -> manual.await(vectors, Duration.ofMinutes(2)))
          .hasMessageContaining("call service failed: no response within 30 s");
    }
  }

  @Test
  void cancellationAbortsTheCallToTheProvider() throws IOException {
    Cancellation cancellation = new Cancellation();
    try (ServerSocket silent = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
        TextEmbeddings embeddings = embeddings()) {
      String endpoint = "http://127.0.0.1:" + silent.getLocalPort();
      CompletableFuture<List<byte[]>> vectors =
          embeddings.embed(
              function("tei", Map.of("endpoint", endpoint)),
              VECTOR,
              List.of("a"),
              /* areQueries= */ false,
              CONTEXT.withCancellation(cancellation));

      try (var _ = silent.accept()) {
        cancellation.cancel(DbException.of(ErrorCode.CANCELED));

        // Without the abort, the attempt would last for 30 seconds.
        assertThat(vectors)
            .failsWithin(Duration.ofSeconds(25))
            .withThrowableThat()
            .havingCause()
            .isSameAs(cancellation.reason());
      }
    }
  }

  @Test
  void stripsApiKeysAndKeepsThemOutOfErrors() {
    settings.put("function.textEmbedding.providers.openai.url", stub.address);
    settings.put("credential.file.apikey", "secret\n");
    settings.put("credential.file.providers", "openai");
    settings.put("credential.broken.apikey", "sec\nret");
    settings.put("credential.broken.providers", "openai");
    stub.handler = body -> "{\"data\":[{\"embedding\":[1,2]}]}";

    vector(function("openai", Map.of("credential", "file")), "a", /* isQuery= */ false);
    assertThat(stub.requests)
        .extracting(StubModelServer.RecordedRequest::authorization)
        .containsExactly("Bearer secret");
    assertThatThrownBy(() ->
            vector(function("openai", Map.of("credential", "broken")), "a", /* isQuery= */ false))
        .hasMessageContaining("the API key of the model service can't be sent")
        .cause()
        .hasMessageNotContaining("sec\n")
        .hasNoCause();
  }

  @Test
  void rejectsInt8FieldForFloatProvider() {
    FieldSchema bytes =
        FieldSchema.of(102, "v", DataType.INT8_VECTOR).withTypeParams(Map.of("dim", "2"));
    FunctionSchema function = function("tei", Map.of("endpoint", stub.address));
    CollectionSchema schema =
        new CollectionSchema(
            "c",
            "",
            /* dynamicFieldEnabled= */ false,
            /* version= */ 1,
            List.of(TEXT, bytes),
            List.of(),
            List.of(function));

    try (TextEmbeddings embeddings = embeddings()) {
      assertThatThrownBy(() -> embeddings.check(schema, CONTEXT).join())
          .hasMessageContaining("model output is FloatVector, field type is Int8Vector");
    }
    assertThat(stub.requests).isEmpty();
  }

  @Test
  void azureRequiresUrlAndEncodesModelName() {
    settings.put("credential.mine.apikey", "secret");
    stub.handler = body -> "{\"data\":[{\"embedding\":[1,2]}]}";
    FunctionSchema function =
        function("azure_openai", Map.of("credential", "mine", "model_name", "my model"));

    assertThatThrownBy(() -> vector(function, "a", /* isQuery= */ false))
        .hasMessageContaining("must configure the MILVUS_AZURE_OPENAI_RESOURCE_NAME");
    settings.put("function.textEmbedding.providers.azure_openai.url", stub.address);
    vector(function, "a", /* isQuery= */ false);

    assertThat(stub.requests)
        .extracting(StubModelServer.RecordedRequest::path)
        .containsExactly("/openai/deployments/my%20model/embeddings?api-version=2024-06-01");
  }

  @Test
  void rejectsInvalidParameters() {
    settings.put("function.textEmbedding.providers.cohere.enable", "false");

    assertThatThrownBy(() ->
            vector(function("TEI", Map.of("endpoint", "file:///x")), "a", /* isQuery= */ false))
        .hasMessageContaining("endpoint: [file:///x] is not a valid http/https link");
    assertThatThrownBy(() -> vector(function("cohere", Map.of()), "a", /* isQuery= */ false))
        .hasMessageContaining("text embedding model provider [cohere] is disabled");
    assertThatThrownBy(() -> vector(function("mine", Map.of()), "a", /* isQuery= */ false))
        .hasMessageContaining("unsupported text embedding service provider: [mine]");
    Map.of("bedrock", "openai", "yc", "openai", "vertexai", "gemini", "huggingface", "onnx")
        .forEach((missing, alternative) ->
            assertThatThrownBy(() -> vector(function(missing, Map.of()), "a", /* isQuery= */ false))
                .hasMessageContaining("the provider " + alternative));
    assertThatThrownBy(
            () -> vector(function("openai", Map.of("credential", "no")), "a", /* isQuery= */ false))
        .hasMessageContaining("no is not a apikey crediential");
    assertThatThrownBy(() ->
            vector(function("TEI", Map.of("endpoint", stub.address)), "", /* isQuery= */ true))
        .hasMessageContaining("there is an empty string in the queries");
  }

  @Test
  void encodesDashScopeAndGeminiRequests() {
    settings.put("credential.mine.apikey", "secret");
    settings.put("function.textEmbedding.providers.dashscope.url", stub.address);
    settings.put("function.textEmbedding.providers.gemini.url", stub.address);
    Map<String, String> params = Map.of("credential", "mine", "model_name", "models/m", "dim", "2");

    stub.handler = body -> "{\"output\":{\"embeddings\":[{\"text_index\":0,\"embedding\":[1,2]}]}}";
    assertThat(vector(function("dashscope", params), "a", /* isQuery= */ true))
        .containsExactly(1, 2);
    stub.handler = body -> "{\"embeddings\":[{\"values\":[3,4]}]}";
    assertThat(vector(function("gemini", params), "a", /* isQuery= */ false)).containsExactly(3, 4);

    assertThat(stub.requests)
        .extracting(StubModelServer.RecordedRequest::body)
        .containsExactly(
            "{\"model\":\"models/m\",\"input\":{\"texts\":[\"a\"]},\"parameters\":"
                + "{\"text_type\":\"query\",\"output_type\":\"dense\",\"dimension\":2}}",
            "{\"requests\":[{\"model\":\"models/m\",\"content\":{\"parts\":[{\"text\":\"a\"}]},"
                + "\"taskType\":\"RETRIEVAL_DOCUMENT\",\"outputDimensionality\":2}]}");
  }

  /// The model maps `a` to (3, 0) and `b` to (0, 4). With its prompt the query is `b a`, which
  /// normalizes to (0.6, 0.8).
  @Test
  @Tag("full")
  void runsLocalOnnxModel(@TempDir Path directory) throws IOException {
    FunctionSchema function =
        function("onnx", Map.of("model_name", "embedder", "search_prompt", "b "));
    assertThatThrownBy(() -> vector(function, "a", /* isQuery= */ false))
        .hasMessageContaining("elanus.model.folder is not set");

    TinyModels.copy("embedder", directory);
    settings.put("elanus.model.folder", directory.toString());

    assertThat(vector(function, "a", /* isQuery= */ false)).containsExactly(1, 0);
    assertThat(vector(function, "a", /* isQuery= */ true))
        .containsExactly(new float[] {0.6f, 0.8f}, within(1e-6f));
    FieldSchema wide =
        FieldSchema.of(102, "v", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "3"));
    CollectionSchema schema =
        new CollectionSchema(
            "c",
            "",
            /* dynamicFieldEnabled= */ false,
            /* version= */ 1,
            List.of(TEXT, wide),
            List.of(),
            List.of(function));
    try (TextEmbeddings embeddings = embeddings()) {
      assertThatThrownBy(() -> embeddings.check(schema, CONTEXT).join())
          .hasMessageContaining("the required embedding dim is [3]");
    }
    settings.put("function.textEmbedding.providers.onnx.enable", "false");
    assertThatThrownBy(() -> vector(function, "a", /* isQuery= */ false))
        .hasMessageContaining("text embedding model provider [onnx] is disabled");
  }

  @Test
  void rejectsUnlistedEndpointsAndKeysOfOtherProviders() {
    settings.remove("elanus.model.allowedEndpoints");
    settings.put("credential.mine.apikey", "secret");
    settings.put("function.textEmbedding.providers.cohere.url", stub.address);

    assertThatThrownBy(() ->
            vector(function("tei", Map.of("endpoint", stub.address)), "a", /* isQuery= */ false))
        .hasMessageContaining("elanus.model.allowedEndpoints");
    assertThatThrownBy(() ->
            vector(function("cohere", Map.of("credential", "mine")), "a", /* isQuery= */ false))
        .hasMessageContaining("is not bound to the provider cohere");
    assertThat(stub.requests).isEmpty();
  }
}
