package io.elanus.cli.access;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.cli.access.AccessReport.Result;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests what a migration copies of the source's access control, and what it reports.
class AccessPlanTest {
  private static final String HASH = "$2a$04$" + "a".repeat(53);
  private static final String OTHER_HASH = "$2a$04$" + "b".repeat(53);

  private final Server source = new Server();
  private final Server target = new Server();
  private final Set<Selection.Name> uncopied = new LinkedHashSet<>();
  private final AccessReport report = new AccessReport();
  private Origin origin = new Origin("1a", "v2.6.0");

  private static final class Server {
    final Map<String, UserMeta> users = new TreeMap<>();
    final Map<String, RoleMeta> roles = new TreeMap<>();
    final TreeMap<String, GrantMeta> grants = new TreeMap<>();
    final Map<String, PrivilegeGroupMeta> groups = new TreeMap<>();
    List<PrivilegeGroupMeta> builtIn = Privileges.BUILT_IN;

    void user(String name, String hash, String... roles) {
      users.put(name, new UserMeta(name, hash, "", List.of(roles)));
    }

    void grant(String role, String privilege, String database, String object) {
      if (!RoleMeta.isBuiltIn(role)) {
        roles.putIfAbsent(role, new RoleMeta(role, ""));
      }
      var scope = new GrantMeta.Scope(database, Privileges.typeOf(privilege), object);
      var grant = new GrantMeta(role, scope, privilege, UserMeta.ROOT);
      grants.put(grant.key(), grant);
    }

    void group(String name, String... privileges) {
      groups.put(name, new PrivilegeGroupMeta(name, List.of(privileges)));
    }

    RbacMeta meta() {
      return new RbacMeta(users, roles, grants, groups, builtIn);
    }
  }

  /// Plans a migration in which `shop.current` is an alias of `shop.orders`.
  private AccessPlan.Steps plan(@Nullable String database, String... collections) {
    var aliases = Map.of(new Selection.Name("shop", "current"), "orders");
    var selection = new Selection(database, List.of(collections), uncopied, aliases);
    return AccessPlan.of(source.meta(), target.meta(), origin, selection, report);
  }

  private AccessPlan.Steps planAll() {
    return plan(/* database= */ null);
  }

  private static List<String> names(List<GrantMeta> grants) {
    return grants.stream().map(Grants::describe).toList();
  }

  private List<String> reported(Result result) {
    return report.entries(result).stream().map(AccessReport.Entry::name).toList();
  }

  @Test
  void mergesNoUserOrRoleOfTheSameName() {
    source.grant("reader", "Query", "shop", "orders");
    source.grant("support", "UpdateUser", "*", "ann");
    source.user("ann", HASH, "support");
    source.user("bob", HASH, "reader", "admin");
    target.user("ann", OTHER_HASH);
    target.roles.put("reader", new Origin("another", "").copyOf(new RoleMeta("reader", "")));

    AccessPlan.Steps steps = planAll();

    assertThat(steps.users()).containsExactly(new UserMeta("bob", HASH, "", List.of("admin")));
    assertThat(steps.roles()).extracting(RoleMeta::name).containsExactly("support");
    assertThat(steps.grants()).isEmpty();
    assertThat(reported(Result.FAILED))
        .containsExactlyInAnyOrder("ann", "bob", "reader", "UpdateUser on user ann to support");
  }

  @Test
  void completesItsOwnCopiesAndNamesWhatOnlyTheyHave() {
    source.roles.put("reader", new RoleMeta("reader", "😀".repeat(256)));
    source.grant("reader", "CollectionReadOnly", "*", "*");
    source.user("ann", HASH, "reader");
    source.user("bob", "", "reader");
    AccessPlan.Steps first = planAll();
    first.roles().forEach(role -> target.roles.put(role.name(), role));
    first.users().forEach(user -> target.user(user.name(), user.passwordHash()));
    target.grant("reader", "Query", "shop", "orders");
    target.grant("reader", "Delete", "shop", "orders");

    assertThat(planAll()).isEqualTo(first);
    assertThat(first.users()).extracting(UserMeta::hasPassword).containsExactly(true, false);
    assertThat(first.roles().getFirst().description()).hasSizeLessThan(500);
    assertThat(reported(Result.FAILED)).containsExactly("Delete on shop.orders to reader");
  }

  @Test
  void narrowsGrantsToADatabase() {
    source.grant("app", "CollectionReadWrite", "*", "*");
    source.grant("app", "Query", "other", "notes");
    source.grant("app", "CreateOwnership", "default", "*");
    source.grant("app", "ClusterAdmin", "*", "*");
    source.grant("app", "SelectUser", "default", "*");
    source.grant("elsewhere", "Query", "other", "notes");
    source.user("ann", HASH, "app", "admin", "elsewhere");
    source.user("bob", HASH, "elsewhere");

    AccessPlan.Steps steps = plan("default");

    assertThat(names(steps.grants()))
        .containsExactlyInAnyOrder(
            "CollectionReadWrite on default.* to app", "RenameCollection on default.* to app");
    assertThat(steps.users())
        .containsExactly(new UserMeta("ann", HASH, "", List.of("app", "elsewhere")));
    assertThat(reported(Result.WARNING))
        .contains("ann", "bob", "CreateOwnership on default.* to app")
        .doesNotContain("Query on other.notes to app");
  }

