package io.elanus.cli;

import io.elanus.cli.client.ApiClient;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.terminal.Terminal;
import java.util.List;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// `elanus undrop`: lists, restores or erases dropped collections.
final class UndropCommand implements Command {
  @Override
  public String help() {
    return """
    Usage: elanus undrop [OPTIONS]
           elanus undrop [DATABASE.]NAME|ID [--as [DATABASE.]NAME] [OPTIONS]
           elanus undrop [DATABASE.]NAME|ID --purge [OPTIONS]

    Lists the dropped collections that are still retained, or restores one with its rows,
    indexes and snapshots. It is restored without its grants, and must be loaded again.
    This requires an administrator.

      --as [DATABASE.]NAME   Restores it under another name, or in another database.
      --purge                Erases it at once instead.

    """;
  }

  @Override
  public List<String> parameters() {
    return List.of("[NAME]");
  }

  @Override
  public List<String> options() {
    return List.of("as=", "purge", "db=", "json");
  }

  @Override
  public boolean run(Invocation invocation) {
    invocation.checkExclusive("as", "purge");
    if (!invocation.hasArguments() && (invocation.has("as") || invocation.has("purge"))) {
      throw new UsageException("NAME is missing");
    }
    ApiClient client = invocation.client();
    List<JsonNode> dropped =
        client
            .rest("collections/list_dropped", JsonNodeFactory.instance.objectNode())
            .valueStream()
            .filter(each ->
                !invocation.has("db")
                    || each.path("dbName").asString().equals(invocation.database()))
            .toList();
    if (!invocation.hasArguments()) {
      invocation
          .terminal()
          .result(
              JsonNodeFactory.instance.arrayNode().addAll(dropped),
              dropped.isEmpty() ? "No dropped collection is retained." : table(dropped));
      return true;
    }
    JsonNode found = find(dropped, invocation.argument(0), invocation.database());
    ObjectNode request =
        JsonNodeFactory.instance.objectNode().set("collectionID", found.path("collectionID"));
    if (invocation.has("purge")) {
      client.rest("collections/purge", request);
      invocation.terminal().result(request, "Erased the dropped collection " + nameOf(found) + ".");
      return true;
    }
    String target =
        qualify(invocation.option("as", nameOf(found)), found.path("dbName").asString());
    int dot = target.indexOf('.');
    if (invocation.option("as", "").contains(".")) {
      request.put("newDbName", target.substring(0, dot));
    }
    client.rest("collections/undrop", request.put("newCollectionName", target.substring(dot + 1)));
    invocation
        .terminal()
        .result(
            request,
            "Restored %s. Run '%s' to search it, and grant its privileges again."
                .formatted(
                    target,
                    LoadCommand.lineFor(
                        new RemoteCollection(
                            client, target.substring(0, dot), target.substring(dot + 1)))));
    return true;
  }

  private static JsonNode find(List<JsonNode> dropped, String nameOrId, String database) {
    String name = qualify(nameOrId, database);
    List<JsonNode> found =
        dropped.stream()
            .filter(each ->
                nameOf(each).equals(name) || each.path("collectionID").asString().equals(nameOrId))
            .toList();
    if (found.size() != 1) {
      throw new CommandException(
          found.isEmpty()
              ? "no dropped collection "
                  + nameOrId
                  + " is retained; 'elanus undrop' lists those that are"
              : "several dropped collections were named "
                  + name
                  + "; pass one of the ids:\n"
                  + table(found));
    }
    return found.getFirst();
  }

  private static String qualify(String name, String database) {
    if (!name.matches("([^.]+\\.)?[^.]+")) {
      throw new UsageException("expected NAME or DATABASE.NAME, got '" + name + "'");
    }
    return name.contains(".") ? name : database + "." + name;
  }

  private static String nameOf(JsonNode dropped) {
    return dropped.path("dbName").asString() + "." + dropped.path("collectionName").asString();
  }

  private static String table(List<JsonNode> dropped) {
    return Terminal.table(
        List.of("ID", "NAME", "DROPPED", "EXPIRES"),
        dropped.stream()
            .map(each ->
                List.of(
                    each.path("collectionID").asString(),
                    nameOf(each),
                    each.path("droppedAt").asString(),
                    each.path("expiresAt").asString()))
            .toList());
  }
}
