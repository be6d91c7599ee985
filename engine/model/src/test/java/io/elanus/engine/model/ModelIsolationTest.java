package io.elanus.engine.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.base.schema.ModelId;
import io.elanus.testkit.TinyModels;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.RandomAccessFile;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.jar.JarFile;
import java.util.jar.JarOutputStream;
import java.util.zip.ZipEntry;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests that faulty models fail only their own calls, and that models stay within the budget.
@Timeout(300)
@Tag("full")
class ModelIsolationTest {
  private final SystemThreads threads = new SystemThreads("test", (where, failure) -> {});

  /// Models can borrow 180 MB, which is enough for one of the [TinyModels] with a full batch.
  private final MemoryBudget budget = new MemoryBudget(64 << 20, 400 << 20);

  private final MemoryPool pool = budget.pool(MemoryUse.MODELS);
  @TempDir private Path root;
  private Path embedder;
  private LocalModels models;

  @BeforeEach
  void start() throws IOException {
    embedder = TinyModels.copy("embedder", root);
    models = open(Duration.ofMinutes(1));
  }

  private LocalModels open(Duration timeout) {
    return open(timeout, /* loadTimeout= */ Duration.ofMinutes(1));
  }

  private LocalModels open(Duration timeout, Duration loadTimeout) {
    LocalModels.Limits limits =
        new LocalModels.Limits(/* threads= */ 1, /* minMemoryBytes= */ 0, timeout, loadTimeout);
    return new LocalModels(root.toString(), limits, budget, threads);
  }

  @AfterEach
  void stop() {
    models.close();
    threads.close();
    assertThat(pool.reservedBytes()).isZero();
    workers().forEach(worker -> worker.onExit().join());
  }

  private static List<ProcessHandle> workers() {
    return ProcessHandle.current().children().toList();
  }

  private CompletableFuture<List<float[]>> embed(String model) {
    return models.embed(ModelId.unpinned(model), List.of("a"), LocalModels.Call.BACKGROUND);
  }

  private void assertFails(String message) {
    assertThatThrownBy(() -> embed("embedder").join()).hasMessageContaining(message);
  }

  private void replaceGraph(byte[] model) throws IOException {
    Files.write(embedder.resolve("model.onnx"), model);
  }

  @Test
  void tokenizerThatPanicsIsRestartedOnceRepaired() throws IOException {
    Path tokenizer = embedder.resolve("tokenizer.json");
    String intact = Files.readString(tokenizer);
    Files.writeString(
        tokenizer,
        """
        {"post_processor": {"type": "TemplateProcessing", "special_tokens": {}, "pair": [],
          "single": [{"SpecialToken": {"id": "missing", "type_id": 0}}]},
        """
            + intact.substring(1));

    assertThatThrownBy(() -> models.check(embedder, ModelId.unpinned("embedder")))
        .hasMessageContaining("its process ended");
    assertFails("its process ended");

    Files.writeString(tokenizer, intact);
    assertThat(embed("embedder").join().getFirst()).containsExactly(1, 0);
  }

  @Test
  void allocationsAreLimited() throws IOException {
    replaceGraph(OnnxGraphs.expanding(/* copies= */ 100_000_000));

    assertFails("bad_alloc");
  }

  @Test
  void rejectsOutputOfOtherShape() throws IOException {
    replaceGraph(OnnxGraphs.expanding(/* copies= */ 3));

    assertFails("has an output of shape [3, 1, 1, 2]");
  }

  @Test
  void rejectsOutputThatIsNotANumber() throws IOException {
    replaceGraph(OnnxGraphs.notANumber());

    assertFails("not a finite number");
  }

  @Test
  @Tag("deadline")
  void endlessLoopIsKilled() throws IOException {
    replaceGraph(OnnxGraphs.looping());
    models.close();
    models = open(Duration.ofSeconds(2));

    assertFails("did not respond within 2 s");

    workers().forEach(worker -> worker.onExit().join());
  }

  @Test
  void loadingMayTakeLongerThanACall() throws IOException {
    replaceGraph(OnnxGraphs.external("missing"));
    models.close();
    models = open(/* timeout= */ Duration.ZERO);

    // Only a process that had the time to read the model can report this.
    assertFails("can't be loaded");
  }

  @Test
  void checkOfNewModelMayTakeLongerThanACall() throws IOException {
    replaceGraph(OnnxGraphs.notANumber());
    models.close();
    models = open(/* timeout= */ Duration.ZERO);

    assertThatThrownBy(() -> models.check(embedder, ModelId.unpinned("embedder")))
        .hasMessageContaining("not a finite number");
  }

  @Test
  void slowLoadingIsKilled() {
    models.close();
    models = open(Duration.ofMinutes(1), /* loadTimeout= */ Duration.ZERO);

    assertFails("did not load within 0 s");
  }

  @Test
  void endlessLoopDoesNotBlockOtherModels() throws IOException {
    TinyModels.copy("embedder", root.resolve("faulty"));
    Files.move(root.resolve("faulty/embedder"), root.resolve("looping"));
    Files.write(root.resolve("looping/model.onnx"), OnnxGraphs.looping());
    CompletableFuture<?> looping = embed("looping");

    assertThat(embed("embedder").join()).hasSize(1);

    assertThat(looping).isNotDone();
  }

  @Test
  void digestCoversExternalDataOfAnyName() throws IOException {
    Path weights = Files.write(embedder.resolve("w".repeat(200)), new byte[32]);
    replaceGraph(OnnxGraphs.external("w".repeat(200)));
    String digest = ModelDirectory.read(embedder, "embedder").digest();

    Files.write(embedder.resolve("model.onnx.old"), new byte[1]);
    assertThat(ModelDirectory.read(embedder, "embedder").digest()).isEqualTo(digest);
    Files.writeString(weights, "x".repeat(32));
    assertThat(ModelDirectory.read(embedder, "embedder").digest()).isNotEqualTo(digest);
  }

