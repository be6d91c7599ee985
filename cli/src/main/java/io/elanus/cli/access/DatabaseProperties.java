package io.elanus.cli.access;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.cli.access.AccessReport.Kind;
import io.elanus.cli.client.ApiClient;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.CommandException;
import io.elanus.frontend.grpc.convert.KeyValuePairs;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.proto.milvus.AlterDatabaseRequest;
import io.elanus.wire.proto.milvus.DescribeDatabaseRequest;
import io.elanus.wire.proto.milvus.ListResourceGroupsRequest;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/// Copies the properties of a database. A value that the target already has is never replaced. Also
/// keeps the [History], in a property of the target's default database.
record DatabaseProperties(
    ApiClient source,
    ApiClient target,
    Origin origin,
    Selection selection,
    History history,
    AccessReport report) {
  /// Records that the force-deny switches were copied. A team may have set one only to stop the
  /// source's writes, and a repetition must not stop the target's after they have removed it.
  private static final String MARK = CollectionDefinition.MIGRATION_STATE;

  /// Adds the stored history to [#history], and returns its text. Throws [CommandException].
  String loadHistory() {
    String stored = read(target, DatabaseMeta.DEFAULT_NAME).getOrDefault(historyKey(), "");
    history.addAll(stored);
    return stored;
  }

  /// Stores the history, together with what a run for another database has stored meanwhile. Throws
  /// [CommandException].
  void saveHistory() {
    String stored = loadHistory();
    if (!stored.equals(history.encode())) {
      replaceHistory();
    }
  }

  /// Stores exactly [#history]. Throws [CommandException].
  void replaceHistory() {
    alter(DatabaseMeta.DEFAULT_NAME, Map.of(historyKey(), history.encode()), Map.of());
  }

  private String historyKey() {
    return MARK + "." + origin.id();
  }

  /// Throws [CommandException] if a server cannot be reached, or the history cannot be stored.
  ///
  /// @param isVerified whether all its collections are, so that no limit can obstruct a later pass
  /// @param mayBeInUse whether an earlier command has finished one of them
  void copy(String database, boolean isVerified, boolean mayBeInUse) {
    Map<String, String> wanted;
    try {
      wanted = read(source, database);
    } catch (CommandException e) {
      if (!e.isResponse()) {
        throw e;
      }
      // A Milvus without the call has no such properties.
      if (!e.is(ErrorCode.UNIMPLEMENTED)) {
        report.fail(Kind.DATABASE_PROPERTY, "* of " + database, "not read: " + e.getMessage());
      }
      return;
    }
    wanted.keySet().removeIf(key -> key.startsWith(MARK));
    Map<String, String> existing = wanted.isEmpty() ? Map.of() : read(target, database);
    Map<String, String> denials = new TreeMap<>();
    wanted.forEach((key, value) -> {
      String name = key + " of " + database;
      String current = existing.get(key);
      if (value.equals(current)) {
        copied(database, key, value);
      } else if (!selection.collections().isEmpty()) {
        report.warn(Kind.DATABASE_PROPERTY, name, "not copied: it is wider than --collection");
      } else if ((current == null && history.has(Kind.DATABASE_PROPERTY, database, key))
          || (isDenial(key, value) && origin.id().equals(existing.get(MARK)))) {
        report.warn(Kind.DATABASE_PROPERTY, name, "not copied again: it was changed on the target");
      } else if (current != null) {
        fail(database, key, "the target has another value");
      } else if (!isVerified) {
        fail(database, key, "a collection of the database has failed");
      } else if (isDenial(key, value) && mayBeInUse) {
        report.warn(Kind.DATABASE_PROPERTY, name, "not copied: applications may use the database");
      } else if (isDenial(key, value)) {
        denials.put(key, value);
      } else if (key.equals(PropertyKeys.DATABASE_RESOURCE_GROUPS) && !hasGroups(database, value)) {
        fail(database, key, "create its resource groups on the target and run the command again");
      } else {
        set(database, Map.of(key, value), Map.of());
      }
    });
    saveHistory();
    if (selection.uncopied().stream().anyMatch(each -> each.database().equals(database))) {
      denials
          .keySet()
          .forEach(key -> fail(database, key, "it would apply to the target's own collections"));
    } else if (!denials.isEmpty()) {
      // Last and together, because one of them may deny further changes.
      set(database, denials, Map.of(MARK, origin.id()));
    }
  }

  private static boolean isDenial(String key, String value) {
    return key.startsWith(PropertyKeys.FORCE_DENY_PREFIX)
        && !PropertyKeys.databaseQuotas(Map.of(key, value)).isEmpty();
  }

  private static Map<String, String> read(ApiClient server, String database) {
    var request = DescribeDatabaseRequest.newBuilder().setDbName(database).build();
    return KeyValuePairs.toMap(
        server.call(database, stub -> stub.describeDatabase(request)).getPropertiesList());
  }

  /// The server checks the groups only against loaded collections, and would fail later loads.
  private boolean hasGroups(String database, String names) {
    var request = ListResourceGroupsRequest.getDefaultInstance();
    List<String> groups =
        target.call(database, stub -> stub.listResourceGroups(request)).getResourceGroupsList();
    return Stream.of(names.split(",", -1))
        .allMatch(name -> name.isBlank() || groups.contains(name.strip()));
  }

  private void alter(String database, Map<String, String> properties, Map<String, String> marks) {
    var request =
        AlterDatabaseRequest.newBuilder()
            .setDbName(database)
            .addAllProperties(KeyValuePairs.toList(properties))
            .addAllProperties(KeyValuePairs.toList(marks))
            .build();
    target.call(database, stub -> stub.alterDatabase(request));
  }

  private void set(String database, Map<String, String> properties, Map<String, String> marks) {
    String rejection = AccessMigration.rejection(() -> alter(database, properties, marks));
    properties.forEach((key, value) -> {
      if (rejection == null) {
        copied(database, key, value);
      } else {
        fail(database, key, rejection);
      }
    });
  }

  private void copied(String database, String key, String value) {
    report.copied(Kind.DATABASE_PROPERTY, key + " of " + database);
    if (isDenial(key, value)) {
      report.warn(
          Kind.DATABASE_PROPERTY,
          key + " of " + database,
          "the target denies these requests too; if it was set for the migration, drop it there");
    } else {
      history.add(Kind.DATABASE_PROPERTY, database, key);
    }
  }

  /// Omits the value, which may be a key.
  private void fail(String database, String key, String reason) {
    report.fail(Kind.DATABASE_PROPERTY, key + " of " + database, "not copied: " + reason);
  }
}
