package io.elanus.role.coord.context;

import io.elanus.base.config.Key;
import io.elanus.base.error.DbException;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/// Overrides for the members of the built-in privilege groups. A group whose setting is empty keeps
/// its default members.
public record PrivilegeGroupConfig(
    @Key(
            value = "common.security.rbac.overrideBuiltInPrivilegeGroups.enabled",
            empty = Key.Empty.REJECTED,
            defaultValue = "false",
            doc =
                "Whether the common.security.rbac.*.privileges settings override the built-in"
                    + " privilege groups.")
        boolean overrideEnabled,
    @Key(
            value = "common.security.rbac.cluster.readonly.privileges",
            empty = Key.Empty.REJECTED,
            defaultValue = "",
            doc = "Comma-separated privileges of the ClusterReadOnly group.")
        String clusterReadOnly,
    @Key(
            value = "common.security.rbac.cluster.readwrite.privileges",
            empty = Key.Empty.REJECTED,
            defaultValue = "",
            doc = "Comma-separated privileges of the ClusterReadWrite group.")
        String clusterReadWrite,
    @Key(
            value = "common.security.rbac.cluster.admin.privileges",
            empty = Key.Empty.REJECTED,
            defaultValue = "",
            doc = "Comma-separated privileges of the ClusterAdmin group.")
        String clusterAdmin,
    @Key(
            value = "common.security.rbac.database.readonly.privileges",
            empty = Key.Empty.REJECTED,
            defaultValue = "",
            doc = "Comma-separated privileges of the DatabaseReadOnly group.")
        String databaseReadOnly,
    @Key(
            value = "common.security.rbac.database.readwrite.privileges",
            empty = Key.Empty.REJECTED,
            defaultValue = "",
            doc = "Comma-separated privileges of the DatabaseReadWrite group.")
        String databaseReadWrite,
    @Key(
            value = "common.security.rbac.database.admin.privileges",
            empty = Key.Empty.REJECTED,
            defaultValue = "",
            doc = "Comma-separated privileges of the DatabaseAdmin group.")
        String databaseAdmin,
    @Key(
            value = "common.security.rbac.collection.readonly.privileges",
            empty = Key.Empty.REJECTED,
            defaultValue = "",
            doc = "Comma-separated privileges of the CollectionReadOnly group.")
        String collectionReadOnly,
    @Key(
            value = "common.security.rbac.collection.readwrite.privileges",
            empty = Key.Empty.REJECTED,
            defaultValue = "",
            doc = "Comma-separated privileges of the CollectionReadWrite group.")
        String collectionReadWrite,
    @Key(
            value = "common.security.rbac.collection.admin.privileges",
            empty = Key.Empty.REJECTED,
            defaultValue = "",
            doc = "Comma-separated privileges of the CollectionAdmin group.")
        String collectionAdmin) {

  /// Returns the groups of [Privileges#BUILT_IN], in order, with the overrides applied.
  ///
  /// @throws DbException PARAMETER_INVALID if an override names an unknown privilege
  public List<PrivilegeGroupMeta> resolve() {
    if (!overrideEnabled) {
      return Privileges.BUILT_IN;
    }
    List<String> overrides =
        List.of(
            clusterReadOnly,
            clusterReadWrite,
            clusterAdmin,
            databaseReadOnly,
            databaseReadWrite,
            databaseAdmin,
            collectionReadOnly,
            collectionReadWrite,
            collectionAdmin);
    List<PrivilegeGroupMeta> groups = new ArrayList<>();
    for (int i = 0; i < overrides.size(); i++) {
      PrivilegeGroupMeta defaultGroup = Privileges.BUILT_IN.get(i);
      groups.add(
          overrides.get(i).isBlank()
              ? defaultGroup
              : new PrivilegeGroupMeta(
                  defaultGroup.name(), parseMembers(defaultGroup, overrides.get(i))));
    }
    return groups;
  }

  private static List<String> parseMembers(PrivilegeGroupMeta group, String overrides) {
    List<String> members = Arrays.stream(overrides.split(",")).map(String::strip).toList();
    for (String member : members) {
      if (!Privileges.isKnown(member)) {
        throw DbException.invalid(
            "unknown privilege [%s] in group %s".formatted(member, group.name()));
      }
    }
    return members;
  }
}
