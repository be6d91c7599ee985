package io.elanus.engine.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import ai.onnxruntime.OrtEnvironment;
import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.schema.ModelId;
import io.elanus.base.time.Deadline;
import io.elanus.testkit.TinyModels;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/// Tests loading and running the [TinyModels], whose outputs can be computed by hand. The embedder
/// maps the token `a` to (3, 0) and `b` to (0, 4).
@DisabledOnOs(value = OS.MAC, architectures = "x86_64", disabledReason = "no ONNX Runtime")
class LocalModelsTest {
  private static final LocalModels.Limits LIMITS =
      new LocalModels.Limits(
          /* threads= */ 2, /* minMemoryBytes= */ 0, Duration.ofMinutes(1), Duration.ofMinutes(1));

  private final SystemThreads threads = new SystemThreads("test", (where, failure) -> {});
  @TempDir private Path directory;
  private Path embedder;
  private LocalModels models;

  @BeforeEach
  void start() throws IOException {
    Path root = Files.createDirectory(directory.resolve("models"));
    embedder = TinyModels.copy("embedder", root);
    TinyModels.copy("reranker", root);
    models = new LocalModels(root.toString(), LIMITS, MemoryBudget.unlimited(), threads);
  }

  @AfterEach
  void stop() {
    models.close();
    threads.close();
  }

  private List<float[]> embed(String model, List<String> texts) {
    return models.embed(ModelId.unpinned(model), texts, LocalModels.Call.BACKGROUND).join();
  }

  private void assertRejected(String model, String message) {
    assertThatThrownBy(() -> embed(model, List.of("a"))).hasMessageContaining(message);
  }

  @Test
  void defaultsToNormalizedMeanPooling() {
    List<float[]> vectors = embed("embedder", List.of("a", "b b b", "a b", "c"));

    assertThat(vectors.get(0)).containsExactly(1, 0);
    assertThat(vectors.get(1)).containsExactly(0, 1);
    assertThat(vectors.get(2)).containsExactly(new float[] {0.6f, 0.8f}, within(1e-6f));
    // The token `c` maps to (1, 1).
    assertThat(vectors.get(3)).containsExactly(new float[] {0.70711f, 0.70711f}, within(1e-5f));
  }

  @Test
  void preservesInputOrder() {
    List<String> texts = new ArrayList<>();
    for (int i = 0; i < 1000; i++) {
      texts.add(i % 3 == 0 ? "a ".repeat(i) + "a" : "b");
    }

    List<float[]> vectors = embed("embedder", texts);

    assertThat(vectors).hasSize(1000);
    for (int i = 0; i < 1000; i++) {
      assertThat(vectors.get(i)[0]).isEqualTo(i % 3 == 0 ? 1 : 0);
    }
  }

  @Test
  void readsSentenceTransformersPoolingConfig() throws IOException {
    Files.writeString(
        embedder.resolve("modules.json"),
        """
        [{"path": "", "type": "sentence_transformers.models.Transformer"},
         {"path": "1_Pooling", "type": "sentence_transformers.models.Pooling"}]
        """);
    Path pooling = Files.createDirectory(embedder.resolve("1_Pooling")).resolve("config.json");
    Files.writeString(
        pooling, "{\"pooling_mode_cls_token\": true, \"word_embedding_dimension\": 2}");
    Files.writeString(embedder.resolve("sentence_bert_config.json"), "{\"max_seq_length\": 2}");

    assertThat(embed("embedder", List.of("b a a")).getFirst()).containsExactly(0, 4);

    ModelDirectory read = ModelDirectory.read(embedder, "embedder");
    assertThat(read.maxTokens()).isEqualTo(2);
    assertThat(read.normalizes()).isFalse();
    Files.writeString(pooling, "{\"pooling_mode_weightedmean_tokens\": true}");
    assertThatThrownBy(() -> ModelDirectory.read(embedder, "embedder"))
        .hasMessageContainingAll("unsupported pooling mode", "pooling_mode_weightedmean_tokens");
  }

  private void declarePooling(String members) throws IOException {
    Path directory = Files.createDirectories(embedder.resolve("1_Pooling"));
    Files.writeString(directory.resolve("config.json"), "{" + members.replace('\'', '"') + "}");
  }

  @Test
  void readsThePoolingModeByName() throws IOException {
    Map<String, Pooling> modes =
        Map.of(
            "'mean'", Pooling.MEAN,
            "'cls'", Pooling.CLS,
            "['max']", Pooling.MAX,
            "'lasttoken', 'pooling_mode_weightedmean_tokens': true", Pooling.LAST_TOKEN);
    for (Map.Entry<String, Pooling> mode : modes.entrySet()) {
      declarePooling("'pooling_mode': " + mode.getKey());
      assertThat(ModelDirectory.read(embedder, "embedder").pooling()).isEqualTo(mode.getValue());
    }
    for (String unknown : List.of("'weightedmean'", "['cls', 'mean']", "[]", "true", "null")) {
      declarePooling("'pooling_mode': " + unknown);
      assertRejected("embedder", "unsupported pooling mode");
    }
  }

