package io.elanus.server.node;

import io.elanus.base.config.Settings;
import io.elanus.base.loop.Threads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.time.SystemClock;
import io.elanus.base.trace.Tracer;
import io.elanus.server.cluster.Role;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/// A whole server in one process: engines, roles, ports. Started, it serves; closed, it leaves
/// nothing behind but its data.
///
/// Thread-safe.
public final class StandaloneNode implements AutoCloseable {
  private static final long START_LIMIT_S = 600;

  private final String data;
  private final NodeSettings settings;
  private final ServerRuntime frame;
  private long startedInMs;

  private StandaloneNode(String data, NodeSettings settings, Tracer tracer) {
    this.data = data;
    this.settings = settings;
    this.frame = new ServerRuntime(settings, tracer);
  }

  /// Starts a server on a data folder and answers when it serves.
  ///
  /// @throws StartupException when it can't; nothing is left running then
  public static StandaloneNode start(Path directory, Settings settings) throws StartupException {
    return start(directory, settings, Tracer.NONE, () -> {});
  }

  /// The same with traces, recorded by `tracer`, which is closed with the server; `whenClaimed`
  /// runs as soon as the folder is this server's alone, before anything in it is read: a log file
  /// there may be opened then and not earlier.
  public static StandaloneNode start(
      Path directory, Settings settings, Tracer tracer, Runnable whenClaimed)
      throws StartupException {
    StandaloneNode node =
        new StandaloneNode(directory.toString(), NodeSettings.bind(settings), tracer);
    node.startOrClose(directory, whenClaimed);
    return node;
  }

  /// The same with everything in memory.
  public static StandaloneNode startInMemory(Settings settings) throws StartupException {
    return startInMemory(settings, Tracer.NONE);
  }

  /// The same with traces.
  public static StandaloneNode startInMemory(Settings settings, Tracer tracer)
      throws StartupException {
    StandaloneNode node = new StandaloneNode("memory", NodeSettings.bind(settings), tracer);
    node.startOrClose(null, () -> {});
    return node;
  }

  private void startOrClose(@Nullable Path path, Runnable whenClaimed) throws StartupException {
    long began = SystemClock.INSTANCE.nanoTime();
    try {
      frame.checkAddresses(true);
      DataDirectory directory = path == null ? null : frame.keep(DataDirectory.open(path));
      whenClaimed.run();
      start(directory);
    } catch (StartupException | RuntimeException e) {
      frame.close();
      throw e;
    }
    startedInMs = (SystemClock.INSTANCE.nanoTime() - began) / 1_000_000;
    if (path != null) {
      PrivateDirectory.warnIfPublic(path);
    }
    frame.serving(data, startedInMs);
  }

  private void start(@Nullable DataDirectory directory) throws StartupException {
    Threads threads = frame.threads();
    if (directory != null) {
      frame.memory().spillTo(directory.spill());
    }
    Engines engines =
        frame.keep(
            directory == null
                ? Engines.inMemory(threads)
                : Engines.embedded(directory, threads, settings.edge().server()));
    Roles roles =
        frame.keep(
            new Roles(
                new Roles.Host(
                    threads,
                    frame.rng(),
                    frame::onFault,
                    frame.metrics(),
                    frame.tracer(),
                    frame.memory()),
                engines,
                settings));
    await(roles);
    frame.openClients(roles.proxy().clientApi(), "STANDALONE", Roles.NODE.value());
    frame.openManagement(
        new NodeStatus(
            new NodeStatus.Subject(frame, Roles.NODE, List.of(Role.values()), data),
            threads.clock(),
            roles.coordinator(),
            () -> true),
        roles.proxy().access());
  }

  private static void await(Roles roles) throws StartupException {
    try {
      roles.start().get(START_LIMIT_S, TimeUnit.SECONDS);
    } catch (ExecutionException e) {
      Throwable cause = e.getCause() == null ? e : e.getCause();
      throw new StartupException("stored data can't be recovered: " + cause.getMessage(), cause);
    } catch (TimeoutException e) {
      throw new StartupException(
          "stored data was not recovered within " + START_LIMIT_S + " s; see the log", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new StartupException("interrupted while starting", e);
    }
  }

  /// What clients connect to, for example `http://127.0.0.1:19530`.
  public String uri() {
    return frame.uri();
  }

  /// The address listened on.
  public String address() {
    return frame.address();
  }

  /// The client port.
  public int port() {
    return frame.port();
  }

  /// The address that the management port listens on.
  public String managementAddress() {
    return settings.edge().server().managementBind();
  }

  /// The management port, -1 when there is none.
  public int managementPort() {
    return frame.managementPort();
  }

  public String dataFolder() {
    return data;
  }

  /// From the call to ready, milliseconds.
  public long startedInMs() {
    return startedInMs;
  }

  /// Stops taking requests, then everything behind, last opened first. Idempotent.
  @Override
  public void close() {
    frame.close();
  }

  /// Returns the memory budget that this server reserves from.
  public MemoryBudget memory() {
    return frame.memory();
  }
}
