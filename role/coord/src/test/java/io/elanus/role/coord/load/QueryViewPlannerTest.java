package io.elanus.role.coord.load;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.QUERY_NODE;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.segment.TestCollectionSegments;
import io.elanus.wire.meta.SegmentMeta;
import java.util.List;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests view planning on hand-built states, without nodes or an event loop.
class QueryViewPlannerTest {
  private static final SegmentId INPUT = new SegmentId(1);
  private static final SegmentId FIRST_OUTPUT = new SegmentId(2);
  private static final SegmentId SECOND_OUTPUT = new SegmentId(3);

  private final TestCollectionSegments stored = new TestCollectionSegments(COLLECTION_ID);
  private final Set<SegmentId> loaded = new TreeSet<>();
  private QueryViewState views = QueryViewState.EMPTY;

  private final class FakeAvailability implements QueryViewPlanner.Availability {
    @Override
    public SortedSet<NodeId> readyNodes(SegmentRecord record) {
      return isLoaded(record.id()) ? new TreeSet<>(Set.of(QUERY_NODE)) : new TreeSet<>();
    }

    @Override
    public boolean isKnown(SegmentId segment) {
      return isLoaded(segment);
    }

    @Override
    public boolean isLoaded(SegmentId segment) {
      return loaded.contains(segment);
    }

    @Override
    public boolean isIndexed(SegmentRecord record) {
      return false;
    }
  }

  @BeforeEach
  void serveInput() {
    stored.put(segment(INPUT));
    loaded.add(INPUT);
    views = QueryViewState.of(nextView());
  }

  @Test
  void swapsInputOnlyWhenAllOutputsAreReady() {
    compact();
    loaded.add(FIRST_OUTPUT);
    assertThat(nextView().segments()).containsOnlyKeys(INPUT);

    loaded.add(SECOND_OUTPUT);
    assertThat(nextView().segments()).containsOnlyKeys(FIRST_OUTPUT, SECOND_OUTPUT);
    assertThat(nextView().replaced()).containsExactly(INPUT);
  }

  @Test
  void neverRevertsUnacknowledgedSwap() {
    compact();
    loaded.addAll(List.of(FIRST_OUTPUT, SECOND_OUTPUT));
    views = views.afterSending(nextView());

    loaded.remove(SECOND_OUTPUT);

    assertThat(nextView().segments()).containsOnlyKeys(FIRST_OUTPUT, SECOND_OUTPUT);
  }

  @Test
  void loadsUnindexedOutputsWhenInputIsLost() {
    compact();
    assertThat(target().segments()).isEmpty();

    loaded.clear();
    assertThat(target().segments())
        .extracting(SegmentRecord::id)
        .containsExactly(FIRST_OUTPUT, SECOND_OUTPUT);
    assertThat(nextView().segments()).containsOnlyKeys(INPUT);
  }

  @Test
  void discardsTheGrowingCopiesOfAPartitionThatIsNotLoaded() {
    stored.put(segment(FIRST_OUTPUT));
    QueryViewPlanner.Target none =
        planner().target(new TreeSet<>(), /* underMemoryPressure= */ false);
    PlannedView released =
        planner().nextView(none, /* wholeCollection= */ false, List.of(), Set.of(), HybridTs.ZERO);
    assertThat(released.replaced()).contains(FIRST_OUTPUT);

    views = views.afterSending(released);
    assertThat(nextView().serves(PARTITION_1)).isFalse();
    loaded.add(FIRST_OUTPUT);
    assertThat(nextView().segments()).containsOnlyKeys(INPUT, FIRST_OUTPUT);
  }

  private void compact() {
    stored.put(segment(INPUT).replaced(List.of(FIRST_OUTPUT, SECOND_OUTPUT)));
    stored.put(segment(FIRST_OUTPUT));
    stored.put(segment(SECOND_OUTPUT));
  }

  private static SegmentRecord segment(SegmentId id) {
    return SegmentRecord.live(
        SegmentMeta.flushed(
            id,
            new SegmentMeta.Location(COLLECTION_ID, PARTITION_1, SHARD_0),
            "segment",
            DataCoordFixture.stats(id.value(), /* rows= */ 100)));
  }

  private QueryViewPlanner planner() {
    return new QueryViewPlanner(SHARD_0, stored.get(), views, new FakeAvailability());
  }

  private QueryViewPlanner.Target target() {
    return planner().target(new TreeSet<>(Set.of(PARTITION_1)), /* underMemoryPressure= */ false);
  }

  private PlannedView nextView() {
    return planner()
        .nextView(target(), /* wholeCollection= */ true, List.of(), Set.of(), HybridTs.ZERO);
  }
}
