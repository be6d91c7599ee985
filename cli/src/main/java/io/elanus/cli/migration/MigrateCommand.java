package io.elanus.cli.migration;

import io.elanus.base.error.DbException;
import io.elanus.cli.Command;
import io.elanus.cli.Invocation;
import io.elanus.cli.access.AccessMigration;
import io.elanus.cli.access.AccessReport;
import io.elanus.cli.client.ApiClient;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.terminal.Terminal;
import io.elanus.wire.access.PrincipalClaim;
import io.elanus.wire.meta.MigrationLock;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// `elanus migrate`: runs one pass over the collections of a running Milvus. A collection that
/// fails does not keep the others from being copied, but from being finished.
public final class MigrateCommand implements Command {
  @Override
  public String help() {
    return """
    Usage: elanus migrate --from URI [OPTIONS]

    Copies the databases, schemas, partitions, indexes, aliases and rows of a running Milvus 2.3 or later, or of
    another Elanus, to the server at --uri. Primary keys are kept. The source is only read, and its collections
    must be loaded. Without --db and --collection, all databases are copied.

    Each run is a pass that applies only the differences, and the source may be written meanwhile. To finish,
    stop those writes and run the last pass with --final. Until then, the copies are read-only. If a pass is
    interrupted, run it again.

    Options:
      --from URI             The source.
      --from-token TOKEN     The credentials for it (default: $MILVUS_TOKEN).
      --from-ca FILE, --from-cert FILE, --from-key FILE
                             The TLS files for it.
      --collection NAME      Copies only this collection. Can be repeated.
      --final                Runs the last pass, which verifies the copies and makes them writable. It also
                             copies users, roles, grants and database properties.
      --time-field NAME      A field that every write sets to the current time. Only the keys and times of the
                             rows in which it has not changed are read.
      --merge-duplicates     Accepts a source with several rows per primary key, and keeps the row that a
                             query returns.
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
        "final",
        "time-field=",
        "merge-duplicates");
  }

  @Override
  public boolean run(Invocation invocation) {
    String sourceToken = invocation.setting("from-token", "MILVUS_TOKEN", "");
    ApiClient source =
        invocation
            .client(invocation.required("from"), sourceToken, "from-")
            .withClaim(PrincipalClaim.SKIP);
    ApiClient target = invocation.client().withClaim(PrincipalClaim.SKIP);
    List<String> databases =
        invocation.has("db") || invocation.has("collection")
            ? List.of(invocation.database())
            : source.databases();
    Migration.Options options =
        new Migration.Options(
            invocation.has("final"),
            invocation.has("merge-duplicates"),
            invocation.option("time-field"));
    ArrayNode results = JsonNodeFactory.instance.arrayNode();
    List<Member> members = new ArrayList<>();
    for (String database : databases) {
      List<String> existing = source.collections(database);
      List<String> names =
          invocation.has("collection")
              ? invocation.options("collection").stream().distinct().toList()
              : existing;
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
        attempt(
            result,
            invocation.terminal(),
            () -> {
              Migration migration =
                  new Migration(
                      new RemoteCollection(source, database, name),
                      new RemoteCollection(target, database, name),
                      invocation.terminal(),
                      options);
              members.add(new Member(migration, result));
              describe(migration.run(), options.isFinal(), result);
            });
      }
    }
    if (!results.isEmpty() && !invocation.has("collection")) {
      reportDropped(source, target, invocation);
    }
    if (options.isFinal()) {
      handOver(members, results, invocation.terminal());
    }
    members.forEach(each -> each.migration().close());
    AccessReport access = copyAccess(invocation, source, target, databases, results);
    invocation
        .terminal()
        .result(
            results.deepCopy().addAll(access.json()), summary(results, options) + access.text());
    return succeeded(results) && access.isComplete();
  }

  /// A migration, and its entry in the command's result.
  private record Member(Migration migration, ObjectNode result) {}

  /// Finishes all collections or none, because the writes to the source resume if the last pass
  /// fails, and an unlocked collection could no longer follow them. Each step therefore begins only
  /// after the previous one has succeeded for all.
  private static void handOver(List<Member> members, ArrayNode results, Terminal terminal) {
    if (members.stream().anyMatch(each -> each.migration().wasUnlocked())) {
      // The finished ones may be from the same interrupted handover.
      forEach(
          members.stream().filter(MigrateCommand::isSkipped).toList(),
          terminal,
          each -> describe(each.migration().verify(), /* isFinal= */ true, each.result()));
    }
    List<Member> compared = members.stream().filter(each -> !isSkipped(each)).toList();
    List<Consumer<Migration>> steps =
        List.of(
            compared.size() > 1 ? Migration::confirm : _ -> {},
            Migration::prepare,
            Migration::unlock,
            Migration::finish);
    for (Consumer<Migration> step : steps) {
      if (succeeded(results)) {
        forEach(compared, terminal, each -> step.accept(each.migration()));
      }
    }
    if (succeeded(results)) {
      compared.forEach(each -> each.result().put("verified", true));
    }
  }

  private static boolean isSkipped(Member member) {
    return member.result().path("skipped").asBoolean(false);
  }

  private static void forEach(List<Member> members, Terminal terminal, Consumer<Member> step) {
    members.forEach(each -> attempt(each.result(), terminal, () -> step.accept(each)));
  }

  private static void attempt(ObjectNode result, Terminal terminal, Runnable step) {
    try {
      step.run();
    } catch (CommandException | DbException e) {
      result.put("verified", false).put("error", e.getMessage());
      terminal.note(
          "elanus: %s.%s: %s"
              .formatted(
                  result.path("database").asString(),
                  result.path("collection").asString(),
                  e.getMessage()));
    }
  }

  private static boolean succeeded(ArrayNode results) {
    return !results.isEmpty() && results.valueStream().noneMatch(result -> result.has("error"));
  }

  private static void describe(Migration.Result pass, boolean isFinal, ObjectNode result) {
    result
        .put("rows", pass.outcome().rows())
        .put("written", pass.written())
        .put("deleted", pass.deleted())
        .put("verified", pass.isSkipped())
        .put("skipped", pass.isSkipped());
    result.remove(List.of("timeField", "comparedByTime"));
    if (pass.outcome().timeField() != null) {
      result.put("timeField", pass.outcome().timeField());
      result.put("comparedByTime", pass.outcome().trusted());
    }
    if (!isFinal) {
      result.put("lastPassSeconds", pass.lastPass().toMillis() / 1000.0);
    }
  }

  /// Names the unfinished copies whose originals the source does not list. They are kept, because
  /// the list also depends on the user's privileges, and a copy may be from another source.
  private static void reportDropped(ApiClient source, ApiClient target, Invocation invocation) {
    try {
      List<String> listed =
          invocation.has("db") ? List.of(invocation.database()) : source.databases();
      for (String database : invocation.has("db") ? listed : target.databases()) {
        Set<String> names = new TreeSet<>(target.collections(database));
        if (listed.contains(database)) {
          source.collections(database).forEach(names::remove);
        }
        for (String name : names) {
          RemoteCollection copy = new RemoteCollection(target, database, name);
          if (copy.describe().properties().containsKey(MigrationLock.PROPERTY)) {
            invocation
                .terminal()
                .note(
                    "warning: the source has no collection %s; its copy stays read-only until you drop it"
                        .formatted(copy));
          }
        }
      }
    } catch (CommandException e) {
      invocation.terminal().note("warning: cannot look for dropped collections: " + e.getMessage());
    }
  }

  private static String summary(ArrayNode results, Migration.Options options) {
    if (results.isEmpty()) {
      return "The source has no collections that this user can see; check --from and --from-token.";
    }
    String table =
        Terminal.table(
            List.of("DATABASE", "COLLECTION", "ROWS", "WRITTEN", "DELETED", "RESULT"),
            results.valueStream().map(result -> cells(result, options)).toList());
    if (results.valueStream().allMatch(result -> result.path("verified").asBoolean())) {
      return table;
    }
    double seconds =
        results.valueStream().mapToDouble(each -> each.path("lastPassSeconds").asDouble(0)).sum();
    String next =
        succeeded(results)
            ? "To finish it, stop the writes to the source and repeat this command with --final.%nThat pass will take about %s, plus the time to write what changes until then."
                .formatted(Terminal.count((long) Math.ceil(seconds), "second"))
            : "Correct the failures and repeat this command.";
    return "%s%n%nThe migration is NOT finished, and the unfinished copies are read-only.%n%s"
        .formatted(table, next);
  }

  /// Copies users, roles, grants and database properties in the last pass, unless that has failed.
  /// The source then stays in use, and the copies would miss its later changes.
  private static AccessReport copyAccess(
      Invocation invocation,
      ApiClient source,
      ApiClient target,
      List<String> databases,
      ArrayNode results) {
    if (!invocation.has("final") || results.valueStream().anyMatch(each -> each.has("error"))) {
      return new AccessReport();
    }
    boolean isWholeServer = !invocation.has("db") && !invocation.has("collection");
    return new AccessMigration(source, target)
        .run(databases, isWholeServer, invocation.options("collection"), results);
  }

  private static void createDatabase(ApiClient target, String database) {
    JsonNode existing = target.rest("databases/list", JsonNodeFactory.instance.objectNode());
    if (existing.valueStream().noneMatch(name -> name.asString().equals(database))) {
      target.rest(
          "databases/create", JsonNodeFactory.instance.objectNode().put("dbName", database));
    }
  }

  private static List<String> cells(JsonNode result, Migration.Options options) {
    List<String> cells = new ArrayList<>();
    cells.add(result.path("database").asString());
    cells.add(result.path("collection").asString());
    for (String count : List.of("rows", "written", "deleted")) {
      cells.add(result.has(count) ? Terminal.number(result.path(count).asLong()) : "");
    }
    cells.add(verdict(result, options));
    return cells;
  }

  private static String verdict(JsonNode result, Migration.Options options) {
    if (result.has("error")) {
      return "FAILED: " + result.path("error").asString();
    }
    if (result.path("skipped").asBoolean()) {
      return "skipped: verified earlier, not compared again";
    }
    if (!result.path("verified").asBoolean()) {
      return options.isFinal() ? "not finished, because another one failed" : "copied, not final";
    }
    return result.has("timeField")
        ? "verified, relying on an unchanged %s for %s"
            .formatted(
                result.path("timeField").asString(),
                Terminal.count(result.path("comparedByTime").asLong(), "row"))
        : "every row verified";
  }
}
