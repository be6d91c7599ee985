package io.elanus.role.coord.datacoord;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.elanus.base.error.InvariantViolation;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.segment.SegmentChange;
import io.elanus.role.coord.segment.SegmentDeletes;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/// Tests that a violated invariant stops the coordinator, stores nothing, and lets the next one
/// start.
final class InvariantViolationTest {
  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 1);

  @Test
  void invalidChangesOfSegmentsAreNotStored() {
    SegmentRecord live = SegmentRecord.live(fixture.flush(1, /* rows= */ 100));
    fixture.checkpoint(SHARD_0, /* tick= */ 100);
    var earlier = new ChannelCheckpoint(SHARD_0, new MessageId(100), new HybridTs(99));

    assertStops("moves back", change -> change.put(earlier));
    assertStops("removed while it is needed", change -> change.remove(live.id()));
    assertStops(
        "changes its contents", change -> change.put(live.withMeta(live.meta().withPath("other"))));
    assertStops(
        "not new live segments", change -> change.put(live.replaced(List.of(new SegmentId(2)))));
    assertStops(
        "unknown delta log",
        change -> change.put(live.withDeletes(SegmentDeletes.inherited(List.of(7L)))));

    assertThat(fixture.dataCoord.segmentCatalog().of(COLLECTION_ID).records())
        .containsExactly(live);
    assertThat(fixture.recovery().checkpoint().tick()).isEqualTo(new HybridTs(100));
  }

  /// Makes the change in a continuation, whose future swallows the exception, and restarts.
  private void assertStops(String message, Consumer<SegmentChange> mutation) {
    Futures.done()
        .thenRun(() ->
            fixture
                .dataCoord
                .segmentCatalog()
                .change(
                    COLLECTION_ID,
                    (_, change) -> {
                      mutation.accept(change);
                      return true;
                    }));

    assertThat(fixture.store.lost().exceptionNow())
        .isInstanceOf(InvariantViolation.class)
        .hasMessageContaining(message);
    assertThat(fixture.store.put("key", new byte[0])).isCompletedExceptionally();
    fixture.restart();
  }

  @Test
  void stoppedCoordinatorDeletesNoFiles() {
    fixture.flush(1, /* rows= */ 100);
    fixture.truncate(SHARD_0, /* tick= */ 100);

    assertThatThrownBy(() -> fixture.store.invariants().check(false, "bug")).hasMessage("bug");
    fixture.threads.advance(Duration.ofMinutes(10));
    assertThat(fixture.objects.list("segments/")).isNotEmpty();

    fixture.restart();
    fixture.threads.advance(Duration.ofMinutes(10));
    assertThat(fixture.objects.list("segments/")).isEmpty();
  }

  @Test
  void compactionThatAlwaysLosesRowsStopsOnlyAFewCoordinators() {
    fixture.dataNode.compactedRows = 399;
    fixture.flushFourSmallSegments();

    int stops = 0;
    for (int start = 0; start < 9; start++) {
      if (catchThrowable(() -> fixture.threads.advance(Duration.ofHours(7))) != null) {
        assertThat(fixture.store.lost().exceptionNow()).hasMessageContaining("loses rows");
        stops++;
      }
      fixture.restart();
    }

    assertThat(stops).as("five attempts, and two in quarantine").isEqualTo(7);
    assertThat(fixture.liveIds()).containsExactly(1L, 2L, 3L, 4L);
    assertThat(fixture.liveSegments())
        .allMatch(segment -> fixture.objects.exists(segment.path() + "/manifest"));
  }
}
