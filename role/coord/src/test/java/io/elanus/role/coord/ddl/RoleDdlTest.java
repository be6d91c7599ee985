package io.elanus.role.coord.ddl;

import static io.elanus.role.coord.fixture.CoordinatorFixture.CONTEXT;
import static io.elanus.role.coord.fixture.CoordinatorFixture.drop;
import static io.elanus.role.coord.fixture.CoordinatorFixture.newCollection;
import static io.elanus.role.coord.fixture.CoordinatorFixture.rename;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.fixture.CoordinatorFixture;
import io.elanus.role.coord.fixture.CoordinatorFixture.Instance;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.CatalogService.FindAccess;
import io.elanus.wire.service.DdlRequest.AlterRole;
import io.elanus.wire.service.DdlRequest.CreateCredential;
import io.elanus.wire.service.DdlRequest.CreateDatabase;
import io.elanus.wire.service.DdlRequest.CreatePrivilegeGroup;
import io.elanus.wire.service.DdlRequest.CreateRole;
import io.elanus.wire.service.DdlRequest.DropDatabase;
import io.elanus.wire.service.DdlRequest.DropPrivilegeGroup;
import io.elanus.wire.service.DdlRequest.DropRole;
import io.elanus.wire.service.DdlRequest.OperatePrivilege;
import io.elanus.wire.service.DdlRequest.OperatePrivilegeGroup;
import io.elanus.wire.service.DdlRequest.OperateUserRole;
import io.elanus.wire.service.DdlRequest.RestoreRBAC;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/// Tests roles, grants, privilege groups and RBAC restore.
///
/// Each call of [CoordinatorFixture#start] starts a new coordinator on the same stores, as after a
/// crash.
class RoleDdlTest {
  private final CoordinatorFixture fixture = new CoordinatorFixture();

  private static RbacMeta rbac(Instance instance) {
    return instance.threads.await(instance.coordinator.catalog().access(CONTEXT, new FindAccess()));
  }

  /// Returns a v2 request by which root grants a privilege to the role `reader`.
  private static OperatePrivilege grant(String privilege, String database, String object) {
    return new OperatePrivilege(
        new GrantMeta(
            "reader",
            new GrantMeta.Scope(database, Privileges.typeOf(privilege), object),
            privilege,
            UserMeta.ROOT),
        /* typed= */ false,
        /* revoke= */ false);
  }

  private static OperatePrivilege revoke(OperatePrivilege grant) {
    return new OperatePrivilege(grant.grant(), grant.typed(), /* revoke= */ true);
  }

  private static List<String> grants(Instance instance) {
    return rbac(instance).grantsOf("reader").stream()
        .map(grant -> grant.scope().object() + ":" + grant.privilege())
        .toList();
  }

  @Test
  void createsDefaultRolesOnFirstStart() {
    RbacMeta rbac = rbac(fixture.start());

    assertThat(rbac.roles()).containsOnlyKeys(RoleMeta.ADMIN, RoleMeta.PUBLIC);
    assertThat(rbac.grantsOf(RoleMeta.PUBLIC))
        .extracting(GrantMeta::privilege)
        .containsExactlyInAnyOrder("DescribeCollection", "ListAliases", "IndexDetail");
    assertThat(rbac.builtIn()).isEqualTo(Privileges.BUILT_IN);
  }

  @Test
  void persistsRolesAndGrantsAcrossRestart() {
    Instance instance = fixture.start();
    instance.ddl(new CreateCredential("ann", "hash", ""));
    instance.ddl(new CreateRole("reader", "reads"));
    instance.ddl(new OperateUserRole("ann", "reader", /* add= */ true));
    instance.ddl(grant("Load", "default", "c"));
    instance.ddl(grant("Search", "default", "c"));
    instance.ddl(revoke(grant("Search", "default", "c")));

    for (Instance current : new Instance[] {instance, fixture.start()}) {
      assertThat(requireNonNull(rbac(current).users().get("ann")).roles())
          .containsExactly("reader");
      assertThat(rbac(current).roles()).containsEntry("reader", new RoleMeta("reader", "reads"));
      assertThat(grants(current))
          .containsExactly("c:GetLoadState", "c:GetLoadingProgress", "c:Load");
    }
  }

