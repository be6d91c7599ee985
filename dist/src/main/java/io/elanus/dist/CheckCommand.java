package io.elanus.dist;

import io.elanus.base.config.ConfigBinder;
import io.elanus.cli.UsageException;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.config.StartupException;
import io.elanus.server.node.ClusterNode;
import io.elanus.server.node.Protection;
import java.util.List;
import java.util.Optional;

/// Implements `elanus check COMMAND [OPTIONS]`, which validates the options, the configuration file
/// and the environment of a server without starting it or connecting to its stores.
///
/// Confined to the main thread.
final class CheckCommand {
  private static final String USAGE =
      """
      Usage: elanus check COMMAND [OPTIONS]
      Validates the options, the configuration file and the environment of a server command, such as
      'proxy', without starting it. Fails if a setting is invalid or would be ignored.
      Neither the stored data nor files such as certificates are read, so a client port beyond
      loopback is valid only with a root password in the settings.\
      """;

  private CheckCommand() {}

  /// Returns 0 if every setting is known and valid, and 1 if one would be ignored.
  static int run(List<String> args) throws StartupException {
    if (args.contains("--help") || args.contains("-h")) {
      System.out.println(USAGE);
      return 0;
    }
    Optional<ServerKind> kind = args.isEmpty() ? Optional.empty() : ServerKind.of(args.getFirst());
    if (kind.isEmpty()) {
      throw new UsageException("expected a server command, such as 'proxy'", "check");
    }
    ServerOptions options =
        ServerOptions.parse(kind.get(), args.subList(1, args.size())).orElseThrow();
    Logging.toConsole();
    UserSettings settings = validate(kind.get(), options);
    new Protection(NodeSettings.bind(settings.settings()), kind.get().hasClients())
        .checkForNewData();
    settings.warnIfExposed("elanus.management.bind");
    if (kind.get().hasClients()) {
      settings.warnIfExposed("proxy.bind");
    }
    if (!settings.ignored().isEmpty()) {
      return 1;
    }
    System.out.println("the settings are valid");
    return 0;
  }

  /// Reads the settings and binds every configuration record of `kind`.
  static UserSettings validate(ServerKind kind, ServerOptions options) throws StartupException {
    UserSettings settings = UserSettings.merge(kind, options);
    NodeSettings node = NodeSettings.bind(settings.settings());
    if (ServerKind.members().contains(kind)) {
      ClusterNode.checkSettings(node);
    }
    for (Class<? extends Record> type : UserSettings.additionalTypes(kind)) {
      ConfigBinder.bind(type, settings.settings());
    }
    return settings;
  }
}
