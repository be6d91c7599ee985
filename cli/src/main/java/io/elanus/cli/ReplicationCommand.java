package io.elanus.cli;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.cli.client.ApiClient;
import io.elanus.cli.client.Endpoint;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.replication.ReplicationAdmin;
import io.elanus.cli.replication.ReplicationAdmin.Joining;
import io.elanus.cli.terminal.Terminal;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// `elanus replication`: checks the options of a subcommand and passes it to [ReplicationAdmin].
final class ReplicationCommand implements Command {
  private static final Map<String, List<String>> SUBCOMMAND_OPTIONS =
      Map.of(
          "add", List.of("target", "target-token", "advertise", "no-wait"),
          "status", List.of("json"),
          "verify", List.of("target"),
          "switchover", List.of("target"),
          "promote", List.of("yes"),
          "resync", List.of("target", "target-token", "advertise", "no-wait", "yes", "force"),
          "remove", List.of("target"));

  @Override
  public String help() {
    return """
    Usage: elanus replication COMMAND [OPTIONS]

    Manages the cluster at --uri, which requires an administrator's token. An unhealthy link, a difference and a
    missing --yes count as failures.

    Commands, sent to the primary unless stated otherwise:
      add --target URI          Add an empty cluster as a secondary, and wait for its initial copy.
                                For an existing secondary, update its URI and the tokens.
      status [--json]           Show the role, links and lag of any cluster.
      verify [--target ID]      Compare catalog and rows with the secondaries while writes continue.
      switchover [--target ID]  Make a secondary the primary without losing writes.
      promote --yes             On a secondary: become primary now. Unreplicated writes are lost.
      resync --target ID|URI    Show what replacing the target's data would discard; --yes does it.
      remove --target ID        Detach a secondary, which becomes an independent, writable cluster.

    Options of add and resync:
      --target-token TOKEN   The target's credentials (default: $ELANUS_TARGET_TOKEN, then --token).
      --advertise URI        The primary's URI as the target sees it (default: --uri).
      --no-wait              Returns while the copy is still running.
      --force                resync: proceeds although the target probably has the newer data.
    """;
  }

  @Override
  public List<String> parameters() {
    return List.of("COMMAND");
  }

  @Override
  public List<String> options() {
    return List.of("target=", "target-token=", "advertise=", "no-wait", "yes", "force", "json");
  }

  @Override
  public boolean run(Invocation invocation) {
    String subcommand = invocation.argument(0);
    checkOptions(subcommand, invocation);
    String target = invocation.option("target", "");
    if (target.isEmpty() && List.of("add", "resync", "remove").contains(subcommand)) {
      throw new UsageException(subcommand + " needs --target");
    }
    ApiClient client = invocation.client();
    Joining joining =
        new Joining(
            invocation.setting("target-token", "ELANUS_TARGET_TOKEN", client.token()),
            invocation.has("advertise") ? normalize(invocation.required("advertise")) : null,
            !invocation.has("no-wait"));
    Terminal terminal = invocation.terminal();
    ReplicationAdmin admin =
        new ReplicationAdmin(
            client, terminal.out()::println, progress -> terminal.note("elanus: " + progress));
    boolean hasSucceeded =
        switch (subcommand) {
          case "add" -> admin.add(normalize(target), joining);
          case "status" -> admin.status(terminal.json());
          case "verify" -> admin.verify(target);
          case "switchover" -> admin.switchover(target);
          case "promote" -> admin.promote(invocation.has("yes"));
          case "resync" ->
              admin.resync(
                  target.contains(":") ? normalize(target) : target,
                  joining,
                  invocation.has("yes"),
                  invocation.has("force"));
          default -> admin.remove(target);
        };
    if (hasSucceeded
        && (subcommand.equals("add") || (subcommand.equals("resync") && target.contains(":")))) {
      try (ApiClient secondary =
          client.connectTo(target, joining.targetToken(), "--target-token")) {
        new ServerModels(secondary, terminal, /* isDryRun= */ true).reportMissing(schemas(client));
      }
    }
    return hasSucceeded;
  }

  /// Lazily describes the collections of all databases.
  private static Stream<CollectionSchema> schemas(ApiClient client) {
    return Stream.of(client)
        .flatMap(each -> each.databases().stream())
        .flatMap(database ->
            client.collections(database).stream()
                .map(name -> new RemoteCollection(client, database, name).describe().schema()));
  }

  private void checkOptions(String subcommand, Invocation invocation) {
    List<String> allowed = SUBCOMMAND_OPTIONS.get(subcommand);
    if (allowed == null) {
      throw new UsageException("unknown command 'replication " + subcommand + "'");
    }
    for (String option : options()) {
      String name = option.replace("=", "");
      if (invocation.has(name) && !allowed.contains(name)) {
        throw new UsageException(subcommand + " does not take --" + name);
      }
    }
  }

  private static String normalize(String address) {
    return Endpoint.parse(address).toString();
  }
}