  @Test
  void droppingRoleWithGrantsRequiresForce() {
    Instance instance = fixture.start();
    instance.ddl(new CreateCredential("ann", "hash", ""));
    instance.ddl(new CreateRole("reader", ""));
    instance.ddl(new OperateUserRole("ann", "reader", /* add= */ true));
    instance.ddl(grant("Search", "default", "c"));

    assertThat(instance.expectFailure(new DropRole("reader", /* force= */ false)))
        .hasMessageContaining("fail to drop the role that it has privileges");
    instance.ddl(new DropRole("reader", /* force= */ true));

    for (Instance current : new Instance[] {instance, fixture.start()}) {
      assertThat(rbac(current).roles()).doesNotContainKey("reader");
      assertThat(requireNonNull(rbac(current).users().get("ann")).roles()).isEmpty();
      assertThat(grants(current)).isEmpty();
    }
  }

  @Test
  void grantsFollowCollectionRenameAndDrop() {
    Instance instance = fixture.start();
    instance.ddl(newCollection("c"));
    instance.ddl(new CreateRole("reader", ""));
    instance.ddl(grant("Search", "default", "c"));
    instance.ddl(grant("Search", "default", "*"));

    instance.ddl(rename("c", "d"));
    assertThat(grants(instance)).containsExactly("*:Search", "d:Search");
    instance.ddl(drop("d"));
    assertThat(grants(instance)).containsExactly("*:Search");
    assertThat(grants(fixture.start())).containsExactly("*:Search");
  }

  @Test
  void keepsGrantsOnUserNamedLikeDroppedCollection() {
    Instance instance = fixture.start();
    instance.ddl(newCollection("ann"));
    instance.ddl(new CreateRole("reader", ""));
    instance.ddl(grant("SelectUser", "default", "ann"));
    instance.ddl(grant("DropCollection", "default", "ann"));

    instance.ddl(rename("ann", "bob"));
    assertThat(grants(instance)).containsExactlyInAnyOrder("ann:SelectUser", "bob:DropCollection");
    instance.ddl(drop("bob"));
    assertThat(grants(instance)).containsExactly("ann:SelectUser");
  }

  @Test
  void dropDatabaseRevokesItsGrants() {
    Instance instance = fixture.start();
    instance.ddl(new CreateDatabase("d", Map.of()));
    instance.ddl(new CreateRole("reader", ""));
    instance.ddl(grant("Search", "d", "*"));
    instance.ddl(grant("Query", "*", "*"));

    instance.ddl(new DropDatabase("d"));
    assertThat(grants(instance)).containsExactly("*:Query");
    assertThat(grants(fixture.start())).containsExactly("*:Query");
  }

  @Test
  void rejectsChangingAdminGrants() {
    Instance instance = fixture.start();
    for (String role : List.of(RoleMeta.ADMIN, RoleMeta.PUBLIC)) {
      GrantMeta.Scope everywhere = new GrantMeta.Scope("*", Privileges.COLLECTION, "*");
      OperatePrivilege grant =
          new OperatePrivilege(
              new GrantMeta(role, everywhere, "Search", UserMeta.ROOT),
              /* typed= */ false,
              /* revoke= */ false);
      if (role.equals(RoleMeta.PUBLIC)) {
        instance.ddl(grant);
      } else {
        assertThat(instance.expectFailure(grant)).hasMessageContaining("which can't be altered");
        assertThat(instance.expectFailure(revoke(grant)))
            .hasMessageContaining("which can't be altered");
      }
    }
  }

  @Test
  void allowsNestedPrivilegeGroupsOfSameLevel() {
    Instance instance = fixture.start();
    instance.ddl(new CreateRole("reader", ""));
    for (String name : List.of("outer", "inner", "cluster")) {
      instance.ddl(new CreatePrivilegeGroup(name));
    }
    instance.ddl(new OperatePrivilegeGroup("cluster", List.of("CreateDatabase"), /* add= */ true));
    instance.ddl(new OperatePrivilegeGroup("inner", List.of("Search"), /* add= */ true));
    instance.ddl(new OperatePrivilegeGroup("outer", List.of("inner", "Query"), /* add= */ true));
    instance.ddl(new OperatePrivilegeGroup("inner", List.of("outer"), /* add= */ true));

    assertThat(
            instance.expectFailure(
                new OperatePrivilegeGroup("outer", List.of("cluster"), /* add= */ true)))
        .hasMessageContaining("privileges are not the same privilege level");
    instance.ddl(grant("outer", "default", "c"));
    assertThat(grants(instance)).containsExactly("c:outer");
  }

