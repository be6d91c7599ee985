package io.elanus.cli.access;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.cli.access.AccessReport.Kind;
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
  private final History history = new History();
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
    return AccessPlan.of(source.meta(), target.meta(), origin, selection, history, report);
  }

  private AccessPlan.Steps planAll() {
    return plan(/* database= */ null);
  }

  /// Applies the steps to the target, like a run that completes.
  private void complete(AccessPlan.Steps steps) {
    for (PrivilegeGroupMeta group : steps.groups()) {
      target.groups.put(group.name(), group);
      history.add(Kind.PRIVILEGE_GROUP, group.name());
    }
    for (RoleMeta role : steps.roles()) {
      target.roles.put(role.name(), role);
      history.add(Kind.ROLE, role.name());
    }
    for (GrantMeta grant : steps.grants()) {
      target.grants.put(grant.key(), grant);
      history.add(grant);
    }
    for (UserMeta user : steps.users()) {
      target.users.put(user.name(), user);
      history.add(Kind.USER, user.name());
      user.roles().forEach(role -> history.add(Kind.USER, user.name(), role));
    }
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
  void copiesNoGrantThatNamesADatabaseOfTheTarget() {
    uncopied.add(new Selection.Name("private", "*"));
    source.grant("app", "Query", "private", "*");
    source.user("ann", HASH, "admin");

    assertThat(planAll().grants()).isEmpty();
    assertThat(reported(Result.FAILED)).containsExactly("Query on private.* to app");
    assertThat(report.text()).contains("ann: as a member of admin, it also controls private.*");
  }

  @Test
  void addsAnotherDatabaseButRestoresNothingThatWasRemoved() {
    source.grant("team", "Query", "*", "*");
    source.grant("dropped", "Delete", "*", "*");
    source.grant("later", "Query", "other", "notes");
    source.user("fired", HASH, "team");
    source.user("moved", HASH, "team");
    source.user("new", HASH, "later", "team");
    source.user("newer", HASH, "later");
    complete(plan("shop"));
    target.users.remove("fired");
    target.user("moved", HASH);
    target.roles.remove("dropped");
    target.grants.clear();

    AccessPlan.Steps steps = plan("other");

    assertThat(steps.users())
        .extracting(user -> user.name() + user.roles())
        .containsExactly("moved[]", "new[later, team]", "newer[later]");
    assertThat(steps.roles()).extracting(RoleMeta::name).containsExactly("later", "team");
    assertThat(names(steps.grants()))
        .containsExactly("Query on other.notes to later", "Query on other.* to team");
    assertThat(reported(Result.WARNING)).contains("fired", "moved", "dropped");
    assertThat(report.isComplete()).isTrue();
    assertThat(history.encode()).doesNotContain("fired", "team", "shop");
  }

  @Test
  void noOtherSelectionRestoresARevokedGrant() {
    source.grant("app", "CollectionReadOnly", "*", "*");
    complete(plan("shop"));
    target.grants.clear();

    assertThat(plan("shop").grants()).isEmpty();
    assertThat(plan("shop", "orders").grants()).isEmpty();
    assertThat(planAll().grants()).isEmpty();
    assertThat(report.text()).contains("CollectionReadOnly on *.* to app: not copied again");
  }

  @Test
  void followsNoChangeOfACopiedGroupWithMorePrivileges() {
    source.group("changes", "Insert", "Delete");
    source.grant("app", "changes", "shop", "*");
    complete(planAll());

    target.group("changes", "Insert");
    assertThat(planAll().grants()).isEmpty();
    assertThat(reported(Result.WARNING)).contains("Delete on shop.* to app");

    source.group("changes", "Delete");
    assertThat(planAll().grants()).isEmpty();
    assertThat(reported(Result.FAILED)).containsExactly("changes on shop.* to app");

    target.grants.clear();
    target.groups.clear();
    assertThat(planAll().groups()).isEmpty();
  }

  @Test
  void givesNothingToMembersThatTheSourceLacks() {
    for (String role : List.of("a", "b", "c", "d")) {
      source.grant(role, "Query", "*", "*");
    }
    source.grant("public", "Search", "other", "notes");
    source.user("left", HASH, "a");
    source.user("demoted", HASH, "b");
    complete(plan("shop"));
    source.users.remove("left");
    source.user("demoted", HASH);
    target.user("local", OTHER_HASH, "c");

    assertThat(names(plan("other").grants())).containsExactly("Query on other.* to d");
    assertThat(reported(Result.FAILED)).contains("left", "demoted");
    assertThat(report.text()).contains("c: only on the target it has the members local");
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