  @Test
  void allInTheDefaultDatabaseLosesItsClusterPrivileges() {
    source.grant("app", "All", "default", "*");

    assertThat(plan("default").grants())
        .allMatch(grant -> grant.scope().database().equals("default"))
        .extracting(GrantMeta::privilege)
        .contains("Query", "DropCollection")
        .doesNotContain("All", "Admin", "ManageOwnership", "BackupRBAC", "UpdateUser");
  }

  @Test
  void narrowsGrantsToCollections() {
    source.grant("app", "CollectionReadOnly", "*", "*");
    source.grant("app", "DropCollection", "shop", "*");
    source.grant("app", "Insert", "shop", "prices");
    source.grant("owner", "All", "shop", "orders");
    source.grant("legacy", "Admin", "shop", "orders");

    List<GrantMeta> grants = plan("shop", "orders").grants();

    assertThat(names(grants))
        .allMatch(name -> name.contains(" on shop.orders to "))
        .contains("CollectionReadOnly on shop.orders to app", "Insert on shop.orders to legacy");
    assertThat(grants)
        .extracting(GrantMeta::privilege)
        .doesNotContain("All", "Admin", "DropCollection", "ShowCollections");
  }

  @Test
  void splitsAGroupWhoseNameMeansSomethingElseOnTheTarget() {
    source.group("reads", "Query");
    source.group("outer", "reads", "Search");
    source.group("same", "Insert");
    source.grant("app", "outer", "shop", "orders");
    source.grant("app", "same", "shop", "orders");
    target.group("reads", "Query", "Delete");
    target.group("same", "Insert");

    AccessPlan.Steps steps = planAll();

    assertThat(steps.grants())
        .extracting(GrantMeta::privilege)
        .containsExactlyInAnyOrder("Query", "Search", "same");
    assertThat(steps.groups()).extracting(PrivilegeGroupMeta::name).containsExactly("same");
    assertThat(reported(Result.WARNING)).containsExactlyInAnyOrder("reads", "outer");
  }

  @Test
  void namesABuiltInGroupThatTheSettingsRedefine() {
    source.builtIn =
        List.of(
            new PrivilegeGroupMeta("CollectionReadOnly", List.of("Search")),
            new PrivilegeGroupMeta("CollectionAdmin", List.of("Search", "Query")));
    source.grant("app", "CollectionReadOnly", "shop", "orders");

    planAll();

    assertThat(report.text()).contains("CollectionReadOnly: on the target it adds [Query]");
  }

  @Test
  void opensNoCollectionThatIsNotACopy() {
    uncopied.add(new Selection.Name("shop", "theirs"));
    source.grant("app", "Query", "shop", "theirs");
    source.grant("app", "Query", "shop", "future");
    source.grant("app", "Search", "shop", "*");

    assertThat(names(planAll().grants()))
        .containsExactlyInAnyOrder("Query on shop.future to app", "Search on shop.* to app");
    assertThat(reported(Result.FAILED)).containsExactly("Query on shop.theirs to app");
    assertThat(reported(Result.WARNING)).containsExactly("Search on shop.* to app");
  }

  @Test
  void publicGivesTheTargetsOwnUsersOnlyTheCopiedData() {
    uncopied.add(new Selection.Name("shop", "theirs"));
    target.user("zoe", HASH);
    target.grant("public", "DescribeCollection", "*", "*");
    source.grant("public", "Query", "shop", "orders");
    source.grant("public", "Delete", "shop", "*");
    source.grant("public", "CreateOwnership", "*", "*");

    AccessPlan.Steps steps = planAll();

    assertThat(names(steps.grants())).containsExactly("Query on shop.orders to public");
    assertThat(steps.revoked()).isEmpty();
    assertThat(reported(Result.FAILED)).hasSize(2);
    assertThat(reported(Result.WARNING))
        .containsExactly("Query on shop.orders to public", "DescribeCollection on *.* to public");
  }

  @Test
  void revokesOnlyTheDefaultsOfPublicAndOnlyForAWholeServer() {
    target.grant("public", "DescribeCollection", "*", "*");
    target.grant("public", "Query", "shop", "*");

    assertThat(names(planAll().revoked())).containsExactly("DescribeCollection on *.* to public");
    assertThat(plan("shop").revoked()).isEmpty();
  }

  @Test
  void movesAGrantOnAnAliasOnlyIfTheSourceHonorsIt() {
    source.grant("app", "Query", "shop", "current");
    assertThat(names(planAll().grants())).containsExactly("Query on shop.current to app");

    origin = new Origin("1a", "v2.5.4");

    assertThat(names(plan("shop", "orders").grants()))
        .containsExactly("Query on shop.orders to app");
  }
}
