package io.elanus.role.coord.load;

import static io.elanus.role.coord.fixture.DataCoordFixture.QUERY_NODE;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static io.elanus.role.coord.fixture.DataCoordFixture.VECTOR_FIELD;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.fixture.FakeQueryNode;
import io.elanus.wire.meta.LoadModes;
import io.elanus.wire.service.QueryCoordService.LoadState;
import io.elanus.wire.service.QueryNodeService.LoadSegment;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Counts the calls and steps that it takes to reconcile a load whose segments a QueryNode holds
/// already. Each step looks up the channel's owner, so the lookups stand for the steps.
class TakeoverTest {
  private static final int SEGMENTS = 8;

  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 1);
  private final FakeQueryNode node = fixture.queryNode;

  @BeforeEach
  void loadIndexedSegmentsWithADeltaLog() {
    fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    for (int i = 1; i <= SEGMENTS; i++) {
      fixture.flush(i, /* rows= */ 600_000);
    }
    fixture.flushDeltaLog(20, SHARD_0, /* entries= */ 3, /* minTs= */ 90, /* maxTs= */ 93);
    fixture.load();
    assertThat(node.loaded.values())
        .allMatch(load -> load.deltas().size() == 1 && load.segment().indexes().size() == 1);
    node.loadCount = 0;
    fixture.delegator.history.clear();
  }

  private void assertReconciledWithLoads(int loads) {
    assertThat(fixture.delegator.history).isNotEmpty();
    assertThat(fixture.idsInView(SHARD_0)).hasSize(SEGMENTS);
    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED);
    assertThat(node.loadCount).isEqualTo(loads);
  }

  private void flushAnotherDeltaLog() {
    fixture.flushDeltaLog(21, SHARD_0, /* entries= */ 3, /* minTs= */ 94, /* maxTs= */ 97);
  }

  @Test
  void adoptsCurrentCopiesWithoutLoads() {
    fixture.restart();
    assertReconciledWithLoads(0);

    fixture.threads.advance(Duration.ofSeconds(30));
    assertThat(node.loaded).hasSize(SEGMENTS);
    fixture.release();
    assertThat(node.loaded).isEmpty();
  }

  @Test
  void adoptsCurrentCopiesOfARejoinedNode() {
    fixture.queryNodes.remove(QUERY_NODE);
    fixture.threads.pump();
    fixture.queryNodes.add(new NodeId(9), node);
    fixture.threads.pump();

    assertReconciledWithLoads(0);
    assertThat(fixture.servedView().segments()).allMatch(copy -> copy.node().value() == 9);
  }

  @Test
  void loadsCopiesThatLackADeltaLog() {
    flushAnotherDeltaLog();
    fixture.restart();

    assertReconciledWithLoads(SEGMENTS);
    assertThat(node.loaded.values()).allMatch(load -> load.deltas().size() == 2);
  }

  @Test
  void loadsCopyThatLacksAnIndex() {
    node.loaded.computeIfPresent(
        new SegmentId(1),
        (_, load) ->
            new LoadSegment(
                load.segment().withIndexes(List.of()), load.deltas(), LoadModes.UNSPECIFIED));
    fixture.restart();

    assertReconciledWithLoads(1);
  }

  @Test
  void doesNotAdoptCopiesThatWereReleasedSinceTheSurvey() {
    fixture.restart();
    fixture.release();
    fixture.load();

    assertReconciledWithLoads(SEGMENTS);
  }

  @Test
  void loadResponsesThatArriveTogetherShareAStep() {
    flushAnotherDeltaLog();
    node.autoComplete = false;
    fixture.restart();
    fixture.ownerLookups = 0;
    node.finish(node.pendingLoads.getFirst());
    fixture.threads.pump();
    int perStep = fixture.ownerLookups;

    List.copyOf(node.pendingLoads.subList(1, SEGMENTS - 1)).forEach(node::finish);
    fixture.threads.pump();

    assertThat(perStep).isPositive();
    assertThat(fixture.ownerLookups).isEqualTo(2 * perStep);
  }

  @Test
  void checksDoNotStepAShardThatAwaitsItsDelegator() {
    fixture.threads.advance(Duration.ofSeconds(2));
    fixture.ownerLookups = 0;
    fixture.threads.advance(Duration.ofSeconds(3));
    int whenSettled = fixture.ownerLookups;

    fixture.delegator.hangs = true;
    fixture.restart();
    fixture.ownerLookups = 0;
    fixture.threads.advance(Duration.ofSeconds(3));

    assertThat(fixture.ownerLookups).isEqualTo(whenSettled);
  }
}
