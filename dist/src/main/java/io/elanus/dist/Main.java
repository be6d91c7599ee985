package io.elanus.dist;

import io.elanus.cli.ClientCommands;
import io.elanus.cli.Command;
import io.elanus.cli.UsageException;
import io.elanus.cli.importer.ImportCommand;
import io.elanus.cli.migration.MigrateCommand;
import io.elanus.server.config.ServerConfig;
import io.elanus.server.config.SettingsPage;
import io.elanus.server.config.StartupException;
import io.elanus.server.node.ListenAddress;
import io.elanus.server.status.BuildVersion;
import java.io.Console;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/// The entry point of the `elanus` command. Exits with 0 on success, 1 on failure and 2 on a usage
/// error.
///
/// Confined to the main thread.
public final class Main {

  private static final Set<String> WITHOUT_OPTIONS = Set.of("help", "settings", "train", "version");

  private Main() {}

  public static void main(String[] args) {
    // If Snappy cannot load its native library, it would print a stack trace and switch to a slower
    // implementation, instead of failing with the advice that all native libraries get.
    System.getProperties().putIfAbsent("org.xerial.snappy.purejava", "false");
    if (args.length > 0 && ServerKind.of(args[0]).isPresent()) {
      Logging.makeStderrAsynchronous();
    }
    int exitCode = run(List.of(args), System.getenv());
    Logging.flush();
    System.exit(exitCode);
  }

  /// Runs a command line and returns its exit code.
  static int run(List<String> args, Map<String, String> environment) {
    try {
      return dispatch(args, environment);
    } catch (UsageException e) {
      printMessage(String.valueOf(e.getMessage()));
      return 2;
    } catch (NoClassDefFoundError e) {
      if (!String.valueOf(e.getMessage())
          .matches("(io/etcd|io/vertx|org/apache/kafka|software/amazon)/.*")) {
        throw e;
      }
      printMessage("etcd, Kafka and S3 require the cluster extra of the wheel (" + e + ")");
      return 1;
    } catch (Exception fault) {
      printMessage(String.valueOf(fault.getMessage()));
      return 1;
    }
  }

  private static int dispatch(List<String> args, Map<String, String> environment) throws Exception {
    String command = args.isEmpty() ? "" : args.getFirst();
    List<String> rest = args.isEmpty() ? args : args.subList(1, args.size());
    if (command.equals("help") && !rest.isEmpty() && !WITHOUT_OPTIONS.contains(rest.getFirst())) {
      return dispatch(List.of(rest.getFirst(), "--help"), environment);
    }
    Optional<Command> client =
        switch (command) {
          case "backup", "restore" -> Optional.of(new BackupCommand(command.equals("backup")));
          case "import" -> Optional.of(new ImportCommand());
          case "migrate" -> Optional.of(new MigrateCommand());
          case "verify" -> Optional.of(new VerifyCommand());
          case "repair" -> Optional.of(new RepairCommand());
          default -> ClientCommands.find(command);
        };
    if (client.isPresent()) {
      Logging.toConsole();

      return ClientCommands.run(
          command,
          client.get(),
          rest,
          new ClientCommands.Host(
              System.out, System.err, isTerminal(), environment, ShutdownSignal::closing));
    }
    Optional<ServerKind> server = ServerKind.of(command);
    if (server.isPresent()) {
      runServer(server.get(), rest);
      return 0;
    }
    switch (command) {
      case "check" -> {
        return CheckCommand.run(rest);
      }
      case "recover" -> {
        return RecoverCommand.run(rest);
      }
      case "train" -> TrainCommand.run();
      case "settings" ->
          print(
              rest, SettingsPage.render(UserSettings.declared(ServerKind.CLUSTER)).stripTrailing());
      case "version", "--version", "-V" -> print(rest, version());
      case "", "help", "--help", "-h" -> print(List.of(), resource("help.txt"));

      default -> throw new UsageException("unknown command '" + command + "'", "");
    }
    return 0;
  }

  /// Blocks until the server stops.
  private static void runServer(ServerKind kind, List<String> args)
      throws StartupException, InterruptedException {
    Optional<ServerOptions> options = ServerOptions.parse(kind, args);
    if (options.isEmpty()) {
      ServerOptions.printHelp(kind);
      return;
    }
    switch (kind) {
      case STANDALONE -> StandaloneCommand.run(options.get());
      case CLUSTER -> ClusterCommand.run(options.get());
      case NODE, COORDINATOR, PROXY, STREAMINGNODE, QUERYNODE, DATANODE ->
          RoleCommand.run(kind, options.get());
    }
  }

  private static void print(List<String> options, String text) {
    if (!options.isEmpty()) {
      throw new UsageException("unexpected argument '" + options.getFirst() + "'", "");
    }
    System.out.println(text);
  }

  /// Prints a diagnostic or progress message to stderr.
  static void printMessage(String line) {
    System.err.println("elanus: " + line);
  }

  /// Describes the management port for the message printed after startup.
  static String managementPort(ServerConfig config, int port) {
    return port < 0 ? "no management port" : consoleUri(config, port) + " (console, metrics)";
  }

  /// Returns the line after the ready line, which tells a new user how to continue.
  static String nextStep(ServerConfig config, int managementPort) {
    return managementPort < 0
        ? "Next: connect a Milvus client to the address above."
        : "Next: open the console at %s to search a sample or your collections, or connect a Milvus client."
            .formatted(consoleUri(config, managementPort));
  }

  private static String consoleUri(ServerConfig config, int port) {
    return ListenAddress.uri(config.managementTlsMode() > 0, config.managementBind(), port);
  }

  private static String version() throws IOException {
    String commit = resource("commit.txt");
    return "elanus %s (commit %s, Milvus contract %s)\nJDK %s"
        .formatted(
            BuildVersion.PRODUCT,
            commit.isEmpty() ? "unknown" : commit,
            BuildVersion.MILVUS_API,
            Runtime.version());
  }

  /// Returns a text resource of this package, or an empty string if it is missing.
  private static String resource(String name) throws IOException {
    try (InputStream in = Main.class.getResourceAsStream(name)) {
      return in == null ? "" : new String(in.readAllBytes(), StandardCharsets.UTF_8).strip();
    }
  }

  /// Returns whether a user can answer a question.
  static boolean isTerminal() {
    return Optional.ofNullable(System.console()).filter(Console::isTerminal).isPresent();
  }
}
