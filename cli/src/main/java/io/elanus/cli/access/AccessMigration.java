package io.elanus.cli.access;

import io.elanus.base.error.ErrorCode;
import io.elanus.cli.access.AccessReport.Kind;
import io.elanus.cli.client.ApiClient;
import io.elanus.cli.client.CommandException;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.proto.milvus.DescribeCollectionRequest;
import io.elanus.wire.proto.milvus.GetVersionRequest;
import io.elanus.wire.proto.milvus.ListDatabasesRequest;
import io.elanus.wire.proto.milvus.ListDatabasesResponse;
import io.elanus.wire.proto.milvus.ShowCollectionsRequest;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/// Copies users, roles, grants, privilege groups and database properties, after the collections.
///
/// Each entity is stored in a step of its own, so that one that the target rejects does not hold up
/// the others. A repetition recognizes the copies by their [Origin] and adds what is missing,
/// unless the [History] shows that it was removed.
///
/// Not thread-safe, and runs once.
public final class AccessMigration {
  private static final String DEFAULT = DatabaseMeta.DEFAULT_NAME;

  /// Keeps a request far below the size of a WAL message.
  private static final int GRANTS_PER_REQUEST = 500;

  private final ApiClient source;
  private final ApiClient target;
  private final RemoteAccess targetAccess;
  private final AccessReport report = new AccessReport();
  private final History history = new History();

  /// The roles that the target has rejected.
  private final Set<String> missingRoles = new TreeSet<>();

  /// Creates a migration that only reads `source`.
  public AccessMigration(ApiClient source, ApiClient target) {
    this.source = source;
    this.target = target;
    this.targetAccess = new RemoteAccess(target);
  }

  /// Copies what it can, and reports every failure instead of throwing it. Blocks.
  ///
  /// @param databases the migrated databases; exactly one unless `isWholeServer`
  /// @param collections the only collections that were asked for, or none for all
  /// @param results an object with `"database"`, `"collection"` and `"verified"` for each
  ///   collection
  public AccessReport run(
      List<String> databases,
      boolean isWholeServer,
      List<String> collections,
      Iterable<JsonNode> results) {
    try {
      Set<Selection.Name> verified = new LinkedHashSet<>();
      Set<Selection.Name> failed = new LinkedHashSet<>();
      Set<String> inUse = new TreeSet<>();
      for (JsonNode result : results) {
        if (result.path("skipped").asBoolean()) {
          inUse.add(result.path("database").asString());
        }
        (result.path("verified").asBoolean() ? verified : failed)
            .add(
                new Selection.Name(
                    result.path("database").asString(), result.path("collection").asString()));
      }
      Set<Selection.Name> uncopied = targetCollections(databases, isWholeServer);
      uncopied.removeAll(verified);
      uncopied.addAll(failed);
      var selection =
          new Selection(
              isWholeServer ? null : databases.getFirst(),
              collections,
              uncopied,
              aliases(verified));
      Origin origin = origin();
      var properties = new DatabaseProperties(source, target, origin, selection, history, report);
      properties.loadHistory();
      copyAccess(origin, selection, databases, properties);
      properties.saveHistory();
      // The default database comes last, because its properties may deny changes to the history.
      for (String database :
          databases.stream().sorted(Comparator.comparing(DEFAULT::equals)).toList()) {
        properties.copy(
            database,
            failed.stream().noneMatch(each -> each.database().equals(database)),
            inUse.contains(database));
      }
    } catch (CommandException e) {
      report.fail(
          Kind.SERVER,
          target.uri().toString(),
          "users, roles and database properties are incomplete; run the command again: "
              + e.getMessage());
    }
    return report;
  }

  private Set<Selection.Name> targetCollections(List<String> migrated, boolean isWholeServer) {
    Set<Selection.Name> names = new LinkedHashSet<>();
    // Only the grants of a whole server keep their wildcards, and so reach other databases.
    for (String database : isWholeServer ? databases(target).getDbNamesList() : migrated) {
      if (!migrated.contains(database)) {
        names.add(new Selection.Name(database, GrantMeta.ANY));
      }
      var request = ShowCollectionsRequest.newBuilder().setDbName(database).build();
      target
          .call(database, stub -> stub.showCollections(request))
          .getCollectionNamesList()
          .forEach(name -> names.add(new Selection.Name(database, name)));
    }
    return names;
  }

