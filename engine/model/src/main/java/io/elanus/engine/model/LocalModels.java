package io.elanus.engine.model;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Threads;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.function.BiFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs the ONNX models of one directory on a dedicated pool, which concurrent requests share
/// fairly. Each model is loaded lazily and stays in memory until [#close].
///
/// A call fails with PARAMETER_INVALID if the model is missing or unusable, with FUNCTION_FAILED if
/// inference fails, with TOO_MANY_REQUESTS if the queue is full, or with DEADLINE_EXCEEDED if its
/// deadline passes before a batch starts.
///
/// Thread-safe.
public final class LocalModels implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(LocalModels.class);
  private static final int QUEUE_CAPACITY = 4096;

  private final String rootDirectory;
  private final Clock clock;
  private final WorkPool pool;
  private final ConcurrentMap<Path, Transformer> loaded = new ConcurrentHashMap<>();
  private final Set<FairBatchRunner<?>> inFlight = ConcurrentHashMap.newKeySet();
  private volatile boolean isClosing;

  /// Creates the pool without loading any model or native library.
  ///
  /// @param directory the model directory; if it is empty, every call throws PARAMETER_INVALID
  /// @param threads the pool size, or 0 for half the cores
  public LocalModels(String directory, int threads, Threads source) {
    this.rootDirectory = directory;
    this.clock = source.clock();
    int half = Math.max(1, Runtime.getRuntime().availableProcessors() / 2);
    this.pool = source.pool("models", threads > 0 ? threads : half, QUEUE_CAPACITY);
  }

  /// Returns one embedding per text, in input order. Input beyond the model's token limit is
  /// truncated.
  ///
  /// @param model the path of the model relative to the model directory
  public CompletableFuture<List<float[]>> embed(
      String model, List<String> texts, Deadline deadline) {
    return run(model, texts, deadline, (loaded, batch) -> loaded.embed(batch));
  }

  /// Returns the relevance of each text to `query`, between 0 and 1.
  ///
  /// @param model the path of a cross-encoder relative to the model directory
  public CompletableFuture<List<Float>> scores(
      String model, String query, List<String> texts, Deadline deadline) {
    return run(model, texts, deadline, (loaded, batch) -> loaded.scores(query, batch));
  }

  private <T> CompletableFuture<List<T>> run(
      String model,
      List<String> texts,
      Deadline deadline,
      BiFunction<Transformer, List<String>, List<T>> work) {
    if (rootDirectory.isEmpty()) {
      throw DbException.invalid("local models are disabled: elanus.model.folder is not set");
    }
    FairBatchRunner<T> runner =
        new FairBatchRunner<>(
            pool,
            texts,
            batch -> {
              if (isClosing) {
                throw shuttingDown();
              }
              if (deadline.hasPassed(clock)) {
                throw DbException.of(ErrorCode.DEADLINE_EXCEEDED);
              }
              return work.apply(model(model), batch);
            });
    inFlight.add(runner);
    return runner.start().whenComplete((_, _) -> inFlight.remove(runner));
  }

  private static DbException shuttingDown() {
    return DbException.withMessageSuffix(
        ErrorCode.SERVICE_UNAVAILABLE, "the server is shutting down");
  }

  private Transformer model(String name) {
    return loaded.computeIfAbsent(
        ModelDirectory.find(Path.of(rootDirectory), name),
        path -> {
          long startNanos = clock.nanoTime();
          Transformer model = load(path, name);
          log.atInfo()
              .addKeyValue("model", path)
              .addKeyValue("ms", (clock.nanoTime() - startNanos) / 1_000_000)
              .log("model loaded");
          return model;
        });
  }

  /// Throws PARAMETER_INVALID unless `directory` holds a model that can be loaded. Blocks.
  public static void check(Path directory, String name) {
    load(directory, name).close();
  }

  private static Transformer load(Path directory, String name) {
    try {
      return Transformer.load(name, ModelDirectory.read(directory, name));
    } catch (LinkageError e) {
      throw DbException.invalid(
              "local models require com.microsoft.onnxruntime:onnxruntime and"
                  + " ai.djl.huggingface:tokenizers with native code for this platform ("
                  + e
                  + ")")
          .causedBy(e);
    }
  }

  /// Fails pending requests and unloads the models once their running batches have finished.
  @Override
  public void close() {
    isClosing = true;
    pool.close();
    inFlight.forEach(runner -> runner.fail(shuttingDown()));
    for (Transformer model : loaded.values()) { // A method reference would load optional libraries.
      model.close();
    }
  }
}
