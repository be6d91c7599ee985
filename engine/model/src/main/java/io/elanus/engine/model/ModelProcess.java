package io.elanus.engine.model;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Timers;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs one model in a child process ([ModelWorker]), so that a crash, an endless loop or an
/// enormous allocation in native code fails only the calls to that model. The process starts with
/// the first call. Once it has ended, all calls fail.
///
/// Thread-safe. Calls run concurrently.
final class ModelProcess {
  private static final Logger log = LoggerFactory.getLogger(ModelProcess.class);
  private static final int MAX_LOGGED_BYTES = 2048;

  /// The resources that all model processes of a server share.
  ///
  /// @param readers has two threads for each process
  /// @param minLoadTimeout the time that any model gets to load; a large one gets more
  record Context(Executor readers, Timers timers, Duration minLoadTimeout) {}

  private record Call(int vectors, CompletableFuture<List<float[]>> result) {}

  private final String name;
  private final ModelDirectory files;
  private final long limitBytes;
  private final Context context;
  private final Map<Integer, Call> calls = new ConcurrentHashMap<>();
  private final AtomicInteger lastId = new AtomicInteger();

  /// Completes with the error of all pending and later calls.
  private final CompletableFuture<DbException> ended = new CompletableFuture<>();

  /// Guarded by `this`; null until the process has started.
  private @Nullable DataOutputStream requests;

  private volatile boolean isLoaded;

  ModelProcess(String name, ModelDirectory files, long limitBytes, Context context) {
    this.name = name;
    this.files = files;
    this.limitBytes = limitBytes;
    this.context = context;
  }

  ModelDirectory files() {
    return files;
  }

  boolean hasEnded() {
    return ended.isDone();
  }

  /// Returns the embedding of each text or, given a query, its score. Blocks.
  ///
  /// @param minTimeout the time that any loaded model gets for the call; a large one gets more
  /// @throws DbException PARAMETER_INVALID if the model is unusable, FUNCTION_FAILED if it fails,
  ///   crashes or times out
  List<float[]> call(@Nullable String query, List<String> texts, Duration minTimeout) {
    if (!isLoaded) {
      load();
    }
    return exchange(query, texts, minTimeout, "respond");
  }

  private void load() {
    try {
      exchange(/* query= */ null, List.of(), context.minLoadTimeout(), "load");
      isLoaded = true;
    } catch (DbException e) {
      end(e); // The files may be repaired, so the next call gets a new process.
      throw e;
    }
  }

  /// Sends a request and waits for its response. `action` is the verb for the error of a timeout.
  private List<float[]> exchange(
      @Nullable String query, List<String> texts, Duration minTimeout, String action) {
    int id = lastId.incrementAndGet();
    Call call = new Call(texts.size(), new CompletableFuture<>());
    calls.put(id, call);
    Duration timeout = minTimeout.plus(files.maxComputeTime(Math.max(1, texts.size())));
    Timers.Cancellable watchdog =
        context
            .timers()
            .after(
                timeout,
                Runnable::run,
                () ->
                    end(failure("it did not " + action + " within " + timeout.toSeconds() + " s")));
    try {
      send(id, query, texts);
      // If the process ended before the call was registered, nothing else fails it.
      if (hasEnded()) {
        call.result.completeExceptionally(ended.join());
      }
      return call.result.join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof DbException error ? error : e;
    } finally {
      watchdog.cancel();
      calls.remove(id);
    }
  }

  private synchronized void send(int id, @Nullable String query, List<String> texts) {
    if (hasEnded()) {
      return;
    }
    DataOutputStream out = requests == null ? start() : requests;
    requests = out;
    try {
      out.writeInt(id);
      out.writeBoolean(query != null);
      out.writeInt(texts.size() + (query == null ? 0 : 1));
      if (query != null) {
        write(out, query);
      }
      for (String text : texts) {
        write(out, text);
      }
      out.flush();
    } catch (IOException e) {
      // The process has ended, which the reader of its responses reports.
    }
  }

