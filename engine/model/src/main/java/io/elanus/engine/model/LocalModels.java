package io.elanus.engine.model;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.loop.Threads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.schema.ModelId;
import io.elanus.base.time.Deadline;
import io.elanus.base.work.FairKey;
import io.elanus.base.work.FairPool;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs the ONNX models of one directory, each in a child process that starts on first use. Models,
/// and the requests to one model, share the threads fairly.
///
/// | error | cause |
/// | --- | --- |
/// | PARAMETER_INVALID | the model is missing or unusable, or has another digest |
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

  /// The JSON file of a downloaded model whose member `revision` is its commit.
  public static final String SOURCE_FILE = "elanus_source.json";

  private static final Logger log = LoggerFactory.getLogger(LocalModels.class);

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

  /// The contents of a directory while its files have the same [stamp][ModelDirectory#stampOf].
  private record Mismatch(String stamp, ModelDirectory files) {}

  /// Rejects further requests for another digest without reading all weights again.
  private final Map<Path, Mismatch> mismatches = new ConcurrentHashMap<>();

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
  public CompletableFuture<List<float[]>> embed(ModelId model, List<String> texts, Call call) {
    return embed(model, /* prompt= */ "", texts, call, vector -> vector);
  }

  /// Like [#embed(ModelId, List, Call)], with `prompt` in front of each text.
  ///
  /// @param converter receives each vector as soon as it is computed, and may throw to reject it
  ///   before more accumulate
  public <T> CompletableFuture<List<T>> embed(
      ModelId model, String prompt, List<String> texts, Call call, Function<float[], T> converter) {
    return run(model, new Input(/* query= */ null, prompt, texts), call, converter);
  }

  /// Returns the relevance of each text to `query`, between 0 and 1.
  ///
  /// @param model a cross-encoder
  public CompletableFuture<List<Float>> scores(
      ModelId model, String query, List<String> texts, Call call) {
    return run(model, new Input(query, /* prompt= */ "", texts), call, score -> score[0]);
  }

  /// Throws PARAMETER_INVALID if the optional libraries that run models are missing, or do not
  /// exist for this platform.
  public static void checkRuntime() {
    WorkerCommand.checkRuntime();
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
      ModelId model, Input input, Call call, Function<float[], T> converter) {
    directory();
    FairBatchRunner<T> runner =
        new FairBatchRunner<>(
            pool,
            // The model comes first, because its process has memory for only one spare thread.
            new FairKey(keyOf(model.name()), call.user),
            call.cancellation,
            input.texts,
            batch -> call(model, input, batch, call.deadline).stream().map(converter).toList());
    inFlight.add(runner);
    return provider
        .apply(model.name())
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

  /// Returns the pinned id of the files that are installed as `name`, which it reads completely.
  public CompletableFuture<ModelId> identify(String name, Call call) {
    Path root = directory();
    return provider
        .apply(name)
        .thenApplyAsync(
            _ -> {
              call.cancellation.check();
              ModelDirectory files = ModelDirectory.read(ModelDirectory.find(root, name), name);
              return new ModelId(name, files.digest(), files.revision());
            },
            task -> pool.execute(new FairKey(keyOf(name), call.user), call.cancellation, task));
  }

  /// Returns whether the model directory has `model`, with its digest if that is pinned. Blocks.
  public boolean isInstalled(ModelId model) {
    return locate(model) != null;
  }

  /// Returns how to embed texts anew if `model` is pinned to an outdated pooling, and otherwise an
  /// empty string. Blocks.
  public String noticeOf(ModelId model) {
    ModelDirectory files = locate(model);
    return files != null && files.isOutdated() ? files.outdatedNotice(model.name()) : "";
  }

  private @Nullable ModelDirectory locate(ModelId model) {
    ModelDirectory files = model.isPinned() ? filesAt(model.versionedName(), model) : null;
    if (files == null) {
      files = filesAt(model.name(), model);
    }
    // Only now, because it costs a request to the object store.
    if (files == null && model.isPinned()) {
      provider.apply(model.versionedName()).join();
      files = filesAt(model.versionedName(), model);
    }
    return files;
  }

  /// Returns the files at `path` if they are `model`. They are read unless they are loaded.
  private @Nullable ModelDirectory filesAt(String path, ModelId model) {
    Path directory = ModelDirectory.resolveWithin(directory(), path);
    if (directory == null || !Files.isDirectory(directory)) {
      return null;
    }
    ModelDirectory files = loaded.filesOf(directory, model);
    if (files == null) {
      String stamp = ModelDirectory.stampOf(directory);
      Mismatch known = mismatches.get(directory);
      if (known != null
          && known.stamp.equals(stamp)
          && !model.accepts(known.files.digest())
          && !model.accepts(known.files.flaggedDigest())) {
        return null;
      }
      files = ModelDirectory.read(directory, model);
      if (!model.accepts(files.digest())) {
        mismatches.put(directory, new Mismatch(stamp, files));
      } else if (files.isOutdated()) {
        log.atWarn()
            .addKeyValue("model", model.versionedName())
            .log(files.outdatedNotice(model.name()));
      }
    }
    return model.accepts(files.digest()) ? files : null;
  }

  private List<float[]> call(ModelId model, Input input, List<String> batch, Deadline deadline) {
    ModelDirectory files = locate(model);
    if (files == null) {
      ModelDirectory.find(directory(), model.name()); // Throws if there are no files at all.
      throw DbException.invalid(
          "the installed model [%s] differs from the function's, whose %s is %s, so their vectors cannot be compared; run 'elanus models install', or copy the original files to %s in the model directory"
              .formatted(
                  model.name(), ModelId.DIGEST_PARAM, model.digest(), model.versionedName()));
    }
    TextTruncator truncator = new TextTruncator(files.maxTokens(), files.truncatesLeft());
    // Truncating before the concatenation as well avoids a copy of the whole text.
    List<String> texts =
        batch.stream()
            .map(text -> truncator.truncate(input.prompt + truncator.truncate(text)))
            .toList();
    String query = input.query == null ? null : truncator.truncate(input.query);
    return loaded.call(
        Path.of(model.name()).normalize().toString(),
        files,
        query,
        texts,
        deadline,
        limits.minTimeout());
  }

  /// Throws unless `directory` holds `model`, and that loads and embeds a short and a long text.
  /// Blocks.
  public void check(Path directory, ModelId model) {
    String name = model.name();
    ModelDirectory files = ModelDirectory.read(directory, model);
    if (!model.accepts(files.digest())) {
      throw DbException.invalid(
          "the available model [%s] has the digest %s, but the stored vectors need %s; copy the original files into the model directory"
              .formatted(name, files.digest(), model.digest()));
    }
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
