package io.elanus.role.coord.load;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.QUERY_NODE;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.NodeId;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.fixture.FakeQueryNode;
import io.elanus.role.coord.load.ReplicaNodes.GroupAssignment;
import io.elanus.wire.service.QueryCoordService.LoadState;
import io.elanus.wire.service.QueryCoordService.Replica;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/// Tests the placement of replicas in resource groups and the release of stray copies.
///
/// A *copy* is a segment loaded on one QueryNode, and a *stray* is a copy that no load accounts
/// for. [DataCoordFixture] starts with the single `QUERY_NODE`; `replicaNodes` stands in for the
/// resource groups. The coordinator checks the nodes every second and looks for strays every 10
/// seconds.
class ReplicaLoadTest {
  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 2);

  private Map<Long, List<Long>> nodesBySegment() {
    TreeMap<Long, List<Long>> bySegment = new TreeMap<>();
    fixture
        .servedView()
        .segments()
        .forEach(copy ->
            bySegment
                .computeIfAbsent(copy.segment().value(), _ -> new ArrayList<>())
                .add(copy.node().value()));
    return bySegment;
  }

  @Test
  void eachReplicaHasEverySegmentOnANodeOfItsGroup() {
    fixture.addQueryNode(7);
    fixture.addQueryNode(8);
    fixture.replicaNodes =
        List.of(
            new GroupAssignment("g", /* replicas= */ 1, List.of(QUERY_NODE)),
            new GroupAssignment("g", /* replicas= */ 1, List.of(new NodeId(7), new NodeId(8))));
    for (int i = 1; i <= 20; i++) {
      fixture.flush(i, /* rows= */ 10);
    }

    fixture.load();

    assertThat(nodesBySegment()).hasSize(20);
    assertThat(nodesBySegment().values())
        .allSatisfy(nodes -> assertThat(nodes).hasSize(2).contains(QUERY_NODE.value()))
        .anySatisfy(nodes -> assertThat(nodes).contains(7L))
        .anySatisfy(nodes -> assertThat(nodes).contains(8L));
    assertThat(fixture.shards().replicas())
        .containsExactly(
            new Replica("g", List.of(QUERY_NODE)),
            new Replica("g", List.of(new NodeId(7), new NodeId(8))));
  }

  @Test
  void loadCompletesWhenEachReplicaHasItsCopies() {
    NodeId other = new NodeId(7);
    FakeQueryNode second = fixture.addQueryNode(other.value());
    second.autoComplete = false;
    fixture.replicaNodes =
        List.of(new GroupAssignment("g", /* replicas= */ 3, List.of(QUERY_NODE, other)));
    fixture.flush(1, /* rows= */ 10);

    fixture.load();
    assertThat(nodesBySegment()).isEqualTo(Map.of(1L, List.of(QUERY_NODE.value())));
    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADING);
    assertThat(fixture.loadStatus().progress()).isBetween(1, 99);
    second.finish(second.pendingLoads.getFirst());
    fixture.threads.pump();

    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED); // There is no third node.
    fixture.addQueryNode(8).autoComplete = false;
    fixture.replicaNodes =
        List.of(
            new GroupAssignment("g", /* replicas= */ 3, List.of(QUERY_NODE, other, new NodeId(8))));
    fixture.threads.advance(Duration.ofSeconds(2));
    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED);
  }

  @Test
  void settledLoadFollowsAChangeOfItsResourceGroup() {
    NodeId other = new NodeId(7);
    fixture.addQueryNode(other.value());
    fixture.replicaNodes =
        List.of(new GroupAssignment("g", /* replicas= */ 1, List.of(QUERY_NODE)));
    fixture.flush(1, /* rows= */ 10);
    fixture.load();
    fixture.threads.advance(Duration.ofMinutes(1));

    fixture.replicaNodes = List.of(new GroupAssignment("g", /* replicas= */ 1, List.of(other)));
    fixture.threads.advance(Duration.ofSeconds(2));

    assertThat(nodesBySegment()).isEqualTo(Map.of(1L, List.of(other.value())));
  }

  @Test
  void loadCompletesWithoutCopyOnLostNode() {
    NodeId other = new NodeId(7);
    fixture.addQueryNode(other.value()).autoComplete = false;
    fixture.replicaNodes =
        List.of(new GroupAssignment("g", /* replicas= */ 2, List.of(QUERY_NODE, other)));
    fixture.flush(1, /* rows= */ 10);
    fixture.load();

    fixture.queryNodes.remove(other);
    fixture.replicaNodes =
        List.of(new GroupAssignment("g", /* replicas= */ 2, List.of(QUERY_NODE)));
    fixture.threads.advance(Duration.ofSeconds(2));

    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED);
  }

  @Test
  void loadFailureOnOneNodeDoesNotDelayOthers() {
    NodeId bad = new NodeId(7);
    FakeQueryNode failing = fixture.addQueryNode(bad.value());
    failing.autoComplete = false;
    fixture.replicaNodes = List.of(new GroupAssignment("g", /* replicas= */ 1, List.of(bad)));
    fixture.flush(1, /* rows= */ 10);
    fixture.load();
    for (int i = 0; i < 10; i++) {
      List.copyOf(failing.pendingLoads).forEach(failing::fail);
      fixture.threads.advance(Duration.ofSeconds(10));
    }
    List.copyOf(failing.pendingLoads).forEach(failing::fail);

    fixture.replicaNodes =
        List.of(new GroupAssignment("g", /* replicas= */ 2, List.of(QUERY_NODE, bad)));
    fixture.threads.advance(Duration.ofSeconds(2));

    assertThat(nodesBySegment()).isEqualTo(Map.of(1L, List.of(QUERY_NODE.value())));
  }

  /// Loads a segment on the node `first`, then reassigns the replica to another node.
  private FakeQueryNode loadThenReassign(NodeId first) {
    FakeQueryNode node = fixture.addQueryNode(first.value());
    fixture.replicaNodes = List.of(new GroupAssignment("g", /* replicas= */ 1, List.of(first)));
    fixture.flush(1, /* rows= */ 10);
    fixture.load();
    assertThat(node.loaded).hasSize(1);
    fixture.replicaNodes =
        List.of(new GroupAssignment("g", /* replicas= */ 1, List.of(QUERY_NODE)));
    return node;
  }

  @Test
  void releasesStrayCopiesOfPreviousCoordinator() {
    FakeQueryNode previousNode = loadThenReassign(new NodeId(7));

    fixture.restart();
    fixture.threads.advance(Duration.ofSeconds(20));

    assertThat(nodesBySegment()).isEqualTo(Map.of(1L, List.of(QUERY_NODE.value())));
    assertThat(previousNode.loaded).isEmpty();
  }

  @Test
  void finishesReleaseOfPreviousCoordinator() {
    FakeQueryNode previousNode = loadThenReassign(new NodeId(7));

    fixture.catalog.loads.remove(COLLECTION_ID);
    fixture.restart();
    fixture.threads.advance(Duration.ofSeconds(20));

    assertThat(previousNode.loaded).isEmpty();
    assertThat(fixture.delegator.shards).isEmpty();
    fixture.load();
    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED);
  }

  @Test
  void segmentsOfADroppedCollectionAreReleased() {
    FakeQueryNode previousNode = loadThenReassign(new NodeId(7));

    fixture.catalog.loads.remove(COLLECTION_ID);
    fixture.catalog.collections.remove(COLLECTION_ID);
    fixture.restart();
    fixture.threads.advance(Duration.ofSeconds(20));

    assertThat(previousNode.loaded).isEmpty();
  }

  @Test
  void releasesNoStraysWithoutLeadership() {
    FakeQueryNode previousNode = loadThenReassign(new NodeId(7));

    fixture.isLeader = false;
    fixture.restart();
    fixture.threads.advance(Duration.ofSeconds(20));

    assertThat(previousNode.loaded).hasSize(1);
  }

  @Test
  void servesSegmentsWhileTheyMoveWithTheirGroup() {
    NodeId other = new NodeId(7);
    FakeQueryNode target = fixture.addQueryNode(other.value());
    target.autoComplete = false;
    fixture.replicaNodes =
        List.of(new GroupAssignment("g", /* replicas= */ 1, List.of(QUERY_NODE)));
    fixture.flush(1, /* rows= */ 10);
    fixture.load();

    fixture.replicaNodes = List.of(new GroupAssignment("g", /* replicas= */ 1, List.of(other)));
    fixture.threads.advance(Duration.ofSeconds(2));
    assertThat(nodesBySegment()).isEqualTo(Map.of(1L, List.of(QUERY_NODE.value())));
    assertThat(fixture.await(fixture.queryCoord.servingNodes()))
        .isEqualTo(Map.of(COLLECTION_ID, Set.of(QUERY_NODE)));
    target.finish(target.pendingLoads.getFirst());
    fixture.threads.pump();

    assertThat(nodesBySegment()).isEqualTo(Map.of(1L, List.of(other.value())));
    assertThat(fixture.loadedIds()).isEmpty();
    assertThat(target.loaded).hasSize(1);
  }

  @Test
  void keepsReplicaWhenGroupLosesAllNodes() {
    fixture.replicaNodes =
        List.of(new GroupAssignment("g", /* replicas= */ 1, List.of(QUERY_NODE)));
    fixture.flush(1, /* rows= */ 10);
    fixture.load();

    fixture.replicaNodes = List.of(new GroupAssignment("g", /* replicas= */ 1, List.of()));
    fixture.threads.advance(Duration.ofSeconds(2));

    assertThat(nodesBySegment()).isEqualTo(Map.of(1L, List.of(QUERY_NODE.value())));
  }

  @Test
  void fallsBackToAnyNodeWhenGroupsAreEmpty() {
    fixture.replicaNodes = List.of(new GroupAssignment("g", /* replicas= */ 1, List.of()));
    fixture.flush(1, /* rows= */ 10);
    fixture.load();
    fixture.flush(2, /* rows= */ 10);
    fixture.threads.advance(Duration.ofSeconds(2));

    assertThat(nodesBySegment())
        .isEqualTo(Map.of(1L, List.of(QUERY_NODE.value()), 2L, List.of(QUERY_NODE.value())));
  }

  @Test
  void keepsRemainingCopiesWhenNodeIsLost() {
    NodeId other = new NodeId(7);
    fixture.addQueryNode(other.value());
    fixture.replicaNodes =
        List.of(new GroupAssignment("g", /* replicas= */ 2, List.of(QUERY_NODE, other)));
    fixture.flush(1, /* rows= */ 10);
    fixture.load();
    assertThat(nodesBySegment()).isEqualTo(Map.of(1L, List.of(QUERY_NODE.value(), other.value())));

    fixture.queryNodes.remove(QUERY_NODE);
    fixture.replicaNodes = List.of(new GroupAssignment("g", /* replicas= */ 2, List.of(other)));
    fixture.threads.advance(Duration.ofSeconds(2));

    assertThat(nodesBySegment()).isEqualTo(Map.of(1L, List.of(other.value())));
    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED);
  }
}
