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

/// The models of one folder, each loaded when it is first asked for and kept until the server
/// stops. They run on a pool of their own; large requests take turns on it with others.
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

  /// `directory` is empty when there are no models; `threads` 0 takes half the cores.
  public LocalModels(String directory, int threads, Threads source) {
    this.rootDirectory = directory;
    this.clock = source.clock();
    int half = Math.max(1, Runtime.getRuntime().availableProcessors() / 2);
    this.pool = source.pool("models", threads > 0 ? threads : half, QUEUE_CAPACITY);
  }

  /// A vector for each text. Error 1100 for a model that isn't there or can't be run.
  public CompletableFuture<List<float[]>> embed(
      String model, List<String> texts, Deadline deadline) {
    return run(model, texts, deadline, (loaded, batch) -> loaded.embed(batch));
  }

  /// How well each text answers the query, from 0 to 1.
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
      throw DbException.invalid(
          "the server has no models of its own: the setting elanus.model.folder names no folder");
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
    return DbException.described(ErrorCode.SERVICE_UNAVAILABLE, "the server stops");
  }

  private Transformer model(String name) {
    try {
      return loaded.computeIfAbsent(
          ModelDirectory.find(Path.of(rootDirectory), name),
          path -> {
            long startNanos = clock.nanoTime();
            Transformer model = Transformer.load(name, ModelDirectory.read(path, name));
            log.atInfo()
                .addKeyValue("model", path)
                .addKeyValue("ms", (clock.nanoTime() - startNanos) / 1_000_000)
                .log("model loaded");
            return model;
          });
    } catch (LinkageError e) {
      throw DbException.invalid(
              "models can't run in this process, which needs com.microsoft.onnxruntime:onnxruntime"
                  + " and ai.djl.huggingface:tokenizers with native code for its platform ("
                  + e
                  + ")")
          .causedBy(e);
    }
  }

  /// What waits fails, what runs ends first.
  @Override
  public void close() {
    isClosing = true;
    pool.close();
    inFlight.forEach(runner -> runner.fail(shuttingDown()));
    for (Transformer model : loaded.values()) { // A method reference would need the libraries.
      model.close();
    }
  }
}
