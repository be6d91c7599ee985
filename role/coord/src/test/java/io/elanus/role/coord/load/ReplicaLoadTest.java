package io.elanus.role.coord.load;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.CONTEXT;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_2;
import static io.elanus.role.coord.fixture.DataCoordFixture.QUERY_NODE;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.NodeId;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.fixture.FakeQueryNode;
import io.elanus.wire.service.QueryCoordService.FindUnservedShards;
import io.elanus.wire.service.QueryCoordService.ListLoadedSegments;
import io.elanus.wire.service.QueryCoordService.LoadState;
import io.elanus.wire.service.QueryCoordService.Replica;
import io.elanus.wire.service.QueryCoordService.UnservedShard;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.IntSupplier;
import org.junit.jupiter.api.Test;

/// Tests replicas: their nodes and delegators, the loss and draining of nodes, coordinator
/// takeovers, the load state, and the release of stray copies.
///
/// A *copy* is a segment loaded on one QueryNode, and a *stray* is a copy that no load accounts
/// for. Tests that only pump the loop show that no timer is involved. The coordinator checks the
/// resource groups every second and looks for strays every 10 seconds.
class ReplicaLoadTest {
  private static final NodeId A = QUERY_NODE;
  private static final NodeId B = new NodeId(7);
  private static final NodeId C = new NodeId(8);

