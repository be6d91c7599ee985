package io.elanus.dist;

import io.elanus.server.admin.ReplicationAdmin;
import io.elanus.server.rpc.ReplicationTlsConfig;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.apache.commons.cli.CommandLine;
import org.apache.commons.cli.DefaultParser;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;
import org.apache.commons.cli.ParseException;

/// Parses `elanus replication` and passes it to [ReplicationAdmin].
final class ReplicationCommand {
  private static final String NAME = "replication";
  private static final String HELP =
      """
      Usage: elanus replication COMMAND [--uri URI] [--token USER:PASSWORD] [options]

      Commands, sent to the primary unless stated otherwise:
        add --target URI            Add an empty cluster as a secondary, and wait for its initial copy.
                                    For an existing secondary, update its URI and the tokens.
        status [--json]             Show the role, links and lag of any cluster.
        verify [--target ID]        Compare catalog and rows with the secondaries while writes continue.
        switchover [--target ID]    Make a secondary the primary without losing writes.
        promote --yes               On a secondary: become primary now. Unreplicated writes are lost.
        resync --target ID|URI      Show what replacing the target's data would discard; --yes does it.
        remove --target ID          Detach a secondary, which becomes an independent, writable cluster.

      Options:
        --uri URI                   The cluster to manage (default: http://127.0.0.1:19530).
        --token USER:PASSWORD       An administrator's credentials (default: $ELANUS_TOKEN).
        --target-token USER:PASSWORD
                                    The target's credentials (default: $ELANUS_TARGET_TOKEN, then --token).
        --advertise URI             add, resync: the primary's URI as the target sees it (default: --uri).
        --no-wait                   add, resync: return while the copy is still running.
        --force                     resync: proceed although the target probably has the newer data.
        --ca FILE                   The CA certificates that verify https:// servers.
        --cert FILE, --key FILE     A client certificate for mutual TLS.

      Exit status: 0 on success; 1 on an error, an unhealthy link, a difference, or a missing --yes; 2 on a usage error.\
      """;

  private static final List<String> COMMON = List.of("uri", "token", "ca", "cert", "key");
  private static final Set<String> FLAGS = Set.of("json", "yes", "no-wait", "force");
  private static final Map<String, List<String>> OPTIONS =
      Map.of(
          "add", List.of("target", "target-token", "advertise", "no-wait"),
          "status", List.of("json"),
          "verify", List.of("target"),
          "switchover", List.of("target"),
          "promote", List.of("yes"),
          "resync", List.of("target", "target-token", "advertise", "no-wait", "yes", "force"),
          "remove", List.of("target"));

  private ReplicationCommand() {}

  static int run(List<String> args) throws UsageException, InterruptedException {
    if (args.isEmpty() || args.contains("--help") || args.contains("-h")) {
      System.out.println(HELP);
      return 0;
    }
    String command = args.getFirst();
    CommandLine line = parse(command, args.subList(1, args.size()));
    String target = line.getOptionValue("target", "");
    if (target.isEmpty() && Set.of("add", "resync", "remove").contains(command)) {
      throw new UsageException(command + " needs --target", NAME);
    }
    Logging.toConsole();
    String token = line.getOptionValue("token", environment("ELANUS_TOKEN", ""));
    String uri = withScheme(line.getOptionValue("uri", "127.0.0.1:19530"));
    ReplicationAdmin.Joining joining =
        new ReplicationAdmin.Joining(
            line.getOptionValue("target-token", environment("ELANUS_TARGET_TOKEN", token)),
            line.hasOption("advertise") ? withScheme(line.getOptionValue("advertise")) : null,
            !line.hasOption("no-wait"));
    ReplicationTlsConfig tls =
        new ReplicationTlsConfig(
            line.getOptionValue("ca", ""),
            line.getOptionValue("cert", ""),
            line.getOptionValue("key", ""));
    Consumer<String> out = System.out::println;
    try (ReplicationAdmin admin = new ReplicationAdmin(uri, token, tls, out, Main::printMessage)) {
      boolean succeeded =
          switch (command) {
            case "add" -> admin.add(withScheme(target), joining);
            case "status" -> admin.status(line.hasOption("json"));
            case "verify" -> admin.verify(target);
            case "switchover" -> admin.switchover(target);
            case "promote" -> admin.promote(line.hasOption("yes"));
            case "resync" ->
                admin.resync(
                    target.contains(":") ? withScheme(target) : target,
                    joining,
                    line.hasOption("yes"),
                    line.hasOption("force"));
            default -> admin.remove(target);
          };
      return succeeded ? 0 : 1;
    }
  }

  private static String environment(String name, String fallback) {
    return Objects.requireNonNullElse(System.getenv(name), fallback);
  }

  private static String withScheme(String address) throws UsageException {
    if (address.contains("@")) {
      throw new UsageException("a URI must not contain credentials; use --token", NAME);
    }
    return address.contains("://") ? address : "http://" + address;
  }

  private static CommandLine parse(String command, List<String> args) throws UsageException {
    List<String> specific = OPTIONS.get(command);
    if (specific == null) {
      throw new UsageException("unknown command 'replication " + command + "'", NAME);
    }
    Options options = new Options();
    Stream.concat(COMMON.stream(), specific.stream())
        .forEach(name ->
            options.addOption(Option.builder().longOpt(name).hasArg(!FLAGS.contains(name)).get()));
    try {
      CommandLine line =
          new DefaultParser(/* allowPartialMatching= */ false)
              .parse(options, args.toArray(new String[0]));
      if (!line.getArgList().isEmpty()) {
        throw new UsageException(command + " takes no positional arguments", NAME);
      }
      return line;
    } catch (ParseException e) {
      throw new UsageException(String.valueOf(e.getMessage()), NAME);
    }
  }
}
