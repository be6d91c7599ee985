package io.elanus.role.coord.compaction;

import static io.elanus.role.coord.fixture.DataCoordFixture.ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.P1;
import static io.elanus.role.coord.fixture.DataCoordFixture.V0;
import static io.elanus.role.coord.fixture.DataCoordFixture.stats;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.segment.TestCollectionSegments;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/// Tests the cost of planning. [CompactionTest] covers the resulting plans.
class CompactionPlannerTest {
  private static final int FULL = 900_000;

  private final TestCollectionSegments state = new TestCollectionSegments(ID);

  @Test
  void computesAffectedRowsOncePerDeltaLog() {
    for (long id = 1; id <= 20; id++) {
      SegmentMeta.Location location = new SegmentMeta.Location(ID, P1, V0);
      state.put(
          SegmentRecord.live(
              SegmentMeta.flushed(new SegmentId(id), location, "segment", stats(id, FULL))));
    }
    for (long id = 1; id <= 3; id++) {
      HybridTs ts = new HybridTs(1000 + id);
      state.put(new DeltaLogMeta(id, ID, V0, "delta", 10, ts, ts));
    }
    state.put(new ChannelCheckpoint(V0, new MessageId(1), new HybridTs(2000)));
    List<Long> lookedUp = new ArrayList<>();
    CompactionPlanner planner =
        new CompactionPlanner(
            DataCoordConfig.Compaction.DEFAULT,
            state.get(),
            CompactionPlanner.Mode.AUTO,
            new HybridTs(1002), // The last delta log is above the horizon.
            null,
            delta -> {
              lookedUp.add(delta.id());
              return 20L * FULL;
            });

    assertThat(planner.plan(Set.of())).isEmpty();

    assertThat(lookedUp).containsExactly(1L, 2L, 3L);
  }
}
