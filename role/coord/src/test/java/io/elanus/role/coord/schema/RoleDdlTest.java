package io.elanus.role.coord.schema;

import static io.elanus.role.coord.CoordinatorWorld.CONTEXT;
import static io.elanus.role.coord.CoordinatorWorld.drop;
import static io.elanus.role.coord.CoordinatorWorld.newCollection;
import static io.elanus.role.coord.CoordinatorWorld.rename;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.Settings;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.role.coord.CoordinatorWorld;
import io.elanus.role.coord.CoordinatorWorld.Life;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.AccessMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CatalogService.DdlReply;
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

class RoleDdlTest {
  private final CoordinatorWorld world = new CoordinatorWorld();

  private static AccessMeta access(Life life) {
    return life.threads.await(life.coordinator.catalog().access(CONTEXT, new FindAccess()));
  }

  private static OperatePrivilege grant(String privilege, String database, String object) {
    return new OperatePrivilege(
        new GrantMeta(
            "reader",
            new GrantMeta.Scope(database, Privileges.typeOf(privilege), object),
            privilege,
            UserMeta.ROOT),
        false,
        false);
  }

  private static OperatePrivilege revoke(OperatePrivilege grant) {
    return new OperatePrivilege(grant.grant(), grant.typed(), true);
  }

  private static List<String> grants(Life life) {
    return access(life).grantsOf("reader").stream()
        .map(grant -> grant.scope().object() + ":" + grant.privilege())
        .toList();
  }

  @Test
  void theFirstStartMakesTheDefaultRoles() {
    AccessMeta access = access(world.start());

    assertThat(access.roles()).containsOnlyKeys(RoleMeta.ADMIN, RoleMeta.PUBLIC);
    assertThat(access.grantsOf(RoleMeta.PUBLIC))
        .extracting(GrantMeta::privilege)
        .containsExactlyInAnyOrder("DescribeCollection", "ListAliases", "IndexDetail");
    assertThat(access.builtIn()).isEqualTo(Privileges.BUILT_IN);
  }

  @Test
  void rolesAndGrantsOutliveTheCoordinator() {
    Life life = world.start();
    life.ddl(new CreateCredential("ann", "hash", ""));
    life.ddl(new CreateRole("reader", "reads"));
    life.ddl(new OperateUserRole("ann", "reader", true));
    life.ddl(grant("Load", "default", "c"));
    life.ddl(grant("Search", "default", "c"));
    life.ddl(revoke(grant("Search", "default", "c")));

    for (Life each : new Life[] {life, world.start()}) {
      assertThat(requireNonNull(access(each).users().get("ann")).roles()).containsExactly("reader");
      assertThat(access(each).roles()).containsEntry("reader", new RoleMeta("reader", "reads"));
      assertThat(grants(each)).containsExactly("c:GetLoadState", "c:GetLoadingProgress", "c:Load");
    }
  }

  @Test
  void aRoleWithGrantsIsDroppedByForceOnly() {
    Life life = world.start();
    life.ddl(new CreateCredential("ann", "hash", ""));
    life.ddl(new CreateRole("reader", ""));
    life.ddl(new OperateUserRole("ann", "reader", true));
    life.ddl(grant("Search", "default", "c"));

    assertThat(life.refused(new DropRole("reader", false)))
        .hasMessageContaining("fail to drop the role that it has privileges");
    life.ddl(new DropRole("reader", true));

    for (Life each : new Life[] {life, world.start()}) {
      assertThat(access(each).roles()).doesNotContainKey("reader");
      assertThat(requireNonNull(access(each).users().get("ann")).roles()).isEmpty();
      assertThat(grants(each)).isEmpty();
    }
  }

  @Test
  void grantsFollowTheirCollectionAndEndWithIt() {
    Life life = world.start();
    life.ddl(newCollection("c"));
    life.ddl(new CreateRole("reader", ""));
    life.ddl(grant("Search", "default", "c"));
    life.ddl(grant("Search", "default", "*"));

    life.ddl(rename("c", "d"));
    assertThat(grants(life)).containsExactly("*:Search", "d:Search");
    life.ddl(drop("d"));
    assertThat(grants(life)).containsExactly("*:Search");
    assertThat(grants(world.start())).containsExactly("*:Search");
  }

