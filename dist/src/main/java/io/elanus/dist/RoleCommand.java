package io.elanus.dist;

import io.elanus.base.error.DbException;
import io.elanus.server.config.StartupException;
import io.elanus.server.node.ClusterNode;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/// Runs one cluster role, such as `elanus proxy`, until SIGTERM or session loss.
///
/// Confined to the main thread.
final class RoleCommand {
  /// The process lost its session or leadership and must be restarted to rejoin the cluster.
  static final int EXIT_SESSION_LOST = 3;

  private RoleCommand() {}

  /// Blocks until the server stops and returns the exit code.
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
              "lost the cluster session or leadership (" + cause.getMessage() + "): stopping");
          ended.completeExceptionally(cause);
        });
    HeapTrimmer.forThisJvm().runUntil(ended);
    return ended.handle((_, lost) -> lost == null ? 0 : EXIT_SESSION_LOST).join();
  }

  private static ClusterNode start(ServerKind kind, ServerOptions options) throws StartupException {
    Logging.allToConsole();
    UserSettings settings = UserSettings.read(options, ClusterStorage.CONFIG_TYPES);
    settings.warnIfExposed("elanus.management.bind");
    if (kind.hasClients()) {
      settings.warnIfExposed("proxy.bind");
    }
    settings.logIgnored();
    ClusterStorage storage = new ClusterStorage(settings.settings());
    return ClusterNode.start(
        kind.roles(),
        settings.settings(),
        settings.tracer(kind),
        storage.description(),
        storage::open);
  }

  private static String readyLine(ServerKind kind, ClusterNode node) {
    String clients = node.port() < 0 ? "" : node.uri() + " (gRPC and REST), ";
    return "elanus "
        + kind.command()
        + " ready: "
        + clients
        + Main.managementPort(node.managementAddress(), node.managementPort())
        + ", internal RPC at "
        + node.internalAddress()
        + ", "
        + node.startupMs()
        + " ms";
  }
}