  private static void write(DataOutputStream out, String text) throws IOException {
    byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
    out.writeInt(bytes.length);
    out.write(bytes);
  }

  private DataOutputStream start() {
    try {
      Path temporary = Files.createTempDirectory("elanus-model");
      Process process;
      try {
        process = WorkerCommand.of(name, files, limitBytes, temporary).start();
      } catch (IOException | RuntimeException e) {
        WorkerCommand.delete(temporary);
        throw e;
      }
      // Unlike the process, its handle does not wait for a blocked write in order to close the
      // pipe.
      Futures.onSuccess(ended, _ -> process.toHandle().destroyForcibly());
      context.readers().execute(() -> logOutput(process));
      context.readers().execute(() -> readResponses(process, temporary));
      log.atInfo()
          .addKeyValue("model", name)
          .addKeyValue("pid", process.pid())
          .log("loading model");
      return new DataOutputStream(process.getOutputStream());
    } catch (IOException | RejectedExecutionException e) {
      throw failure("its process can't be started: " + e.getMessage()).causedBy(e);
    }
  }

  private void logOutput(Process process) {
    try (InputStream output = process.getErrorStream()) {
      String text = new String(output.readNBytes(MAX_LOGGED_BYTES), StandardCharsets.UTF_8);
      if (!text.isBlank()) {
        log.atWarn()
            .addKeyValue("model", name)
            .addKeyValue("output", text.replaceAll("\\p{Cntrl}+", " "))
            .log("model process reported errors");
      }
      output.transferTo(OutputStream.nullOutputStream());
    } catch (IOException e) {
      // The process has ended.
    }
  }

  private void readResponses(Process process, Path temporary) {
    try (DataInputStream in = new DataInputStream(process.getInputStream())) {
      while (!hasEnded()) {
        readResponse(in);
      }
    } catch (IOException e) {
      end(
          failure(
              "its process ended; it crashed or needed more than " + (limitBytes >> 20) + " MB"));
    }
    process.onExit().join();
    WorkerCommand.delete(temporary);
  }

  /// Trusts no length, because a model may have corrupted its process.
  private void readResponse(DataInputStream in) throws IOException {
    Call call = calls.get(in.readInt());
    int status = in.readByte();
    if (call == null || (status == ModelWorker.OK && in.readInt() != call.vectors)) {
      throw new IOException("unexpected response");
    }
    if (status != ModelWorker.OK) {
      String message = in.readUTF();
      call.result.completeExceptionally(
          status == ModelWorker.INVALID
              ? DbException.withExactMessage(ErrorCode.PARAMETER_INVALID, message)
              : failure(message));
      return;
    }
    List<float[]> vectors = new ArrayList<>();
    boolean isFinite = true;
    while (vectors.size() < call.vectors) {
      int dimension = in.readInt();
      if (dimension < 0 || dimension > ModelDirectory.MAX_DIMENSION) {
        throw new IOException("unexpected dimension");
      }
      float[] vector = new float[dimension];
      for (int i = 0; i < dimension; i++) {
        vector[i] = in.readFloat();
        isFinite &= Float.isFinite(vector[i]);
      }
      vectors.add(vector);
    }
    if (isFinite) {
      call.result.complete(vectors);
    } else {
      call.result.completeExceptionally(failure("its output is not a finite number"));
    }
  }

  private DbException failure(String reason) {
    return DbException.withMessagePrefix(
        ErrorCode.FUNCTION_FAILED, "model [" + name + "] failed: " + reason);
  }

  /// Kills the process and fails its calls with `reason`. Idempotent.
  void end(DbException reason) {
    if (ended.complete(reason)) {
      (reason.code() == ErrorCode.SERVICE_UNAVAILABLE ? log.atInfo() : log.atWarn())
          .addKeyValue("model", name)
          .addKeyValue("reason", reason.getMessage())
          .log("model unloaded");
      calls.values().forEach(call -> call.result.completeExceptionally(reason));
    }
  }
}
