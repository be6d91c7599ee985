package io.elanus.cli.source;

import io.elanus.cli.client.CommandException;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.File;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.apache.commons.io.IOUtils;
import org.jspecify.annotations.Nullable;

/// Has a child process, `DocumentWorker`, extract the text of PDF, HTML and Office files. A file
/// that exceeds its time or memory ends only that process. The texts are kept in an unlinked
/// temporary file, because an import passes over its input three times.
///
/// Not thread-safe.
final class TextExtractor implements AutoCloseable {
  private static final int TIMEOUT_S = 60;
  private static final int HEAP_MB = 512;
  private static final int OUT_OF_MEMORY = 3;
  private static final int TIMED_OUT = 124;

  private record Extent(long offset, int length) {}

  /// The optional libraries of the worker, which the launcher names.
  private final Path libraries = Path.of(System.getProperty("elanus.documents", "/nonexistent"));

  private final Map<Path, Extent> extents = new HashMap<>();
  private @Nullable FileChannel spool;
  private @Nullable Process worker;

  boolean isInstalled() {
    return Files.isDirectory(libraries);
  }

  /// Returns the text in UTF-8. Throws `IOException` only for a fault of the file, and its subclass
  /// `InterruptedIOException` for a timeout.
  byte[] textOf(Path file, Charset htmlEncoding) throws IOException {
    Extent known = extents.get(file);
    byte[] text = known == null ? extract(file, htmlEncoding) : new byte[known.length];
    try {
      spool = spool == null ? KeySet.openTemporary("elanus-text") : spool;
      if (known == null) {
        extents.put(file, new Extent(spool.size(), text.length));
        Channels.newOutputStream(spool.position(spool.size())).write(text);
      } else {
        new DataInputStream(Channels.newInputStream(spool.position(known.offset))).readFully(text);
      }
    } catch (IOException e) {
      throw new CommandException("cannot keep the text in the temporary directory: " + e, e);
    }
    return text;
  }

  private byte[] extract(Path file, Charset htmlEncoding) throws IOException {
    Process process = worker == null ? start() : worker;
    worker = process;
    boolean succeeded;
    byte[] response;
    try {
      DataOutputStream out = new DataOutputStream(process.getOutputStream());
      out.writeUTF(file.toString());
      out.writeUTF(htmlEncoding.name());
      out.flush();
      DataInputStream in = new DataInputStream(process.getInputStream());
      succeeded = in.readBoolean();
      response = new byte[in.readInt()];
      in.readFully(response);
    } catch (IOException e) {
      worker = null;
      int status = process.onExit().join().exitValue();
      if (status != OUT_OF_MEMORY && status != TIMED_OUT) {
        // The file may be intact, so a synchronization must not remove its rows.
        throw new CommandException(
            file + ": the parser ended with status " + status + "; --exclude skips the file", e);
      }
      throw status == TIMED_OUT
          ? new InterruptedIOException("parsing it takes more than " + TIMEOUT_S + " s")
          : new IOException("parsing it takes more than " + HEAP_MB + " MB", e);
    }
    if (!succeeded) {
      throw new IOException(new String(response, StandardCharsets.UTF_8));
    }
    return response;
  }

  private Process start() {
    // The runtime of a release lacks java.desktop, so the extra brings its own.
    Path bundled = libraries.resolve("runtime");
    Path runtime = Files.isDirectory(bundled) ? bundled : Path.of(System.getProperty("java.home"));
    ProcessBuilder builder =
        new ProcessBuilder(
            runtime.resolve("bin/java").toString(),
            // A later JDK may lack some of these options, and the user passes none to this JVM.
            "-XX:+IgnoreUnrecognizedVMOptions",
            // Precedes the other options, so that it applies to warnings about them.
            "-XX:+DisplayVMOutputToStderr",
            "-Xmx" + HEAP_MB + "m",
            "-XX:+ExitOnOutOfMemoryError",
            "-XX:+UseSerialGC",
            "-XX:TieredStopAtLevel=1",
            "-XX:-UsePerfData",
            "-Xlog:disable",
            "-Djava.awt.headless=true",
            "-Djava.io.tmpdir=" + System.getProperty("java.io.tmpdir"),
            "-cp",
            libraries + File.separator + "*",
            "io.elanus.engine.documents.DocumentWorker",
            Integer.toString(TIMEOUT_S));
    // Other variables may hold credentials, or options for another JVM.
    builder.environment().keySet().removeIf(name -> !name.matches("LANG|LC_.*|LD_LIBRARY_PATH"));
    try {
      return builder.redirectError(Redirect.DISCARD).start();
    } catch (IOException e) {
      throw new CommandException("cannot start the parser of documents: " + e.getMessage(), e);
    }
  }

  @Override
  public void close() {
    if (worker != null) {
      worker.destroyForcibly();
    }
    IOUtils.closeQuietly(spool);
  }
}
