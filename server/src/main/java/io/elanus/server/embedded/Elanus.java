package io.elanus.server.embedded;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.server.config.MemoryConfig;
import io.elanus.server.config.MisspelledSettings;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.config.StartupException;
import io.elanus.server.node.StandaloneNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A standalone server embedded in this JVM, listening on a free loopback port.
///
/// ```java
/// try (var db = Elanus.start(Path.of("data"))) {
///   var client = new MilvusClientV2(ConnectConfig.builder().uri(db.uri()).build());
/// }
/// ```
///
/// Applications depend on `io.elanus:elanus-embedded`, which contains relocated copies of gRPC,
/// Netty and protobuf. Starting a server changes no system property or other setting of the JVM.
///
/// Several servers can run in one JVM, each in memory or with its own directory. No JVM flags are
/// required, but `--add-modules jdk.incubator.vector` enables the SIMD kernels.
///
/// Thread-safe.
public final class Elanus implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(Elanus.class);

  private final StandaloneNode node;
  private final CompletableFuture<IOException> failure;

  private Elanus(StandaloneNode node) {
    this.node = node;
    // Asynchronously, because closing waits for the thread that reports the failure.
    this.failure = node.failure().thenApplyAsync(this::stopAfter);
  }

  private IOException stopAfter(Throwable cause) {
    log.atError().setCause(cause).log("stopping the server after a storage failure");
    close();
    return new IOException(cause.getMessage(), cause);
  }

  /// Starts a persistent server and blocks until it has recovered its data and accepts requests.
  ///
  /// @param directory the data directory, created if it does not exist
  /// @throws IOException if startup fails, for example because another server has locked the
  ///   directory
  public static Elanus start(Path directory) throws IOException {
    return start(directory, Map.of());
  }

  /// Starts a persistent server with custom settings and blocks until it accepts requests.
  ///
  /// @param directory the data directory, created if it does not exist
  /// @param settings values by the keys of docs/reference/settings.md. They override the embedded
  ///   defaults: a free client port, no management port and a reduced memory budget.
  /// @throws IOException if startup fails
  /// @throws io.elanus.base.error.DbException `PARAMETER_INVALID` if a setting has an invalid
  ///   value, or if an unknown key resembles a security setting or begins with `elanus.`
  public static Elanus start(Path directory, Map<String, String> settings) throws IOException {
    Objects.requireNonNull(directory, "directory");
    try {
      ClassPathCheck.check();
      return new Elanus(StandaloneNode.start(directory, withEmbeddedDefaults(settings)));
    } catch (StartupException e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  /// Starts a server that keeps all data in memory and discards it on close.
  ///
  /// @throws UncheckedIOException if startup fails
  public static Elanus inMemory() {
    return inMemory(Map.of());
  }

  /// Starts an in-memory server with custom settings.
  ///
  /// @param settings as for [#start(Path, Map)]
  /// @throws UncheckedIOException if startup fails
  public static Elanus inMemory(Map<String, String> settings) {
    try {
      ClassPathCheck.check();
      return new Elanus(StandaloneNode.startInMemory(withEmbeddedDefaults(settings)));
    } catch (StartupException e) {
      throw new UncheckedIOException(new IOException(e.getMessage(), e));
    }
  }

  private static Settings withEmbeddedDefaults(Map<String, String> settings) {
    Map<String, String> defaults = new TreeMap<>();
    defaults.put("proxy.port", "0");
    defaults.put("common.http.managementPort", "-1");
    defaults.put(MemoryBudget.SETTING, Long.toString(MemoryConfig.embeddedBudgetMb()));
    Settings complete = Settings.of(defaults).with(settings);
    new MisspelledSettings(ConfigBinder.knownKeys(NodeSettings.declared())).reject(complete);
    return complete;
  }

  /// Returns the URI for gRPC and REST clients, such as `http://127.0.0.1:40123`.
  public String uri() {
    return node.uri();
  }

  /// Returns a stage that completes with the cause if the server stops itself because its storage
  /// has failed permanently. Its ports and directory lock have been released by then, so a new
  /// server can be started. The stage never completes if the server is closed without a failure.
  public CompletionStage<IOException> failure() {
    return failure.minimalCompletionStage();
  }

  /// Stops the server and releases its threads, ports and directory lock. Idempotent.
  @Override
  public synchronized void close() {
    node.close();
  }
}
