package io.elanus.role.coord.load;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.CONTEXT;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.QUERY_NODE;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.SegmentStats;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.fixture.FakeQueryNode;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.QueryCoordService.BalanceSegments;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests the automatic balancing of segments and the LoadBalance request. The fixture checks that
/// every view contains only loaded copies.
class SegmentBalancerTest {
  private static final NodeId A = QUERY_NODE;
  private static final NodeId B = new NodeId(7);
  private static final NodeId C = new NodeId(8);

  /// Too large to be merged.
  private static final int ROWS = 600_000;

  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 1);
  private final FakeQueryNode a = fixture.queryNode;

  private void load(int segments) {
    for (int i = 1; i <= segments; i++) {
      fixture.flush(i, ROWS);
    }
    fixture.load();
  }

  private void settle() {
    fixture.threads.advance(Duration.ofMinutes(1));
  }

  private CompletableFuture<Done> move(NodeId source, List<NodeId> targets, SegmentId... segments) {
    return fixture.queryCoord.balance(
        CONTEXT, new BalanceSegments(COLLECTION_ID, source, targets, List.of(segments)));
  }

  private void assertRejected(CompletableFuture<Done> result, ErrorCode code, String message) {
    assertThatThrownBy(() -> fixture.threads.await(result, Duration.ofSeconds(1)))
        .hasMessage(message)
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.code()).isEqualTo(code));
  }

  @Test
  void newNodeGetsItsShareInBoundedStepsAndKeepsIt() {
    load(100);
    FakeQueryNode b = fixture.addQueryNode(B.value());
    b.autoComplete = false;

    settle();
    assertThat(fixture.servedView().segments())
        .hasSize(100)
        .allMatch(copy -> copy.node().equals(A));
    assertThat(a.loaded).hasSize(100);

    b.autoComplete = true;
    List.copyOf(b.pendingLoads).forEach(b::finish);
    fixture.threads.pump();
    assertThat(b.loaded).hasSize(SegmentBalancer.MAX_MOVES);

    settle();
    assertThat(b.loaded.size()).isBetween(44, 50).isEqualTo(b.loadCount);
    assertThat(a.loaded).hasSize(100 - b.loaded.size());
    assertThat(a.loadCount).isEqualTo(100);
  }

  @Test
  void smallCollectionStaysOnOneNodeUntilItGrows() {
    FakeQueryNode b = fixture.addQueryNode(B.value());
    fixture.flush(1, 10_000);
    fixture.flush(2, 10_000);
    fixture.load();
    settle();
    assertThat(a.loaded).hasSize(2);
    assertThat(b.everLoaded).isEmpty();

    fixture.threads.await(move(A, List.of(B), a.loaded.firstKey()), Duration.ofSeconds(1));
    fixture.threads.advance(Duration.ofMinutes(11));
    assertThat(a.loaded).hasSize(2);

    fixture.flush(3, ROWS);
    fixture.flush(4, ROWS);
    settle();
    assertThat(b.loaded).isNotEmpty();
  }

  @Test
  void weighsRowsAndBytes() {
    FakeQueryNode b = fixture.addQueryNode(B.value());
    SegmentStats small = DataCoordFixture.stats(1, ROWS);
    fixture.flush(
        1,
        new SegmentMeta.Location(COLLECTION_ID, PARTITION_1, SHARD_0),
        new SegmentStats(
            ROWS,
            /* sizeBytes= */ 2L << 30,
            small.minTs(),
            small.maxTs(),
            /* schemaVersion= */ 1,
            List.of()));
    fixture.flush(2, 3 * ROWS);
    fixture.flush(3, ROWS);
    fixture.flush(4, ROWS);
    fixture.load();
    settle();

    assertThat(fixture.loadedIds()).containsExactly(1L);
    assertThat(b.loaded).hasSize(3);
  }

  @Test
  void toleratesASmallImbalance() {
    FakeQueryNode b = fixture.addQueryNode(B.value());
    load(40);
    SegmentId first = a.loaded.firstKey();
    fixture.threads.await(move(A, List.of(B), first), Duration.ofSeconds(1));

    fixture.threads.advance(Duration.ofMinutes(20));

    assertThat(b.loaded).hasSize(21).containsKey(first);
  }

  @Test
  void movesBackTheSegmentsThatARejoinedNodeHolds() {
    FakeQueryNode b = fixture.addQueryNode(B.value());
    load(8);
    settle();
    Set<SegmentId> held = Set.copyOf(b.loaded.keySet());
    fixture.queryNodes.remove(B);
    settle();
    assertThat(a.loaded).hasSize(8);

    fixture.queryNodes.add(C, b);
    settle();

    assertThat(b.everLoaded).isEqualTo(held);
    assertThat(b.loaded.keySet()).isEqualTo(held);
    assertThat(a.loaded).hasSize(4);
  }

  @Test
  void spreadsOverMoreNodesThanOnePlacementCompares() {
    for (int id = 10; id < 109; id++) {
      fixture.addQueryNode(id);
    }
    load(200);
    FakeQueryNode late = fixture.addQueryNode(500);
    settle();

    assertThat(late.loaded).isNotEmpty();
    assertThat(fixture.allQueryNodes)
        .allSatisfy(node -> assertThat(node.loaded.size()).isBetween(1, 2));
  }

  @Test
  void requestedMoveCompletesWhenServedAndStaysForAWhile() {
    FakeQueryNode b = fixture.addQueryNode(B.value());
    load(4);
    b.autoComplete = false;

    CompletableFuture<Done> result = move(A, List.of());
    fixture.threads.advance(Duration.ofSeconds(1));
    assertThat(result).isNotDone();
    assertThat(a.loaded).hasSize(2);

    List.copyOf(b.pendingLoads).forEach(b::finish);
    fixture.threads.await(result, Duration.ofSeconds(1));
    fixture.threads.advance(Duration.ofMinutes(9));
    assertThat(a.loaded).isEmpty();

    fixture.threads.advance(Duration.ofMinutes(2));
    assertThat(a.loaded).hasSize(2);
  }

  @Test
  void requestedMoveFailsIfItsTargetLeaves() {
    FakeQueryNode b = fixture.addQueryNode(B.value());
    load(2);
    b.autoComplete = false;
    CompletableFuture<Done> result = move(A, List.of(B));
    fixture.threads.pump();

    fixture.queryNodes.remove(B);

    assertRejected(
        result,
        ErrorCode.NODE_NOT_FOUND,
        "destination node left the replica: node not found[node=7]");
    assertThat(a.loaded).hasSize(2);
  }

  @Test
  void rejectsInvalidRequests() {
    assertRejected(
        move(A, List.of()),
        ErrorCode.COLLECTION_NOT_FULLY_LOADED,
        "collection not fully loaded[collection=1]");
    fixture.addQueryNode(B.value());
    fixture.addQueryNode(C.value());
    fixture.assignReplicas(List.of(List.of(A, B), List.of(C)));
    load(2);

    assertRejected(
        move(new NodeId(99), List.of()),
        ErrorCode.NODE_NOT_FOUND,
        "source node not found in any replica of collection 1: node not found[node=99]");
    assertRejected(
        move(A, List.of(B, C)),
        ErrorCode.NODE_NOT_FOUND,
        "destination node not found in the same replica: node not found[node=8]");
    assertRejected(
        move(A, List.of(B), new SegmentId(1), new SegmentId(2)),
        ErrorCode.SEGMENT_NOT_FOUND,
        "segment not found in source node: segment not found[segment=2]");
    assertThat(fixture.loadedIds()).containsExactly(1L);
  }

  @Test
  void segmentsReturnFromAFailingNodeAndMoveOnceItHasRecovered() {
    load(4);
    FakeQueryNode b = fixture.addQueryNode(B.value());
    b.loadError = ErrorCode.IO_FAILED;

    fixture.threads.advance(Duration.ofMinutes(5));
    assertThat(a.loaded).hasSize(4);
    assertThat(a.loadCount).isEqualTo(4);
    assertThat(b.loadCount).isBetween(2, 10);

    b.loadError = null;
    fixture.threads.advance(Duration.ofMinutes(4));
    assertThat(b.loaded).hasSize(2);
  }

  @Test
  void requestedMoveFailsIfItsTargetCannotLoad() {
    FakeQueryNode b = fixture.addQueryNode(B.value());
    load(2);
    b.loadError = ErrorCode.IO_FAILED;

    assertRejected(
        move(A, List.of(B)),
        ErrorCode.NODE_NOT_AVAILABLE,
        "destination node fails to load segments: node not available[node=7]");
    assertThat(a.loaded).hasSize(1);
  }
}
