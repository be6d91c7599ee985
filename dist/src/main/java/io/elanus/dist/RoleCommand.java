package io.elanus.dist;

import io.elanus.base.error.DbException;
import io.elanus.server.config.StartupException;
import io.elanus.server.node.ClusterNode;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/// `elanus coordinator`, `proxy` …: one process of a cluster, until SIGTERM or until the others
/// take it for gone.
///
/// Confined to the main thread.
final class RoleCommand {
  /// The process lost its place in the cluster; started anew it gets another.
  static final int EXIT_SESSION_LOST = 3;

  private RoleCommand() {}

  /// Runs until the process is told to stop or has to; answers the exit code.
  static int run(ServerKind kind, List<String> args) throws UsageException {
    Optional<ServerOptions> options = ServerOptions.parse(kind, args);
    if (options.isEmpty()) {
      ServerOptions.printHelp(kind);
      return 0;
    }
    ClusterNode node;
    try {
      node = start(kind, options.get());
    } catch (StartupException | DbException e) {
      Main.printMessage(String.valueOf(e.getMessage()));
      return 1;
    }
    ShutdownSignal signal = ShutdownSignal.closing(node);
    System.out.println(readyLine(kind, node));
    CompletableFuture<Void> ended = signal.closed();
    node.lost()
        .whenComplete((_, cause) -> {
          Main.printMessage(
              "the others take this process for gone (" + cause.getMessage() + "): stopping");
          ended.completeExceptionally(cause);
        });
    return ended.handle((_, lost) -> lost == null ? 0 : EXIT_SESSION_LOST).join();
  }

  private static ClusterNode start(ServerKind kind, ServerOptions options) throws StartupException {
    Logging.allToConsole();
    UserSettings settings = UserSettings.read(options, ClusterEngines.RECORDS);
    settings.warnIfExposed("elanus.management.bind");
    if (kind.hasClients()) {
      settings.warnIfExposed("proxy.bind");
    }
    settings.logIgnored();
    ClusterEngines engines = new ClusterEngines(settings.settings());
    return ClusterNode.start(
        kind.roles(),
        settings.settings(),
        settings.tracer(kind),
        engines.description(),
        engines::open);
  }

  private static String readyLine(ServerKind kind, ClusterNode node) {
    String clients = node.port() < 0 ? "" : node.uri() + " (gRPC and REST), ";
    return "elanus "
        + kind.command()
        + " ready: "
        + clients
        + Main.managementPort(node.managementAddress(), node.managementPort())
        + ", others reach it at "
        + node.internalAddress()
        + ", "
        + node.startupMs()
        + " ms";
  }
}
