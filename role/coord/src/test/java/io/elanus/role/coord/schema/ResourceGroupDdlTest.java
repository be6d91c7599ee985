package io.elanus.role.coord.schema;

import static io.elanus.role.coord.CoordinatorWorld.CONTEXT;
import static io.elanus.role.coord.CoordinatorWorld.DB;
import static io.elanus.role.coord.CoordinatorWorld.index;
import static io.elanus.role.coord.CoordinatorWorld.newCollection;
import static io.elanus.role.coord.CoordinatorWorld.release;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.role.coord.CoordinatorWorld;
import io.elanus.role.coord.CoordinatorWorld.Life;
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

class ResourceGroupDdlTest {
  private static final String DEFAULT = ResourceGroupMeta.DEFAULT.name();
  private static final NodeId N1 = new NodeId(1);
  private static final NodeId N2 = new NodeId(2);

  private final CoordinatorWorld world = new CoordinatorWorld();

  private static ResourceGroupMeta.Config nodes(int requests, int limits) {
    return ResourceGroupMeta.Config.EMPTY.withNodes(requests, limits);
  }

  private static List<ResourceGroupView> groups(Life life, String name) {
    return life.threads
        .await(life.coordinator.catalog().resourceGroups(CONTEXT, new FindResourceGroups(name)))
        .groups();
  }

  private static ResourceGroupView group(Life life, String name) {
    return groups(life, name).getFirst();
  }

  @Test
  void moreGroupsThanATransactionHoldsAreUpdatedAtOnce() {
    Life life = world.start();
    Map<String, ResourceGroupMeta.Config> configs = new TreeMap<>();
    for (int i = 0; i < 130; i++) {
      life.ddl(new CreateResourceGroup("g" + i, nodes(0, 0)));
      configs.put("g" + i, nodes(0, i));
    }

    life.ddl(new UpdateResourceGroups(configs));

    Life next = world.start();
    configs.forEach(
        (name, config) -> assertThat(group(next, name).meta().config()).as(name).isEqualTo(config));
  }

  @Test
  void groupsOutliveTheCoordinator() {
    Life life = world.start();
    life.ddl(new CreateResourceGroup("a", nodes(0, 0)));
    life.ddl(new CreateResourceGroup("b", nodes(1, 2)));
    life.ddl(new CreateResourceGroup("b", nodes(1, 2)));
    life.ddl(new UpdateResourceGroups(Map.of("b", nodes(2, 3))));
    life.ddl(new DropResourceGroup("a"));
    life.ddl(new DropResourceGroup("a"));

    for (Life each : new Life[] {life, world.start()}) {
      assertThat(groups(each, ""))
          .extracting(view -> view.meta().name())
          .containsExactly(DEFAULT, "b");
      assertThat(group(each, "b").meta().config()).isEqualTo(nodes(2, 3));
    }
  }

  @Test
  void nodesStayInTheirGroupsWhenTheCoordinatorRestarts() {
    Life life = world.start();
    life.ddl(new CreateResourceGroup("a", nodes(1, 1)));
    world.queryNodes = List.of(N2);
    assertThat(group(life, "a").nodes()).containsExactly(N2);
    world.queryNodes = List.of(N1, N2);
    assertThat(group(life, DEFAULT).nodes()).containsExactly(N1);

    for (Life next : new Life[] {world.start(), world.start()}) {
      assertThat(group(next, "a").nodes()).containsExactly(N2);
      assertThat(group(next, DEFAULT).nodes()).containsExactly(N1);
    }
  }

