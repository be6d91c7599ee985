package io.elanus.common.inference;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.time.Deadline;
import io.elanus.engine.model.LocalModels;
import io.elanus.testkit.TinyModels;
import io.elanus.wire.service.CallContext;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests reranking against a stub provider and a tiny local model.
class TextRerankerTest {
  private static final CallContext CONTEXT = CallContext.background("test");
  private static final String RESULTS =
      "[{\"index\":1,\"relevance_score\":0.25},{\"index\":0,\"relevance_score\":0.5}]";

  private final SystemThreads threads = new SystemThreads("test", (where, failure) -> {});
  private final Map<String, String> settings = new TreeMap<>();
  private StubModelServer stub;

  @BeforeEach
  void start() throws IOException {
    stub = new StubModelServer();
    settings.put("elanus.model.allowedEndpoints", stub.address);
    settings.put("credential.mine.apikey", "secret");
  }

  @AfterEach
  void stop() {
    stub.close();
    threads.close();
  }

  private TextReranker reranker(ModelConfig config) {
    return new TextReranker(
        config,
        threads,
        new LocalModels(
            config.localDirectory(), config.localLimits(), MemoryBudget.unlimited(), threads));
  }

  private List<List<Float>> scores(
      Map<String, String> params, List<String> queries, List<List<String>> texts) {
    ModelConfig config = ConfigBinder.bind(ModelConfig.class, Settings.of(settings));
    try (TextReranker reranker = reranker(config)) {
      return reranker.scores(params, queries, texts, CONTEXT).join();
    }
  }

  @Test
  void sendsTeiBatchesPerQuery() {
    stub.handler =
        body ->
            body.contains("\"b\"")
                ? "[{\"index\":1,\"score\":0.25},{\"index\":0,\"score\":0.5}]"
                : "[{\"index\":0,\"score\":0.75}]";
    Map<String, String> params =
        Map.of("provider", "TEI", "endpoint", stub.address, "max_client_batch_size", "2");

    assertThat(
            scores(
                params,
                List.of("q", "r", "s"),
                List.of(List.of("a", "b", "c"), List.of(), List.of("d"))))
        .containsExactly(List.of(0.5f, 0.25f, 0.75f), List.of(), List.of(0.75f));

    assertThat(stub.requests)
        .extracting(StubModelServer.RecordedRequest::body)
        .containsExactly(
            "{\"query\":\"q\",\"texts\":[\"a\",\"b\"]}",
            "{\"query\":\"q\",\"texts\":[\"c\"]}",
            "{\"query\":\"s\",\"texts\":[\"d\"]}");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      value = {
        "cohere; {\"results\":RESULTS}; {\"query\":\"q\",\"documents\":[\"a\",\"b\"],\"model\":\"m\",\"max_tokens_per_doc\":9}",
        "siliconflow; {\"results\":RESULTS}; {\"query\":\"q\",\"documents\":[\"a\",\"b\"],\"model\":\"m\",\"overlap_tokens\":7}",
        "voyageai; {\"data\":RESULTS}; {\"query\":\"q\",\"documents\":[\"a\",\"b\"],\"model\":\"m\",\"truncation\":false}",
        "ali; {\"output\":{\"results\":RESULTS}}; {\"model\":\"m\",\"input\":{\"query\":\"q\",\"documents\":[\"a\",\"b\"]}}"
      })
  void encodesRequestsPerProvider(String provider, String response, String body) {
    settings.put("function.rerank.model.providers." + provider + ".url", stub.address + "/rank");
    settings.put("function.rerank.model.providers." + provider + ".credential", "mine");
    stub.handler = requested -> response.replace("RESULTS", RESULTS);

    assertThat(
            scores(
                Map.of(
                    "provider",
                    provider,
                    "model_name",
                    "m",
                    "overlap_tokens",
                    "7",
                    "max_tokens_per_doc",
                    "9",
                    "truncation",
                    "false"),
                List.of("q"),
                List.of(List.of("a", "b"))))
        .containsExactly(List.of(0.5f, 0.25f));

    assertThat(stub.requests)
        .containsExactly(new StubModelServer.RecordedRequest("/rank", "Bearer secret", body));
  }

  @Test
  void validatesParametersEvenWithoutDocuments() {
    assertRejected(Map.of("provider", "mine"), "unknown rerank model provider:mine");
    assertRejected(Map.of("provider", "huggingface"), "use the provider tei");
    assertRejected(Map.of("provider", "vllm"), "endpoint: [] is not a valid http/https link");
    assertRejected(
        Map.of("provider", "vllm", "endpoint", "http://192.168.999.999:80"),
        "call service failed: no such host: 192.168.999.999:80");
    assertRejected(
        Map.of("provider", "vllm", "endpoint", stub.address, "credential", "mine"),
        "which is not the configured url of the provider vllm");
    assertRejected(Map.of("provider", "cohere"), "model_name is required for the provider cohere");
    settings.put("function.rerank.model.providers.tei.enable", "false");
    assertRejected(Map.of("provider", "tei"), "rerank provider: [tei] is disabled");
    assertThat(stub.requests).isEmpty();
  }

