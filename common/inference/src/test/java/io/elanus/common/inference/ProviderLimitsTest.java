package io.elanus.common.inference;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.time.Deadline;
import io.elanus.engine.model.LocalModels;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.service.CallContext;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;

/// Calls a stand-in that has the limits and defaults which the providers document. Time advances
/// only when a test says so.
@Timeout(30)
class ProviderLimitsTest {
  private static final CallContext CONTEXT = CallContext.background("test");
  private static final FieldSchema VECTOR =
      FieldSchema.of(102, "v", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "2"));

  private final TestThreads threads = new TestThreads();
  private final StubModelServer stub = new StubModelServer();
  private final TextEmbeddings embeddings;
  private final TextReranker reranker;

  ProviderLimitsTest() throws IOException {
    Map<String, String> settings = new TreeMap<>(Map.of("credential.mine.apikey", "secret"));
    for (String kind : List.of("textEmbedding", "rerank.model")) {
      for (String provider : List.of("openai", "azure_openai", "voyageai", "dashscope", "tei")) {
        settings.put("function." + kind + ".providers." + provider + ".url", stub.address);
        settings.put("function." + kind + ".providers." + provider + ".credential", "mine");
      }
    }
    ModelConfig config = ConfigBinder.bind(ModelConfig.class, Settings.of(settings));
    LocalModels local =
        new LocalModels("", config.localLimits(), MemoryBudget.unlimited(), threads);
    embeddings = new TextEmbeddings(config, threads, local, UnaryOperator.identity());
    reranker = new TextReranker(config, threads, local);
    limit(Integer.MAX_VALUE, Long.MAX_VALUE);
  }

  @AfterEach
  void stop() {
    embeddings.close();
    reranker.close();
    stub.close();
    threads.close();
  }

  /// Makes the stand-in reject larger requests. Each byte is a token, which is the worst case.
  private void limit(int maxTexts, long maxTokens) {
    stub.handler =
        body -> {
          JsonNode request = ModelHttpClient.JSON.readTree(body);
          JsonNode texts =
              List.of("/input/texts", "/input", "/inputs", "/documents", "/texts").stream()
                  .map(request::at)
                  .filter(JsonNode::isArray)
                  .findFirst()
                  .orElseThrow();
          String query = request.path("query").asString("");
          long tokens =
              texts
                  .valueStream()
                  .mapToLong(it -> (query + it.asString()).getBytes(UTF_8).length)
                  .sum();
          stub.status = texts.size() > maxTexts || tokens > maxTokens ? 400 : 200;
          String item =
              request.has("inputs")
                  ? "[1,2]"
                  : "{\"embedding\":[1,2],\"score\":1,\"relevance_score\":1}";
          String items = Collections.nCopies(texts.size(), item).toString();
          return request.has("inputs") || request.has("texts")
              ? items
              : "{\"data\":%s,\"output\":{\"embeddings\":%s}}".formatted(items, items);
        };
  }

  private Map<String, String> params(String provider, String model, String... more) {
    Map<String, String> params =
        new TreeMap<>(Map.of("provider", provider, "model_name", model, "endpoint", stub.address));
    for (int i = 0; i < more.length; i += 2) {
      params.put(more[i], more[i + 1]);
    }
    return params;
  }

  private static FunctionSchema function(Map<String, String> params) {
    return new FunctionSchema(
        100, "f", "", FunctionType.TEXT_EMBEDDING, List.of("text"), List.of("v"), params);
  }

  private CompletableFuture<List<byte[]>> embed(
      Map<String, String> params, List<String> texts, CallContext context) {
    return embeddings.embed(function(params), VECTOR, texts, /* areQueries= */ false, context);
  }

  private CompletableFuture<List<byte[]>> embedOne(CallContext context) {
    return embed(params("openai", "m"), List.of("a"), context);
  }

  /// Runs the tasks that real responses cause, without advancing the time.
  private void runUntil(BooleanSupplier condition) {
    while (!condition.getAsBoolean() && !Thread.currentThread().isInterrupted()) {
      threads.advance(Duration.ZERO);
      Thread.onSpinWait();
    }
  }

  private <T> T await(CompletableFuture<T> future) {
    runUntil(future::isDone);
    assertThat(future).isDone();
    return future.join();
  }

  @ParameterizedTest
  @CsvSource({"tei, truncate", "voyageai, truncation"})
  void leavesTruncationToTheProviderUnlessItIsSet(String provider, String name) {
    for (var params : List.of(params(provider, "m"), params(provider, "m", name, "false"))) {
      await(embed(params, List.of("a"), CONTEXT));
      await(reranker.scores(params, List.of("q"), List.of(List.of("a")), CONTEXT));
    }

    assertThat(stub.requests)
        .extracting(it -> ModelHttpClient.JSON.readTree(it.body()).path(name).asString("unset"))
        .containsExactly("unset", "unset", "false", "false");
  }

  @Test
  void sendsTenTextsToTheFourthModelOfDashScope() {
    limit(/* maxTexts= */ 10, Long.MAX_VALUE);

    assertThat(
            await(
                embed(
                    params("dashscope", "text-embedding-v4"),
                    Collections.nCopies(25, "a"),
                    CONTEXT)))
        .hasSize(25);
    assertThat(stub.requests).hasSize(3);
  }

  @ParameterizedTest
  @CsvSource({"openai, 300000", "azure_openai, 300000", "voyageai, 120000"})
  void splitsLongTextsByTokens(String provider, long maxTokens) {
    limit(Integer.MAX_VALUE, maxTokens);
    List<String> texts = Collections.nCopies(128, "字".repeat(2000));

    assertThat(await(embed(params(provider, "m"), texts, CONTEXT))).hasSize(128);
    assertThat(stub.requests).hasSize((int) Math.ceilDiv(128 * 6000, maxTokens));
  }

  @Test
  void sendsATextAboveTheLimitAloneForTheProviderToTruncate() {
    List<String> texts = List.of("a", "b".repeat(200_000), "c", "d");

    assertThat(await(embed(params("voyageai", "m"), texts, CONTEXT))).hasSize(4);
    assertThat(stub.requests)
        .extracting(it -> ModelHttpClient.JSON.readTree(it.body()).path("input").size())
        .containsExactly(1, 1, 2);
  }

  @Test
  void countsTheQueryForEachDocumentThatVoyageRanks() {
    limit(Integer.MAX_VALUE, /* maxTokens= */ 300_000);
    List<List<String>> documents = List.of(Collections.nCopies(100, "d".repeat(2000)));

    assertThat(
            await(
                reranker.scores(
                    params("voyageai", "m"), List.of("q".repeat(2000)), documents, CONTEXT)))
        .containsExactly(Collections.nCopies(100, 1f));
  }

  @ParameterizedTest
  @ValueSource(strings = {"openai", "voyageai", "dashscope"})
  void smallerBatchesDoNotLimitTheRequest(String provider) {
    limit(/* maxTexts= */ 2, Long.MAX_VALUE);
    Map<String, String> params = params(provider, "m", "max_client_batch_size", "2");

    assertThat(await(embed(params, Collections.nCopies(13, "a"), CONTEXT))).hasSize(13);
  }

  /// Makes the stand-in answer 429 until `wait` has passed.
  private void throttle(Duration wait, String retryAfter) {
    Deadline end = Deadline.after(threads.clock(), wait);
    UnaryOperator<String> usual = stub.handler;
    stub.retryAfter = retryAfter;
    stub.handler =
        body -> {
          String response = usual.apply(body);
          stub.status = end.hasPassed(threads.clock()) ? 200 : 429;
          return response;
        };
  }

  private void awaitDelay() {
    awaitDelayOrEnd(new CompletableFuture<>(), Duration.ofSeconds(30));
  }

  /// Waits until the client has replaced the `timeout` of its first attempt with a delay, or has
  /// ended the `call`.
  private void awaitDelayOrEnd(CompletableFuture<?> call, Duration timeout) {
    long timeoutNanos = threads.clock().nanoTime() + timeout.toNanos();
    runUntil(() ->
        call.isDone() || threads.manualTimers().nextAtNanos().orElse(timeoutNanos) != timeoutNanos);
  }

  @ParameterizedTest
  @ValueSource(strings = {"10", "10.5", "date"})
  void waitsForAsLongAsTheProviderAsks(String header) {
    Instant end = Instant.ofEpochMilli(threads.clock().wallMs()).plusSeconds(11);
    String date = DateTimeFormatter.RFC_1123_DATE_TIME.format(end.atOffset(ZoneOffset.UTC));
    throttle(Duration.ofSeconds(10), header.equals("date") ? date : header);

    CompletableFuture<List<byte[]>> vectors = embedOne(CONTEXT);
    awaitDelay();
    assertThat(threads.manualTimers().nextAtNanos().orElseThrow() - threads.clock().nanoTime())
        .isGreaterThanOrEqualTo(Duration.ofSeconds(10).toNanos());
    threads.advance(Duration.ofSeconds(11));

    assertThat(await(vectors)).hasSize(1);
    assertThat(stub.requests).hasSize(2);
  }

  @Test
  void ignoresAMalformedRetryAfter() {
    throttle(Duration.ofSeconds(1), "soon");

    CompletableFuture<List<byte[]>> vectors = embedOne(CONTEXT);
    awaitDelay();
    threads.advance(Duration.ofSeconds(1));

    assertThat(await(vectors)).hasSize(1);
  }

  @Test
  void failsAtOnceIfTheWaitIsTooLong() {
    throttle(Duration.ofHours(1), "10");
    Deadline deadline = Deadline.after(threads.clock(), Duration.ofSeconds(5));
    assertThatThrownBy(() -> await(embedOne(CONTEXT.withDeadline(deadline))))
        .hasMessageContainingAll("429", "asks to wait 10 s");

    stub.retryAfter = "3600";
    assertThatThrownBy(() -> await(embedOne(CONTEXT))).hasMessageContaining("asks to wait 3600 s");

    stub.retryAfter = "9".repeat(30);
    CompletableFuture<List<byte[]>> vectors = embedOne(CONTEXT);
    awaitDelayOrEnd(vectors, Duration.ofSeconds(30));
    assertThatThrownBy(() -> vectors.getNow(null)).hasMessageContaining("asks to wait");
    assertThat(stub.requests).hasSize(3);
  }

  @Test
  void failsAtOnceIfTheBackoffWouldOutlastTheTimeout() {
    throttle(Duration.ofHours(1), /* retryAfter= */ "");
    Map<String, String> params = params("tei", "m", "timeout_ms", "200");

    var scores = reranker.scores(params, List.of("q"), List.of(List.of("a")), CONTEXT);
    awaitDelayOrEnd(scores, Duration.ofMillis(200));

    assertThatThrownBy(() -> scores.getNow(null))
        .hasMessageContaining("429")
        .hasMessageNotContaining("asks to wait");
  }

  /// TEI writes a NaN as null.
  @ParameterizedTest
  @ValueSource(strings = {"[1,null]", "[1,\"NaN\"]", "[1,true]", "[1,1e39]", "{\"a\":1,\"b\":2}"})
  void rejectsAVectorThatHasOtherValuesThanFiniteNumbers(String vector) {
    stub.handler = _ -> "[" + vector + "]";

    assertThatThrownBy(() -> await(embed(params("tei", "m"), List.of("a"), CONTEXT)))
        .hasMessageContaining("not a finite number");
  }

  @ParameterizedTest
  @ValueSource(strings = {"200", "0.5"})
  void rejectsAValueThatAnInt8VectorCannotHold(String value) {
    stub.handler = _ -> "{\"data\":[{\"embedding\":[-128,%s]}]}".formatted(value);
    FieldSchema bytes =
        FieldSchema.of(102, "v", DataType.INT8_VECTOR).withTypeParams(Map.of("dim", "2"));
    FunctionSchema function = function(params("voyageai", "m"));

    assertThatThrownBy(() ->
            await(
                embeddings.embed(function, bytes, List.of("a"), /* areQueries= */ false, CONTEXT)))
        .hasMessageContainingAll("not an int8", value);
  }

  @Test
  void cancellationEndsTheWait() {
    throttle(Duration.ofSeconds(60), "60");
    Cancellation cancellation = new Cancellation();
    CompletableFuture<List<byte[]>> vectors = embedOne(CONTEXT.withCancellation(cancellation));
    awaitDelay();

    cancellation.cancel(DbException.of(ErrorCode.CANCELED));

    assertThatThrownBy(() -> await(vectors)).hasCause(cancellation.reason());
  }
}
