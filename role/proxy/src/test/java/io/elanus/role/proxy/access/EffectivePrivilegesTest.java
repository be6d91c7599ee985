package io.elanus.role.proxy.access;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.wire.access.Operation;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/// Tests how grants, privilege groups and wildcards expand to permissions.
///
/// In scopes, `d` and `e` are databases, `c` and `b` are collections, and `*` is the wildcard.
class EffectivePrivilegesTest {
  private final TreeMap<String, GrantMeta> grants = new TreeMap<>();
  private final TreeMap<String, PrivilegeGroupMeta> groups = new TreeMap<>();

  private void grant(String role, String privilege, String database, String object) {
    grant(role, Privileges.typeOf(privilege), privilege, database, object);
  }

  private void grant(String role, String type, String privilege, String database, String object) {
    GrantMeta grant =
        new GrantMeta(role, new GrantMeta.Scope(database, type, object), privilege, "root");
    grants.put(grant.key(), grant);
  }

  /// Returns the privileges of a user with `roles`, given the grants made so far.
  private EffectivePrivileges privilegesOf(String... roles) {
    return EffectivePrivileges.of(
        new UserMeta("ann", "", "", List.of(roles)),
        new RbacMeta(Map.of(), Map.of(), grants, groups, Privileges.BUILT_IN));
  }

  private static boolean permits(
      EffectivePrivileges privileges, String privilege, String database, String object) {
    return privileges.permits(privilege, database, object);
  }

  @Test
  void grantAppliesOnlyToItsScope() {
    grant("reader", "Search", "d", "c");
    grant("reader", "Query", "d", "*");
    grant("other", "Insert", "d", "c");
    EffectivePrivileges privileges = privilegesOf("reader");

    assertThat(permits(privileges, "Search", "d", "c")).isTrue();
    assertThat(permits(privileges, "Search", "d", "b")).isFalse();
    assertThat(permits(privileges, "Search", "e", "c")).isFalse();
    assertThat(permits(privileges, "Query", "d", "b")).isTrue();
    assertThat(permits(privileges, "Query", "e", "b")).isFalse();
    assertThat(permits(privileges, "Insert", "d", "c")).isFalse();
    assertThat(permits(privilegesOf("other", "reader"), "Insert", "d", "c")).isTrue();
  }

  @Test
  void includesPublicRoleAndPermitsAdminEverything() {
    grant(RoleMeta.PUBLIC, "DescribeCollection", "*", "*");

    assertThat(permits(privilegesOf(), "DescribeCollection", "d", "*")).isTrue();
    assertThat(permits(privilegesOf(), "DropCollection", "d", "*")).isFalse();
    assertThat(permits(privilegesOf(RoleMeta.ADMIN), "DropCollection", "d", "*")).isTrue();
  }

  @Test
  void expandsGroupsAndWildcards() {
    groups.put("mine", new PrivilegeGroupMeta("mine", List.of("Search", "yours")));
    groups.put("yours", new PrivilegeGroupMeta("yours", List.of("Query", "mine")));
    grant("a", "mine", "d", "c");
    grant("b", "CollectionReadOnly", "d", "c");
    grant("c", Privileges.COLLECTION, "*", "d", "c");
    grant("d", "All", "d", "*");
    grant("e", "ReadWrite", "d", "c");

    assertThat(permits(privilegesOf("a"), "Query", "d", "c")).isTrue();
    assertThat(permits(privilegesOf("a"), "Query", "d", "b")).isFalse();
    assertThat(permits(privilegesOf("b"), "Search", "d", "c")).isTrue();
    assertThat(permits(privilegesOf("b"), "Insert", "d", "c")).isFalse();
    assertThat(permits(privilegesOf("c"), "Insert", "d", "c")).isTrue();
    assertThat(permits(privilegesOf("c"), "DropCollection", "d", "*")).isFalse();
    assertThat(permits(privilegesOf("d"), "DropCollection", "d", "*")).isTrue();
    assertThat(permits(privilegesOf("d"), "Insert", "e", "c")).isFalse();
    assertThat(permits(privilegesOf("e"), "Insert", "d", "c")).isTrue();
  }

