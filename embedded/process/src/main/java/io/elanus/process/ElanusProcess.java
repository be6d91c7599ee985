package io.elanus.process;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/// A standalone server in a child process, listening on a free loopback port. It requires a random
/// [#token], and stops when it is closed or when this JVM ends, even by `kill -9`.
///
/// ```java
/// try (var db = ElanusProcess.start(Path.of("data"))) {
///   var config = ConnectConfig.builder().uri(db.uri()).token(db.token()).build();
///   var client = new MilvusClientV2(config);
/// }
/// ```
///
/// Thread-safe.
public final class ElanusProcess implements AutoCloseable {
  private static final String READY = "elanus ready: ";
  private static final int REPORTED_LINES = 20;
  private static final Duration START_TIMEOUT = Duration.ofMinutes(10);
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(15);
  private static final Map<String, String> DEFAULTS =
      Map.of(
          "proxy.bind",
          "127.0.0.1",
          "proxy.port",
          "0",
          "common.http.managementPort",
          "-1",
          "common.security.authorizationEnabled",
          "true",
          "elanus.replication.allowedTargets",
          "");

  /// These are meant for the application's JVM, and may name its agents and debug port.
  private static final List<String> JVM_VARIABLES =
      List.of("JAVA_OPTS", "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS");

  private final Process child;
  private final String token;
  private final @Nullable Path temporary;
  private final CompletableFuture<String> uri = new CompletableFuture<>();

  private ElanusProcess(Process child, String token, @Nullable Path temporary) {
    this.child = child;
    this.token = token;
    this.temporary = temporary;
  }

  /// Starts a server with default settings, as [#start(Path, Map)] does.
  public static ElanusProcess start(Path directory) throws IOException {
    return start(directory, Map.of());
  }

  /// Starts a server and blocks until it has recovered its data and accepts requests.
  ///
  /// @param directory the data directory, created if it does not exist
  /// @param settings values by the keys of docs/reference/settings.md
  /// @throws IOException with the server's last output, if a setting is invalid, another server has
  ///   locked the directory, or startup fails otherwise
  public static ElanusProcess start(Path directory, Map<String, String> settings)
      throws IOException {
    return launch(directory, settings, /* isTemporary= */ false);
  }

  /// Starts a server on a new directory that [#close] deletes.
  public static ElanusProcess temporary(Map<String, String> settings) throws IOException {
    Path directory = Files.createTempDirectory("elanus");
    try {
      return launch(directory, settings, /* isTemporary= */ true);
    } catch (IOException e) {
      RuntimeImage.deleteTree(directory);
      throw e;
    }
  }

  /// Unlike its command line, the environment of a process is hidden from other users.
  private static void pass(String key, String value, ProcessBuilder builder) {
    if (key.matches("(?i)credential\\..*|.*(password|secret|\\.headers)")) {
      String name = key.replaceFirst("^elanus\\.", "").replace("_", "__").replace('.', '_');
      builder.environment().put("ELANUS_" + name.toUpperCase(Locale.ROOT), value);
    } else {
      builder.command().addAll(List.of("--set", key + "=" + value));
    }
  }

  private static ElanusProcess launch(
      Path directory, Map<String, String> settings, boolean isTemporary) throws IOException {
    ProcessBuilder builder =
        new ProcessBuilder(
            RuntimeImage.launcher().toString(),
            "standalone",
            "--stop-on-eof",
            "--data",
            directory.toAbsolutePath().toString());
    Map<String, String> all = new TreeMap<>(DEFAULTS);
    all.putAll(settings);
    all.forEach((key, value) -> pass(key, value, builder));
    JVM_VARIABLES.forEach(builder.environment()::remove);
    builder.environment().merge("PATH", "/usr/bin:/bin", (path, system) -> path + ":" + system);
    byte[] random = new byte[16];
    new SecureRandom().nextBytes(random);
    String password = HexFormat.of().formatHex(random);
    pass("elanus.security.privatePassword", password, builder);
    ElanusProcess server =
        new ElanusProcess(
            builder.redirectErrorStream(true).start(),
            "root:" + password,
            isTemporary ? directory : null);
    Thread reader = new Thread(server::readOutput, "elanus-output");
    reader.setDaemon(true);
    reader.start();
    try {
      server.uri.get(START_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
      return server;
    } catch (ExecutionException | TimeoutException e) {
      server.close();
      Throwable cause = e.getCause();
      throw new IOException(
          "the server did not start: " + (cause == null ? "timed out" : cause.getMessage()), e);
    } catch (InterruptedException e) {
      server.close();
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while the server was starting");
    }
  }

  /// Reads to the end, because a full pipe would block the server.
  private void readOutput() {
    Deque<String> last = new ArrayDeque<>();
    try (BufferedReader output = child.inputReader(UTF_8)) {
      for (String line = output.readLine(); line != null; line = output.readLine()) {
        if (line.startsWith(READY)) {
          uri.complete(line.substring(READY.length()).split(" ", 2)[0]);
        }
        if (!line.startsWith("\tat ")) { // A stack trace would displace its own message.
          last.add(line);
        }
        if (last.size() > REPORTED_LINES) {
          last.remove();
        }
      }
    } catch (IOException e) {
      last.add(e.toString());
    }
    uri.completeExceptionally(new IOException(String.join("\n", last)));
  }

  /// Returns the URI for gRPC and REST clients, such as `http://127.0.0.1:40123`.
  public String uri() {
    return uri.join();
  }

  /// Returns the credentials for clients, as `root:PASSWORD`. Every start has another password.
  public String token() {
    return token;
  }

  /// Stops the server, and returns once its ports and its directory are released. Idempotent.
  @Override
  public synchronized void close() {
    child.destroy();
    child.onExit().completeOnTimeout(child, STOP_TIMEOUT.toSeconds(), TimeUnit.SECONDS).join();
    child.destroyForcibly().onExit().join();
    try {
      if (temporary != null) {
        RuntimeImage.deleteTree(temporary);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
