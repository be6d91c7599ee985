package io.elanus.engine.model;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.loop.Threads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.time.Deadline;
import io.elanus.base.work.FairKey;
import io.elanus.base.work.FairPool;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Runs the ONNX models of one directory, each in a child process that starts on first use. Models,
/// and the requests to one model, share the threads fairly.
///
/// | error | cause |
/// | --- | --- |
/// | PARAMETER_INVALID | the model is missing or unusable |
/// | FUNCTION_FAILED | inference failed, or its process crashed or timed out |
/// | MEMORY_LIMIT_EXCEEDED, RATE_LIMIT | the model does not fit in the memory budget, or not now |
/// | TOO_MANY_REQUESTS | the queue is full |
/// | DEADLINE_EXCEEDED | the deadline passed before a batch started |
/// | that of the cancellation | the call was cancelled before its last batch started |
///
/// Thread-safe.
public final class LocalModels implements AutoCloseable {
  /// The setting behind [Limits#minMemoryBytes], for error messages.
  public static final String MIN_MEMORY_SETTING = "elanus.model.minMemoryMb";

  private static final int QUEUE_CAPACITY = 4096;

  /// The request on whose behalf a model runs.
  ///
  /// @param user takes turns with the model's other users; empty for internal work
  public record Call(String user, Deadline deadline, Cancellation cancellation) {
    /// Internal work that is never cancelled.
    public static final Call BACKGROUND = new Call("", Deadline.NONE, Cancellation.NONE);
  }

  /// The resources of all models together.
  ///
  /// @param threads the number of batches that run at a time, or 0 for half the cores
  /// @param minMemoryBytes the memory that models may reserve even if that overdraws the budget
  /// @param minTimeout the time after which the process of a tiny model that does not respond is
  ///   killed; larger models get more
  /// @param minLoadTimeout the same for starting the process and loading the model, which takes far
  ///   longer than a call on a slow disk or a busy machine, and for [LocalModels#check]
  public record Limits(
      int threads, long minMemoryBytes, Duration minTimeout, Duration minLoadTimeout) {}

  private final String rootDirectory;
  private final Function<String, CompletableFuture<Void>> provider;
  private final Limits limits;
  private final FairPool pool;
  private final LoadedModels loaded;
  private final Set<FairBatchRunner<?>> inFlight = ConcurrentHashMap.newKeySet();

  /// Creates the pools without starting a process.
  ///
  /// @param directory the model directory; if it is empty, every call throws PARAMETER_INVALID
  public LocalModels(String directory, Limits limits, MemoryBudget budget, Threads source) {
    this(directory, _ -> CompletableFuture.completedFuture(null), limits, budget, source);
  }

  /// Also takes a `provider`, which puts a missing model into the directory before each use.
  public LocalModels(
      String directory,
      Function<String, CompletableFuture<Void>> provider,
      Limits limits,
      MemoryBudget budget,
      Threads source) {
    this.provider = provider;
    this.limits = limits;
    this.rootDirectory = directory;
    int half = Math.max(1, source.cores() / 2);
    int threads = limits.threads() > 0 ? limits.threads() : half;
    this.pool =
        new FairPool(
            source,
            "models",
            threads,
            QUEUE_CAPACITY,
            /* remoteWaits= */ 0,
            /* sparesPerTenant= */ 1);
    // A model can have one spare thread besides the regular ones.
    this.loaded = new LoadedModels(limits, threads + 1, budget, source);
  }

  /// Returns one embedding per text, in input order. Input beyond the model's token limit is
  /// truncated.
  ///
  /// @param model the path of the model relative to the model directory
  public CompletableFuture<List<float[]>> embed(String model, List<String> texts, Call call) {
    return embed(model, /* prompt= */ "", texts, call, vector -> vector);
  }

  /// Like [#embed(String, List, Call)], with `prompt` in front of each text.
  ///
  /// @param converter receives each vector as soon as it is computed, and may throw to reject it
  ///   before more accumulate
  public <T> CompletableFuture<List<T>> embed(
      String model, String prompt, List<String> texts, Call call, Function<float[], T> converter) {
    return run(model, new Input(/* query= */ null, prompt, texts), call, converter);
  }

  /// Returns the relevance of each text to `query`, between 0 and 1.
  ///
  /// @param model the path of a cross-encoder relative to the model directory
  public CompletableFuture<List<Float>> scores(
      String model, String query, List<String> texts, Call call) {
    return run(model, new Input(query, /* prompt= */ "", texts), call, score -> score[0]);
  }

  /// Returns the model directory, or throws PARAMETER_INVALID if there is none.
  public Path directory() {
    if (rootDirectory.isEmpty()) {
      throw DbException.invalid("local models are disabled: elanus.model.folder is not set");
    }
    return Path.of(rootDirectory).toAbsolutePath();
  }

  private record Input(@Nullable String query, String prompt, List<String> texts) {}

  private <T> CompletableFuture<List<T>> run(
      String model, Input input, Call call, Function<float[], T> converter) {
    directory();
    FairBatchRunner<T> runner =
        new FairBatchRunner<>(
            pool,
            // The model comes first, because its process has memory for only one spare thread.
            new FairKey(keyOf(model), call.user),
            call.cancellation,
            input.texts,
            batch -> call(model, input, batch, call.deadline).stream().map(converter).toList());
    inFlight.add(runner);
    return provider
        .apply(model)
        .thenCompose(_ -> runner.start())
        .whenComplete((_, _) -> inFlight.remove(runner));
  }

  /// Returns the last part of the normalized name, so that other spellings get no further threads.
  private static String keyOf(String model) {
    try {
      return String.valueOf(Path.of(model).normalize().getFileName());
    } catch (InvalidPathException e) {
      return "";
    }
  }

  private List<float[]> call(String model, Input input, List<String> batch, Deadline deadline) {

    Path directory = ModelDirectory.find(directory(), model);
    ModelDirectory cached = loaded.filesOf(directory);
    ModelDirectory files = cached == null ? ModelDirectory.read(directory, model) : cached;
    TextTruncator truncator = new TextTruncator(files.maxTokens(), files.truncatesLeft());
    // Truncating before the concatenation as well avoids a copy of the whole text.
    List<String> texts =
        batch.stream()
            .map(text -> truncator.truncate(input.prompt + truncator.truncate(text)))
            .toList();
    String query = input.query == null ? null : truncator.truncate(input.query);
    return loaded.call(
        Path.of(model).normalize().toString(), files, query, texts, deadline, limits.minTimeout());
  }

  /// Throws unless `directory` holds a model that loads, and embeds a short and a long text.
  /// Blocks.
  public void check(Path directory, String name) {
    ModelDirectory files = ModelDirectory.read(directory, name);
    try {
      List<String> texts = List.of("check", "a b ".repeat(files.maxTokens()));
      // A machine that is slow for the longest text can still be fast enough for the user's texts.
      loaded.call(name, files, /* query= */ null, texts, Deadline.NONE, limits.minLoadTimeout());
    } finally {
      loaded.unload(directory);
    }
  }

  /// Fails pending requests and ends the processes.
  @Override
  public void close() {
    inFlight.forEach(runner -> runner.fail(LoadedModels.shuttingDown()));
    loaded.close();
    pool.close();
  }
}