  private Map<Selection.Name, String> aliases(Set<Selection.Name> collections) {
    Map<Selection.Name, String> aliases = new LinkedHashMap<>();
    for (Selection.Name collection : collections) {
      String database = collection.database();
      var request =
          DescribeCollectionRequest.newBuilder()
              .setDbName(database)
              .setCollectionName(collection.name())
              .build();
      source
          .call(database, stub -> stub.describeCollection(request))
          .getAliasesList()
          .forEach(alias -> aliases.put(new Selection.Name(database, alias), collection.name()));
    }
    return aliases;
  }

  /// Identifies the source by the time at which it created its default database. An address is only
  /// the second choice, because a forwarded port leads to different servers over time.
  private Origin origin() {
    ListDatabasesResponse list = databases(source);
    int index = list.getDbNamesList().indexOf(DEFAULT);
    long created =
        (index >= 0 && index < list.getCreatedTimestampCount())
            ? list.getCreatedTimestamp(index)
            : 0;
    return new Origin(
        created == 0 ? source.uri().getAuthority() : Long.toHexString(created),
        source
            .call(DEFAULT, stub -> stub.getVersion(GetVersionRequest.getDefaultInstance()))
            .getVersion());
  }

  private static ListDatabasesResponse databases(ApiClient server) {
    return server.call(
        DEFAULT, stub -> stub.listDatabases(ListDatabasesRequest.getDefaultInstance()));
  }

  private void copyAccess(
      Origin origin, Selection selection, List<String> databases, DatabaseProperties properties) {
    RbacMeta existing;
    RbacMeta wanted;
    ApiClient server = target;
    try {
      existing = targetAccess.export();
      server = source;
      wanted = readSource(databases);
    } catch (CommandException e) {
      if (!isUnavailable(e)) {
        throw e;
      }
      report.fail(
          Kind.SERVER,
          server.uri().toString(),
          "no users, roles or grants were copied; run the command again as its administrator: "
              + e.getMessage());
      return;
    }
    AccessPlan.Steps steps = AccessPlan.of(wanted, existing, origin, selection, history, report);
    for (PrivilegeGroupMeta group : steps.groups()) {
      boolean exists = existing.groups().containsKey(group.name());
      ensure(Kind.PRIVILEGE_GROUP, group.name(), exists, () -> targetAccess.create(group));
    }
    for (RoleMeta role : steps.roles()) {
      boolean exists = existing.roles().containsKey(role.name());
      if (!ensure(Kind.ROLE, role.name(), exists, () -> targetAccess.create(role))) {
        missingRoles.add(role.name());
      }
    }
    copyGrants(steps.grants(), existing);
    // The plan omits these, but their revocation must last too.
    wanted.grantsOf(RoleMeta.PUBLIC).stream()
        .filter(grant -> existing.grants().containsKey(grant.key()))
        .forEach(history::add);
    steps.revoked().forEach(this::revoke);
    steps.users().forEach(user -> copyUser(user, existing.users().get(user.name()), properties));
    if (!steps.users().isEmpty() && !requiresLogin()) {
      report.warn(
          Kind.SERVER,
          target.uri().toString(),
          "it requires no login, so everybody can do everything; set common.security.authorizationEnabled");
    }
  }

  private RbacMeta readSource(List<String> databases) {
    RemoteAccess access = new RemoteAccess(source);
    try {
      return access.export();
    } catch (CommandException e) {
      if (!isUnavailable(e)) {
        throw e;
      }
      RbacMeta listed = access.list(databases);
      if (!e.is(ErrorCode.UNIMPLEMENTED)) {
        report.warn(
            Kind.SERVER,
            source.uri().toString(),
            "to copy the passwords, run the command again as a user with the privilege BackupRBAC");
      }
      return listed;
    }
  }