  @Test
  void rejectsInvalidRoleRequests() {
    Instance instance = fixture.start();
    instance.ddl(new CreateRole("reader", ""));

    assertThat(instance.expectFailure(new CreateRole("reader", "")))
        .hasMessageContaining("role [name:\"reader\"] already exists");
    assertThat(instance.expectFailure(new DropRole(RoleMeta.ADMIN, /* force= */ true)))
        .hasMessageContaining("is a default role, which can't be dropped")
        .extracting("code")
        .isEqualTo(ErrorCode.PRIVILEGE_NOT_PERMITTED);
    assertThat(instance.expectFailure(new DropRole("writer", /* force= */ true)))
        .hasMessageContaining("not found the role");
    assertThat(instance.expectFailure(new AlterRole("writer", "writes")))
        .hasMessage("role not exists");
    assertThat(instance.expectFailure(new OperateUserRole("ann", "reader", /* add= */ true)))
        .hasMessageContaining("not found the user");
    instance.ddl(new OperateUserRole("ann", "reader", /* add= */ false));
    assertThat(instance.expectFailure(grant("Guess", "default", "*")))
        .hasMessageContaining("not found the privilege name[Guess]");
    assertThat(instance.expectFailure(grant("ClusterAdmin", "default", "*")))
        .hasMessageContaining("should be * for the cluster level privilege: ClusterAdmin");
    assertThat(instance.expectFailure(grant("DatabaseAdmin", "default", "c")))
        .hasMessageContaining("collectionName should be * for the database level");
    // With admin, public and reader, these reach the default limit of 10 roles.
    for (int i = 0; i < 7; i++) {
      instance.ddl(new CreateRole("r" + i, ""));
    }
    assertThat(instance.expectFailure(new CreateRole("r7", "")))
        .hasMessageContaining("the number of roles has reached the limit");
  }

  @Test
  void validatesPrivilegeGroupLevelAndUsage() {
    Instance instance = fixture.start();
    instance.ddl(new CreateRole("reader", ""));
    instance.ddl(new CreatePrivilegeGroup("mine"));
    instance.ddl(new OperatePrivilegeGroup("mine", List.of("Search", "Query"), /* add= */ true));
    instance.ddl(new OperatePrivilegeGroup("mine", List.of("Query"), /* add= */ false));
    instance.ddl(grant("mine", "default", "c"));

    assertThat(rbac(instance).groups())
        .containsEntry("mine", new PrivilegeGroupMeta("mine", List.of("Search")));
    assertThat(
            instance.expectFailure(
                new OperatePrivilegeGroup("mine", List.of("CreateDatabase"), /* add= */ true)))
        .hasMessageContaining("privileges are not the same privilege level");
    assertThat(instance.expectFailure(new CreatePrivilegeGroup("Search")))
        .hasMessageContaining("defined by built in privileges");
    assertThat(instance.expectFailure(new DropPrivilegeGroup("mine")))
        .hasMessageContaining("privilege group [mine] is used by role [reader]");
    instance.ddl(revoke(grant("mine", "default", "c")));
    instance.ddl(new DropPrivilegeGroup("mine"));
    assertThat(rbac(fixture.start()).groups()).isEmpty();
  }

  @Test
  void restoresBackupAtomically() {
    Instance instance = fixture.start();
    RestoreRBAC backup =
        new RestoreRBAC(
            List.of(new UserMeta("ann", "hash", "", List.of("reader"))),
            List.of(new RoleMeta("reader", "")),
            List.of(grant("mine", "default", "c").grant()),
            List.of(new PrivilegeGroupMeta("mine", List.of("Search"))));

    instance.ddl(backup);
    assertThat(grants(instance)).containsExactly("c:mine");
    instance.ddl(new DropRole("reader", /* force= */ true));
    assertThat(instance.expectFailure(backup)).hasMessageContaining("already exists");
    assertThat(rbac(instance).roles()).doesNotContainKey("reader");
  }