  @Test
  void grantsOnUsersStayWhenACollectionOfTheirNameGoes() {
    Life life = world.start();
    life.ddl(newCollection("ann"));
    life.ddl(new CreateRole("reader", ""));
    life.ddl(grant("SelectUser", "default", "ann"));
    life.ddl(grant("DropCollection", "default", "ann"));

    life.ddl(rename("ann", "bob"));
    assertThat(grants(life)).containsExactlyInAnyOrder("ann:SelectUser", "bob:DropCollection");
    life.ddl(drop("bob"));
    assertThat(grants(life)).containsExactly("ann:SelectUser");
  }

  @Test
  void grantsInADatabaseEndWithIt() {
    Life life = world.start();
    life.ddl(new CreateDatabase("d", Map.of()));
    life.ddl(new CreateRole("reader", ""));
    life.ddl(grant("Search", "d", "*"));
    life.ddl(grant("Query", "*", "*"));

    life.ddl(new DropDatabase("d"));
    assertThat(grants(life)).containsExactly("*:Query");
    assertThat(grants(world.start())).containsExactly("*:Query");
  }

  @Test
  void grantsOfTheAdministratorStay() {
    Life life = world.start();
    for (String role : List.of(RoleMeta.ADMIN, RoleMeta.PUBLIC)) {
      GrantMeta.Scope everywhere = new GrantMeta.Scope("*", Privileges.COLLECTION, "*");
      OperatePrivilege grant =
          new OperatePrivilege(
              new GrantMeta(role, everywhere, "Search", UserMeta.ROOT), false, false);
      if (role.equals(RoleMeta.PUBLIC)) {
        life.ddl(grant);
      } else {
        assertThat(life.refused(grant)).hasMessageContaining("which can't be altered");
        assertThat(life.refused(revoke(grant))).hasMessageContaining("which can't be altered");
      }
    }
  }

  @Test
  void aPrivilegeGroupMayHoldAnotherOfItsLevel() {
    Life life = world.start();
    life.ddl(new CreateRole("reader", ""));
    for (String name : List.of("outer", "inner", "cluster")) {
      life.ddl(new CreatePrivilegeGroup(name));
    }
    life.ddl(new OperatePrivilegeGroup("cluster", List.of("CreateDatabase"), true));
    life.ddl(new OperatePrivilegeGroup("inner", List.of("Search"), true));
    life.ddl(new OperatePrivilegeGroup("outer", List.of("inner", "Query"), true));
    life.ddl(new OperatePrivilegeGroup("inner", List.of("outer"), true));

    assertThat(life.refused(new OperatePrivilegeGroup("outer", List.of("cluster"), true)))
        .hasMessageContaining("privileges are not the same privilege level");
    life.ddl(grant("outer", "default", "c"));
    assertThat(grants(life)).containsExactly("c:outer");
  }

  @Test
  void whatCantBeIsRefused() {
    Life life = world.start();
    life.ddl(new CreateRole("reader", ""));

    assertThat(life.refused(new CreateRole("reader", "")))
        .hasMessageContaining("role [name:\"reader\"] already exists");
    assertThat(life.refused(new DropRole(RoleMeta.ADMIN, true)))
        .hasMessageContaining("is a default role, which can't be dropped")
        .extracting("code")
        .isEqualTo(ErrorCode.PRIVILEGE_NOT_PERMITTED);
    assertThat(life.refused(new DropRole("writer", true)))
        .hasMessageContaining("not found the role");
    assertThat(life.refused(new AlterRole("writer", "writes"))).hasMessage("role not exists");
    assertThat(life.refused(new OperateUserRole("ann", "reader", true)))
        .hasMessageContaining("not found the user");
    life.ddl(new OperateUserRole("ann", "reader", false));
    assertThat(life.refused(grant("Guess", "default", "*")))
        .hasMessageContaining("not found the privilege name[Guess]");
    assertThat(life.refused(grant("ClusterAdmin", "default", "*")))
        .hasMessageContaining("should be * for the cluster level privilege: ClusterAdmin");
    assertThat(life.refused(grant("DatabaseAdmin", "default", "c")))
        .hasMessageContaining("collectionName should be * for the database level");
    for (int i = 0; i < 7; i++) {
      life.ddl(new CreateRole("r" + i, ""));
    }
    assertThat(life.refused(new CreateRole("r7", "")))
        .hasMessageContaining("the number of roles has reached the limit");
  }

