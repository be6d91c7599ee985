package io.elanus.common.inference;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Threads;
import io.elanus.base.schema.ModelId;
import io.elanus.engine.model.LocalModels;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.status.WireStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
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

  private record Job(
      ModelId model, ModelDownload download, CompletableFuture<Void> done, AtomicBoolean canceled) {
    boolean installs(ModelId wanted) {
      return model.name().equals(wanted.name()) && wanted.accepts(model.digest());
    }
  }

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

  /// Returns whether this process has the files of any model. Fails if local models are disabled.
  public CompletableFuture<Boolean> hasLocalFiles() {
    return Futures.call(() -> CompletableFuture.completedFuture(models.directory()))
        .thenApplyAsync(root -> !namesIn(root).isEmpty(), blocking);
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

  /// Returns the state of a model, and loads it if it is installed. Fails with PARAMETER_INVALID if
  /// the name is invalid, the model is unusable, or this process lacks the libraries to run it.
  public CompletableFuture<ModelStatus> describe(ModelId model, CallContext context) {
    return fetchValid(model)
        .thenApplyAsync(_ -> statusUnlessInstalled(model), blocking)
        .thenCompose(status ->
            status != null
                ? CompletableFuture.completedFuture(status)
                : models
                    .embed(model, List.of("dimension"), LocalEmbedder.callOf(context))
                    .thenApplyAsync(
                        vectors ->
                            new ModelStatus(
                                ModelStatus.State.READY,
                                0,
                                0,
                                vectors.getFirst().length,
                                "",
                                models.noticeOf(model)),
                        blocking));
  }

  private @Nullable ModelStatus statusUnlessInstalled(ModelId model) {
    // First, because the download creates the directory before it completes.
    synchronized (this) {
      if (job != null && job.installs(model) && !job.done.isDone()) {
        return job.download.status();
      }
    }
    return isInstalled(model) ? null : statusOfMissing(model);
  }

  private boolean isInstalled(ModelId model) {
    return model.isPinned()
        ? models.isInstalled(model)
        : Files.isDirectory(models.directory().resolve(model.name()));
  }

  private synchronized ModelStatus statusOfMissing(ModelId model) {
    if (job != null && job.installs(model) && job.done.isCompletedExceptionally()) {
      // The failure stays until the next installation, because several clients may be polling.
      String reason =
          job.canceled.get()
              ? "the download was canceled"
              : String.valueOf(WireStatus.classify(job.done.exceptionNow()).getMessage());
      return new ModelStatus(ModelStatus.State.FAILED, 0, 0, reason);
    }
    return new ModelStatus(ModelStatus.State.NOT_INSTALLED, 0, 0, "");
  }

  /// Starts the download of a model unless it is installed or being installed, and then behaves
  /// like [#describe]. Fails with TOO_MANY_REQUESTS while another model is being installed.
  public CompletableFuture<ModelStatus> install(ModelId model, CallContext context) {
    return fetchValid(model)
        .thenRunAsync(
            () -> {
              if (!isInstalled(model)) {
                start(model);
              }
            },
            blocking)
        .thenCompose(_ -> describe(model, context));
  }

  /// Ends the download of a model, if one is running, and then behaves like [#describe]. An
  /// installation that has all of its files completes.
  public CompletableFuture<ModelStatus> cancel(ModelId model, CallContext context) {
    return stop(model).handle((_, _) -> model).thenCompose(_ -> describe(model, context));
  }

  private synchronized CompletableFuture<Void> stop(ModelId model) {
    if (job == null || !job.installs(model) || job.done.isDone()) {
      return Futures.done();
    }
    job.canceled.set(true);
    job.download.cancel();
    return job.done;
  }

  private synchronized void start(ModelId model) {
    String name = model.name();
    boolean isBusy = job != null && !job.done.isDone();
    if (job != null && isBusy && job.installs(model)) {
      return;
    }
    if (isBusy) {
      throw DbException.withMessageSuffix(
          ErrorCode.TOO_MANY_REQUESTS, "another model is being installed");
    }
    if (model.isPinned()
        && Files.isDirectory(models.directory().resolve(model.versionedName()))
        && !models.isInstalled(model)) {
      throw DbException.invalid(
          "the files of "
              + model.versionedName()
              + " in the model directory have changed; remove them first");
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
    ModelDownload download = new ModelDownload(config, hub, model);
    job =
        new Job(
            model,
            download,
            CompletableFuture.runAsync(() -> download.run(models, shared, threads), blocking),
            new AtomicBoolean());
  }

  private CompletableFuture<Void> fetchValid(ModelId model) {
    if (!model.isPinned() && !model.revision().isEmpty()) {
      throw DbException.invalid("the revision of a model needs its digest");
    }
    if (!NAME.matcher(model.name()).matches()) {
      throw DbException.invalid(
          "the model name must be NAME or OWNER/NAME, such as Xenova/all-MiniLM-L6-v2");
    }
    LocalModels.checkRuntime(); // Before a download that would be in vain.
    return fetch(shared, model.name(), blocking);
  }

  /// Cancels a running download.
  @Override
  public synchronized void close() {
    if (job != null) {
      job.download.cancel();
    }
  }
}
