package io.elanus.role.coord.ddl;

import static io.elanus.role.coord.fixture.CoordinatorFixture.CONTEXT;
import static io.elanus.role.coord.fixture.CoordinatorFixture.DB;
import static io.elanus.role.coord.fixture.CoordinatorFixture.index;
import static io.elanus.role.coord.fixture.CoordinatorFixture.newCollection;
import static io.elanus.role.coord.fixture.CoordinatorFixture.release;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.role.coord.fixture.CoordinatorFixture;
import io.elanus.role.coord.fixture.CoordinatorFixture.Instance;
import io.elanus.wire.meta.ResourceGroupMeta;
import io.elanus.wire.service.CatalogService.FindResourceGroups;
import io.elanus.wire.service.CatalogService.ResourceGroupView;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.DdlRequest.CreateResourceGroup;
import io.elanus.wire.service.DdlRequest.DropResourceGroup;
import io.elanus.wire.service.DdlRequest.TransferNode;
import io.elanus.wire.service.DdlRequest.TransferReplica;
import io.elanus.wire.service.DdlRequest.UpdateResourceGroups;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/// Tests resource group DDL and the placement of nodes and replicas.
///
/// Each call of [CoordinatorFixture#start] starts a new coordinator on the same stores, as after a
/// crash.
class ResourceGroupDdlTest {
  private static final String DEFAULT = ResourceGroupMeta.DEFAULT.name();
  private static final NodeId NODE_1 = new NodeId(1);
  private static final NodeId NODE_2 = new NodeId(2);

  private final CoordinatorFixture fixture = new CoordinatorFixture();

  /// Returns the configuration of a group with at least `requests` and at most `limits` nodes.
  private static ResourceGroupMeta.Config nodes(int requests, int limits) {
    return ResourceGroupMeta.Config.EMPTY.withNodes(requests, limits);
  }

  private static List<ResourceGroupView> groups(Instance instance, String name) {
    return instance
        .threads
        .await(instance.coordinator.catalog().resourceGroups(CONTEXT, new FindResourceGroups(name)))
        .groups();
  }

  private static ResourceGroupView group(Instance instance, String name) {
    return groups(instance, name).getFirst();
  }

  /// A transaction holds at most 128 operations.
  @Test
  void updatesMoreGroupsThanFitInOneTransaction() {
    Instance instance = fixture.start();
    Map<String, ResourceGroupMeta.Config> configs = new TreeMap<>();
    for (int i = 0; i < 130; i++) {
      instance.ddl(new CreateResourceGroup("g" + i, nodes(/* requests= */ 0, /* limits= */ 0)));
      configs.put("g" + i, nodes(/* requests= */ 0, i));
    }

    instance.ddl(new UpdateResourceGroups(configs));

    Instance next = fixture.start();
    configs.forEach(
        (name, config) -> assertThat(group(next, name).meta().config()).as(name).isEqualTo(config));
  }

  @Test
  void persistsGroupsAcrossRestart() {
    Instance instance = fixture.start();
    instance.ddl(new CreateResourceGroup("a", nodes(/* requests= */ 0, /* limits= */ 0)));
    instance.ddl(new CreateResourceGroup("b", nodes(/* requests= */ 1, /* limits= */ 2)));
    instance.ddl(new CreateResourceGroup("b", nodes(/* requests= */ 1, /* limits= */ 2)));
    instance.ddl(new UpdateResourceGroups(Map.of("b", nodes(/* requests= */ 2, /* limits= */ 3))));
    instance.ddl(new DropResourceGroup("a"));
    instance.ddl(new DropResourceGroup("a"));

    for (Instance current : new Instance[] {instance, fixture.start()}) {
      assertThat(groups(current, ""))
          .extracting(view -> view.meta().name())
          .containsExactly(DEFAULT, "b");
      assertThat(group(current, "b").meta().config())
          .isEqualTo(nodes(/* requests= */ 2, /* limits= */ 3));
    }
  }

  @Test
  void persistsNodeMembershipAcrossRestart() {
    Instance instance = fixture.start();
    instance.ddl(new CreateResourceGroup("a", nodes(/* requests= */ 1, /* limits= */ 1)));
    fixture.queryNodes = List.of(NODE_2);
    assertThat(group(instance, "a").nodes()).containsExactly(NODE_2);
    fixture.queryNodes = List.of(NODE_1, NODE_2);
    assertThat(group(instance, DEFAULT).nodes()).containsExactly(NODE_1);

    for (Instance next : new Instance[] {fixture.start(), fixture.start()}) {
      assertThat(group(next, "a").nodes()).containsExactly(NODE_2);
      assertThat(group(next, DEFAULT).nodes()).containsExactly(NODE_1);
    }
  }