  private void copyGrants(List<GrantMeta> grants, RbacMeta existing) {
    List<GrantMeta> missing = new ArrayList<>();
    for (GrantMeta grant : grants) {
      if (existing.grants().containsKey(grant.key())) {
        report.copied(Kind.GRANT, Grants.describe(grant));
        history.add(grant);
      } else if (!missingRoles.contains(grant.role())) {
        missing.add(grant);
      }
    }
    for (int from = 0; from < missing.size(); from += GRANTS_PER_REQUEST) {
      List<GrantMeta> batch =
          missing.subList(from, Math.min(missing.size(), from + GRANTS_PER_REQUEST));
      boolean isStored = rejection(() -> targetAccess.grant(batch)) == null;
      for (GrantMeta grant : batch) {
        if (ensure(
            Kind.GRANT,
            Grants.describe(grant),
            isStored,
            () -> targetAccess.grant(List.of(grant)))) {
          history.add(grant);
        }
      }
    }
  }

  private void revoke(GrantMeta grant) {
    String rejection = rejection(() -> targetAccess.revoke(grant));
    if (rejection == null) {
      report.warn(Kind.GRANT, Grants.describe(grant), "revoked, because the source lacks it");
    } else {
      report.fail(Kind.GRANT, Grants.describe(grant), "not revoked: " + rejection);
    }
  }

  /// Creates a user, or completes `existing`, its copy from an earlier run.
  private void copyUser(UserMeta user, @Nullable UserMeta existing, DatabaseProperties properties) {
    String name = user.name();
    Set<String> roles = new TreeSet<>(user.roles());
    for (String role : user.roles()) {
      if (missingRoles.contains(role) && roles.remove(role)) {
        report.fail(Kind.USER, name, "not added to " + role + ", which was not copied");
      }
    }
    Runnable store =
        () -> {
          if (existing != null && existing.passwordHash().equals(user.passwordHash())) {
            for (String role : roles) {
              if (!existing.roles().contains(role)) {
                targetAccess.addToRole(name, role);
              }
              history.add(Kind.USER, name, role);
            }
            return;
          }
          if (existing != null) {
            // An earlier run could not read the hash, and only a new user can be given one.
            roles.addAll(existing.roles());
            // After an interruption, this drop must not look like an administrator's.
            history.remove(Kind.USER, name);
            existing.roles().forEach(role -> history.remove(Kind.USER, name, role));
            properties.replaceHistory();
            targetAccess.dropUser(name);
          }
          targetAccess.create(new UserMeta(name, user.passwordHash(), "", List.copyOf(roles)));
          roles.forEach(role -> history.add(Kind.USER, name, role));
        };
    if (!ensure(Kind.USER, name, /* exists= */ false, store)) {
      return;
    }
    if (!user.hasPassword()) {
      report.warn(
          Kind.USER,
          name,
          "it cannot sign in until an administrator sets a password, because the source exported no usable hash");
    }
    boolean isDescribed =
        existing != null
            && existing.hasPassword() == user.hasPassword()
            && !existing.description().isEmpty();
    if (!isDescribed && !user.description().isEmpty()) {
      String rejection = rejection(() -> targetAccess.setDescription(name, user.description()));
      if (rejection != null) {
        report.warn(Kind.USER, name, "its description was not copied: " + rejection);
      }
    }
  }

  /// Runs `create` unless the entity exists. Reports and returns whether the target has it.
  private boolean ensure(Kind kind, String name, boolean exists, Runnable create) {
    String rejection = exists ? null : rejection(create);
    if (rejection == null) {
      report.copied(kind, name);
      if (kind != Kind.GRANT) {
        history.add(kind, name);
      }
    } else {
      report.fail(kind, name, "not copied: " + rejection);
    }
    return rejection == null;
  }

  private boolean requiresLogin() {
    try (ApiClient anonymous = target.connectTo(target.uri().toString(), "", "--token")) {
      return rejection(() -> databases(anonymous)) != null;
    }
  }

  /// Makes a request, and returns why the server rejected it, or null if it succeeded. Throws
  /// [CommandException] if there was no response.
  static @Nullable String rejection(Runnable request) {
    try {
      request.run();
      return null;
    } catch (CommandException e) {
      if (!e.isResponse()) {
        throw e;
      }
      return String.valueOf(e.getMessage());
    }
  }

  /// Returns whether the server lacks a call or denies it. After any other error, a repetition may
  /// succeed, so nothing less must be copied instead.
  static boolean isUnavailable(CommandException error) {
    return error.is(ErrorCode.UNIMPLEMENTED) || error.is(ErrorCode.PRIVILEGE_NOT_PERMITTED);
  }
}
