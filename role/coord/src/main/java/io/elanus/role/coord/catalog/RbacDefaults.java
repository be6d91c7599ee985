package io.elanus.role.coord.catalog;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.elanus.base.error.DbException;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.ChangeSet;
import io.elanus.wire.message.Message.AlterAccess;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The predefined RBAC entities: the root user, the `admin` and `public` roles, and the built-in
/// roles and privilege groups from the settings.
///
/// Immutable.
public final class RbacDefaults {
  private final CoordConfig config;
  private final Supplier<UserMeta> root;
  private final Map<String, BuiltInRole> builtInRoles;

  /// The JSON form of a role in `builtinRoles.roles`.
  private record BuiltInRole(@Nullable List<Entry> privileges) {
    private record Entry(
        @JsonProperty("object_type") @Nullable String type,
        @JsonProperty("object_name") @Nullable String object,
        @JsonProperty("privilege") @Nullable String privilege,
        @JsonProperty("db_name") @Nullable String database) {

      GrantMeta grantTo(String role) {
        if (type == null || object == null || privilege == null) {
          throw DbException.invalid(
              "builtinRoles.roles: a privilege of role [%s] lacks its object_type, object_name or privilege"
                  .formatted(role));
        }
        String databaseName =
            database == null || database.isEmpty() ? DatabaseMeta.DEFAULT_NAME : database;
        return grant(role, new GrantMeta.Scope(databaseName, type, object), privilege);
      }
    }
  }

  private record BuiltInRoles(Map<String, BuiltInRole> roles) {}

  /// Parses the built-in roles.
  ///
  /// @param root creates the root user; called only if it is not stored, because hashing is slow
  /// @throws DbException PARAMETER_INVALID if `builtinRoles.roles` is malformed
  public RbacDefaults(CoordConfig config, Supplier<UserMeta> root) {
    this.config = config;
    this.root = root;
    this.builtInRoles =
        config.roles().builtInEnabled() ? parseRoles(config.roles().builtInJson()) : Map.of();
  }

  private static Map<String, BuiltInRole> parseRoles(String json) {
    try {
      return WireJson.read(
              ("{\"roles\":" + json + "}").getBytes(StandardCharsets.UTF_8), BuiltInRoles.class)
          .roles();
    } catch (DbException e) {
      throw DbException.invalid("builtinRoles.roles is malformed: " + e.getMessage()).causedBy(e);
    }
  }

  List<PrivilegeGroupMeta> groups() {
    return config.groups().resolve();
  }

  /// Returns the names of the roles defined by the settings.
  public Set<String> builtInRoleNames() {
    return builtInRoles.keySet();
  }

  /// Returns the defaults to persist on the first start. Later changes to them are not reverted.
  AlterAccess missingDefaults(RbacMeta current) {
    List<UserMeta> users =
        current.users().containsKey(UserMeta.ROOT) ? List.of() : List.of(root.get());
    // The public role cannot be dropped, so it shows that the default roles were created.
    if (current.roles().containsKey(RoleMeta.PUBLIC)) {
      return AlterAccess.of(new ChangeSet<>(users, List.of()));
    }
    List<GrantMeta> grants = new ArrayList<>();
    if (config.roles().publicPrivileges()) {
      for (String privilege : Privileges.PUBLIC_DEFAULTS) {
        grants.add(
            grant(
                RoleMeta.PUBLIC,
                new GrantMeta.Scope(GrantMeta.ANY, Privileges.typeOf(privilege), GrantMeta.ANY),
                privilege));
      }
    }
    return new AlterAccess(
        users,
        List.of(),
        new ChangeSet<>(
            List.of(
                new RoleMeta(RoleMeta.ADMIN, /* description= */ ""),
                new RoleMeta(RoleMeta.PUBLIC, /* description= */ "")),
            List.of()),
        new ChangeSet<>(grants, List.of()),
        ChangeSet.none());
  }

  /// Returns the roles and grants defined by the settings. They are never persisted, so they follow
  /// the settings of each start.
  AlterAccess builtInRolesChange() {
    List<RoleMeta> roles = new ArrayList<>();
    List<GrantMeta> grants = new ArrayList<>();
    builtInRoles.forEach((name, role) -> {
      roles.add(new RoleMeta(name, /* description= */ ""));
      if (role != null && role.privileges() != null) {
        role.privileges().forEach(entry -> grants.add(entry.grantTo(name)));
      }
    });
    return new AlterAccess(
        List.of(),
        List.of(),
        new ChangeSet<>(roles, List.of()),
        new ChangeSet<>(grants, List.of()),
        ChangeSet.none());
  }

  private static GrantMeta grant(String role, GrantMeta.Scope scope, String privilege) {
    return new GrantMeta(role, scope, privilege, UserMeta.ROOT);
  }
}