  @Test
  void externalDataMustBeInTheModelDirectory() throws IOException {
    Files.write(root.resolve("secret"), new byte[32]);
    Files.createSymbolicLink(embedder.resolve("link"), root.resolve("secret"));
    for (String location : List.of("../secret", "link")) {
      replaceGraph(OnnxGraphs.external(location));
      assertFails("can't be loaded");
    }
    Files.write(embedder.resolve("model.onnx_data"), new byte[32]);
    replaceGraph(OnnxGraphs.external("model.onnx_data"));
    assertThat(embed("embedder").join()).hasSize(1);
  }

  @Test
  void boundsConfigurationFiles() throws IOException {
    for (String name :
        List.of(
            "modules.json",
            "sentence_bert_config.json",
            "tokenizer_config.json",
            "tokenizer.json")) {
      Path file = Files.writeString(embedder.resolve(name), "{\"a\":" + "[".repeat(50_000));
      assertFails("model file " + name + " can't be read");
      try (RandomAccessFile sparse = new RandomAccessFile(file.toFile(), "rw")) {
        sparse.setLength(3L << 30);
      }
      assertFails("model file " + name + " is larger than");
      Files.delete(file);
    }
  }

  @Test
  void rejectsModelOverBudget() throws IOException {
    try (RandomAccessFile sparse =
        new RandomAccessFile(embedder.resolve("model.onnx_data").toFile(), "rw")) {
      sparse.setLength(200 << 20);
    }

    assertFails("models are limited to 180 MB");
  }

  @Test
  void idleModelsGiveWayToOtherModelsAndPools() throws IOException {
    TinyModels.copy("reranker", root);
    embed("embedder").join();
    long oneModel = pool.reservedBytes();
    assertThat(oneModel).isPositive();

    models
        .scores(
            ModelId.unpinned("reranker"),
            "a",
            List.of("a ".repeat(500)),
            LocalModels.Call.BACKGROUND)
        .join();
    assertThat(pool.reservedBytes()).isBetween(1L, oneModel * 3 / 2);

    MemoryPool network = budget.pool(MemoryUse.NETWORK);
    try (Reservation large = network.open("a response")) {
      large.growWhenFree(network.limitBytes(), Cancellation.NONE).join();
      assertThat(pool.reservedBytes()).isZero();
    }
  }

  /// The end of its input is all that a worker sees of a server that is killed.
  @Test
  void workerEndsAndCleansUpWithItsInput() throws Exception {
    Path temporary = Files.createDirectory(root.resolve("temporary"));
    Files.createFile(temporary.resolve("0.jar"));
    ModelDirectory files = ModelDirectory.read(embedder, "embedder");
    Process worker = WorkerCommand.of("embedder", files, 512 << 20, temporary).start();

    worker.getOutputStream().close();

    assertThat(worker.waitFor()).isZero();
    assertThat(temporary).doesNotExist();
  }

  @Test
  void explainsThatIntelMacsHaveNoLibrary() {
    WorkerCommand.checkPlatform("Mac OS X", "aarch64");
    assertThatThrownBy(() -> WorkerCommand.checkPlatform("Mac OS X", "x86_64"))
        .hasMessageContaining("Intel Macs");
  }

  @ParameterizedTest
  @EnabledOnOs(OS.LINUX)
  @CsvSource({"cache, ONNX Runtime", "temporary/cache, DJL_CACHE_DIR"})
  void noexecDirectoryIsExplained(String tokenizerCache, String expected) throws Exception {
    Path temporary = Files.createDirectory(root.resolve("temporary"));
    ModelDirectory files = ModelDirectory.read(embedder, "embedder");
    ProcessBuilder command = WorkerCommand.of("embedder", files, 512 << 20, temporary);
    command.environment().put("DJL_CACHE_DIR", root.resolve(tokenizerCache).toString());
    String mount = "mount -t tmpfs -o noexec none \"$0\" && exec \"$@\"";
    command.command().addAll(0, List.of("unshare", "-rm", "sh", "-c", mount, temporary.toString()));
    Process worker = command.start();

    try (OutputStream requests = worker.getOutputStream()) {
      requests.write(new byte[9]); // A request without texts, which loads the model.
      requests.flush();
      DataInputStream response = new DataInputStream(worker.getInputStream());
      response.readInt();

      assertThat(response.read()).isEqualTo(ModelWorker.FAILED);
      assertThat(response.readUTF())
          .contains(expected, "noexec", "TMPDIR")
          .doesNotContain("models extra");
    }
  }

  @Test
  void workerInheritsNoSettings() {
    assertThat(WorkerCommand.isServerVariable("ELANUS_SECURITY_PRIVATEPASSWORD")).isTrue();
    assertThat(WorkerCommand.isServerVariable("LD_LIBRARY_PATH")).isFalse();
  }

  @Test
  void copiesLibraryThatIsNotAFile() throws IOException {
    Path library = root.resolve("library.jar");
    try (JarOutputStream out = new JarOutputStream(Files.newOutputStream(library))) {
      out.putNextEntry(new ZipEntry("a/B.class"));
      out.write(7);
    }

    Path copy =
        WorkerCommand.fileOf(
            URI.create("jar:" + library.toUri() + "!/").toURL(), root.resolve("copy.jar"));

    try (JarFile jar = new JarFile(copy.toFile())) {
      assertThat(jar.getInputStream(jar.getEntry("a/B.class"))).hasBinaryContent(new byte[] {7});
    }
  }
}