  @Test
  void transfersNodesBetweenGroups() {
    fixture.queryNodes = List.of(NODE_1, NODE_2);
    Instance instance = fixture.start();
    instance.ddl(new CreateResourceGroup("a", nodes(/* requests= */ 0, /* limits= */ 0)));
    assertThat(group(instance, DEFAULT).nodes()).containsExactly(NODE_1, NODE_2);

    instance.ddl(new TransferNode(DEFAULT, "a", /* nodes= */ 1));

    assertThat(group(instance, "a").nodes()).containsExactly(NODE_1);
    assertThat(group(instance, "a").meta().config())
        .isEqualTo(nodes(/* requests= */ 1, /* limits= */ 1));
    assertThat(group(instance, DEFAULT).nodes()).containsExactly(NODE_2);
    assertThat(instance.expectFailure(new DropResourceGroup("a")))
        .hasMessage(
            "resource group's limits node num is not 0: invalid parameter[expected=not empty"
                + " resource group][actual=a]");
    assertThat(instance.expectFailure(new TransferNode("a", DEFAULT, /* nodes= */ 2)).code())
        .isEqualTo(ErrorCode.RESOURCE_GROUP_NODE_NOT_ENOUGH);

    instance.ddl(new TransferNode("a", DEFAULT, /* nodes= */ 1));

    assertThat(group(instance, DEFAULT).nodes()).containsExactly(NODE_1, NODE_2);
    instance.ddl(new DropResourceGroup("a"));
  }

  @Test
  void placesReplicasInRequestedGroup() {
    fixture.queryNodes = List.of(NODE_1);
    Instance instance = fixture.start();
    instance.ddl(newCollection("c"));
    instance.ddl(index("c", "vec", ""));
    instance.ddl(new CreateResourceGroup("a", nodes(/* requests= */ 0, /* limits= */ 0)));
    DdlRequest toA =
        new DdlRequest.Load(DB, "c", List.of(), /* replicas= */ 1, List.of("a"), List.of());
    assertThat(instance.expectFailure(toA))
        .hasMessage(
            "call query coordinator LoadCollection: resource group node not enough[rg=a]"
                + "[currentNodeNum=0][expectedNodeNum=1]");
    instance.ddl(new TransferNode(DEFAULT, "a", /* nodes= */ 1));

    instance.ddl(toA);

    assertThat(group(instance, "a").replicas()).isEqualTo(Map.of("c", 1));
    assertThat(instance.expectFailure(new DropResourceGroup("a")))
        .hasMessageStartingWith("some replicas still loaded in resource group[a]");
    instance.ddl(new TransferReplica(DB, "c", "a", DEFAULT, /* replicas= */ 1));
    assertThat(group(instance, "a").replicas()).isEmpty();
    assertThat(group(instance, DEFAULT).replicas()).isEqualTo(Map.of("c", 1));
    instance.ddl(release("c"));
    assertThat(group(instance, DEFAULT).replicas()).isEmpty();
  }

  private static DdlRequest load(int replicas) {
    return new DdlRequest.Load(DB, "c", List.of(), replicas, List.of(), List.of());
  }

  @Test
  void rejectsMoreReplicasThanNodesUnlessTheyAreLoadedAlready() {
    fixture.queryNodes = List.of(NODE_1, NODE_2);
    Instance instance = fixture.start();
    instance.ddl(newCollection("c"));
    instance.ddl(index("c", "vec", ""));
    String message =
        "call query coordinator LoadCollection: when load 3 replica count: service resource"
            + " insufficient[currentQueryNode=2][expectedQueryNode=3]";

    assertThat(instance.expectFailure(load(3))).hasMessage(message);
    instance.ddl(load(2));
    assertThat(instance.expectFailure(load(3))).hasMessage(message);

    fixture.queryNodes = List.of(NODE_1);
    instance.ddl(load(2));
  }

  @Test
  void loadUsesDatabaseReplicaProperties() {
    fixture.queryNodes = List.of(NODE_1, NODE_2);
    Instance instance = fixture.start();
    instance.ddl(newCollection("c"));
    instance.ddl(index("c", "vec", ""));
    instance.ddl(new CreateResourceGroup("a", nodes(/* requests= */ 2, /* limits= */ 2)));
    instance.ddl(
        new DdlRequest.AlterDatabase(
            DB,
            Map.of("database.replica.number", "2", "database.resource_groups", "a"),
            List.of()));

    instance.ddl(CoordinatorFixture.load("c"));

    assertThat(group(instance, "a").replicas()).isEqualTo(Map.of("c", 2));
  }

