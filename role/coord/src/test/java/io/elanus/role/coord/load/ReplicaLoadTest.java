package io.elanus.role.coord.load;

import static io.elanus.role.coord.fixture.DataCoordFixture.ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.QUERY;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.NodeId;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.fixture.FakeQueryNode;
import io.elanus.role.coord.load.ReplicaNodes.Share;
import io.elanus.wire.service.QueryCoordService.LoadState;
import io.elanus.wire.service.QueryCoordService.Replica;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class ReplicaLoadTest {
  private final DataCoordFixture world = new DataCoordFixture(2);

  private Map<Long, List<Long>> places() {
    TreeMap<Long, List<Long>> places = new TreeMap<>();
    world
        .served()
        .segments()
        .forEach(copy ->
            places
                .computeIfAbsent(copy.segment().value(), _ -> new ArrayList<>())
                .add(copy.node().value()));
    return places;
  }

  @Test
  void eachReplicaHasEverySegmentOnANodeOfItsGroup() {
    world.addQueryNode(7);
    world.addQueryNode(8);
    world.replicaNodes =
        List.of(
            new Share("g", 1, List.of(QUERY)),
            new Share("g", 1, List.of(new NodeId(7), new NodeId(8))));
    for (int i = 1; i <= 20; i++) {
      world.flush(i, 10);
    }

    world.load();

    assertThat(places()).hasSize(20);
    assertThat(places().values())
        .allSatisfy(nodes -> assertThat(nodes).hasSize(2).contains(QUERY.value()))
        .anySatisfy(nodes -> assertThat(nodes).contains(7L))
        .anySatisfy(nodes -> assertThat(nodes).contains(8L));
    assertThat(world.shards().replicas())
        .containsExactly(
            new Replica("g", List.of(QUERY)),
            new Replica("g", List.of(new NodeId(7), new NodeId(8))));
  }

  @Test
  void aLoadHasEndedWhenEachReplicaHasItsCopies() {
    NodeId other = new NodeId(7);
    FakeQueryNode second = world.addQueryNode(other.value());
    second.auto = false;
    world.replicaNodes = List.of(new Share("g", 3, List.of(QUERY, other)));
    world.flush(1, 10);

    world.load();
    assertThat(places()).isEqualTo(Map.of(1L, List.of(QUERY.value())));
    assertThat(world.status().state()).isEqualTo(LoadState.LOADING);
    assertThat(world.status().progress()).isBetween(1, 99);
    second.finish(second.loading.getFirst());
    world.threads.pump();

    assertThat(world.status().state()).isEqualTo(LoadState.LOADED); // There is no third node.
    world.addQueryNode(8).auto = false;
    world.replicaNodes = List.of(new Share("g", 3, List.of(QUERY, other, new NodeId(8))));
    world.threads.advance(Duration.ofSeconds(2));
    assertThat(world.status().state()).isEqualTo(LoadState.LOADED);
  }

  @Test
  void aLoadEndsWithoutTheCopyOfANodeThatIsGone() {
    NodeId other = new NodeId(7);
    world.addQueryNode(other.value()).auto = false;
    world.replicaNodes = List.of(new Share("g", 2, List.of(QUERY, other)));
    world.flush(1, 10);
    world.load();

    world.queryNodes.down(other);
    world.replicaNodes = List.of(new Share("g", 2, List.of(QUERY)));
    world.threads.advance(Duration.ofSeconds(2));

    assertThat(world.status().state()).isEqualTo(LoadState.LOADED);
  }

  @Test
  void aNodeThatCantLoadASegmentKeepsItFromNoOther() {
    NodeId bad = new NodeId(7);
    FakeQueryNode failing = world.addQueryNode(bad.value());
    failing.auto = false;
    world.replicaNodes = List.of(new Share("g", 1, List.of(bad)));
    world.flush(1, 10);
    world.load();
    for (int i = 0; i < 10; i++) {
      List.copyOf(failing.loading).forEach(failing::fail);
      world.threads.advance(Duration.ofSeconds(10));
    }
    List.copyOf(failing.loading).forEach(failing::fail);

    world.replicaNodes = List.of(new Share("g", 2, List.of(QUERY, bad)));
    world.threads.advance(Duration.ofSeconds(2));

    assertThat(places()).isEqualTo(Map.of(1L, List.of(QUERY.value())));
  }

  /// A coordinator placed a segment on one node and ended; the next one wants it on another.
  private FakeQueryNode placedBefore(NodeId first) {
    FakeQueryNode node = world.addQueryNode(first.value());
    world.replicaNodes = List.of(new Share("g", 1, List.of(first)));
    world.flush(1, 10);
    world.load();
    assertThat(node.loaded).hasSize(1);
    world.replicaNodes = List.of(new Share("g", 1, List.of(QUERY)));
    return node;
  }

  @Test
  void copiesThatACoordinatorBeforePlacedElsewhereAreReleased() {
    FakeQueryNode before = placedBefore(new NodeId(7));

    world.restart();
    world.threads.advance(Duration.ofSeconds(20));

    assertThat(places()).isEqualTo(Map.of(1L, List.of(QUERY.value())));
    assertThat(before.loaded).isEmpty();
  }

  @Test
  void aReleaseThatACoordinatorBeforeBeganIsEnded() {
    FakeQueryNode before = placedBefore(new NodeId(7));

    world.catalog.loads.remove(ID);
    world.restart();
    world.threads.advance(Duration.ofSeconds(20));

    assertThat(before.loaded).isEmpty();
    assertThat(world.delegator.shards).isEmpty();
    world.load();
    assertThat(world.status().state()).isEqualTo(LoadState.LOADED);
  }

  @Test
  void segmentsOfADroppedCollectionAreReleased() {
    FakeQueryNode before = placedBefore(new NodeId(7));

    world.catalog.loads.remove(ID);
    world.catalog.collections.remove(ID);
    world.restart();
    world.threads.advance(Duration.ofSeconds(20));

    assertThat(before.loaded).isEmpty();
  }

  @Test
  void whoMayHaveASuccessorReleasesNothingOfIts() {
    FakeQueryNode before = placedBefore(new NodeId(7));

    world.leads = false;
    world.restart();
    world.threads.advance(Duration.ofSeconds(20));

    assertThat(before.loaded).hasSize(1);
  }

  @Test
  void segmentsMoveWithTheirGroupAndAreServedMeanwhile() {
    NodeId other = new NodeId(7);
    FakeQueryNode target = world.addQueryNode(other.value());
    target.auto = false;
    world.replicaNodes = List.of(new Share("g", 1, List.of(QUERY)));
    world.flush(1, 10);
    world.load();

    world.replicaNodes = List.of(new Share("g", 1, List.of(other)));
    world.threads.advance(Duration.ofSeconds(2));
    assertThat(places()).isEqualTo(Map.of(1L, List.of(QUERY.value())));
    assertThat(world.await(world.loads.places())).isEqualTo(Map.of(ID, Set.of(QUERY)));
    target.finish(target.loading.getFirst());
    world.threads.pump();

    assertThat(places()).isEqualTo(Map.of(1L, List.of(other.value())));
    assertThat(world.loadedIds()).isEmpty();
    assertThat(target.loaded).hasSize(1);
  }

  @Test
  void aReplicaWhoseGroupHasNoNodesStaysWhereItIs() {
    world.replicaNodes = List.of(new Share("g", 1, List.of(QUERY)));
    world.flush(1, 10);
    world.load();

    world.replicaNodes = List.of(new Share("g", 1, List.of()));
    world.threads.advance(Duration.ofSeconds(2));

    assertThat(places()).isEqualTo(Map.of(1L, List.of(QUERY.value())));
  }

  @Test
  void whatIsLoadedIsReadThoughItsGroupsHaveNoNodes() {
    world.replicaNodes = List.of(new Share("g", 1, List.of()));
    world.flush(1, 10);
    world.load();
    world.flush(2, 10);
    world.threads.advance(Duration.ofSeconds(2));

    assertThat(places()).isEqualTo(Map.of(1L, List.of(QUERY.value()), 2L, List.of(QUERY.value())));
  }

  @Test
  void aLostNodeLeavesTheCopiesOfTheOthers() {
    NodeId other = new NodeId(7);
    world.addQueryNode(other.value());
    world.replicaNodes = List.of(new Share("g", 2, List.of(QUERY, other)));
    world.flush(1, 10);
    world.load();
    assertThat(places()).isEqualTo(Map.of(1L, List.of(QUERY.value(), other.value())));

    world.queryNodes.down(QUERY);
    world.replicaNodes = List.of(new Share("g", 2, List.of(other)));
    world.threads.advance(Duration.ofSeconds(2));

    assertThat(places()).isEqualTo(Map.of(1L, List.of(other.value())));
    assertThat(world.status().state()).isEqualTo(LoadState.LOADED);
  }
}
