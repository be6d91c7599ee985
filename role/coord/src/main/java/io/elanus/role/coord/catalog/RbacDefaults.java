package io.elanus.role.coord.catalog;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.elanus.base.error.DbException;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.ChangeSet;
import io.elanus.wire.message.Message.AlterAccess;
import io.elanus.wire.meta.AccessMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// What is there without anybody having asked for it: the first user, the default roles, and the
/// roles and privilege groups of the settings.
///
/// Thread-safe: immutable.
public final class RbacDefaults {
  private final CoordConfig config;
  private final Supplier<UserMeta> root;
  private final Map<String, BuiltInRole> builtInRoles;

  /// As the settings write a role.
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

  /// Error 1100 when the settings' roles can't be read.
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
      throw DbException.invalid("builtinRoles.roles is not JSON of roles: " + e.getMessage())
          .causedBy(e);
    }
  }

  List<PrivilegeGroupMeta> groups() {
    return config.groups().resolve();
  }

  /// Roles that only the settings change.
  public Set<String> builtInRoleNames() {
    return builtInRoles.keySet();
  }

  /// What has to be stored because it isn't there. What users then change of it stays changed.
  AlterAccess missingDefaults(AccessMeta current) {
    List<UserMeta> users =
        current.users().containsKey(UserMeta.ROOT) ? List.of() : List.of(root.get());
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
            List.of(new RoleMeta(RoleMeta.ADMIN, ""), new RoleMeta(RoleMeta.PUBLIC, "")),
            List.of()),
        new ChangeSet<>(grants, List.of()),
        ChangeSet.none());
  }

  /// The settings' roles, which are not stored: so they follow the settings.
  AlterAccess builtInRolesChange() {
    List<RoleMeta> roles = new ArrayList<>();
    List<GrantMeta> grants = new ArrayList<>();
    builtInRoles.forEach((name, role) -> {
      roles.add(new RoleMeta(name, ""));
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