  /// Too large to be merged.
  private static final int ROWS = 600_000;

  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 2);
  private final FakeQueryNode a = fixture.queryNode;
  private final FakeQueryNode b = fixture.addQueryNode(B.value());

  /// Returns the node of each segment in a replica's view of the first shard.
  private List<NodeId> viewOf(int replica) {
    return Objects.requireNonNull(fixture.delegator.shardsOf(replica).get(SHARD_0))
        .view()
        .segments()
        .stream()
        .map(copy -> copy.node())
        .toList();
  }

  private void load(int segments, List<List<NodeId>> replicas) {
    fixture.assignReplicas(replicas);
    for (int i = 1; i <= segments; i++) {
      fixture.flush(i, ROWS);
    }
    fixture.load();
  }

  private void reassign(List<List<NodeId>> replicas) {
    fixture.assignReplicas(replicas);
    fixture.threads.advance(Duration.ofSeconds(1));
  }

  private void finishLoads(FakeQueryNode node) {
    node.autoComplete = true;
    List.copyOf(node.pendingLoads).forEach(node::finish);
    fixture.threads.pump();
  }

  private LoadState state() {
    return fixture.loadStatus().state();
  }

  private List<UnservedShard> unserved() {
    return fixture
        .await(fixture.queryCoord.unservedShards(CONTEXT, new FindUnservedShards(10)))
        .shards();
  }

  @Test
  void followersMoveAFewAtATimeUnlessTheirShardIsUnreadable() {
    int shards = 3 * FollowerStart.PER_NODE;
    DataCoordFixture many = new DataCoordFixture(shards);
    many.delegators.isRemote = true;
    many.addQueryNode(B.value());
    many.addQueryNode(C.value());
    List.of(A, B, C).forEach(node -> many.delegators.add(node, many.delegator));
    many.assignReplicas(List.of(List.of(A), List.of(B)));
    many.load();
    Map<?, ?> second = many.delegator.shardsOf(1);
    assertThat(second).hasSize(shards);

    many.delegator.catchingUp.add(1);
    many.assignReplicas(List.of(List.of(A), List.of(C)));
    many.threads.advance(Duration.ofSeconds(1));
    assertThat(second).as("still serving on B").hasSize(shards - FollowerStart.PER_NODE);
    many.threads.advance(FollowerStart.MAX_HOLD);
    assertThat(second).hasSize(shards - 2 * FollowerStart.PER_NODE);

    // The first replica moves to the same busy node, and the second one cannot serve either.
    many.delegator.shardsOf(0).clear();
    List.of(A, B).forEach(many.delegators::remove);
    many.assignReplicas(List.of(List.of(C), List.of(C)));
    many.threads.advance(Duration.ofSeconds(1));
    assertThat(many.delegator.shardsOf(0)).hasSize(shards);
  }

  @Test
  void eachReplicaHasItsOwnDelegatorAndNodes() {
    fixture.addQueryNode(C.value());
    load(4, List.of(List.of(A), List.of(B, C)));

    assertThat(viewOf(0)).containsExactly(A, A, A, A);
    assertThat(viewOf(1)).containsExactlyInAnyOrder(B, B, C, C);
    assertThat(fixture.shards().replicas())
        .extracting(Replica::nodes)
        .containsExactly(List.of(A), List.of(B, C));
    assertThat(fixture.shards().replicas()).allMatch(replica -> replica.shards().size() == 2);

    fixture.release();
    assertThat(fixture.delegator.shardsOf(0)).isEmpty();
    assertThat(fixture.delegator.shardsOf(1)).isEmpty();
    assertThat(fixture.allQueryNodes).allMatch(node -> node.loaded.isEmpty());
  }

  /// The third replica stands for a stored load with more replicas than nodes.
  @Test
  void loadCompletesWhenEachReplicaWithNodesServes() {
    b.autoComplete = false;
    load(1, List.of(List.of(A), List.of(B), List.of()));
    assertThat(viewOf(0)).containsExactly(A);
    assertThat(fixture.shards().loadedPartitions()).isNotEmpty();
    assertThat(state()).isEqualTo(LoadState.LOADING);
    assertThat(fixture.loadStatus().progress()).isBetween(1, 99);

    finishLoads(b);
    assertThat(state()).isEqualTo(LoadState.LOADED);
    assertThat(fixture.delegator.shardsOf(2)).isEmpty();

    fixture.addQueryNode(C.value()).autoComplete = false;
    reassign(List.of(List.of(A), List.of(B), List.of(C)));
    assertThat(state()).isEqualTo(LoadState.LOADED);
  }

  @Test
  void loadCompletesWithoutReplicaOnLostNode() {
    b.autoComplete = false;
    load(1, List.of(List.of(A), List.of(B)));

    fixture.queryNodes.remove(B);

    assertThat(state()).isEqualTo(LoadState.LOADED);
  }

  @Test
  void loadFailureOnOneNodeDoesNotDelayOthers() {
    b.autoComplete = false;
    load(1, List.of(List.of(B)));
    for (int i = 0; i < 10; i++) {
      List.copyOf(b.pendingLoads).forEach(b::fail);
      fixture.threads.advance(Duration.ofSeconds(10));
    }
    List.copyOf(b.pendingLoads).forEach(b::fail);

    reassign(List.of(List.of(B), List.of(A)));

    assertThat(viewOf(1)).containsExactly(A);
  }

  @Test
  void replicaWithoutNodesLeavesReadsToTheOtherAndRecovers() {
    load(2, List.of(List.of(A, C), List.of(B)));

    fixture.queryNodes.remove(A);
    fixture.threads.pump();
    assertThat(fixture.delegator.shardsOf(0)).isEmpty();
    assertThat(viewOf(1)).containsExactly(B, B);
    assertThat(state()).isEqualTo(LoadState.LOADED);
    assertThat(unserved()).isEmpty();
    assertThat(fixture.shards().replicas().getFirst().shards()).isEmpty();

    fixture.addQueryNode(C.value());
    fixture.threads.pump();
    assertThat(viewOf(0)).containsExactly(C, C);
  }

  @Test
  void lostDelegatorOfOneReplicaIsWatchedAgain() {
    load(1, List.of(List.of(A), List.of(B)));
    fixture.delegator.shardsOf(1).clear();

    fixture.threads.advance(Duration.ofSeconds(12));

    assertThat(viewOf(1)).containsExactly(B);
  }

  @Test
  void changesTheNumberOfReplicasWithoutReleasingSharedCopies() {
    load(4, List.of(List.of(A, B)));
    a.autoComplete = false;

    reassign(List.of(List.of(A), List.of(B)));
    assertThat(viewOf(0)).containsExactlyInAnyOrder(A, A, B, B);
    assertThat(viewOf(1)).containsExactly(B, B, B, B);
    assertThat(state()).isEqualTo(LoadState.LOADING);

    finishLoads(a);
    assertThat(viewOf(0)).containsExactly(A, A, A, A);
    assertThat(b.loaded).hasSize(4);
    assertThat(state()).isEqualTo(LoadState.LOADED);

    reassign(List.of(List.of(A)));
    assertThat(fixture.delegator.shardsOf(1)).isEmpty();
    assertThat(b.loaded).isEmpty();
    assertThat(state()).isEqualTo(LoadState.LOADED);
  }

  /// A read that was sent to the slower replica would silently miss the partition's rows.
  @Test
  void partitionIsReadableOnceNoReplicaServesWithoutIt() {
    fixture.assignReplicas(List.of(List.of(A), List.of(B)));
    fixture.flush(1, PARTITION_2, SHARD_0, ROWS);
    fixture.load(PARTITION_1);
    b.autoComplete = false;

    fixture.load(PARTITION_1, PARTITION_2);
    assertThat(viewOf(0)).containsExactly(A);
    assertThat(fixture.shards().loadedPartitions()).containsExactly(PARTITION_1);

    b.pendingLoads.clear();
    fixture.restart();
    assertThat(fixture.shards().loadedPartitions()).containsExactly(PARTITION_1);

    finishLoads(b);
    assertThat(fixture.shards().loadedPartitions()).containsExactly(PARTITION_1, PARTITION_2);
  }

  @Test
  void isNotReportedAsLoadedWhileNoReplicaCanServe() {
    load(2, List.of(List.of(A, C)));

    fixture.queryNodes.remove(A);
    fixture.queryNodes.remove(B);
    assertThat(state()).isEqualTo(LoadState.LOADING);
    assertThat(fixture.loadStatus().progress()).isLessThan(50);
    assertThat(unserved())
        .containsExactly(new UnservedShard(COLLECTION_ID, SHARD_0, "no QueryNode is available"));
    assertThat(
            fixture
                .await(
                    fixture.queryCoord.loadedSegments(
                        CONTEXT, new ListLoadedSegments(COLLECTION_ID)))
                .segments())
        .isEmpty();

    fixture.addQueryNode(C.value());
    fixture.threads.pump();
    assertThat(state()).isEqualTo(LoadState.LOADED);
    assertThat(unserved()).isEmpty();
  }

  @Test
  void stoppingNodeIsDrainedWithinItsReplica() {
    load(4, List.of(List.of(A, B)));
    b.autoComplete = false;

    fixture.queryNodes.stop(A);
    fixture.threads.pump();
    assertThat(viewOf(0)).containsExactlyInAnyOrder(A, A, B, B);
    assertThat(state()).isEqualTo(LoadState.LOADED);

    finishLoads(b);
    assertThat(viewOf(0)).containsExactly(B, B, B, B);
    assertThat(a.loaded).isEmpty();
  }

  @Test
  void lastNodeOfAReplicaIsDrainedOnceAnotherReplicaServes() {
    b.autoComplete = false;
    load(2, List.of(List.of(A), List.of(B)));

    fixture.queryNodes.stop(A);
    fixture.threads.advance(Duration.ofSeconds(2));
    assertThat(a.loaded).hasSize(2);
    assertThat(fixture.shards().replicas())
        .flatMap(Replica::shards)
        .anyMatch(shard -> shard.nodes().equals(List.of(A)));

    finishLoads(b);
    assertThat(viewOf(1)).containsExactly(B, B);
    assertThat(fixture.delegator.shardsOf(0)).isEmpty();
    assertThat(a.loaded).isEmpty();
    assertThat(state()).isEqualTo(LoadState.LOADED);
  }

  @Test
  void shardsAreUnderReplicatedUntilEveryReplicaServes() {
    IntSupplier underReplicated =
        () ->
            fixture
                .await(fixture.queryCoord.unservedShards(CONTEXT, new FindUnservedShards(0)))
                .underReplicated();
    load(2, List.of(List.of(A), List.of(B)));
    assertThat(underReplicated.getAsInt()).isZero();

    FakeQueryNode c = fixture.addQueryNode(C.value());
    c.autoComplete = false;
    fixture.queryNodes.remove(B);
    reassign(List.of(List.of(A), List.of(C)));
    assertThat(underReplicated.getAsInt()).isOne();

    finishLoads(c);
    assertThat(underReplicated.getAsInt()).isZero();
  }

  @Test
  void nextCoordinatorRoutesReadsPastAReplicaThatIsCatchingUp() {
    load(2, List.of(List.of(A), List.of(B)));
    fixture.delegator.catchingUp.add(1);

    fixture.restart();
    fixture.threads.advance(Duration.ofSeconds(2));

    assertThat(fixture.shards().replicas())
        .map(replica -> replica.shards().size())
        .containsExactly(2, 0);
    assertThat(unserved()).isEmpty();
  }

  @Test
  void onlyNodeKeepsServingWhileItStops() {
    fixture.queryNodes.remove(B);
    load(2, List.of());

    fixture.queryNodes.stop(A);
    fixture.threads.advance(Duration.ofSeconds(30));

    assertThat(viewOf(0)).containsExactly(A, A);
    assertThat(state()).isEqualTo(LoadState.LOADED);
  }

  @Test
  void takeoverKeepsRoutesAndPlacement() {
    load(3, List.of(List.of(B)));
    fixture.assignReplicas(List.of(List.of(A, B)));
    fixture.flushDeltaLog(5, SHARD_0, /* entries= */ 3, /* minTs= */ 50, /* maxTs= */ 60);
    b.autoComplete = false;

    fixture.restart();
    assertThat(b.pendingLoads).hasSize(3);
    assertThat(state()).isEqualTo(LoadState.LOADED);
    assertThat(fixture.shards().loadedPartitions()).containsExactly(PARTITION_1, PARTITION_2);
    assertThat(unserved()).isEmpty();

    finishLoads(b);
    assertThat(viewOf(0)).containsExactly(B, B, B);
    assertThat(a.loadCount).isZero();
  }

  @Test
  void rejoinedNodeKeepsItsSegmentsAndGetsTheDeltaLogsItMissed() {
    load(2, List.of(List.of(B, C), List.of(A)));
    fixture.queryNodes.remove(B);
    fixture.flushDeltaLog(5, SHARD_0, /* entries= */ 3, /* minTs= */ 50, /* maxTs= */ 60);
    FakeQueryNode empty = fixture.addQueryNode(6);
    fixture.assignReplicas(List.of(List.of(new NodeId(6), C), List.of(A)));

    fixture.queryNodes.add(C, b);
    fixture.threads.pump();

    assertThat(viewOf(0)).containsExactly(C, C);
    assertThat(b.loaded.values()).allMatch(request -> request.deltas().size() == 1);
    assertThat(empty.loadCount).isZero();
  }

  /// Loads a segment on `B`, then reassigns the replica to `A` unnoticed.
  private void loadThenReassign() {
    load(1, List.of(List.of(B)));
    assertThat(b.loaded).hasSize(1);
    fixture.assignReplicas(List.of(List.of(A)));
  }

  @Test
  void releasesStrayCopiesOfPreviousCoordinator() {
    loadThenReassign();
    fixture.restart();
    fixture.threads.advance(Duration.ofSeconds(20));

    assertThat(viewOf(0)).containsExactly(A);
    assertThat(b.loaded).isEmpty();
  }

  @Test
  void stoppingNodeLosesItsStraysAtOnce() {
    loadThenReassign();
    fixture.restart();

    fixture.queryNodes.stop(B);
    fixture.threads.pump();

    assertThat(b.loaded).isEmpty();
  }

  @Test
  void finishesReleaseOfPreviousCoordinator() {
    load(1, List.of(List.of(A), List.of(B)));
    fixture.catalog.loads.remove(COLLECTION_ID);
    fixture.restart();
    fixture.threads.advance(Duration.ofSeconds(30));

    assertThat(fixture.allQueryNodes).allMatch(node -> node.loaded.isEmpty());
    assertThat(fixture.delegator.shardsOf(0)).isEmpty();
    assertThat(fixture.delegator.shardsOf(1)).isEmpty();
    fixture.load();
    assertThat(state()).isEqualTo(LoadState.LOADED);
  }

  @Test
  void segmentsOfADroppedCollectionAreReleased() {
    loadThenReassign();
    fixture.catalog.loads.remove(COLLECTION_ID);
    fixture.catalog.collections.remove(COLLECTION_ID);
    fixture.restart();
    fixture.threads.advance(Duration.ofSeconds(20));

    assertThat(b.loaded).isEmpty();
  }

  @Test
  void releasesNoStraysWithoutLeadership() {
    loadThenReassign();
    fixture.isLeader = false;
    fixture.restart();
    fixture.threads.advance(Duration.ofSeconds(20));

    assertThat(b.loaded).hasSize(1);
  }

  @Test
  void servesSegmentsWhileTheyMoveWithTheirGroup() {
    b.autoComplete = false;
    load(1, List.of(List.of(A)));
    fixture.threads.advance(Duration.ofMinutes(1));

    reassign(List.of(List.of(B)));
    assertThat(viewOf(0)).containsExactly(A);
    assertThat(fixture.await(fixture.queryCoord.servingNodes()))
        .isEqualTo(Map.of(COLLECTION_ID, Set.of(A)));

    finishLoads(b);
    assertThat(viewOf(0)).containsExactly(B);
    assertThat(a.loaded).isEmpty();
  }

  @Test
  void keepsReplicaWhenGroupLosesAllNodes() {
    load(4, List.of(List.of(B)));

    reassign(List.of(List.of()));
    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(viewOf(0)).containsExactly(B, B, B, B);
  }

  @Test
  void fallsBackToAnyNodeWhenGroupsAreEmpty() {
    load(1, List.of(List.of()));
    fixture.flush(2, ROWS);

    assertThat(viewOf(0)).containsExactlyInAnyOrder(A, B);
  }
}
