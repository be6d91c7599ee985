package io.elanus.role.coord.load;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static io.elanus.role.coord.fixture.DataCoordFixture.STREAMING_NODE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.load.DelegatorSession.State;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.service.DelegatorService.QueryView;
import io.elanus.wire.service.DelegatorService.UpdateView;
import io.elanus.wire.service.DelegatorService.WatchShard;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests the state transitions of [DelegatorSession] against a fake delegator.
class DelegatorSessionTest {
  private static final LoadMeta LOAD =
      new LoadMeta(
          COLLECTION_ID,
          /* wholeCollection= */ true,
          List.of(),
          List.of(),
          /* replicas= */ 1,
          HybridTs.ZERO);

  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 1);
  private final DelegatorSession session =
      new DelegatorSession(
          fixture.dataCoord.loop(),
          fixture.delegators,
          LoadConfig.DEFAULT,
          SHARD_0,
          /* replica= */ 0,
          /* mayBeServing= */ false,
          () -> {});
  private long version;

  @Test
  void watchesAndUnwatches() {
    watch();
    assertThat(session.state()).isEqualTo(State.IN_SYNC);
    assertThat(session.leader()).isEqualTo(STREAMING_NODE);

    session.unwatch(STREAMING_NODE, /* allReplicas= */ false, /* version= */ 1);
    fixture.threads.pump();
    assertThat(session.state()).isEqualTo(State.UNWATCHED);
    assertThat(session.nodeToUnwatch(STREAMING_NODE)).isNull();
  }

  @Test
  void requiresViewUpdateAfterWatchWithUnknownOutcome() {
    fixture.delegator.failure = DbException.of(ErrorCode.DEADLINE_EXCEEDED);
    watch();
    assertThat(session.state()).isEqualTo(State.UNKNOWN);
    assertThat(session.backoffNanos()).isPositive();

    fixture.delegator.failure = null;
    watch();
    assertThat(session.state()).isEqualTo(State.OUT_OF_SYNC);

    updateView();
    assertThat(session.state()).isEqualTo(State.IN_SYNC);
  }

  @Test
  void invalidatesWatchWhenDelegatorLosesShard() {
    watch();
    fixture.delegator.shards.clear();

    updateView();

    assertThat(session.state()).isEqualTo(State.UNKNOWN);
    assertThat(session.leader()).isNull();
  }

  @Test
  void rejectsCallsInWrongState() {
    assertThatThrownBy(this::updateView).hasMessageContaining("UNWATCHED");
    watch();
    assertThatThrownBy(this::watch).hasMessageContaining("IN_SYNC");
  }

  private void watch() {
    session.watch(
        STREAMING_NODE,
        new WatchShard(
            fixture.recovery(),
            LOAD,
            List.of(),
            nextView(),
            /* replica= */ 0,
            /* clockReset= */ null),
        PlannedView.EMPTY,
        () -> {});
    fixture.threads.pump();
  }

  private void updateView() {
    session.updateView(
        new UpdateView(SHARD_0, LOAD, List.of(), nextView(), /* replica= */ 0),
        PlannedView.EMPTY,
        () -> {});
    fixture.threads.pump();
  }

  private QueryView nextView() {
    return PlannedView.EMPTY.toQueryView(++version, HybridTs.ZERO, _ -> 0);
  }
}