  @Test
  void nodesMoveWithWhatGroupsAskFor() {
    world.queryNodes = List.of(N1, N2);
    Life life = world.start();
    life.ddl(new CreateResourceGroup("a", nodes(0, 0)));
    assertThat(group(life, DEFAULT).nodes()).containsExactly(N1, N2);

    life.ddl(new TransferNode(DEFAULT, "a", 1));

    assertThat(group(life, "a").nodes()).containsExactly(N1);
    assertThat(group(life, "a").meta().config()).isEqualTo(nodes(1, 1));
    assertThat(group(life, DEFAULT).nodes()).containsExactly(N2);
    assertThat(life.refused(new DropResourceGroup("a")))
        .hasMessage(
            "resource group's limits node num is not 0: invalid parameter[expected=not empty"
                + " resource group][actual=a]");
    assertThat(life.refused(new TransferNode("a", DEFAULT, 2)).code())
        .isEqualTo(ErrorCode.RESOURCE_GROUP_NODE_NOT_ENOUGH);

    life.ddl(new TransferNode("a", DEFAULT, 1));

    assertThat(group(life, DEFAULT).nodes()).containsExactly(N1, N2);
    life.ddl(new DropResourceGroup("a"));
  }

  @Test
  void replicasAreInTheGroupThatTheLoadNames() {
    world.queryNodes = List.of(N1);
    Life life = world.start();
    life.ddl(newCollection("c"));
    life.ddl(index("c", "vec", ""));
    life.ddl(new CreateResourceGroup("a", nodes(0, 0)));
    DdlRequest toA = new DdlRequest.Load(DB, "c", List.of(), 1, List.of("a"), List.of());
    assertThat(life.refused(toA))
        .hasMessage(
            "call query coordinator LoadCollection: resource group node not enough[rg=a]"
                + "[currentNodeNum=0][expectedNodeNum=1]");
    life.ddl(new TransferNode(DEFAULT, "a", 1));

    life.ddl(toA);

    assertThat(group(life, "a").replicas()).isEqualTo(Map.of("c", 1));
    assertThat(life.refused(new DropResourceGroup("a")))
        .hasMessageStartingWith("some replicas still loaded in resource group[a]");
    life.ddl(new TransferReplica(DB, "c", "a", DEFAULT, 1));
    assertThat(group(life, "a").replicas()).isEmpty();
    assertThat(group(life, DEFAULT).replicas()).isEqualTo(Map.of("c", 1));
    life.ddl(release("c"));
    assertThat(group(life, DEFAULT).replicas()).isEmpty();
  }

  @Test
  void aDatabaseSaysWhereItsCollectionsAreLoaded() {
    world.queryNodes = List.of(N1, N2);
    Life life = world.start();
    life.ddl(newCollection("c"));
    life.ddl(index("c", "vec", ""));
    life.ddl(new CreateResourceGroup("a", nodes(2, 2)));
    life.ddl(
        new DdlRequest.AlterDatabase(
            DB,
            Map.of("database.replica.number", "2", "database.resource_groups", "a"),
            List.of()));

    life.ddl(CoordinatorWorld.load("c"));

    assertThat(group(life, "a").replicas()).isEqualTo(Map.of("c", 2));
  }

  @Test
  void whatCantBeIsRefused() {
    Life life = world.start();
    life.ddl(new CreateResourceGroup("a", nodes(0, 0)));

    assertThat(life.refused(new CreateResourceGroup("a", nodes(0, 1))))
        .hasMessage("resource group already exist, but create with different config[rg=a]");
    life.ddl(new UpdateResourceGroups(Map.of(DEFAULT, nodes(0, 0))));
    assertThat(life.refused(new CreateResourceGroup(DEFAULT, nodes(0, 0))).code())
        .isEqualTo(ErrorCode.RESOURCE_GROUP_ALREADY_EXIST);
    assertThat(life.refused(new UpdateResourceGroups(Map.of("x", nodes(0, 0)))))
        .hasMessage("resource group not found[rg=x]");
    assertThat(life.refused(new CreateResourceGroup("b", nodes(2, 1))))
        .hasMessageStartingWith("limits node num should not less than requests node num")
        .extracting("code")
        .isEqualTo(ErrorCode.RESOURCE_GROUP_ILLEGAL_CONFIG);
    assertThat(life.refused(new DropResourceGroup(DEFAULT)))
        .hasMessageContaining("default resource group is not deletable");
    assertThat(life.refused(new TransferNode("a", "a", 1)))
        .hasMessageContaining("should not be the same");
  }
}
