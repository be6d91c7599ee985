package io.elanus.dist.local;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.dist.local.Supervisor.Child;
import io.elanus.server.config.ServerConfig;
import io.elanus.server.config.StartupException;
import io.elanus.server.storage.LinkCheck;
import io.elanus.server.storage.PrivateDirectory;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.json.JsonMapper;

/// A cluster of child processes with its own etcd, S3 server and, if it needs one, Kafka broker,
/// under one data directory.
///
/// [#close] is thread-safe, and makes [#start] and [#supervise] throw `CancellationException`.
/// Those two must be called by one thread, whose end kills the processes.
public final class LocalCluster implements AutoCloseable {
  private static final String LOCK_FILE = "cluster.lock";

  private static final String PROCESS_FILE = "processes.json";
  private static final Duration STARTUP_TIMEOUT = Duration.ofMinutes(5);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(200);

  /// An entry of the process table, and of `processes.json` in the data directory.
  ///
  /// @param port the port for clients, or null
  /// @param managementPort null for a store
  public record ProcessInfo(
      String name,
      long pid,
      @Nullable Integer port,
      @Nullable Integer managementPort,
      String log) {}

  private final ClusterSpec spec;
  private final Clock clock;
  private final Consumer<String> progress;
  private final ClusterLayout layout;
  private final Supervisor supervisor;
  private final Probes probes;
  private volatile @Nullable FileChannel lock;

  /// Checks the directory, the programs and the ports, without writing or starting anything.
  ///
  /// @param progress receives one line per event
  public LocalCluster(ClusterSpec spec, Clock clock, Consumer<String> progress)
      throws StartupException, IOException {
    this.spec = spec;
    this.clock = clock;
    this.progress = progress;
    checkDirectory(spec.data());
    LinkCheck.run(spec.data(), name -> !name.equals("lost+found"));
    this.layout = new ClusterLayout(spec, progress);
    this.supervisor =
        new Supervisor(spec.data().resolve("logs"), spec.environment(), clock, progress);
    String managementBind = ConfigBinder.bind(ServerConfig.class, spec.settings()).managementBind();
    this.probes = new Probes(InetAddress.getByName(managementBind));
  }

  private static void checkDirectory(Path data) throws StartupException, IOException {
    if (!Files.exists(data) || Files.exists(data.resolve(LOCK_FILE))) {
      return;
    }
    try (Stream<Path> entries = Files.isDirectory(data) ? Files.list(data) : Stream.of(data)) {
      if (entries.anyMatch(entry -> !entry.endsWith("lost+found"))) {
        throw new StartupException(
            data + " is not empty and does not hold a local cluster; choose another with --data",
            null);
      }
    }
  }

  /// Starts all processes and blocks until the cluster can serve.
  ///
  /// @param recovers whether to restore the metadata from the bucket before the roles start
  /// @throws StartupException if a process exits or is not ready in time; call [#close] then
  public void start(boolean recovers) throws StartupException, IOException, InterruptedException {
    lockDirectory();
    layout.credentials().write();
    for (Service store : layout.stores()) {
      Stores.prepare(spec.data(), store);
    }
    LocalKafka kafka = layout.kafka();
    if (kafka != null) {
      kafka.prepare(supervisor, progress);
    }
    Deadline deadline = Deadline.after(clock, STARTUP_TIMEOUT);
    start(layout.stores(), deadline);
    if (recovers) {
      progress.accept("recovering the metadata; see " + supervisor.logOf(layout.recovery()));
      supervisor.runOnce(layout.recovery());
    }
    start(layout.roles(), deadline);
    progress.accept("opening the WAL channels");
    List<Service> coordinators = layout.processesOf(ClusterSpec.COORDINATOR);
    await("the WAL", () -> coordinators.stream().anyMatch(probes::hasOpenChannels), deadline);
  }

  private void lockDirectory() throws StartupException, IOException {
    PrivateDirectory.create(spec.data());
    FileChannel file =
        FileChannel.open(
            spec.data().resolve(LOCK_FILE), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    if (file.tryLock() == null) {
      file.close();
      throw new StartupException(
          spec.data() + " is in use by another cluster; stop it or choose another with --data",
          null);
    }
    lock = file;
  }

  private void start(List<Service> services, Deadline deadline)
      throws StartupException, IOException {
    progress.accept("starting " + String.join(", ", services.stream().map(Service::name).toList()));
    for (Service service : services) {
      supervisor.start(service);
    }
    writeProcessFile();
    for (Service service : services) {
      await(service.name(), () -> probes.isReady(service), deadline);
    }
  }

  private void await(String subject, BooleanSupplier isReady, Deadline deadline)
      throws StartupException, IOException {
    while (!isReady.getAsBoolean()) {
      for (Child child : supervisor.children()) {
        if (!child.process().isAlive()) {
          throw supervisor.startupFailure(child);
        }
      }
      if (deadline.hasPassed(clock)) {
        throw new StartupException(
            "%s is not ready after %d s; see %s"
                .formatted(subject, STARTUP_TIMEOUT.toSeconds(), spec.data().resolve("logs")),
            null);
      }
      LockSupport.parkNanos(POLL_INTERVAL.toNanos());
    }
  }

  /// Restarts processes that exit, until the cluster is closed.
  public void supervise() throws IOException {
    while (true) {
      if (supervisor.restartExited()) {
        writeProcessFile();
      }
      supervisor.rotateLogs();
      LockSupport.parkNanos(POLL_INTERVAL.toNanos());
    }
  }

  /// Returns the stores and then the roles, with their current process ids.
  public List<ProcessInfo> processes() {
    return supervisor.children().stream().map(this::describe).toList();
  }

  /// Returns the proxy that has the ports of `--port` and `--management-port`.
  public ProcessInfo firstProxy() {
    String name = layout.processesOf(ClusterSpec.PROXY).getFirst().name();
    return processes().stream().filter(each -> each.name().equals(name)).findFirst().orElseThrow();
  }

  private ProcessInfo describe(Child child) {
    Service service = child.service();
    return new ProcessInfo(
        service.name(),
        child.process().pid(),
        service.port() < 0 ? null : service.port(),
        service.isStore() ? null : service.managementPort(),
        supervisor.logOf(service).toString());
  }

  private synchronized void writeProcessFile() throws IOException {
    supervisor.checkNotStopped();
    Path pending = spec.data().resolve(PROCESS_FILE + ".tmp");
    Files.writeString(
        pending,
        JsonMapper.shared().writerWithDefaultPrettyPrinter().writeValueAsString(processes())
            + "\n");
    Files.move(pending, spec.data().resolve(PROCESS_FILE), StandardCopyOption.ATOMIC_MOVE);
  }

  /// Stops all processes and waits until they have exited. Idempotent.
  @Override
  public synchronized void close() throws IOException {
    try {
      supervisor.stop();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    FileChannel held = lock;
    if (held != null && held.isOpen()) {
      Files.deleteIfExists(spec.data().resolve(PROCESS_FILE));
      held.close();
    }
  }
}
