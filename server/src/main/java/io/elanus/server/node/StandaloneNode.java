package io.elanus.server.node;

import io.elanus.base.config.Settings;
import io.elanus.base.fs.DiskBudget;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Threads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.base.time.Deadline;
import io.elanus.base.trace.Tracer;
import io.elanus.role.coord.Coordinator;
import io.elanus.server.cluster.Role;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.config.ServerConfig;
import io.elanus.server.config.StartupException;
import io.elanus.server.status.DutyMonitor;
import io.elanus.server.status.NodeReporter;
import io.elanus.server.status.NodeStatus;
import io.elanus.server.storage.DataDirectory;
import io.elanus.server.storage.DirectoryConversion;
import io.elanus.server.storage.DiskSpace;
import io.elanus.server.storage.OpenStorageBackends;
import io.elanus.server.storage.PrivateDirectory;
import io.elanus.server.storage.StorageMonitor;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.NodeService.DescribeNode;
import io.elanus.wire.service.NodeService.NodeReport;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A complete server in one process: the storage backends, all roles and the ports.
///
/// Thread-safe.
public final class StandaloneNode extends ServerNode {
  private static final long STARTUP_TIMEOUT_SECONDS = 600;
  private static final Logger log = LoggerFactory.getLogger(StandaloneNode.class);

  /// Leaves time to close the ports and the stores before Docker kills a server, after ten seconds.
  private static final Duration STOP_FLUSH_TIMEOUT = Duration.ofSeconds(5);

  private static final String MODEL_FOLDER = "elanus.model.folder";

  /// The path of the data directory, or `memory`.
  private final String data;

  private @Nullable StandaloneRoles startedRoles;

  private StandaloneNode(String data, NodeSettings settings, Tracer tracer) {
    super(settings, tracer);
    this.data = data;
  }

  /// Starts a server on a data directory and blocks until it accepts requests.
  ///
  /// @throws StartupException if startup fails; all resources have been released
  public static StandaloneNode start(Path directory, Settings settings) throws StartupException {
    return start(directory, settings, Tracer.NONE, () -> {});
  }

  /// Starts a server with tracing and blocks until it accepts requests.
  ///
  /// @param tracer closed together with the server
  /// @param onLocked runs after the directory is locked and before recovery, which is the earliest
  ///   time to open a log file in it
  /// @throws StartupException if startup fails; all resources have been released
  public static StandaloneNode start(
      Path directory, Settings settings, Tracer tracer, Runnable onLocked) throws StartupException {
    String models = settings.get(MODEL_FOLDER);
    Settings complete =
        models == null || models.isEmpty()
            ? settings.with(
                Map.of(MODEL_FOLDER, directory.resolve(DataDirectory.MODELS).toString()))
            : settings;
    StandaloneNode node =
        new StandaloneNode(directory.toString(), NodeSettings.bind(complete), tracer);
    node.startOrClose(node.data, () -> node.start(directory, onLocked));
    return node;
  }

  /// Starts a server that keeps all data in memory.
  public static StandaloneNode startInMemory(Settings settings) throws StartupException {
    return startInMemory(settings, Tracer.NONE);
  }

  /// Starts an in-memory server that takes ownership of `tracer`.
  public static StandaloneNode startInMemory(Settings settings, Tracer tracer)
      throws StartupException {
    StandaloneNode node = new StandaloneNode("memory", NodeSettings.bind(settings), tracer);
    node.startOrClose(node.data, () -> node.start(null, () -> {}));
    return node;
  }

  /// Starts the server, in memory if `path` is null.
  private void start(@Nullable Path path, Runnable onLocked) throws StartupException {
    runtime.checkAddresses(/* withClients= */ true);
    Protection protection = new Protection(settings, /* hasClients= */ true);
    protection.checkLogins();
    DataDirectory directory = path == null ? null : runtime.register(DataDirectory.open(path));
    onLocked.run();
    startRoles(directory, protection);
    if (path != null) {
      PrivateDirectory.warnIfPublic(path);
    }
  }

