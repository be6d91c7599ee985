package io.elanus.dist;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.time.SystemClock;
import io.elanus.dist.local.ClusterSpec;
import io.elanus.dist.local.LocalCluster;
import io.elanus.dist.local.LocalCluster.ProcessInfo;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.config.ServerConfig;
import io.elanus.server.config.StartupException;
import io.elanus.server.node.Protection;
import io.elanus.server.transport.PortConfig;
import io.elanus.server.transport.TlsConfig;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CancellationException;

/// Implements `elanus cluster`, which runs a [LocalCluster] until SIGTERM.
///
/// Confined to the main thread.
final class ClusterCommand {
  private static final String ROW = "%-17s %8s %6s %11s  %s%n";

  private ClusterCommand() {}

  /// Blocks until the cluster stops.
  static void run(ServerOptions options) throws StartupException, InterruptedException {
    long startNanos = SystemClock.INSTANCE.nanoTime();
    ClusterSpec spec = specOf(options);
    try (LocalCluster cluster = new LocalCluster(spec, SystemClock.INSTANCE, Main::printMessage)) {
      ShutdownSignal.closing(cluster);
      cluster.start(options.recovers());
      printTable(cluster.processes(), spec.data());
      long startupMs = (SystemClock.INSTANCE.nanoTime() - startNanos) / 1_000_000;
      System.out.println(readyMessage(spec, cluster.firstProxy(), startupMs));
      cluster.supervise();
    } catch (CancellationException e) {
      Main.printMessage("stopped");
    } catch (IOException e) {
      throw new StartupException("cannot run the cluster in " + spec.data() + ": " + e, e);
    }
  }

  /// Validates the settings here, so that a mistake is reported once and before anything starts.
  private static ClusterSpec specOf(ServerOptions options) throws StartupException {
    Logging.toConsole();
    UserSettings settings = CheckCommand.validate(ServerKind.CLUSTER, options);
    new Protection(NodeSettings.bind(settings.settings()), /* hasClients= */ true).checkLogins();
    settings.warnIfExposed("proxy.bind");
    settings.warnIfExposed("elanus.management.bind");
    List<String> arguments = new ArrayList<>();
    if (options.config() != null) {
      arguments.addAll(List.of("--config", options.config().toString()));
    }
    options
        .overrides()
        .forEach((key, value) -> arguments.addAll(List.of("--set", key + "=" + value)));
    return new ClusterSpec(
        options.data(),
        options.processes(),
        ConfigBinder.bind(ClusterStorageConfig.class, settings.settings()).usesKafka(),
        settings.settings(),
        launcher(),
        arguments,
        options.environment());
  }

  /// Returns the launcher script, which chooses the JVM options of each role. Without one, the
  /// roles run like this JVM.
  private static List<String> launcher() {
    String script = System.getProperty("elanus.launcher");
    if (script != null) {
      return List.of(script);
    }
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(ManagementFactory.getRuntimeMXBean().getInputArguments());
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), Main.class.getName()));
    return command;
  }

  private static void printTable(List<ProcessInfo> processes, Path data) {
    System.out.printf(ROW, "PROCESS", "PID", "PORT", "MANAGEMENT", "LOG");
    for (ProcessInfo process : processes) {
      System.out.printf(
          ROW,
          process.name(),
          process.pid(),
          Objects.toString(process.port(), "-"),
          Objects.toString(process.managementPort(), "-"),
          data.relativize(Path.of(process.log())));
    }
  }

  private static String readyMessage(ClusterSpec spec, ProcessInfo proxy, long startupMs) {
    Settings settings = spec.settings();
    ServerConfig config = ConfigBinder.bind(ServerConfig.class, settings);
    int managementPort = Objects.requireNonNull(proxy.managementPort());
    return "elanus ready: %s://%s:%s (gRPC and REST), %s, data in %s, %d ms\n%s"
        .formatted(
            ConfigBinder.bind(TlsConfig.class, settings).isEnabled() ? "https" : "http",
            ConfigBinder.bind(PortConfig.class, settings).bind(),
            proxy.port(),
            Main.managementPort(config, managementPort),
            spec.data(),
            startupMs,
            Main.nextStep(config, managementPort));
  }
}
