package io.elanus.role.coord.compaction;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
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
  /// More than half of the default target size, so that the segments are not merged.
  private static final int ROWS_PER_SEGMENT = 900_000;

  private final TestCollectionSegments state = new TestCollectionSegments(COLLECTION_ID);

  @Test
  void computesAffectedRowsOncePerDeltaLog() {
    for (long id = 1; id <= 20; id++) {
      SegmentMeta.Location location = new SegmentMeta.Location(COLLECTION_ID, PARTITION_1, SHARD_0);
      state.put(
          SegmentRecord.live(
              SegmentMeta.flushed(
                  new SegmentId(id), location, "segment", stats(id, ROWS_PER_SEGMENT))));
    }
    for (long id = 1; id <= 3; id++) {
      HybridTs ts = new HybridTs(1000 + id);
      state.put(new DeltaLogMeta(id, COLLECTION_ID, SHARD_0, "delta", /* entries= */ 10, ts, ts));
    }
    state.put(new ChannelCheckpoint(SHARD_0, new MessageId(1), new HybridTs(2000)));
    List<Long> lookedUp = new ArrayList<>();
    CompactionPlanner planner =
        new CompactionPlanner(
            DataCoordConfig.Compaction.DEFAULT,
            state.get(),
            CompactionPlanner.Mode.AUTO,
            new HybridTs(1002), // The last delta log is above the horizon.
            /* collection= */ null,
            delta -> {
              lookedUp.add(delta.id());
              return 20L * ROWS_PER_SEGMENT;
            });

    assertThat(planner.plan(Set.of())).isEmpty();

    assertThat(lookedUp).containsExactly(1L, 2L, 3L);
  }
}