  private void startRoles(@Nullable DataDirectory directory, Protection protection)
      throws StartupException {
    Threads threads = runtime.threads();
    OpenStorageBackends storage =
        directory == null
            ? runtime.register(OpenStorageBackends.inMemory(threads))
            : openStorage(directory);
    runtime.storageMonitor(); // Also watches the clock, and must exist before other threads use it.
    protection.check(storage.meta()); // Before the roles, whose replication would send data.
    StandaloneRoles roles =
        runtime.register(new StandaloneRoles(runtime.host(runtime::onFault), storage, settings));
    await(roles);
    protection.remember(storage.meta());
    startedRoles = roles;
    if (directory != null) {
      runtime.register(() -> prepareStop(roles)); // Runs after the ports have closed.
    }
    DutyMonitor duties =
        runtime.register(new DutyMonitor(roles::duties, threads, runtime.metrics()));
    NodeStatus status = new Status(roles.coordinator(), runtime, roles::walDamage, duties);
    NodeReporter reporter =
        newReporter(status, List.of(Role.values()), () -> address() + ":" + port());
    Supplier<CompletableFuture<List<NodeReport>>> reports =
        () ->
            reporter
                .describe(CallContext.background("report"), new DescribeNode())
                .thenApply(this::withAdditionalQueryNodes);
    runtime.openClientPort(roles.proxy().clientApi(), "STANDALONE", status, reports);
    runtime.openManagementPort(
        new NodeStateCollector(
            new NodeStateCollector.NodeDescriptor(
                runtime,
                List.of(Role.values()),
                data,
                roles.proxy(),
                reporter,
                () -> List.of(reporter)),
            status,
            reports,
            threads.clock()),
        status,
        roles.proxy().authenticator());
  }

  private void prepareStop(StandaloneRoles roles) throws ExecutionException {
    if (!runtime.faults().isEmpty() || !runtime.storageMonitor().problems().isEmpty()) {
      return;
    }
    try {
      roles
          .prepareStop(Deadline.after(runtime.threads().clock(), STOP_FLUSH_TIMEOUT))
          .get(STOP_FLUSH_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException _) {
      log.info("stopping with background work left, which continues after the next start");
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }

  private OpenStorageBackends openStorage(DataDirectory directory) throws StartupException {
    ServerConfig config = settings.server();
    DiskSpace space =
        runtime.register(
            new DiskSpace(
                directory, config.minFreeMb(), new Rng(runtime.threads().clock().nanoTime())));
    StorageMonitor monitor = runtime.storageMonitor();
    runtime.memory().spillTo(directory.spill());
    DiskSpace.registerMeters(runtime.metrics(), "data", directory.root());
    var channels = settings.coord().channels();
    DirectoryConversion conversion =
        new DirectoryConversion(
            directory,
            runtime.threads(),
            runtime.rng(),
            channels.prefix(),
            channels.clusterPrefix());
    conversion.prepare();
    OpenStorageBackends storage =
        runtime.register(
            OpenStorageBackends.embedded(directory, runtime.threads(), config, monitor));
    conversion.complete(storage);
    DiskBudget budget = storage.objects().disk();
    Runnable check =
        () -> {
          space.maintainBallast();
          space.measure(budget);
        };
    check.run();
    monitor.repeat(DiskSpace.INTERVAL, check);
    monitor.watch("the disk", budget::problem);
    return storage;
  }

  private record Status(
      Coordinator activeCoordinator,
      ServerRuntime runtime,
      Supplier<List<String>> walDamage,
      DutyMonitor duties)
      implements NodeStatus {
    @Override
    public NodeId id() {
      return StandaloneRoles.NODE;
    }

    @Override
    public List<String> problems() {
      return Stream.concat(runtime.faults().stream(), walDamage.get().stream()).toList();
    }

    @Override
    public List<String> storageProblems() {
      return Stream.concat(runtime.storageMonitor().problems().stream(), duties.problems().stream())
          .toList();
    }
  }

  private List<NodeReport> withAdditionalQueryNodes(NodeReport server) {
    List<NodeReport> reports = new ArrayList<>(List.of(server));
    for (int i = 1; i < settings.server().queryNodes(); i++) {
      reports.add(
          new NodeReport(
              new NodeId(server.id().value() + i),
              List.of(Role.QUERY_NODE.label()),
              server.address(),
              /* leader= */ false,
              List.of(),
              List.of(),
              server.resources()));
    }
    return reports;
  }

  private static void await(StandaloneRoles roles) throws StartupException {
    try {
      roles.start().get(STARTUP_TIMEOUT_SECONDS, TimeUnit.SECONDS);
    } catch (ExecutionException e) {
      Throwable cause = e.getCause() == null ? e : e.getCause();
      throw new StartupException("stored data can't be opened: " + cause.getMessage(), cause);
    } catch (TimeoutException e) {
      throw new StartupException(
          "stored data was not recovered within " + STARTUP_TIMEOUT_SECONDS + " s; see the log", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new StartupException("interrupted while starting", e);
    }
  }

  @Override
  public NodeActivity activity() {
    return Objects.requireNonNull(startedRoles).activity();
  }

  /// Returns the path of the data directory, or `memory`.
  public String dataLocation() {
    return data;
  }

  /// Returns a future that completes with the cause when a store has failed permanently. The server
  /// can then accept no more writes, and its owner must end it. Dependent actions run on a thread
  /// of the server.
  public CompletableFuture<Throwable> failure() {
    return runtime.storageMonitor().failure();
  }

  /// Returns the memory budget that this server reserves from.
  public MemoryBudget memory() {
    return runtime.memory();
  }
}