  @Test
  void aPrivilegeGroupHoldsOneLevelAndStaysWhileItIsGranted() {
    Life life = world.start();
    life.ddl(new CreateRole("reader", ""));
    life.ddl(new CreatePrivilegeGroup("mine"));
    life.ddl(new OperatePrivilegeGroup("mine", List.of("Search", "Query"), true));
    life.ddl(new OperatePrivilegeGroup("mine", List.of("Query"), false));
    life.ddl(grant("mine", "default", "c"));

    assertThat(access(life).groups())
        .containsEntry("mine", new PrivilegeGroupMeta("mine", List.of("Search")));
    assertThat(life.refused(new OperatePrivilegeGroup("mine", List.of("CreateDatabase"), true)))
        .hasMessageContaining("privileges are not the same privilege level");
    assertThat(life.refused(new CreatePrivilegeGroup("Search")))
        .hasMessageContaining("defined by built in privileges");
    assertThat(life.refused(new DropPrivilegeGroup("mine")))
        .hasMessageContaining("privilege group [mine] is used by role [reader]");
    life.ddl(revoke(grant("mine", "default", "c")));
    life.ddl(new DropPrivilegeGroup("mine"));
    assertThat(access(world.start()).groups()).isEmpty();
  }

  @Test
  void aBackupIsRestoredAsAWholeOrNotAtAll() {
    Life life = world.start();
    RestoreRBAC backup =
        new RestoreRBAC(
            List.of(new UserMeta("ann", "hash", "", List.of("reader"))),
            List.of(new RoleMeta("reader", "")),
            List.of(grant("mine", "default", "c").grant()),
            List.of(new PrivilegeGroupMeta("mine", List.of("Search"))));

    life.ddl(backup);
    assertThat(grants(life)).containsExactly("c:mine");
    life.ddl(new DropRole("reader", true));
    assertThat(life.refused(backup)).hasMessageContaining("already exists");
    assertThat(access(life).roles()).doesNotContainKey("reader");
  }