  /// Earlier releases ignored `pooling_mode`, and so pinned the digest of a model without it.
  @Test
  void aPinnedFunctionKeepsThePoolingOfItsStoredVectors() throws IOException {
    LocalModels.Call call = LocalModels.Call.BACKGROUND;
    List<String> text = List.of("a b");
    ModelId stored = models.identify("embedder", call).join();
    declarePooling("'pooling_mode': 'weightedmean'");
    assertThat(ModelDirectory.read(embedder, stored).pooling()).isEqualTo(Pooling.MEAN);
    declarePooling("'pooling_mode': 'cls'");
    ModelId added = models.identify("embedder", call).join();
    assertThat(models.isInstalled(new ModelId("embedder", "0".repeat(64), ""))).isFalse();

    for (int round = 0; round < 2; round++) {
      assertThat(models.embed(stored, text, call).join().getFirst())
          .containsExactly(new float[] {0.6f, 0.8f}, within(1e-6f));
      assertThat(embed("embedder", text).getFirst()).containsExactly(1, 0);
      assertThat(models.embed(added, text, call).join().getFirst()).containsExactly(1, 0);
    }
    assertThat(models.noticeOf(stored)).contains("mean pooling", "embed the texts anew");
    assertThat(models.noticeOf(added)).isEmpty();
  }

  @Test
  void truncatesAtMaxSequenceLength() throws IOException {
    Files.writeString(embedder.resolve("sentence_bert_config.json"), "{\"max_seq_length\": 2}");

    assertThat(embed("embedder", List.of("b b a a a a a")).getFirst()).containsExactly(0, 1);
  }

  /// Another limit would give vectors that differ from those in existing collections.
  @Test
  void longContextModelsRead512Tokens() throws IOException {
    Files.writeString(embedder.resolve("sentence_bert_config.json"), "{\"max_seq_length\": 8192}");
    String rest = "a ".repeat(5000);

    List<float[]> vectors =
        embed("embedder", List.of("b ".repeat(511) + rest, "b ".repeat(512) + rest));

    assertThat(vectors.get(0)).containsExactly(new float[] {0.0014677f, 0.999999f}, within(1e-6f));
    assertThat(vectors.get(1)).containsExactly(0, 1);
  }

  @Test
  void longTextsHaveTheResultsOfTheirFirstTokens() {
    String gap = " \n".repeat(1 << 20);
    String many = "a ".repeat(2 << 20);

    List<float[]> vectors =
        embed("embedder", List.of("b ".repeat(512) + many, gap + "a" + gap + "b"));
    List<Float> scores =
        models
            .scores(
                ModelId.unpinned("reranker"),
                "b ".repeat(255) + many,
                List.of("b ".repeat(255) + many),
                LocalModels.Call.BACKGROUND)
            .join();

    assertThat(vectors.get(0)).containsExactly(0, 1);
    assertThat(vectors.get(1)).containsExactly(new float[] {0.6f, 0.8f}, within(1e-6f));
    // Each half of the 512 tokens ends with one `a`, so the logit is 1.
    assertThat(scores.getFirst()).isCloseTo(0.73106f, within(1e-5f));
  }

  @Test
  void leftTruncationKeepsTheEnd() throws IOException {
    Path tokenizer = embedder.resolve("tokenizer.json");
    Files.writeString(
        tokenizer,
        """
        {"truncation": {"direction": "Left", "max_length": 9, "strategy": "LongestFirst", "stride": 0},
        """
            + Files.readString(tokenizer).substring(1));

    assertThat(embed("embedder", List.of("a ".repeat(1 << 20) + "b ".repeat(512))).getFirst())
        .containsExactly(0, 1);
  }

  @Test
  void crossEncodersScoreTextsAgainstAQuery() {
    List<Float> scores =
        models
            .scores(
                ModelId.unpinned("reranker"),
                "a a",
                List.of("b", "a", "b a a b a"),
                LocalModels.Call.BACKGROUND)
            .join();

    // The logit is the product of the counts of `a` (0, 2 and 6); the score is its sigmoid.
    assertThat(scores).isSortedAccordingTo(Float::compare);
    assertThat(scores.get(0)).isEqualTo(0.5f);
    assertThat(scores.get(2)).isCloseTo(0.99753f, within(1e-5f));
    assertThatThrownBy(() ->
            models
                .scores(
                    ModelId.unpinned("embedder"), "a", List.of("a"), LocalModels.Call.BACKGROUND)
                .join())
        .hasMessageContaining("model [embedder] is not a reranker");
  }

  @Test
  void rejectsPathTraversal() throws IOException {
    TinyModels.copy("embedder", directory.resolve("secret"));
    Files.createSymbolicLink(
        embedder.resolveSibling("link"), directory.resolve("secret").resolve("embedder"));

    String message = "] was not found in the model directory";
    assertRejected("../secret/embedder", message);
    assertRejected(directory.resolve("secret/embedder").toString(), message);
    assertRejected("link", message);
    assertRejected("missing", message);
    assertRejected("", message);
    assertRejected("\0", message);
    assertThat(embed("../models/embedder", List.of("a"))).hasSize(1);
  }

