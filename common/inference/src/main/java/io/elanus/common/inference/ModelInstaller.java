package io.elanus.common.inference;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Threads;
import io.elanus.engine.model.LocalModels;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.status.WireStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Installs models from the model hub into this process's model directory and the [SharedModels],
/// one at a time.
///
/// Thread-safe: guarded by `this`.
public final class ModelInstaller implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(ModelInstaller.class);

  /// A repository of Hugging Face, or a subdirectory of the model directory.
  private static final Pattern NAME = Pattern.compile("(\\w[\\w.-]{0,95}/)?\\w[\\w.-]{0,95}");

  private record Job(String name, ModelDownload download, CompletableFuture<Void> done) {}

  private final ModelConfig config;
  private final LocalModels models;
  private final @Nullable SharedModels shared;
  private final Threads threads;
  private final Executor blocking;

  /// The running or the last installation.
  @GuardedBy("this")
  private @Nullable Job job;

  ModelInstaller(
      ModelConfig config, LocalModels models, @Nullable SharedModels shared, Threads threads) {
    this.shared = shared;
    this.config = config;
    this.models = models;
    this.threads = threads;
    this.blocking = threads.blocking("proxy/model-install");
  }

  /// Copies a model of the cluster, if there is one, to this process.
  static CompletableFuture<Void> fetch(
      @Nullable SharedModels shared, String name, Executor blocking) {
    return shared == null || !NAME.matcher(name).matches()
        ? CompletableFuture.completedFuture(null)
        : CompletableFuture.runAsync(() -> fetch(shared, name), blocking);
  }

  private static void fetch(SharedModels shared, String name) {
    try {
      shared.fetch(name);
    } catch (IOException e) {
      throw DbException.withMessageSuffix(
              ErrorCode.IO_FAILED, "cannot copy model [" + name + "] from the object store: " + e)
          .causedBy(e);
    }
  }

  /// Returns the sorted names of the installed models, without loading them.
  public CompletableFuture<List<String>> list() {
    Path root = models.directory();
    return CompletableFuture.supplyAsync(
        () -> (shared == null ? namesIn(root) : shared.names()), blocking);
  }

  private static List<String> namesIn(Path root) {
    return children(root)
        .flatMap(owner -> Stream.concat(Stream.of(owner), children(owner)))
        .filter(directory -> Files.exists(directory.resolve("tokenizer.json")))
        .map(directory -> root.relativize(directory).toString())
        .filter(NAME.asMatchPredicate())
        .sorted()
        .toList();
  }

  private static Stream<Path> children(Path directory) {
    return Stream.ofNullable(directory.toFile().list()).flatMap(Stream::of).map(directory::resolve);
  }

  /// Returns the state of a model, and loads it if it is installed. Fails with the error of its
  /// last download, or with PARAMETER_INVALID if the name is invalid or the model is unusable.
  public CompletableFuture<ModelStatus> describe(String name, CallContext context) {
    Path directory = directoryOf(name);
    return fetch(shared, name, blocking)
        .thenApplyAsync(_ -> statusUnlessInstalled(name, directory), blocking)
        .thenCompose(status ->
            status != null
                ? CompletableFuture.completedFuture(status)
                : models
                    .embed(name, List.of("dimension"), LocalEmbedder.callOf(context))
                    .thenApply(vectors ->
                        new ModelStatus(ModelStatus.State.READY, 0, 0, vectors.getFirst().length)));
  }

  private synchronized @Nullable ModelStatus statusUnlessInstalled(String name, Path directory) {
    // First, because the download creates the directory before it completes.
    if (job != null && job.name.equals(name) && !job.done.isDone()) {
      return job.download.status();
    }
    if (Files.isDirectory(directory)) {
      return null;
    }
    if (job != null && job.name.equals(name) && job.done.isCompletedExceptionally()) {
      Throwable failure = job.done.exceptionNow();
      job = null; // The failure is reported once.
      throw WireStatus.classify(failure);
    }
    return new ModelStatus(ModelStatus.State.NOT_INSTALLED, 0, 0, 0);
  }

  /// Starts the download of a model unless it is installed or being installed, and then behaves
  /// like [#describe]. Fails with TOO_MANY_REQUESTS while another model is being installed.
  public CompletableFuture<ModelStatus> install(String name, CallContext context) {
    Path directory = directoryOf(name);
    return fetch(shared, name, blocking)
        .thenRunAsync(() -> start(name, directory), blocking)
        .thenCompose(_ -> describe(name, context));
  }

  private synchronized void start(String name, Path directory) {
    boolean isBusy = job != null && !job.done.isDone();
    if (Files.isDirectory(directory) || (job != null && isBusy && job.name.equals(name))) {
      return;
    }
    if (isBusy) {
      throw DbException.withMessageSuffix(
          ErrorCode.TOO_MANY_REQUESTS, "another model is being installed");
    }
    if (config.hub().isEmpty()) {
      throw DbException.invalid(
          "model [" + name + "] is not in the model directory, and elanus.model.hub is empty");
    }
    ModelHub hub = new ModelHub(config.hub(), System.getenv());
    log.atInfo()
        .addKeyValue("model", name)
        .addKeyValue("hub", hub.address())
        .log("installing model");
    ModelDownload download = new ModelDownload(config, hub, name);
    job =
        new Job(
            name,
            download,
            CompletableFuture.runAsync(
                () -> download.run(directory, models, shared, threads), blocking));
  }

  private Path directoryOf(String name) {
    if (!NAME.matcher(name).matches()) {
      throw DbException.invalid(
          "the model name must be NAME or OWNER/NAME, such as Xenova/all-MiniLM-L6-v2");
    }
    return models.directory().resolve(name);
  }

  /// Cancels a running download.
  @Override
  public synchronized void close() {
    if (job != null) {
      job.download.cancel();
    }
  }
}
