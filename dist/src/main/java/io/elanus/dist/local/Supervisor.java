package io.elanus.dist.local;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.server.config.StartupException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CancellationException;
import java.util.function.Consumer;

/// Runs [Service]s as child processes, with one log file each, and restarts those that exit.
///
/// Each child has its own session, so that Ctrl-C reaches only this process, which stops the roles
/// before their stores. The kernel kills a child when the thread that started it ends, so none
/// survives even `kill -9`.
///
/// [#stop] is thread-safe. All other methods must be called by one thread that outlives the
/// children. After [#stop], those that start a process throw [CancellationException].
final class Supervisor {
  /// A role has no durable state, and no peer to hand its work to when all of them stop.
  private static final Duration ROLE_STOP_TIMEOUT = Duration.ofSeconds(3);

  private static final Duration STORE_STOP_TIMEOUT = Duration.ofSeconds(10);
  private static final Duration MIN_RESTART_DELAY = Duration.ofSeconds(1);
  private static final Duration MAX_RESTART_DELAY = Duration.ofSeconds(30);
  private static final long MAX_LOG_BYTES = 64 << 20;

  /// A service and its latest process.
  ///
  /// @param restartDelay the time between the start of this process and that of its successor
  /// @param restartAt the earliest start of the successor
  record Child(Service service, Process process, Duration restartDelay, Deadline restartAt) {}

  private final Path logs;
  private final Clock clock;
  private final Consumer<String> progress;
  private final List<String> wrapper;

  @GuardedBy("this")
  private final List<Child> children = new ArrayList<>();

  @GuardedBy("this")
  private boolean stopped;

  /// Creates a supervisor that writes to the directory `logs` once it starts a process.
  Supervisor(Path logs, Map<String, String> environment, Clock clock, Consumer<String> progress)
      throws StartupException {
    this.logs = logs;
    this.clock = clock;
    this.progress = progress;
    this.wrapper =
        List.of(
            Program.SETSID.require(environment),
            Program.SETPRIV.require(environment),
            "--pdeathsig",
            "KILL");
  }

  Path logOf(Service service) {
    return logs.resolve(service.name() + ".log");
  }

  synchronized List<Child> children() {
    return List.copyOf(children);
  }

  synchronized Child start(Service service) throws IOException {
    Child child = launch(service, MIN_RESTART_DELAY);
    children.add(child);
    return child;
  }

  /// Runs a preparatory step to its end.
  void runOnce(Service step) throws IOException, StartupException, InterruptedException {
    Child child = start(step);
    if (child.process().waitFor() != 0) {
      throw startupFailure(child);
    }
    synchronized (this) {
      children.remove(child);
    }
  }

  @GuardedBy("this")
  private Child launch(Service service, Duration restartDelay) throws IOException {
    checkNotStopped();
    Files.createDirectories(logs);
    ProcessBuilder builder = new ProcessBuilder(new ArrayList<>(wrapper));
    builder.command().addAll(service.command());
    builder.environment().clear();
    builder.environment().putAll(service.environment());
    builder.redirectErrorStream(true);
    builder.redirectOutput(ProcessBuilder.Redirect.appendTo(logOf(service).toFile()));
    return new Child(service, builder.start(), restartDelay, Deadline.after(clock, restartDelay));
  }

  synchronized void checkNotStopped() {
    if (stopped) {
      throw new CancellationException();
    }
  }

  /// Describes a child that has exited during startup, quoting the end of its log.
  StartupException startupFailure(Child child) throws IOException {
    checkNotStopped();
    Path log = logOf(child.service());
    String lastLine =
        new String(Files.readAllBytes(log), StandardCharsets.UTF_8)
            .lines()
            .filter(line -> !line.isBlank() && !line.startsWith("\t"))
            .reduce("no output", (_, later) -> later);
    return new StartupException(exitOf(child) + ": " + lastLine + "; see " + log, null);
  }

  private static String exitOf(Child child) {
    return child.service().name() + " exited with code " + child.process().exitValue();
  }

  /// Restarts the children that have exited, and returns whether there were any. A child that keeps
  /// exiting is restarted with exponential backoff.
  synchronized boolean restartExited() throws IOException {
    checkNotStopped();
    boolean restarted = false;
    for (int i = 0; i < children.size(); i++) {
      Child child = children.get(i);
      if (!child.process().isAlive() && child.restartAt().hasPassed(clock)) {
        progress.accept(exitOf(child) + ", restarting it; see " + logOf(child.service()));
        children.set(i, launch(child.service(), nextRestartDelay(child)));
        restarted = true;
      }
    }
    return restarted;
  }

  private Duration nextRestartDelay(Child child) {
    if (clock.nanoTime() - child.restartAt().atNanos() > MAX_RESTART_DELAY.toNanos()) {
      return MIN_RESTART_DELAY;
    }
    Duration doubled = child.restartDelay().multipliedBy(2);
    return doubled.compareTo(MAX_RESTART_DELAY) < 0 ? doubled : MAX_RESTART_DELAY;
  }

  /// Moves the content of each oversized log to `NAME.log.1`. The file itself must stay, because
  /// its process keeps appending to it.
  void rotateLogs() throws IOException {
    for (Child child : children()) {
      Path log = logOf(child.service());
      if (log.toFile().length() > MAX_LOG_BYTES) {
        Files.copy(log, Path.of(log + ".1"), StandardCopyOption.REPLACE_EXISTING);
        Files.write(log, new byte[0]);
      }
    }
  }

  /// Stops the roles and then the stores, and waits until all have exited. Idempotent.
  synchronized void stop() throws InterruptedException {
    stopped = true;
    stop(children.stream().filter(child -> !child.service().isStore()).toList(), ROLE_STOP_TIMEOUT);
    stop(children.stream().filter(child -> child.service().isStore()).toList(), STORE_STOP_TIMEOUT);
  }

  private void stop(List<Child> group, Duration timeout) throws InterruptedException {
    Deadline deadline = Deadline.after(clock, timeout);
    group.forEach(child -> child.process().destroy());
    for (Child child : group) {
      if (!child.process().waitFor(deadline.remaining(clock))) {
        child.process().destroyForcibly().waitFor();
      }
    }
  }
}
