package io.elanus.cli;

import io.elanus.base.error.DbException;
import io.elanus.cli.client.ApiClient;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.terminal.Terminal;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.proto.milvus.ListDatabasesRequest;
import io.elanus.wire.proto.milvus.ShowCollectionsRequest;
import java.util.List;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// `elanus migrate`: copies the collections of a running Milvus. A collection that fails does not
/// keep the others from being copied.
final class MigrateCommand implements Command {
  @Override
  public String help() {
    return """
    Usage: elanus migrate --from URI [OPTIONS]

    Copies the databases, schemas, partitions, indexes, aliases and rows of a running Milvus 2.3 or later, or of
    another Elanus, to the server at --uri, and then compares every row. Primary keys are kept. The source is
    only read; its collections must be loaded, and should not be written meanwhile. If the command is
    interrupted, run it again to continue. Without --db and --collection, all databases are copied.

    Options:
      --from URI             The source.
      --from-token TOKEN     The credentials for it (default: $MILVUS_TOKEN).
      --from-ca FILE, --from-cert FILE, --from-key FILE
                             The TLS files for it.
      --collection NAME      Copies only this collection. Can be repeated.
      --merge-duplicates     Accepts a source with several rows per primary key, and keeps the row that a
                             query returns.
      --delete-extra-rows    Deletes the rows that only the target has, in a collection with a time to live.
    """;
  }

  @Override
  public List<String> options() {
    return List.of(
        "db=",
        "json",
        "from=",
        "from-token=",
        "from-ca=",
        "from-cert=",
        "from-key=",
        "collection=",
        "merge-duplicates",
        "delete-extra-rows");
  }

  @Override
  public boolean run(Invocation invocation) {
    String sourceToken = invocation.setting("from-token", "MILVUS_TOKEN", "");
    ApiClient source = invocation.client(invocation.required("from"), sourceToken, "from-");
    ApiClient target = invocation.client();
    List<String> databases =
        invocation.has("db") || invocation.has("collection")
            ? List.of(invocation.database())
            : databases(source);
    ArrayNode results = JsonNodeFactory.instance.arrayNode();
    for (String database : databases) {
      List<String> existing = collections(source, database);
      List<String> names =
          invocation.has("collection") ? invocation.options("collection") : existing;
      for (String name : names) {
        if (!existing.contains(name)) {
          throw new CommandException(
              "the source has no collection %s in the database %s; for an alias, name its collection"
                  .formatted(name, database));
        }
      }
      createDatabase(target, database);
      for (String name : names) {
        ObjectNode result = results.addObject().put("database", database).put("collection", name);
        try {
          Migration migration =
              new Migration(
                  new RemoteCollection(source, database, name),
                  new RemoteCollection(target, database, name),
                  invocation.terminal());
          Migration.Result outcome =
              migration.run(
                  invocation.has("merge-duplicates"), invocation.has("delete-extra-rows"));
          result
              .put("rows", outcome.rows())
              .put("verified", true)
              .put("skipped", outcome.isSkipped());
        } catch (CommandException | DbException e) {
          result.put("verified", false).put("error", e.getMessage());
          invocation.terminal().note("elanus: " + database + "." + name + ": " + e.getMessage());
        }
      }
    }
    invocation
        .terminal()
        .result(
            results,
            results.isEmpty()
                ? "The source has no collections that this user can see; check --from and --from-token."
                : Terminal.table(
                    List.of("DATABASE", "COLLECTION", "ROWS", "RESULT"),
                    results.valueStream().map(MigrateCommand::cells).toList()));
    return !results.isEmpty()
        && results.valueStream().allMatch(result -> result.path("verified").asBoolean());
  }

  static List<String> databases(ApiClient source) {
    return source
        .call(
            DatabaseMeta.DEFAULT_NAME,
            stub -> stub.listDatabases(ListDatabasesRequest.getDefaultInstance()))
        .getDbNamesList()
        .stream()
        .sorted()
        .toList();
  }

  static List<String> collections(ApiClient source, String database) {
    return source
        .call(
            database,
            stub ->
                stub.showCollections(
                    ShowCollectionsRequest.newBuilder().setDbName(database).build()))
        .getCollectionNamesList()
        .stream()
        .sorted()
        .toList();
  }

  private static void createDatabase(ApiClient target, String database) {
    JsonNode existing = target.rest("databases/list", JsonNodeFactory.instance.objectNode());
    if (existing.valueStream().noneMatch(name -> name.asString().equals(database))) {
      target.rest(
          "databases/create", JsonNodeFactory.instance.objectNode().put("dbName", database));
    }
  }

  private static List<String> cells(JsonNode result) {
    return List.of(
        result.path("database").asString(),
        result.path("collection").asString(),
        result.has("rows") ? Terminal.number(result.path("rows").asLong()) : "",
        result.has("error")
            ? "FAILED: " + result.path("error").asString()
            : result.path("skipped").asBoolean()
                ? "skipped: verified earlier, not compared again"
                : "every row verified");
  }
}
