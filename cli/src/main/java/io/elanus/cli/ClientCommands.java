package io.elanus.cli;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.SystemClock;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.terminal.Terminal;
import java.io.PrintStream;
import java.nio.file.InvalidPathException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.apache.commons.cli.CommandLine;
import org.apache.commons.cli.DefaultParser;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;
import org.apache.commons.cli.ParseException;

/// Runs the commands that are clients of a server.
public final class ClientCommands {
  private static final Map<String, Command> COMMANDS =
      Map.ofEntries(
          Map.entry("search", new SearchCommand()),
          Map.entry("query", new QueryCommand()),
          Map.entry("update", new UpdateCommand()),
          Map.entry("collections", new CollectionsCommand()),
          Map.entry("load", new LoadCommand()),
          Map.entry("drop", new DropCommand()),
          Map.entry("models", new ModelsCommand()),
          Map.entry("export", new ExportCommand()),
          Map.entry("replication", new ReplicationCommand()),
          Map.entry("requests", new RequestsCommand()),
          Map.entry("undrop", new UndropCommand()),
          Map.entry("upgrade", new UpgradeCommand()));

  private static final List<String> COMMON_OPTIONS =
      List.of("uri=", "token=", "ca=", "cert=", "key=", "help");

  private static final String CONNECTION_HELP =
      """

      Connection and output:
        --uri URI              The server (default: $ELANUS_URI, then http://127.0.0.1:19530).
        --token USER:PASSWORD  The credentials (default: $ELANUS_TOKEN).
        --ca FILE              The CA certificates that verify an https:// server.
        --cert FILE            A client certificate for mutual TLS, with its key in --key FILE.
      """;
  private static final String DATABASE_HELP =
      "  --db NAME              The database (default: default).\n";
  private static final String PRINCIPAL_HELP =
      """
        --principal NAME       The principal to which row policies apply.
        --skip-rls             Bypasses the row policies; needs the privilege SkipRLS.
      """;
  private static final String JSON_HELP =
      "  --json                 Prints the result as JSON. Messages and progress go to stderr.\n";

  /// The process that runs a command.
  ///
  /// @param isInteractive whether `err` is a terminal
  /// @param onShutdown receives what must be closed if the process is told to exit meanwhile
  public record Host(
      PrintStream out,
      PrintStream err,
      boolean isInteractive,
      Map<String, String> environment,
      Consumer<AutoCloseable> onShutdown) {}

  private ClientCommands() {}

  /// Returns the command `name`, if it is one of this package.
  public static Optional<Command> find(String name) {
    return Optional.ofNullable(COMMANDS.get(name));
  }

  /// Runs `command`, which the user knows as `name`, and returns its exit status: 0 on success and
  /// 1 on failure. Blocks.
  ///
  /// @throws UsageException if `args` are invalid
  public static int run(String name, Command command, List<String> args, Host host) {
    try {
      CommandLine line = parse(command, args);
      if (line.hasOption("help")) {
        host.out().print(help(command));
        return 0;
      }
      checkArguments(command.parameters(), line.getArgList());
      Terminal terminal =
          new Terminal(
              host.out(),
              host.err(),
              host.isInteractive(),
              line.hasOption("json"),
              SystemClock.INSTANCE);
      try (Invocation invocation = new Invocation(line, host.environment(), terminal)) {
        host.onShutdown().accept(invocation);
        boolean succeeded = command.run(invocation);
        if (host.out().checkError()) {
          throw new CommandException("cannot write the result to standard output");
        }
        return succeeded ? 0 : 1;
      }
    } catch (UsageException | ParseException | InvalidPathException e) {
      throw new UsageException(String.valueOf(e.getMessage()), name);
    } catch (CommandException | DbException e) {
      String advice =
          e instanceof CommandException failure && failure.is(ErrorCode.COLLECTION_NOT_FOUND)
              ? "; 'elanus collections' lists those that exist"
              : "";
      host.err().println("elanus: " + Terminal.printable(e.getMessage() + advice));
      return 1;
    }
  }

  private static String help(Command command) {
    return command.help()
        + CONNECTION_HELP
        + (command.options().contains("db=") ? DATABASE_HELP : "")
        + (command.options().contains("principal=") ? PRINCIPAL_HELP : "")
        + (command.options().contains("json") ? JSON_HELP : "")
        + "\nExit status: 0 on success, 1 on failure, 2 on a usage error.\n";
  }

  private static CommandLine parse(Command command, List<String> args) throws ParseException {
    Options options = new Options();
    Stream.concat(COMMON_OPTIONS.stream(), command.options().stream())
        .forEach(option ->
            options.addOption(
                Option.builder(option.equals("help") ? "h" : null)
                    .longOpt(option.replace("=", ""))
                    .hasArg(option.endsWith("="))
                    .get()));
    return DefaultParser.builder()
        .setAllowPartialMatching(false)
        // A filter may begin and end with a string literal.
        .setStripLeadingAndTrailingQuotes(false)
        .get()
        .parse(options, args.toArray(new String[0]));
  }

  private static void checkArguments(List<String> parameters, List<String> arguments) {
    if (arguments.size() < parameters.size() && !parameters.get(arguments.size()).startsWith("[")) {
      throw new UsageException(parameters.get(arguments.size()) + " is missing");
    }
    if (arguments.size() > parameters.size()) {
      throw new UsageException("unexpected argument '" + arguments.get(parameters.size()) + "'");
    }
  }
}
