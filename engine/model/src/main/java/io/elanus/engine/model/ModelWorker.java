package io.elanus.engine.model;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.fs.NativeLibraries;
import io.elanus.engine.model.WorkerCommand.Argument;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/// The main class of the child process that runs one model for a [ModelProcess]. It ends when its
/// standard input does, which the operating system closes however the server ends.
///
/// | frame | content |
/// | --- | --- |
/// | request | id, whether the first text is a rerank query, text count, each text as length and UTF-8 |
/// | result | id, [#OK], vector count, each vector as dimension and floats; a score is a vector of dimension 1 |
/// | error | id, [#INVALID] or [#FAILED], message |
///
/// Thread-safe: each request runs on its own thread, and the server bounds their number.
final class ModelWorker {
  static final int OK = 0;
  static final int INVALID = 1;
  static final int FAILED = 2;

  private static final int MAX_MESSAGE_CHARS = 1000;

  /// Linux's limit on writable private memory, which covers the heap and native allocations but not
  /// the address space that the JVM merely reserves.
  private static final int RLIMIT_DATA = 2;

  private final DataOutputStream out =
      new DataOutputStream(new BufferedOutputStream(new FileOutputStream(FileDescriptor.out)));

  private ModelWorker() {}

  /// Takes the arguments that [WorkerCommand] passes.
  public static void main(String[] args) {
    System.setOut(System.err);
    try {
      new ModelWorker().serve(args);
    } catch (IOException e) {
      WorkerCommand.delete(
          Path.of(Argument.TEMPORARY.in(args))); // The server has ended and cannot do it.
    } finally {
      // A regular exit would wait for native code that may never return.
      Runtime.getRuntime().halt(0);
    }
  }

  private void serve(String[] args) throws IOException {
    Executor threads =
        new ThreadPoolExecutor(0, Integer.MAX_VALUE, 1, TimeUnit.MINUTES, new SynchronousQueue<>());
    CompletableFuture<Transformer> model = CompletableFuture.supplyAsync(() -> load(args), threads);
    DataInputStream in = new DataInputStream(new BufferedInputStream(System.in));
    while (true) {
      int id = in.readInt();
      boolean hasQuery = in.readBoolean();
      List<String> texts = new ArrayList<>();
      for (int count = in.readInt(); count > 0; count--) {
        texts.add(new String(in.readNBytes(in.readInt()), StandardCharsets.UTF_8));
      }
      threads.execute(() -> respond(id, () -> run(model.join(), hasQuery, texts)));
    }
  }

  private static Transformer load(String[] args) {
    if (System.getProperty("os.name").equals("Linux")) {
      limitMemory(Long.parseLong(Argument.MEMORY_BYTES.in(args)));
    }
    try {
      return Transformer.load(
          Argument.NAME.in(args),
          Path.of(Argument.ONNX.in(args)),
          Path.of(Argument.TOKENIZER.in(args)),
          new Transformer.Options(
              Pooling.valueOf(Argument.POOLING.in(args)),
              Boolean.parseBoolean(Argument.NORMALIZES.in(args)),
              new TextTruncator(
                  Integer.parseInt(Argument.MAX_TOKENS.in(args)),
                  Boolean.parseBoolean(Argument.TRUNCATES_LEFT.in(args)))));
    } catch (LinkageError e) {
      throw linkFailure(e);
    } finally {
      WorkerCommand.deleteExtracted(Path.of(Argument.TEMPORARY.in(args)));
    }
  }

  private static DbException linkFailure(LinkageError error) {
    if (error instanceof NoClassDefFoundError) {
      return WorkerCommand.missingLibraries(error);
    }
    // The tokenizers are extracted to the temporary directory only if the home is read-only.
    boolean isTokenizer = String.valueOf(error.getMessage()).contains("tokenizers");
    return NativeLibraries.loadFailure(
        isTokenizer ? "the tokenizers, which DJL_CACHE_DIR can move" : "ONNX Runtime", error);
  }

  @SuppressWarnings("restricted") // The JDK has no API for resource limits.
  private static void limitMemory(long bytes) {
    try {
      Files.writeString(Path.of("/proc/self/oom_score_adj"), "1000");
    } catch (IOException e) {
      // Only the preference of the kernel's OOM killer for this process is lost.
    }
    Linker linker = Linker.nativeLinker();
    MethodHandle setrlimit =
        linker.downcallHandle(
            linker.defaultLookup().findOrThrow("setrlimit"),
            FunctionDescriptor.of(ValueLayout.JAVA_INT, ValueLayout.JAVA_INT, ValueLayout.ADDRESS));
    try (Arena arena = Arena.ofConfined()) {
      // Fails only if the inherited limit is lower already.
      setrlimit.invoke(RLIMIT_DATA, arena.allocateFrom(ValueLayout.JAVA_LONG, bytes, bytes));
    } catch (Throwable e) {
      throw DbException.unexpected("the memory of a model can't be limited", e);
    }
  }

  private static List<float[]> run(Transformer model, boolean hasQuery, List<String> texts) {
    return hasQuery
        ? model.scores(texts.getFirst(), texts.subList(1, texts.size()))
        : model.embed(texts);
  }

  private void respond(int id, Supplier<List<float[]>> work) {
    try {
      try {
        writeResult(id, work.get());
      } catch (RuntimeException | Error e) {
        writeError(id, e instanceof CompletionException && e.getCause() != null ? e.getCause() : e);
      }
    } catch (IOException | RuntimeException | Error e) {
      Runtime.getRuntime().halt(1); // Otherwise the server would wait for the response.
    }
  }

  private synchronized void writeResult(int id, List<float[]> vectors) throws IOException {
    out.writeInt(id);
    out.writeByte(OK);
    out.writeInt(vectors.size());
    for (float[] vector : vectors) {
      out.writeInt(vector.length);
      for (float value : vector) {
        out.writeFloat(value);
      }
    }
    out.flush();
  }

  private synchronized void writeError(int id, Throwable error) throws IOException {
    boolean isInvalid = error instanceof DbException e && e.code() == ErrorCode.PARAMETER_INVALID;
    String message =
        error instanceof RuntimeException && error.getMessage() != null
            ? error.getMessage()
            : error.toString();
    out.writeInt(id);
    out.writeByte(isInvalid ? INVALID : FAILED);
    out.writeUTF(message.substring(0, Math.min(message.length(), MAX_MESSAGE_CHARS)));
    out.flush();
  }
}