  @Test
  void clusterPrivilegeAppliesInEveryDatabase() {
    grant("owner", "CreateDatabase", "default", "*");
    grant("owner", "RenameCollection", "default", "*");

    assertThat(permits(privilegesOf("owner"), "CreateDatabase", "d", "*")).isTrue();
    assertThat(permits(privilegesOf("owner"), "RenameCollection", "d", "*")).isFalse();
  }

  @Test
  void databaseWideGrantExcludesClusterPrivileges() {
    groups.put("mine", new PrivilegeGroupMeta("mine", List.of("ManageOwnership")));
    grant("all", "All", "d", "*");
    grant("any", Privileges.GLOBAL, "*", "d", "*");
    grant("old", "Admin", "d", "*");
    grant("group", "mine", "d", "*");
    grant("everywhere", "All", "*", "*");
    grant("usual", "All", "default", "*");

    for (String role : List.of("all", "any", "old", "group")) {
      assertThat(permits(privilegesOf(role), "ManageOwnership", "d", "*")).as(role).isFalse();
    }
    assertThat(permits(privilegesOf("everywhere"), "ManageOwnership", "d", "*")).isTrue();
    assertThat(permits(privilegesOf("usual"), "ManageOwnership", "default", "*")).isTrue();
    assertThat(permits(privilegesOf("usual"), "DropCollection", "d", "*")).isFalse();
    assertThat(permits(privilegesOf("old"), "DropCollection", "d", "*")).isTrue();
  }

  @Test
  void collectionGrantDoesNotApplyToOtherCollections() {
    grant("dropper", "DropCollection", "d", "c");
    grant("all", "All", "d", "c");
    grant("group", "CollectionAdmin", "d", "c");

    for (String role : List.of("dropper", "all")) {
      assertThat(permits(privilegesOf(role), "DropCollection", "d", "*")).as(role).isFalse();
      assertThat(permits(privilegesOf(role), "DropCollection", "d", "b")).as(role).isFalse();
      assertThat(permits(privilegesOf(role), "DropCollection", "d", "c")).as(role).isTrue();
    }
    assertThat(permits(privilegesOf("all"), "Insert", "d", "c")).isTrue();
    assertThat(permits(privilegesOf("all"), "Insert", "d", "b")).isFalse();
    grant("old", "ReadWrite", "d", "c");
    assertThat(permits(privilegesOf("old"), "RenameCollection", "d", "b")).isFalse();
    for (String privilege : List.of("DescribeCollection", "CreateAlias", "DropAlias")) {
      assertThat(permits(privilegesOf("group"), privilege, "d", "c")).as(privilege).isTrue();
      assertThat(permits(privilegesOf("group"), privilege, "d", "b")).as(privilege).isFalse();
    }
    assertThat(privilegesOf("dropper").allows(Operation.of("DropCollection"), "d", "c")).isFalse();
  }

  @Test
  void userPrivilegesIgnoreDatabase() {
    grant("users", Privileges.USER, "*", "default", "*");

    assertThat(permits(privilegesOf("users"), "SelectUser", "d", "bob")).isTrue();
    assertThat(permits(privilegesOf("users"), "ManageOwnership", "d", "*")).isFalse();
  }

  @Test
  void grantsDetermineVisibility() {
    grant(RoleMeta.PUBLIC, "DescribeCollection", "*", "*");
    grant("reader", "Search", "d", "c");
    grant("all", "All", "d", "*");

    assertThat(privilegesOf().canSeeDatabase("d")).isFalse();
    assertThat(privilegesOf("reader").canSeeDatabase("d")).isTrue();
    assertThat(privilegesOf("reader").canSeeDatabase("e")).isFalse();
    assertThat(privilegesOf("reader").canSeeCollection("d", "c")).isTrue();
    assertThat(privilegesOf("reader").canSeeCollection("d", "b")).isFalse();
    assertThat(privilegesOf("all").canSeeCollection("d", "b")).isTrue();
    assertThat(privilegesOf(RoleMeta.ADMIN).canSeeCollection("e", "b")).isTrue();
  }
}