  @Test
  void builtInRolesAndGroupsFollowSettings() {
    fixture.config =
        ConfigBinder.bind(
            CoordConfig.class,
            Settings.of(
                Map.of(
                    "builtinRoles.enable",
                    "true",
                    "builtinRoles.roles",
                    """
                    {"reader": {"privileges": [{"object_type": "Collection", "object_name": "*",
                    "privilege": "Search", "db_name": "default"}]}}\
                    """,
                    "common.security.rbac.overrideBuiltInPrivilegeGroups.enabled",
                    "true",
                    "common.security.rbac.collection.readonly.privileges",
                    "Search, Query")));
    Instance instance = fixture.start();

    assertThat(grants(instance)).containsExactly("*:Search");
    assertThat(instance.expectFailure(new DropRole("reader", /* force= */ true)))
        .hasMessageContaining("is a builtin role, which can't be dropped");
    assertThat(instance.expectFailure(grant("Query", "default", "*")))
        .hasMessageContaining("is a builtin role, which can't be altered");
    assertThat(rbac(instance).group("CollectionReadOnly"))
        .isEqualTo(new PrivilegeGroupMeta("CollectionReadOnly", List.of("Search", "Query")));
  }

  private Instance startWithRoles(String roles) {
    fixture.config =
        ConfigBinder.bind(
            CoordConfig.class,
            Settings.of(Map.of("builtinRoles.enable", "true", "builtinRoles.roles", roles)));
    return fixture.start();
  }

  @Test
  void builtInRoleMayOmitDatabaseAndPrivileges() {
    Instance instance =
        startWithRoles(
            """
            {"none": {}, "reader": {"privileges": [
            {"object_type": "Collection", "object_name": "*", "privilege": "Search"}]}}\
            """);

    assertThat(rbac(instance).roles()).containsKey("none");
    assertThat(rbac(instance).grantsOf("reader"))
        .extracting(grant -> grant.scope().database())
        .containsExactly("default");
    instance.ddl(newCollection("c"));
    instance.ddl(rename("c", "d"));
    instance.ddl(drop("d"));
  }

  @Test
  void rejectsIncompleteBuiltInPrivilege() {
    assertThatThrownBy(() -> startWithRoles("{\"reader\": {\"privileges\": [{}]}}"))
        .hasMessageContaining("a privilege of role [reader] lacks its object_type");
  }

  @Test
  void builtInGrantsIgnoreRenameAndDrop() {
    String roles =
        """
        {"reader": {"privileges": [
        {"object_type": "Collection", "object_name": "c", "privilege": "Search"},
        {"object_type": "Global", "object_name": "*", "privilege": "Query", "db_name": "d"}]}}\
        """;
    Instance instance = startWithRoles(roles);
    List<String> builtIn = grants(instance);
    assertThat(builtIn).containsExactlyInAnyOrder("c:Search", "*:Query");

    instance.ddl(newCollection("c"));
    instance.ddl(rename("c", "e"));
    assertThat(grants(instance)).isEqualTo(builtIn);
    instance.ddl(rename("e", "c"));
    instance.ddl(drop("c"));
    instance.ddl(new CreateDatabase("d", Map.of()));
    instance.ddl(new DropDatabase("d"));

    assertThat(grants(instance)).isEqualTo(builtIn);
    assertThat(grants(startWithRoles(roles))).isEqualTo(builtIn);
  }

  @Test
  void rejectsRestoredGroupNamedLikePrivilege() {
    RestoreRBAC backup =
        new RestoreRBAC(
            List.of(),
            List.of(),
            List.of(),
            List.of(new PrivilegeGroupMeta("Search", List.of("Query"))));

    assertThat(fixture.start().expectFailure(backup))
        .hasMessageContaining("defined by built in privileges");
  }

