package io.elanus.dist;

import io.elanus.base.loop.Futures;
import io.elanus.server.config.StartupException;
import io.elanus.server.node.StandaloneNode;

/// Implements `elanus standalone`, which runs all roles in one process until SIGTERM.
///
/// Confined to the main thread.
final class StandaloneCommand {
  private StandaloneCommand() {}

  /// Blocks until the server stops.
  static void run(ServerOptions options) throws StartupException {
    if (options.stopsOnEof()) {
      ShutdownSignal.exitOnEof();
    }
    StandaloneNode node = start(options);
    Futures.onSuccess(node.failure(), ShutdownSignal::halt);
    ShutdownSignal signal = ShutdownSignal.closing(node);
    System.out.println(readyMessage(node));
    HeapTrimmer.forThisJvm(node::activity).runUntil(signal.closed());
  }

  /// Configures logging and starts a server.
  static StandaloneNode start(ServerOptions options) throws StartupException {
    Logging.toConsole();
    UserSettings settings = UserSettings.read(ServerKind.STANDALONE, options);
    StandaloneNode node =
        StandaloneNode.start(
            options.data(),
            settings.settings(),
            settings.tracer(ServerKind.STANDALONE),
            () -> {
              Logging.toFile(options.data());
              settings.warnIfExposed("proxy.bind");
              settings.warnIfExposed("elanus.management.bind");
              settings.logIgnored();
            });
    node.serveLogLevel(Logging.level());
    return node;
  }

  private static String readyMessage(StandaloneNode node) {
    return "elanus ready: "
        + node.uri()
        + " (gRPC and REST), "
        + Main.managementPort(node.config(), node.managementPort())
        + ", data in "
        + node.dataLocation()
        + ", "
        + node.startupMs()
        + " ms\n"
        + Main.nextStep(node.config(), node.managementPort());
  }
}