  @Test
  void rolesAndGroupsOfTheSettingsAreThereAndStay() {
    world.config =
        CoordConfig.bind(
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
    Life life = world.start();

    assertThat(grants(life)).containsExactly("*:Search");
    assertThat(life.refused(new DropRole("reader", true)))
        .hasMessageContaining("is a builtin role, which can't be dropped");
    assertThat(life.refused(grant("Query", "default", "*")))
        .hasMessageContaining("is a builtin role, which can't be altered");
    assertThat(access(life).group("CollectionReadOnly"))
        .isEqualTo(new PrivilegeGroupMeta("CollectionReadOnly", List.of("Search", "Query")));
  }

  private Life startWithRoles(String roles) {
    world.config =
        CoordConfig.bind(
            Settings.of(Map.of("builtinRoles.enable", "true", "builtinRoles.roles", roles)));
    return world.start();
  }

  @Test
  void rolesOfTheSettingsMayLeaveOutTheirDatabaseAndPrivileges() {
    Life life =
        startWithRoles(
            """
            {"none": {}, "reader": {"privileges": [
            {"object_type": "Collection", "object_name": "*", "privilege": "Search"}]}}\
            """);

    assertThat(access(life).roles()).containsKey("none");
    assertThat(access(life).grantsOf("reader"))
        .extracting(grant -> grant.scope().database())
        .containsExactly("default");
    life.ddl(newCollection("c"));
    life.ddl(rename("c", "d"));
    life.ddl(drop("d"));
  }

  @Test
  void aPrivilegeOfTheSettingsHasToSayWhatItIsFor() {
    assertThatThrownBy(() -> startWithRoles("{\"reader\": {\"privileges\": [{}]}}"))
        .hasMessageContaining("a privilege of role [reader] lacks its object_type");
  }

  @Test
  void grantsOfTheSettingsStayWhereTheyAre() {
    String roles =
        """
        {"reader": {"privileges": [
        {"object_type": "Collection", "object_name": "c", "privilege": "Search"},
        {"object_type": "Global", "object_name": "*", "privilege": "Query", "db_name": "d"}]}}\
        """;
    Life life = startWithRoles(roles);
    List<String> fixed = grants(life);
    assertThat(fixed).containsExactlyInAnyOrder("c:Search", "*:Query");

    life.ddl(newCollection("c"));
    life.ddl(rename("c", "e"));
    assertThat(grants(life)).isEqualTo(fixed);
    life.ddl(rename("e", "c"));
    life.ddl(drop("c"));
    life.ddl(new CreateDatabase("d", Map.of()));
    life.ddl(new DropDatabase("d"));

    assertThat(grants(life)).isEqualTo(fixed);
    assertThat(grants(startWithRoles(roles))).isEqualTo(fixed);
  }

  @Test
  void aRestoredPrivilegeGroupIsNotNamedLikeAPrivilege() {
    RestoreRBAC backup =
        new RestoreRBAC(
            List.of(),
            List.of(),
            List.of(),
            List.of(new PrivilegeGroupMeta("Search", List.of("Query"))));

    assertThat(world.start().refused(backup))
        .hasMessageContaining("defined by built in privileges");
  }

  @Test
  void noGrantOutlivesItsRoleUnderItsCollectionsNewName() {
    Life life = world.start();
    life.ddl(newCollection("c"));
    life.ddl(new CreateRole("reader", ""));
    life.ddl(grant("Search", "default", "c"));

    life.proxies.silent = true; // So the rename goes on for a while.
    CompletableFuture<DdlReply> renamed = life.send(rename("c", "d"));
    CompletableFuture<DdlReply> dropped = life.send(new DropRole("reader", true));
    life.threads.pump();
    assertThat(renamed).isNotDone();
    assertThat(access(life).roles()).containsKey("reader");

    life.proxies.silent = false;
    life.threads.await(dropped, Duration.ofMinutes(1));
    assertThat(renamed).isDone();
    assertThat(grants(life)).isEmpty();
  }

  /// Four roles that may do everything with the collection `c`: 140 grants.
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

  /// Grants of the large backup by the object that they are on.
  private static Map<String, Long> largeGrants(Life life) {
    return access(life).grants().values().stream()
        .filter(grant -> grant.role().startsWith("r"))
        .collect(
            Collectors.groupingBy(
                grant -> grant.scope().object(), TreeMap::new, Collectors.counting()));
  }

  @Test
  void moreGrantsThanATransactionHoldsAreRestoredMovedAndDropped() {
    long all = largeBackup().grants().size();
    assertThat(all).isGreaterThan(130);
    Life life = world.start();
    life.ddl(newCollection("c"));

    life.ddl(largeBackup());
    assertThat(largeGrants(life)).containsExactly(Map.entry("c", all));
    assertThat(largeGrants(world.start())).containsExactly(Map.entry("c", all));
    life = world.start();
    life.ddl(rename("c", "d"));
    assertThat(largeGrants(life)).containsExactly(Map.entry("d", all));
    assertThat(largeGrants(world.start())).containsExactly(Map.entry("d", all));
    life = world.start();
    life.ddl(drop("d"));
    assertThat(largeGrants(life)).isEmpty();
    assertThat(largeGrants(world.start())).isEmpty();
  }

  @Test
  void aLargeRenameThatIsCutOffAnywhereIsFinishedByTheNextCoordinator() {
    long all = largeBackup().grants().size();
    boolean finished = false;
    boolean sawAPart = false;
    for (int steps = 0; !finished; steps++) {
      CoordinatorWorld fresh = new CoordinatorWorld();
      Life first = fresh.start();
      first.ddl(newCollection("c"));
      first.ddl(largeBackup());
      CompletableFuture<DdlReply> renamed = first.send(rename("c", "d"));
      for (int i = 0; i < steps && !finished; i++) {
        finished = !first.threads.step();
      }

      int stored = fresh.memory.range(KeyRange.prefix("catalog/grant/r")).join().entries().size();
      sawAPart |= stored > all;
      Life second = fresh.start();
      second.threads.advance(Duration.ofSeconds(1));

      String name = second.find("default", "d") == null ? "c" : "d";
      assertThat(largeGrants(second)).as("after %d steps", steps).isEqualTo(Map.of(name, all));
      assertThat(name.equals("d") || !renamed.isDone()).isTrue();
    }
    assertThat(sawAPart).isTrue();
  }

  @Test
  void aBackupMayNameAGrantTwice() {
    Life life = world.start();
    GrantMeta grant = grant("Search", "default", "c").grant();

    life.ddl(
        new RestoreRBAC(
            List.of(), List.of(new RoleMeta("reader", "")), List.of(grant, grant), List.of()));

    assertThat(grants(life)).containsExactly("c:Search");
  }
}
