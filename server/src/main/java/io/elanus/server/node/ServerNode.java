package io.elanus.server.node;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.SystemClock;
import io.elanus.base.trace.Tracer;
import io.elanus.server.cluster.Role;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.config.ServerConfig;
import io.elanus.server.config.StartupException;
import io.elanus.server.management.LogLevel;
import io.elanus.server.status.NodeReporter;
import io.elanus.server.status.NodeStatus;
import io.elanus.wire.status.WireStatus;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;

/// A server process on the real network: its startup, ports and shutdown, whichever roles it runs.
///
/// Thread-safe.
public abstract sealed class ServerNode implements AutoCloseable
    permits ClusterNode, StandaloneNode {
  static final long RESPONSE_TIMEOUT_SECONDS = 60;

  final NodeSettings settings;
  final ServerRuntime runtime;
  private long startupMs;

  @FunctionalInterface
  interface Startup {
    void run() throws StartupException;
  }

  ServerNode(NodeSettings settings, Tracer tracer) {
    this.settings = settings;
    this.runtime = new ServerRuntime(settings, tracer);
  }

  /// Runs and times `startup`, and releases everything if it fails.
  ///
  /// @param data a description of the storage location, for the log
  final void startOrClose(String data, Startup startup) throws StartupException {
    long startNanos = SystemClock.INSTANCE.nanoTime();
    try {
      startup.run();
    } catch (StartupException | RuntimeException e) {
      runtime.close();
      throw e;
    }
    startupMs = (SystemClock.INSTANCE.nanoTime() - startNanos) / 1_000_000;
    runtime.logStarted(data, startupMs);
  }

  /// Waits for the response of a store or of the cluster, which `service` names in the error.
  static <T> T await(Future<T> future, String service) throws StartupException {
    try {
      return future.get(RESPONSE_TIMEOUT_SECONDS, TimeUnit.SECONDS);
    } catch (ExecutionException e) {
      DbException cause = WireStatus.classify(e);
      String action =
          cause.code() == ErrorCode.DATA_INTEGRITY
                  || cause.code() == ErrorCode.OPERATION_UNSUPPORTED
              ? "cannot use "
              : "cannot connect to ";
      throw new StartupException(action + service + ": " + cause.getMessage(), cause);
    } catch (TimeoutException e) {
      throw new StartupException(
          service + " did not respond within " + RESPONSE_TIMEOUT_SECONDS + " s; is it reachable?",
          e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new StartupException("interrupted while starting", e);
    }
  }

  final NodeReporter newReporter(NodeStatus status, List<Role> roles, Supplier<String> address) {
    Threads threads = runtime.threads();
    return new NodeReporter(
        status,
        roles,
        address,
        runtime.usage(),
        threads.blocking("server/report"),
        threads.clock());
  }

  /// Returns the URI for clients, such as `http://127.0.0.1:19530`.
  public String uri() {
    return runtime.uri();
  }

  /// Returns the address that the client port listens on.
  public String address() {
    return runtime.address();
  }

  /// Returns the client port, or -1 without the proxy role.
  public int port() {
    return runtime.port();
  }

  /// Returns the process-level settings, which include those of the management port.
  public ServerConfig config() {
    return settings.server();
  }

  /// Returns the management port, or -1 if it is disabled.
  public int managementPort() {
    return runtime.managementPort();
  }

  /// Returns the duration of startup in milliseconds.
  public long startupMs() {
    return startupMs;
  }

  public abstract NodeActivity activity();

  /// Lets the management port read and change the log level.
  public void serveLogLevel(LogLevel level) {
    runtime.logLevel = level;
  }

  /// Closes the ports, leaves the cluster if there is one, stops the roles and releases the stores.
  /// Idempotent.
  @Override
  public void close() {
    runtime.close();
  }
}