  @Test
  void alteredReplicaPropertiesChangeTheCurrentLoad() {
    fixture.queryNodes = List.of(NODE_1, NODE_2);
    Instance instance = fixture.start();
    instance.ddl(newCollection("c"));
    instance.ddl(index("c", "vec", ""));
    instance.ddl(CoordinatorFixture.load("c"));

    instance.ddl(alterCollection("collection.replica.number", "2"));
    assertThat(group(instance, DEFAULT).replicas()).isEqualTo(Map.of("c", 2));

    instance.ddl(new CreateResourceGroup("a", nodes(/* requests= */ 2, /* limits= */ 2)));
    Map<String, String> shared =
        Map.of("database.replica.number", "1", "database.resource_groups", "a");
    instance.ddl(new DdlRequest.AlterDatabase(DB, shared, List.of()));
    assertThat(group(instance, "a").replicas()).as("its own count").isEqualTo(Map.of("c", 2));

    instance.ddl(
        new DdlRequest.AlterCollection(DB, "c", Map.of(), List.of("collection.replica.number")));
    for (Instance current : new Instance[] {instance, fixture.start()}) {
      assertThat(group(current, "a").replicas()).isEqualTo(Map.of("c", 1));
      assertThat(group(current, DEFAULT).replicas()).isEmpty();
    }
  }

  @Test
  void rejectsReplicaPropertiesThatTheCurrentLoadCannotSatisfy() {
    fixture.queryNodes = List.of(NODE_1, NODE_2);
    Instance instance = fixture.start();
    instance.ddl(newCollection("c"));
    instance.ddl(index("c", "vec", ""));
    instance.ddl(load(2));

    assertThat(instance.expectFailure(alterCollection("collection.replica.number", "3")))
        .hasMessageContaining("when load 3 replica count");
    assertThat(instance.expectFailure(alterCollection("collection.resource_groups", "absent")))
        .hasMessageContaining("absent");
    assertThat(
            instance.expectFailure(
                new DdlRequest.AlterDatabase(
                    DB, Map.of("database.replica.number", "9999"), List.of())))
        .hasMessageContaining("at most 1024");
    assertThat(instance.collection("c").options().properties())
        .doesNotContainKeys("collection.replica.number", "collection.resource_groups");

    instance.ddl(alterCollection("unrelated", "1"));
    assertThat(group(instance, DEFAULT).replicas()).isEqualTo(Map.of("c", 2));
  }

  private static DdlRequest alterCollection(String key, String value) {
    return new DdlRequest.AlterCollection(DB, "c", Map.of(key, value), List.of());
  }

  @Test
  void rejectsInvalidResourceGroupRequests() {
    Instance instance = fixture.start();
    instance.ddl(new CreateResourceGroup("a", nodes(/* requests= */ 0, /* limits= */ 0)));

    assertThat(
            instance.expectFailure(
                new CreateResourceGroup("a", nodes(/* requests= */ 0, /* limits= */ 1))))
        .hasMessage("resource group already exist, but create with different config[rg=a]");
    instance.ddl(
        new UpdateResourceGroups(Map.of(DEFAULT, nodes(/* requests= */ 0, /* limits= */ 0))));
    assertThat(
            instance
                .expectFailure(
                    new CreateResourceGroup(DEFAULT, nodes(/* requests= */ 0, /* limits= */ 0)))
                .code())
        .isEqualTo(ErrorCode.RESOURCE_GROUP_ALREADY_EXIST);
    assertThat(
            instance.expectFailure(
                new UpdateResourceGroups(Map.of("x", nodes(/* requests= */ 0, /* limits= */ 0)))))
        .hasMessage("resource group not found[rg=x]");
    assertThat(
            instance.expectFailure(
                new CreateResourceGroup("b", nodes(/* requests= */ 2, /* limits= */ 1))))
        .hasMessageStartingWith("limits node num should not less than requests node num")
        .extracting("code")
        .isEqualTo(ErrorCode.RESOURCE_GROUP_ILLEGAL_CONFIG);
    assertThat(instance.expectFailure(new DropResourceGroup(DEFAULT)))
        .hasMessageContaining("default resource group is not deletable");
    assertThat(instance.expectFailure(new TransferNode("a", "a", /* nodes= */ 1)))
        .hasMessageContaining("should not be the same");
  }
}
