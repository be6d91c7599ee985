package io.elanus.dist;

import io.elanus.cli.UsageException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.commons.cli.CommandLine;
import org.apache.commons.cli.DefaultParser;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;
import org.apache.commons.cli.ParseException;
import org.apache.commons.cli.help.HelpFormatter;
import org.jspecify.annotations.Nullable;

/// The parsed options of a server command.
///
/// @param data the data directory; not used by a single role
/// @param config a YAML configuration file, or null
/// @param overrides settings from `--set` and from shorthand options such as `--port`
/// @param processes the number of processes by the command of each role; used only by a local
///   cluster
/// @param environment the environment variables
/// @param stopsOnEof whether a standalone server stops at the end of its standard input
/// @param recovers whether a local cluster first restores its metadata from the bucket
record ServerOptions(
    Path data,
    @Nullable Path config,
    Map<String, String> overrides,
    Map<String, Integer> processes,
    Map<String, String> environment,
    boolean stopsOnEof,
    boolean recovers) {
  private static final int MAX_PROCESSES_PER_ROLE = 16;

  /// Maps each shorthand option to its setting.
  private static final Map<String, String> SHORTHANDS =
      Map.of(
          "port",
          "proxy.port",
          "management-port",
          "common.http.managementPort",
          "management-bind",
          "elanus.management.bind",
          "bind",
          "proxy.bind");

  ServerOptions {
    overrides = Map.copyOf(overrides);
    processes = Map.copyOf(processes);
    environment = Map.copyOf(environment);
  }

  /// Returns these options with other environment variables than those of this process.
  ServerOptions withEnvironment(Map<String, String> other) {
    return new ServerOptions(data, config, overrides, processes, other, stopsOnEof, recovers);
  }

  /// Omits the settings and the environment, which may contain secrets.
  @Override
  public String toString() {
    return "ServerOptions[data=" + data + ", config=" + config + "]";
  }

  private static String defaultData(ServerKind kind) {
    return kind == ServerKind.CLUSTER ? "./elanus-cluster" : "./elanus-data";
  }

  /// Returns the name of the option that counts the processes of a role, such as `querynodes`.
  private static String countOption(ServerKind role) {
    return role == ServerKind.PROXY ? "proxies" : role.command() + "s";
  }

  private static Options options(ServerKind kind) {
    Options options = new Options();
    if (kind == ServerKind.STANDALONE || kind == ServerKind.CLUSTER) {
      options.addOption(
          option("data", "DIR", "Data directory (default: " + defaultData(kind) + ")."));
    }
    if (kind == ServerKind.CLUSTER) {
      for (ServerKind role : ServerKind.members()) {
        String description =
            role == ServerKind.NODE
                ? "Number of processes with all roles, which need no Kafka (default: none)."
                : "Number of " + role.command() + " processes (default: 1, or none with --nodes).";
        options.addOption(option(countOption(role), "N", description));
      }
      options.addOption(
          Option.builder()
              .longOpt("recover")
              .desc("First runs 'elanus recover --yes', for a cluster whose etcd was lost.")
              .get());
    }
    if (kind == ServerKind.STANDALONE) {
      options.addOption(
          Option.builder()
              .longOpt("stop-on-eof")
              .desc("Stops when standard input is closed, as by the exit of a parent process.")
              .get());
    }
    if (kind.hasClients()) {
      options.addOption(
          option("port", "N", "Client port, gRPC and REST (default: 19530; 0: a free one)."));
      options.addOption(
          option("bind", "ADDRESS", "Address of the client port (default: 127.0.0.1)."));
    }
    return options
        .addOption(
            option(
                "management-port",
                "N",
                "Health, metrics and web console (default: 9091; 0: a free one; -1: none)."))
        .addOption(
            option(
                "management-bind",
                "ADDRESS",
                "Address of the management port (default: 127.0.0.1)."))
        .addOption(
            option(
                "config",
                "FILE",
                "YAML configuration file, like milvus.yaml. Most unknown keys cause only a warning."))
        .addOption(option("set", "KEY=VALUE", "Overrides one setting. Can be repeated."))
        .addOption(Option.builder("h").longOpt("help").desc("Shows this help.").get());
  }

  private static Option option(String name, String value, String description) {
    return Option.builder().longOpt(name).hasArg().argName(value).desc(description).get();
  }

  /// Parses the arguments. Returns empty for `--help`.
  static Optional<ServerOptions> parse(ServerKind kind, List<String> args) {
    return parse(kind, kind.command(), args);
  }

  /// Parses the arguments of a `command` that takes the options of `kind`.
  static Optional<ServerOptions> parse(ServerKind kind, String command, List<String> args) {
    CommandLine line;
    try {
      // No partial matching: adding an option could make an abbreviation ambiguous.
      line =
          new DefaultParser(/* allowPartialMatching= */ false)
              .parse(options(kind), args.toArray(new String[0]));
    } catch (ParseException e) {
      throw new UsageException(String.valueOf(e.getMessage()), command);
    }
    if (line.hasOption("help")) {
      return Optional.empty();
    }
    if (!line.getArgList().isEmpty()) {
      throw new UsageException(
          "unexpected argument '" + line.getArgList().getFirst() + "'", command);
    }
    Map<String, String> overrides = new LinkedHashMap<>();
    String[] pairs = line.getOptionValues("set");
    for (String pair : pairs == null ? new String[0] : pairs) {
      int equals = pair.indexOf('=');
      if (equals < 1) {
        throw new UsageException("--set needs KEY=VALUE, got '" + pair + "'", command);
      }
      overrides.put(pair.substring(0, equals), pair.substring(equals + 1));
    }
    SHORTHANDS.forEach((option, key) -> {
      String value = line.getOptionValue(option);
      if (value != null) {
        overrides.put(key, value);
      }
    });
    String config = line.getOptionValue("config");
    return Optional.of(
        new ServerOptions(
            Path.of(line.getOptionValue("data", defaultData(kind))),
            config == null ? null : Path.of(config),
            overrides,
            kind == ServerKind.CLUSTER ? processes(line) : Map.of(),
            System.getenv(),
            line.hasOption("stop-on-eof"),
            line.hasOption("recover")));
  }

  private static Map<String, Integer> processes(CommandLine line) {
    Map<String, Integer> processes = new LinkedHashMap<>();
    boolean hasNodes = line.hasOption(countOption(ServerKind.NODE));
    for (ServerKind role : ServerKind.members()) {
      if (!line.hasOption(countOption(role)) && (hasNodes || role == ServerKind.NODE)) {
        continue;
      }
      String text = line.getOptionValue(countOption(role), "1");
      int count = text.matches("\\d{1,9}") ? Integer.parseInt(text) : 0;
      if (count < 1 || count > MAX_PROCESSES_PER_ROLE) {
        throw new UsageException(
            "--%s needs a number from 1 to %d, got '%s'"
                .formatted(countOption(role), MAX_PROCESSES_PER_ROLE, text),
            ServerKind.CLUSTER.command());
      }
      processes.put(role.command(), count);
    }
    return processes;
  }

  static void printHelp(ServerKind kind) {
    try {
      HelpFormatter.builder()
          .setShowSince(false)
          .get()
          .printHelp(
              "elanus " + kind.command() + " [OPTIONS]",
              kind.description() + " Stops cleanly on SIGTERM or Ctrl-C.",
              options(kind),
              /* footer= */ "",
              /* autoUsage= */ false);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
