package io.elanus.role.proxy.access;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.wire.access.Operation;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.AccessMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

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

  private EffectivePrivileges rights(String... roles) {
    return EffectivePrivileges.of(
        new UserMeta("ann", "", "", List.of(roles)),
        new AccessMeta(Map.of(), Map.of(), grants, groups, Privileges.BUILT_IN));
  }

  private static boolean may(
      EffectivePrivileges rights, String privilege, String database, String object) {
    return rights.permit(privilege, database, object);
  }

  @Test
  void aGrantCountsWhereItSays() {
    grant("reader", "Search", "d", "c");
    grant("reader", "Query", "d", "*");
    grant("other", "Insert", "d", "c");
    EffectivePrivileges rights = rights("reader");

    assertThat(may(rights, "Search", "d", "c")).isTrue();
    assertThat(may(rights, "Search", "d", "b")).isFalse();
    assertThat(may(rights, "Search", "e", "c")).isFalse();
    assertThat(may(rights, "Query", "d", "b")).isTrue();
    assertThat(may(rights, "Query", "e", "b")).isFalse();
    assertThat(may(rights, "Insert", "d", "c")).isFalse();
    assertThat(may(rights("other", "reader"), "Insert", "d", "c")).isTrue();
  }

  @Test
  void everybodyHasWhatIsPublicAndAdministratorsHaveAll() {
    grant(RoleMeta.PUBLIC, "DescribeCollection", "*", "*");

    assertThat(may(rights(), "DescribeCollection", "d", "*")).isTrue();
    assertThat(may(rights(), "DropCollection", "d", "*")).isFalse();
    assertThat(may(rights(RoleMeta.ADMIN), "DropCollection", "d", "*")).isTrue();
  }

  @Test
  void groupsAndWildcardsStandForTheirMembers() {
    groups.put("mine", new PrivilegeGroupMeta("mine", List.of("Search", "yours")));
    groups.put("yours", new PrivilegeGroupMeta("yours", List.of("Query", "mine")));
    grant("a", "mine", "d", "c");
    grant("b", "CollectionReadOnly", "d", "c");
    grant("c", Privileges.COLLECTION, "*", "d", "c");
    grant("d", "All", "d", "*");
    grant("e", "ReadWrite", "d", "c");

    assertThat(may(rights("a"), "Query", "d", "c")).isTrue();
    assertThat(may(rights("a"), "Query", "d", "b")).isFalse();
    assertThat(may(rights("b"), "Search", "d", "c")).isTrue();
    assertThat(may(rights("b"), "Insert", "d", "c")).isFalse();
    assertThat(may(rights("c"), "Insert", "d", "c")).isTrue();
    assertThat(may(rights("c"), "DropCollection", "d", "*")).isFalse();
    assertThat(may(rights("d"), "DropCollection", "d", "*")).isTrue();
    assertThat(may(rights("d"), "Insert", "e", "c")).isFalse();
    assertThat(may(rights("e"), "Insert", "d", "c")).isTrue();
  }

  @Test
  void whatIsAboutNoDatabaseCountsInEach() {
    grant("owner", "CreateDatabase", "default", "*");
    grant("owner", "RenameCollection", "default", "*");

    assertThat(may(rights("owner"), "CreateDatabase", "d", "*")).isTrue();
    assertThat(may(rights("owner"), "RenameCollection", "d", "*")).isFalse();
  }

  @Test
  void everythingInOneDatabaseMakesNoAdministratorOfTheCluster() {
    groups.put("mine", new PrivilegeGroupMeta("mine", List.of("ManageOwnership")));
    grant("all", "All", "d", "*");
    grant("any", Privileges.GLOBAL, "*", "d", "*");
    grant("old", "Admin", "d", "*");
    grant("group", "mine", "d", "*");
    grant("everywhere", "All", "*", "*");
    grant("usual", "All", "default", "*");

    for (String role : List.of("all", "any", "old", "group")) {
      assertThat(may(rights(role), "ManageOwnership", "d", "*")).as(role).isFalse();
    }
    assertThat(may(rights("everywhere"), "ManageOwnership", "d", "*")).isTrue();
    assertThat(may(rights("usual"), "ManageOwnership", "default", "*")).isTrue();
    assertThat(may(rights("usual"), "DropCollection", "d", "*")).isFalse();
    assertThat(may(rights("old"), "DropCollection", "d", "*")).isTrue();
  }

  @Test
  void aGrantOnOneCollectionIsNoneOnOthers() {
    grant("dropper", "DropCollection", "d", "c");
    grant("all", "All", "d", "c");
    grant("group", "CollectionAdmin", "d", "c");

    for (String role : List.of("dropper", "all")) {
      assertThat(may(rights(role), "DropCollection", "d", "*")).as(role).isFalse();
      assertThat(may(rights(role), "DropCollection", "d", "b")).as(role).isFalse();
      assertThat(may(rights(role), "DropCollection", "d", "c")).as(role).isTrue();
    }
    assertThat(may(rights("all"), "Insert", "d", "c")).isTrue();
    assertThat(may(rights("all"), "Insert", "d", "b")).isFalse();
    grant("old", "ReadWrite", "d", "c");
    assertThat(may(rights("old"), "RenameCollection", "d", "b")).isFalse();
    for (String privilege : List.of("DescribeCollection", "CreateAlias", "DropAlias")) {
      assertThat(may(rights("group"), privilege, "d", "c")).as(privilege).isTrue();
      assertThat(may(rights("group"), privilege, "d", "b")).as(privilege).isFalse();
    }
    assertThat(rights("dropper").allows(Operation.of("DropCollection"), "d", "c")).isFalse();
  }

  @Test
  void usersAreInNoDatabase() {
    grant("users", Privileges.USER, "*", "default", "*");

    assertThat(may(rights("users"), "SelectUser", "d", "bob")).isTrue();
    assertThat(may(rights("users"), "ManageOwnership", "d", "*")).isFalse();
  }

  @Test
  void usersSeeWhatTheyHaveGrantsOn() {
    grant(RoleMeta.PUBLIC, "DescribeCollection", "*", "*");
    grant("reader", "Search", "d", "c");
    grant("all", "All", "d", "*");

    assertThat(rights().seesDatabase("d")).isFalse();
    assertThat(rights("reader").seesDatabase("d")).isTrue();
    assertThat(rights("reader").seesDatabase("e")).isFalse();
    assertThat(rights("reader").seesCollection("d", "c")).isTrue();
    assertThat(rights("reader").seesCollection("d", "b")).isFalse();
    assertThat(rights("all").seesCollection("d", "b")).isTrue();
    assertThat(rights(RoleMeta.ADMIN).seesCollection("e", "b")).isTrue();
  }
}
