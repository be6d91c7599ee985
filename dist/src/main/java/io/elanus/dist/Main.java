package io.elanus.dist;

import io.elanus.server.config.SettingsPage;
import java.util.List;
import java.util.Optional;

/// `elanus`: picks the command. Wrong usage is one line on stderr and exit code 2.
///
/// Confined to the main thread.
public final class Main {
  private static final String HELP =
      """
      Usage: elanus COMMAND [OPTIONS]
      A vector database that speaks the Milvus wire contract.

      Commands:
        standalone     Runs a whole server in one process; needs nothing else.
        coordinator, proxy, streamingnode, querynode, datanode
                       Runs one process of a cluster over etcd, Kafka and S3.
        backup, restore
                       Copies all data of a stopped standalone server, or one collection of a running one, and back.
        settings       Prints every setting with its default, as Markdown.
        version        Prints the version.

      'elanus COMMAND --help' lists a server's options.\
      """;

  private Main() {}

  public static void main(String[] args) {
    System.exit(run(args));
  }

  /// Runs a command line and answers its exit code.
  static int run(String... args) {
    try {
      return dispatch(List.of(args));
    } catch (UsageException e) {
      printMessage(String.valueOf(e.getMessage()));
      return UsageException.EXIT_CODE;
    } catch (Exception fault) {
      printMessage(String.valueOf(fault.getMessage()));
      return 1;
    }
  }

  private static int dispatch(List<String> args) throws Exception {
    String command = args.isEmpty() ? "" : args.getFirst();
    List<String> rest = args.isEmpty() ? args : args.subList(1, args.size());
    Optional<ServerKind> server = ServerKind.of(command);
    if (server.isPresent()) {
      return server.get() == ServerKind.STANDALONE
          ? StandaloneCommand.run(rest)
          : RoleCommand.run(server.get(), rest);
    }
    switch (command) {
      case "train" -> TrainCommand.run();
      case "backup", "restore" -> BackupCommand.run(command, rest);
      case "settings" ->
          print(
              rest,
              SettingsPage.render(UserSettings.records(ClusterEngines.RECORDS)).stripTrailing());
      case "version", "--version", "-V" -> print(rest, Version.text());
      case "help", "--help", "-h" -> print(List.of(), HELP);
      case "" -> throw new UsageException("no command given", "");
      default -> throw new UsageException("unknown command '" + command + "'", "");
    }
    return 0;
  }

  private static void print(List<String> options, String text) throws UsageException {
    if (!options.isEmpty()) {
      throw new UsageException("unexpected argument '" + options.getFirst() + "'", "");
    }
    System.out.println(text);
  }

  /// One line for the user, beside what is asked for.
  static void printMessage(String line) {
    System.err.println("elanus: " + line);
  }

  /// Part of a server's ready line.
  static String managementPort(String address, int port) {
    return port < 0
        ? "no management port"
        : "http://" + address + ":" + port + " (status, metrics)";
  }
}
