package io.elanus.dist;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.loop.Futures;
import io.elanus.server.config.StartupException;
import io.elanus.server.node.ClusterNode;

/// Runs `elanus node` or one cluster role, such as `elanus proxy`, until SIGTERM, on which it
/// drains.
///
/// Confined to the main thread.
final class RoleCommand {
  private RoleCommand() {}

  /// Blocks until the server stops.
  static void run(ServerKind kind, ServerOptions options) throws StartupException {
    ClusterNode node = start(kind, options);
    Futures.onSuccess(node.failure(), ShutdownSignal::halt);
    ShutdownSignal signal = ShutdownSignal.closing(() -> stop(node));
    System.out.println(readyLine(kind, node));
    HeapTrimmer.forThisJvm(node::activity).runUntil(signal.closed());
  }

  private static void stop(ClusterNode node) {
    try (node) {
      node.drain();
    }
  }

  private static ClusterNode start(ServerKind kind, ServerOptions options) throws StartupException {
    Logging.allToConsole();
    UserSettings settings = UserSettings.read(kind, options);
    settings.warnIfExposed("elanus.management.bind");
    if (kind.hasClients()) {
      settings.warnIfExposed("proxy.bind");
    }
    settings.logIgnored();
    ClusterStorage storage = ConfigBinder.bind(ClusterStorage.class, settings.settings());
    ClusterNode node =
        ClusterNode.start(
            kind.roles(),
            settings.settings(),
            settings.tracer(kind),
            storage.description(),
            storage::open);
    node.serveLogLevel(Logging.level());
    return node;
  }

  private static String readyLine(ServerKind kind, ClusterNode node) {
    String clients = node.port() < 0 ? "" : node.uri() + " (gRPC and REST), ";
    return "elanus "
        + kind.command()
        + " ready: "
        + clients
        + Main.managementPort(node.config(), node.managementPort())
        + ", internal RPC at "
        + node.internalAddress()
        + ", "
        + node.startupMs()
        + " ms";
  }
}
