package io.elanus.dist;

import io.elanus.base.error.DbException;
import io.elanus.server.node.ClusterNode;
import io.elanus.server.node.StartupException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/// `elanus coordinator`, `proxy` …: one process of a cluster, until SIGTERM or until the others
/// take it for gone.
///
/// Confined to the main thread.
final class RoleCommand {
  /// The process lost its place in the cluster; started anew it gets another.
  static final int EXIT_LOST = 3;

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
      Main.say(String.valueOf(e.getMessage()));
      return 1;
    }
    ShutdownSignal signal = ShutdownSignal.closing(node);
    System.out.println(readyLine(kind, node));
    CompletableFuture<Void> ended = signal.closed();
    node.lost()
        .whenComplete((_, why) -> {
          Main.say("the others take this process for gone (" + why.getMessage() + "): stopping");
          ended.completeExceptionally(why);
        });
    return ended.handle((_, lost) -> lost == null ? 0 : EXIT_LOST).join();
  }

  private static ClusterNode start(ServerKind kind, ServerOptions options) throws StartupException {
    Logging.toConsoleFully();
    GivenSettings given = GivenSettings.read(options, ClusterEngines.RECORDS);
    given.warnWhenOpen("elanus.management.bind");
    if (kind.hasClients()) {
      given.warnWhenOpen("proxy.bind");
    }
    given.logIgnored();
    ClusterEngines engines = new ClusterEngines(given.settings());
    return ClusterNode.start(
        kind.roles(), given.settings(), given.tracer(kind), engines.description(), engines::open);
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
        + node.startedInMs()
        + " ms";
  }
}