  private void assertRejected(Map<String, String> params, String message) {
    assertThatThrownBy(() -> scores(params, List.of("q"), List.of(List.of())))
        .hasMessageContaining(message);
  }

  @Test
  void sendsNothingAfterDeadline() {
    ModelConfig config = ConfigBinder.bind(ModelConfig.class, Settings.of(settings));
    Map<String, String> params = Map.of("provider", "tei", "endpoint", stub.address);
    Deadline expired = Deadline.after(threads.clock(), Duration.ZERO);

    try (TextReranker reranker = reranker(config)) {
      assertThatThrownBy(() ->
              reranker
                  .scores(
                      params, List.of("q"), List.of(List.of("a")), CONTEXT.withDeadline(expired))
                  .join())
          .rootCause()
          .extracting(failure -> ((DbException) failure).code())
          .isEqualTo(ErrorCode.DEADLINE_EXCEEDED);
    }
    assertThat(stub.requests).isEmpty();
  }

  @Test
  void rejectsResponseWithMissingScores() {
    stub.handler = body -> "[{\"index\":0,\"score\":0.5}]";

    assertThatThrownBy(() ->
            scores(
                Map.of("provider", "tei", "endpoint", stub.address),
                List.of("q"),
                List.of(List.of("a", "b"))))
        .hasMessageContaining("call rerank service failed, 2 docs but got 1 scores");
  }

  @Test
  void rejectsScoresThatDoNotMatchTheDocuments() {
    for (int index : new int[] {0, 2}) {
      stub.handler = _ -> "[{\"index\":0,\"score\":0.5},{\"index\":" + index + ",\"score\":1}]";

      assertThatThrownBy(() ->
              scores(
                  Map.of("provider", "tei", "endpoint", stub.address),
                  List.of("q"),
                  List.of(List.of("a", "b"))))
          .hasMessageContaining("invalid or duplicated result index");
    }
  }

  @Test
  void givesUpAfterTheTimeoutOfTheFunction() {
    CompletableFuture<String> response = new CompletableFuture<>();
    stub.handler = _ -> response.join();
    Map<String, String> params =
        Map.of("provider", "tei", "endpoint", stub.address, "timeout_ms", "50");

    try {
      assertThatThrownBy(() -> scores(params, List.of("q"), List.of(List.of("a"))))
          .hasMessageContaining("deadline exceeded");
    } finally {
      response.complete("[]");
    }
  }

  /// The model multiplies the counts of `a` in the query and in the document. The score is the
  /// sigmoid of that product: 0.5 for 0, and 0.73 for 1.
  @Test
  @DisabledOnOs(value = OS.MAC, architectures = "x86_64", disabledReason = "no ONNX Runtime")
  void runsLocalOnnxModel(@TempDir Path directory) throws IOException {
    TinyModels.copy("reranker", directory);
    settings.put("elanus.model.folder", directory.toString());

    List<Float> scores =
        scores(
                Map.of("provider", "onnx", "model_name", "reranker"),
                List.of("a", "b"),
                List.of(List.of("b", "a"), List.of()))
            .getFirst();

    assertThat(scores.get(0)).isEqualTo(0.5f);
    assertThat(scores.get(1)).isGreaterThan(0.7f);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "http://other",
        "http://tei:81",
        "https://tei:80",
        "http://tei.other",
        "http://tei@other",
        "http://other#@tei",
        "http://other/http://tei",
        "http://user@tei"
      })
  void rejectsEndpointsOutsideTheAllowList(String endpoint) {
    settings.put("elanus.model.allowedEndpoints", "http://tei");
    settings.put("function.rerank.model.providers.tei.url", "http://tei");

    assertRejected(Map.of("provider", "tei", "endpoint", endpoint), "is not allowed");
    assertRejected(Map.of("provider", "vllm", "endpoint", endpoint), "is not allowed");
  }

  @Test
  void rejectsAKeyThatIsNotBoundToTheProvider() {
    settings.put("function.rerank.model.providers.tei.url", stub.address);

    assertRejected(
        Map.of("provider", "tei", "endpoint", stub.address, "credential", "mine"),
        "is not bound to the provider tei");
  }

  @Test
  void doesNotFollowRedirects() {
    stub.status = 307;
    stub.location = stub.address + "/elsewhere";

    assertThatThrownBy(() ->
            scores(
                Map.of("provider", "tei", "endpoint", stub.address),
                List.of("q"),
                List.of(List.of("a"))))
        .hasMessageContaining("307");
    assertThat(stub.requests)
        .extracting(StubModelServer.RecordedRequest::path)
        .containsExactly("/rerank");
  }
}
