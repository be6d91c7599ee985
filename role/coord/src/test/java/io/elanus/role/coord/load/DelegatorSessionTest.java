package io.elanus.role.coord.load;

import static io.elanus.role.coord.fixture.DataCoordFixture.ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.STREAMING;
import static io.elanus.role.coord.fixture.DataCoordFixture.V0;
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
      new LoadMeta(ID, true, List.of(), List.of(), 1, HybridTs.ZERO);

  private final DataCoordFixture fixture = new DataCoordFixture(1);
  private final DelegatorSession session =
      new DelegatorSession(
          fixture.dataCoord.loop(), fixture.delegators, LoadConfig.DEFAULT, V0, false, () -> {});
  private long version;

  @Test
  void watchesAndUnwatches() {
    watch();
    assertThat(session.state()).isEqualTo(State.IN_SYNC);
    assertThat(session.leader()).isEqualTo(STREAMING);

    session.unwatch(STREAMING);
    fixture.threads.pump();
    assertThat(session.state()).isEqualTo(State.UNWATCHED);
    assertThat(session.nodeToUnwatch(STREAMING)).isNull();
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
        STREAMING,
        new WatchShard(fixture.recovery(), LOAD, List.of(), nextView()),
        PlannedView.EMPTY,
        () -> {});
    fixture.threads.pump();
  }

  private void updateView() {
    session.updateView(
        new UpdateView(V0, LOAD, List.of(), nextView()), PlannedView.EMPTY, () -> {});
    fixture.threads.pump();
  }

  private QueryView nextView() {
    return PlannedView.EMPTY.toQueryView(++version, HybridTs.ZERO);
  }
}