  @Test
  void doesNotCacheLoadFailures() throws IOException {
    Path onnx = embedder.resolve("model.onnx");
    byte[] model = Files.readAllBytes(onnx);

    Files.writeString(onnx, "version https://git-lfs.github.com/spec/v1");
    assertRejected("embedder", "model [embedder] can't be loaded");
    Files.delete(onnx);
    assertRejected("embedder", "model [embedder] has no model.onnx or onnx/model.onnx");
    Files.write(Files.createDirectory(embedder.resolve("onnx")).resolve("model.onnx"), model);
    assertThat(embed("embedder", List.of("a"))).hasSize(1);
  }

  @Test
  void reservesMoreForAUnigramTokenizer() throws IOException {
    Path tokenizer = embedder.resolve("tokenizer.json");
    String content = "{\"normalizer\":\"" + "x".repeat(1 << 20) + "\",\"model\":{\"type\":\"%s\"}}";
    Files.writeString(tokenizer, content.formatted("WordPiece"));
    long wordPiece = ModelDirectory.read(embedder, "embedder").residentBytes();
    Files.writeString(tokenizer, content.formatted("Unigram"));

    assertThat(ModelDirectory.read(embedder, "embedder").residentBytes())
        .isGreaterThan(wordPiece + (20 << 20));
  }

  @Test
  void reportsCorruptTokenizer() throws IOException {
    Files.writeString(embedder.resolve("tokenizer.json"), "{}");

    assertRejected("embedder", "tokenizer of model [embedder] can't be loaded");
  }

  @Test
  void skipsInferenceAfterDeadline() {
    Deadline expired = Deadline.after(threads.clock(), Duration.ZERO);

    assertThatThrownBy(() ->
            models
                .embed(
                    ModelId.unpinned("embedder"),
                    List.of("a"),
                    new LocalModels.Call("", expired, Cancellation.NONE))
                .join())
        .cause()
        .extracting(failure -> ((DbException) failure).code())
        .isEqualTo(ErrorCode.DEADLINE_EXCEEDED);
  }

  @Test
  void cancellationStopsTheRemainingBatches() {
    Cancellation cancellation = new Cancellation();
    AtomicInteger embedded = new AtomicInteger();
    CompletableFuture<List<Integer>> vectors =
        models.embed(
            ModelId.unpinned("embedder"),
            /* prompt= */ "",
            Collections.nCopies(1000, "a"),
            new LocalModels.Call("ann", Deadline.NONE, cancellation),
            _ -> {
              cancellation.cancel(DbException.of(ErrorCode.CANCELED));
              return embedded.incrementAndGet();
            });

    assertThatThrownBy(vectors::join).cause().isSameAs(cancellation.reason());
    assertThat(embedded).hasValueLessThan(100);
  }

  @Test
  void closeFailsPendingRequests() {
    embed("embedder", List.of("a")); // Loads the model.
    CompletableFuture<List<float[]>> vectors =
        models.embed(
            ModelId.unpinned("embedder"),
            Collections.nCopies(100_000, "a b c"),
            LocalModels.Call.BACKGROUND);

    models.close();

    assertThatThrownBy(vectors::join).cause().isInstanceOf(DbException.class);
  }

  @Test
  void rejectsRequestsWithoutModelDirectory() {
    try (LocalModels none = new LocalModels("", LIMITS, MemoryBudget.unlimited(), threads)) {
      assertThatThrownBy(() ->
              none.embed(ModelId.unpinned("embedder"), List.of("a"), LocalModels.Call.BACKGROUND))
          .hasMessageContaining("elanus.model.folder is not set");
    }
  }

  /// ONNX Runtime 1.29 sends telemetry on Linux, and reads the process's command line to do so.
  @Test
  void nativeLibrariesSendNoTelemetry() throws IOException {
    try (InputStream library =
        OrtEnvironment.class.getResourceAsStream("native/linux-x64/libonnxruntime.so")) {
      String bytes =
          new String(Objects.requireNonNull(library).readAllBytes(), StandardCharsets.ISO_8859_1);

      assertThat(bytes.contains("data.microsoft.com")).isFalse();
    }
    embed("embedder", List.of("a"));
    ModelDirectory files = ModelDirectory.read(embedder, "embedder");
    assertThat(WorkerCommand.of("embedder", files, 1 << 30, directory).command())
        .contains("-DOPT_OUT_TRACKING=true");
    assertThat(System.getProperty("OPT_OUT_TRACKING")).isNull();
  }

  @Test
  void rejectsModelWithUnsupportedInputs() throws IOException {
    Path onnx = embedder.resolve("model.onnx");
    String model = Files.readString(onnx, StandardCharsets.ISO_8859_1);
    // A name of the same length keeps the protobuf encoding valid.
    Files.writeString(onnx, model.replace("input_ids", "pixel_ids"), StandardCharsets.ISO_8859_1);

    assertRejected("embedder", "has unsupported inputs");
  }
}