  @Test
  void serializesDropRoleWithCollectionRename() {
    Instance instance = fixture.start();
    instance.ddl(newCollection("c"));
    instance.ddl(new CreateRole("reader", ""));
    instance.ddl(grant("Search", "default", "c"));

    instance.proxies.unresponsive = true; // Keeps the rename in flight.
    CompletableFuture<DdlResponse> renamed = instance.send(rename("c", "d"));
    CompletableFuture<DdlResponse> dropped =
        instance.send(new DropRole("reader", /* force= */ true));
    instance.threads.pump();
    assertThat(renamed).isNotDone();
    assertThat(rbac(instance).roles()).containsKey("reader");

    instance.proxies.unresponsive = false;
    instance.threads.await(dropped, Duration.ofMinutes(1));
    assertThat(renamed).isDone();
    assertThat(grants(instance)).isEmpty();
  }

  /// Returns a backup with more grants on collection `c` than fit in one transaction.
  private static RestoreRBAC largeBackup() {
    List<RoleMeta> roles = new ArrayList<>();
    List<GrantMeta> grants = new ArrayList<>();
    GrantMeta.Scope scope = new GrantMeta.Scope("default", Privileges.COLLECTION, "c");
    for (String role : List.of("r0", "r1", "r2", "r3")) {
      roles.add(new RoleMeta(role, ""));
      for (String privilege : Privileges.BUILT_IN.getLast().privileges()) {
        grants.add(new GrantMeta(role, scope, privilege, UserMeta.ROOT));
      }
    }
    return new RestoreRBAC(List.of(), roles, grants, List.of());
  }

  /// Counts the large backup's grants by object name.
  private static Map<String, Long> largeGrants(Instance instance) {
    return rbac(instance).grants().values().stream()
        .filter(grant -> grant.role().startsWith("r"))
        .collect(
            Collectors.groupingBy(
                grant -> grant.scope().object(), TreeMap::new, Collectors.counting()));
  }

  @Test
  void handlesMoreGrantsThanFitInOneTransaction() {
    long all = largeBackup().grants().size();
    // A transaction holds at most 128 operations.
    assertThat(all).isGreaterThan(130);
    Instance instance = fixture.start();
    instance.ddl(newCollection("c"));

    instance.ddl(largeBackup());
    assertThat(largeGrants(instance)).containsExactly(Map.entry("c", all));
    assertThat(largeGrants(fixture.start())).containsExactly(Map.entry("c", all));
    instance = fixture.start();
    instance.ddl(rename("c", "d"));
    assertThat(largeGrants(instance)).containsExactly(Map.entry("d", all));
    assertThat(largeGrants(fixture.start())).containsExactly(Map.entry("d", all));
    instance = fixture.start();
    instance.ddl(drop("d"));
    assertThat(largeGrants(instance)).isEmpty();
    assertThat(largeGrants(fixture.start())).isEmpty();
  }

  @Test
  void completesLargeRenameAfterCrashAtAnyStep() {
    long all = largeBackup().grants().size();
    boolean finished = false;
    boolean sawPartialWrite = false;
    for (int steps = 0; !finished; steps++) {
      CoordinatorFixture fresh = new CoordinatorFixture();
      Instance first = fresh.start();
      first.ddl(newCollection("c"));
      first.ddl(largeBackup());
      CompletableFuture<DdlResponse> renamed = first.send(rename("c", "d"));
      for (int i = 0; i < steps && !finished; i++) {
        finished = !first.threads.step();
      }

      int stored =
          fresh.backingStore.range(KeyRange.prefix("catalog/grant/r")).join().entries().size();
      // A rename writes the new grants before it deletes the old ones.
      sawPartialWrite |= stored > all;
      Instance second = fresh.start();
      second.threads.advance(Duration.ofSeconds(1));

      String name = second.find("default", "d") == null ? "c" : "d";
      assertThat(largeGrants(second)).as("after %d steps", steps).isEqualTo(Map.of(name, all));
      assertThat(name.equals("d") || !renamed.isDone()).isTrue();
    }
    assertThat(sawPartialWrite).isTrue();
  }

  @Test
  void acceptsDuplicateGrantInBackup() {
    Instance instance = fixture.start();
    GrantMeta grant = grant("Search", "default", "c").grant();

    instance.ddl(
        new RestoreRBAC(
            List.of(), List.of(new RoleMeta("reader", "")), List.of(grant, grant), List.of()));

    assertThat(grants(instance)).containsExactly("c:Search");
  }
}
