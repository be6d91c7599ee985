package io.elanus.role.coord.load;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.CONTEXT;
import static io.elanus.role.coord.fixture.DataCoordFixture.QUERY_NODE;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.fixture.FakeDelegator;
import io.elanus.role.coord.fixture.FakeQueryNode;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.DelegatorService.ViewSegment;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.QueryCoordService.BalanceSegments;
import io.elanus.wire.service.QueryCoordService.FindUnservedShards;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests that reads shift to another node only once that has warmed its cache, and that this wait
/// always ends. The nodes answer a warm-up call only when a test says so.
class WarmupTest {
  private static final NodeId A = QUERY_NODE;
  private static final NodeId B = new NodeId(7);
  private static final NodeId C = new NodeId(8);

  /// Too large to be merged.
  private static final int ROWS = 600_000;

  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 1);
  private final FakeQueryNode a = fixture.queryNode;
  private final FakeQueryNode b = fixture.addQueryNode(B.value());
  private final FakeQueryNode c = fixture.addQueryNode(C.value());

  /// The QueryNode on which each replica was last watched.
  private final Map<Integer, NodeId> hosts = new TreeMap<>();

  @BeforeEach
  void formCluster() {
    fixture.queryNodes.isRemote = true;
    fixture.delegators.isRemote = true;
    List.of(A, B, C).forEach(node -> fixture.delegators.add(node, delegatorsOf(node)));
  }

  /// The nodes share one fake, but each reports only its own followers to a new coordinator.
  private DelegatorService delegatorsOf(NodeId node) {
    InvocationHandler handler =
        (_, method, arguments) -> {
          if (arguments[1] instanceof DelegatorService.WatchShard watch) {
            hosts.put(watch.replica(), node);
          } else if (arguments[1] instanceof DelegatorService.ListFollowers) {
            return CompletableFuture.completedFuture(
                new DelegatorService.Followers(
                    hosts.keySet().stream()
                        .filter(replica -> node.equals(hosts.get(replica)))
                        .map(replica -> new DelegatorService.Follower(SHARD_0, replica))
                        .toList()));
          }
          return method.invoke(fixture.delegator, arguments);
        };
    return (DelegatorService)
        Proxy.newProxyInstance(
            getClass().getClassLoader(), new Class<?>[] {DelegatorService.class}, handler);
  }

  private void load(int segments, int rows, List<List<NodeId>> replicas) {
    fixture.assignReplicas(replicas);
    for (int i = 1; i <= segments; i++) {
      fixture.flush(i, rows);
    }
    fixture.load();
    for (FakeQueryNode node : fixture.allQueryNodes) {
      node.autoWarm = false;
      node.warmed.clear();
    }
  }

  /// Loads segments on A, and lets it drain onto B.
  private void drain(int segments) {
    load(segments, ROWS, List.of(List.of(A)));
    fixture.assignReplicas(List.of(List.of(A, B)));
    fixture.queryNodes.stop(A);
    fixture.threads.pump();
  }

  /// Returns the node of each segment in a replica's view, and nothing without a delegator.
  private List<NodeId> viewOf(int replica) {
    FakeDelegator.Served served = fixture.delegator.shardsOf(replica).get(SHARD_0);
    return served == null
        ? List.of()
        : served.view().segments().stream().map(ViewSegment::node).toList();
  }

  private static List<NodeId> sourcesOf(FakeQueryNode node) {
    return node.pendingWarmups.stream().map(warmup -> warmup.request().source()).toList();
  }

  private void finishWarmups(FakeQueryNode node) {
    node.answerWarmups(/* finished= */ true);
    fixture.threads.pump();
  }

  /// Lets time pass, in which every warm-up call leaves pages to fetch.
  private void warmSlowly(int seconds) {
    for (int i = 0; i < seconds; i++) {
      fixture.allQueryNodes.forEach(node -> node.answerWarmups(/* finished= */ false));
      fixture.threads.advance(Duration.ofSeconds(1));
    }
  }

  private int underReplicated() {
    return fixture
        .await(fixture.queryCoord.unservedShards(CONTEXT, new FindUnservedShards(0)))
        .underReplicated();
  }

  @Test
  void drainingNodeServesUntilItsSuccessorIsWarm() {
    drain(2);
    warmSlowly(5);
    assertThat(sourcesOf(b)).containsExactly(A, A);
    assertThat(viewOf(0)).containsExactly(A, A);

    finishWarmups(b);
    assertThat(viewOf(0)).containsExactly(B, B);
    assertThat(a.loaded).isEmpty();
    assertThat(b.pendingWarmups).isEmpty();
  }

  @Test
  void drainWarmsForAsLongAsTheStoppingNodeCanWait() {
    drain(1);
    warmSlowly(200);
    assertThat(viewOf(0)).containsExactly(A);

    a.isUrgent = true;
    fixture.threads.advance(Duration.ofSeconds(2));
    assertThat(viewOf(0)).containsExactly(B);
    assertThat(a.loaded).isEmpty();
  }

  @Test
  void segmentsTakeTurnsInTheSlotsOfANode() {
    int segments = LoadContext.WARMUPS_PER_NODE + 3;
    drain(segments);
    List<SegmentId> first =
        b.pendingWarmups.stream().map(warmup -> warmup.request().segment()).toList();
    assertThat(first).hasSize(LoadContext.WARMUPS_PER_NODE);

    warmSlowly(1);

    assertThat(b.pendingWarmups)
        .hasSize(LoadContext.WARMUPS_PER_NODE)
        .filteredOn(warmup -> !first.contains(warmup.request().segment()))
        .hasSize(3);
  }

  @Test
  void failedOrUnansweredWarmupDoesNotBlockTheMove() {
    drain(2);

    b.pendingWarmups
        .getFirst()
        .response()
        .completeExceptionally(DbException.of(ErrorCode.IO_FAILED));
    fixture.threads.pump();
    assertThat(viewOf(0)).containsExactly(B, A);

    fixture.threads.advance(WarmupScheduler.CALL_TIMEOUT);
    assertThat(viewOf(0)).containsExactly(B, B);
  }

  @Test
  void coldCopyServesAtOnceIfTheOldNodeDies() {
    drain(1);

    fixture.queryNodes.remove(A);
    fixture.threads.pump();

    assertThat(viewOf(0)).containsExactly(B);
  }

  @Test
  void anotherNodeIsWarmedIfTheNewOneDies() {
    drain(1);

    fixture.assignReplicas(List.of(List.of(A, C)));
    fixture.queryNodes.remove(B);
    fixture.threads.pump();
    assertThat(viewOf(0)).containsExactly(A);

    finishWarmups(c);
    assertThat(viewOf(0)).containsExactly(C);
  }

  @Test
  void releaseDoesNotWaitForAWarmup() {
    drain(1);

    fixture.release();
    warmSlowly(1);

    assertThat(fixture.allQueryNodes)
        .allMatch(node -> node.loaded.isEmpty() && node.pendingWarmups.isEmpty());
  }

  @Test
  void compactionDoesNotWaitForAWarmup() {
    fixture.dataNode.autoComplete = false;
    load(4, /* rows= */ 100, List.of(List.of(A)));
    fixture.threads.advance(Duration.ofMinutes(1));
    fixture.assignReplicas(List.of(List.of(B)));
    fixture.queryNodes.stop(A);
    fixture.threads.pump();
    assertThat(sourcesOf(b)).hasSize(4);

    List.copyOf(fixture.dataNode.compactions).forEach(fixture.dataNode::finish);
    warmSlowly(2);

    assertThat(viewOf(0)).containsExactly(B);
    assertThat(a.loaded).isEmpty();
    assertThat(b.pendingWarmups).isEmpty();
  }

  /// A process with all roles hands over its channels while it drains.
  @Test
  void delegatorThatMovesKeepsReadingTheWarmCopy() {
    drain(1);
    fixture.flushDeltaLog(5, SHARD_0, /* entries= */ 3, /* minTs= */ 50, /* maxTs= */ 60);

    fixture.delegator.shards.clear();
    fixture.channelOwner = B;
    fixture.queryCoord.ownersChanged();
    fixture.threads.pump();
    assertThat(viewOf(0)).containsExactly(A);
    assertThat(fixture.loadRequestOf(1).deltas()).hasSize(1);

    finishWarmups(b);
    assertThat(viewOf(0)).containsExactly(B);
  }

  /// A process with all roles also hands over the leadership.
  @Test
  void nextCoordinatorContinuesTheWarmup() {
    drain(1);
    b.pendingWarmups.clear();

    fixture.restart();
    warmSlowly(5);
    assertThat(viewOf(0)).containsExactly(A);
    assertThat(a.loaded).hasSize(1);

    finishWarmups(b);
    assertThat(viewOf(0)).containsExactly(B);
    assertThat(a.loaded).isEmpty();
  }

  @Test
  void takeoverWithoutAMoveWarmsNothing() {
    load(2, ROWS, List.of(List.of(A), List.of(B)));

    fixture.restart();
    fixture.threads.advance(Duration.ofSeconds(5));

    assertThat(fixture.allQueryNodes).allMatch(node -> node.pendingWarmups.isEmpty());
  }

  @Test
  void balancerWarmsANodeThatHasJoined() {
    load(2, ROWS, List.of(List.of(A)));

    fixture.assignReplicas(List.of(List.of(A, B)));
    warmSlowly(10);
    assertThat(viewOf(0)).containsExactly(A, A);
    assertThat(sourcesOf(b)).containsExactly(A);

    finishWarmups(b);
    assertThat(viewOf(0)).containsExactlyInAnyOrder(A, B);
  }

  @Test
  void requestedMoveSucceedsAlthoughItsWarmupNeverFinishes() {
    load(1, ROWS, List.of(List.of(A)));
    fixture.assignReplicas(List.of(List.of(A, B)));

    CompletableFuture<Done> moved =
        fixture.queryCoord.balance(
            CONTEXT, new BalanceSegments(COLLECTION_ID, A, List.of(B), List.of()));
    warmSlowly(55);
    assertThat(moved).isNotDone();

    warmSlowly(10);
    assertThat(moved).isCompleted();
    assertThat(viewOf(0)).containsExactly(B);
  }

  @Test
  void replicaThatHasNowhereToGoWarmsTheOthersBeforeItStops() {
    load(1, ROWS, List.of(List.of(A), List.of(B), List.of(C)));

    fixture.queryNodes.stop(A);
    fixture.threads.pump();
    b.pendingWarmups.clear();
    c.pendingWarmups.clear();
    fixture.restart();
    finishWarmups(b);
    assertThat(sourcesOf(c)).containsExactly(A);
    assertThat(viewOf(0)).containsExactly(A);

    finishWarmups(c);
    assertThat(b.warmed).hasSize(1);
    assertThat(viewOf(0)).isEmpty();
  }

  @Test
  void replicaThatReturnsIsWarmedByItsPeerBeforeItServes() {
    load(1, ROWS, List.of(List.of(A), List.of(B)));
    fixture.queryNodes.stop(A);
    fixture.threads.pump();
    finishWarmups(b);
    fixture.queryNodes.remove(A);

    fixture.assignReplicas(List.of(List.of(C), List.of(B)));
    warmSlowly(5);
    assertThat(sourcesOf(c)).containsExactly(B);
    assertThat(viewOf(0)).isEmpty();
    assertThat(underReplicated()).as("which keeps a starting process unready").isOne();

    finishWarmups(c);
    assertThat(viewOf(0)).containsExactly(C);
    assertThat(underReplicated()).isZero();
  }

  @Test
  void replicaStartsColdIfNoOtherServes() {
    load(1, ROWS, List.of(List.of(), List.of(B)));
    fixture.assignReplicas(List.of(List.of(C), List.of(B)));
    warmSlowly(2);
    assertThat(viewOf(0)).isEmpty();

    fixture.queryNodes.remove(B);
    fixture.threads.pump();

    assertThat(viewOf(0)).containsExactly(C);
  }

  @Test
  void followerMovesOnceBothItsSuccessorAndTheOtherReplicaAreWarm() {
    load(1, ROWS, List.of(List.of(A), List.of(B)));

    fixture.assignReplicas(List.of(List.of(C), List.of(B)));
    fixture.queryNodes.stop(A);
    fixture.threads.pump();
    assertThat(sourcesOf(b)).containsExactly(A);
    assertThat(sourcesOf(c)).containsExactly(A);

    finishWarmups(c);
    assertThat(viewOf(0)).containsExactly(C);
    assertThat(fixture.shards().shards().getFirst().leaderOf(0)).isEqualTo(A);

    finishWarmups(b);
    assertThat(fixture.shards().shards().getFirst().leaderOf(0)).isEqualTo(C);
  }
}
