package io.elanus.role.coord.context;

import io.elanus.base.config.Key;
import io.elanus.base.error.DbException;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/// Other members for the built-in privilege groups; what is empty stays as documented.
///
/// Immutable.
public record PrivilegeGroupConfig(
    @Key(
            value = "common.security.rbac.overrideBuiltInPrivilegeGroups.enabled",
            defaultValue = "false",
            doc = "Whether the settings below count, which redefine the built-in privilege groups.")
        boolean overrideEnabled,
    @Key(
            value = "common.security.rbac.cluster.readonly.privileges",
            defaultValue = "",
            doc = "Privileges of the group ClusterReadOnly, with commas between them.")
        String clusterReadOnly,
    @Key(
            value = "common.security.rbac.cluster.readwrite.privileges",
            defaultValue = "",
            doc = "Privileges of the group ClusterReadWrite, with commas between them.")
        String clusterReadWrite,
    @Key(
            value = "common.security.rbac.cluster.admin.privileges",
            defaultValue = "",
            doc = "Privileges of the group ClusterAdmin, with commas between them.")
        String clusterAdmin,
    @Key(
            value = "common.security.rbac.database.readonly.privileges",
            defaultValue = "",
            doc = "Privileges of the group DatabaseReadOnly, with commas between them.")
        String databaseReadOnly,
    @Key(
            value = "common.security.rbac.database.readwrite.privileges",
            defaultValue = "",
            doc = "Privileges of the group DatabaseReadWrite, with commas between them.")
        String databaseReadWrite,
    @Key(
            value = "common.security.rbac.database.admin.privileges",
            defaultValue = "",
            doc = "Privileges of the group DatabaseAdmin, with commas between them.")
        String databaseAdmin,
    @Key(
            value = "common.security.rbac.collection.readonly.privileges",
            defaultValue = "",
            doc = "Privileges of the group CollectionReadOnly, with commas between them.")
        String collectionReadOnly,
    @Key(
            value = "common.security.rbac.collection.readwrite.privileges",
            defaultValue = "",
            doc = "Privileges of the group CollectionReadWrite, with commas between them.")
        String collectionReadWrite,
    @Key(
            value = "common.security.rbac.collection.admin.privileges",
            defaultValue = "",
            doc = "Privileges of the group CollectionAdmin, with commas between them.")
        String collectionAdmin) {

  /// All built-in groups, in their documented order; error 1100 for a privilege that isn't known.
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
            "privilege [%s] of the group %s is not known".formatted(member, group.name()));
      }
    }
    return members;
  }
}
