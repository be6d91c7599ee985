package io.elanus.role.coord.load;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.fixture.FakeQueryNode;
import io.elanus.wire.service.QueryCoordService.FindShards;
import io.elanus.wire.service.QueryCoordService.LoadState;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests where a segment goes after its load has failed (rule R-29), in a replica of two nodes.
class FailedLoadTest {
  /// Too large to be merged.
  private static final int ROWS = 600_000;

  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 1);
  private final FakeQueryNode a = fixture.queryNode;
  private final FakeQueryNode b = fixture.addQueryNode(7);

  private void load(int segments) {
    for (int i = 1; i <= segments; i++) {
      fixture.flush(i, ROWS);
    }
    fixture.load();
    fixture.threads.pump();
  }

  private void assertReadsFailWith(String reason) {
    FindShards request = new FindShards(DataCoordFixture.COLLECTION_ID);
    assertThatThrownBy(
            () -> fixture.await(fixture.queryCoord.shards(DataCoordFixture.CONTEXT, request)))
        .isInstanceOf(DbException.class)
        .hasMessageContaining(reason);
  }

  @ParameterizedTest
  @EnumSource(
      names = {"IO_FAILED", "MEMORY_LIMIT_EXCEEDED", "DEADLINE_EXCEEDED", "SEGMENT_LOAD_FAILED"})
  void segmentsMoveToTheOtherNodeAtOnce(ErrorCode error) {
    a.loadError = error;

    load(4);

    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED);
    assertThat(b.loaded).hasSize(4);
    assertThat(a.loadCount).isEqualTo(2);
  }

  @Test
  void queuedSegmentsDoNotTryAFailingNode() {
    a.autoComplete = false;
    load(40);

    while (!a.pendingLoads.isEmpty()) {
      a.fail(a.pendingLoads.getFirst());
      fixture.threads.pump();
    }

    assertThat(b.loaded).hasSize(40);
    assertThat(a.loadCount).isLessThan(10);
  }

  @Test
  void lackOfMemoryIsNotReportedWhileAnotherNodeLoads() {
    a.loadError = ErrorCode.MEMORY_LIMIT_EXCEEDED;
    b.autoComplete = false;

    load(2);
    fixture.threads.advance(Duration.ofSeconds(3));

    assertThat(b.pendingLoads).hasSize(2);
    assertThat(fixture.loadStatus().memoryError()).isNull();
  }

  @ParameterizedTest
  @EnumSource(names = {"IO_FAILED", "MEMORY_LIMIT_EXCEEDED"})
  void nodesTakeTurnsWithBackoffUntilOneRecovers(ErrorCode error) {
    a.loadError = error;
    b.loadError = error;
    load(1);

    fixture.threads.advance(Duration.ofMinutes(5));
    assertReadsFailWith(error.text());
    assertThat(a.loadCount).isBetween(10, 40);
    assertThat(b.loadCount).isBetween(10, 40);

    b.loadError = null;
    fixture.threads.advance(Duration.ofSeconds(30));
    assertThat(b.loaded).hasSize(1);
  }

  @Test
  void corruptSegmentTriesEachNodeOnceAndStaysReported() {
    a.loadError = ErrorCode.SEGMENT_LOAD_FAILED;
    b.loadError = ErrorCode.SEGMENT_LOAD_FAILED;
    load(1);

    fixture.threads.advance(Duration.ofMinutes(5));

    assertThat(a.loadCount).isOne();
    assertThat(b.loadCount).isGreaterThan(1);
    assertReadsFailWith("segment load failed");
  }
}
