package io.elanus.role.query.load;

import static io.elanus.role.query.load.QueryNodeFixture.INDEX_A;
import static io.elanus.role.query.load.QueryNodeFixture.SEGMENT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.role.query.QueryMetrics;
import io.elanus.wire.meta.LoadModes;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.QueryNodeService.ListHeldSegments;
import io.elanus.wire.service.QueryNodeService.LoadSegment;
import io.elanus.wire.service.QueryNodeService.ReleaseSegments;
import io.elanus.wire.service.QueryNodeService.SegmentLoaded;
import io.elanus.wire.service.QueryNodeService.SegmentState;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests the reference counting and the listing of loaded segments.
///
/// [QueryNodeFixture] supplies one stored segment. Its files are mapped, so the gauge of mapped
/// bytes shows whether it has been freed.
class SealedSegmentManagerTest {
  private final QueryNodeFixture fixture = new QueryNodeFixture(/* memoryLimitBytes= */ 0);
  private final SimpleMeterRegistry meters = new SimpleMeterRegistry();
  private final QueryMetrics metrics = new QueryMetrics(meters);
  private final SealedSegmentManager manager =
      new SealedSegmentManager(
          new SegmentLoader(
              fixture.store,
              ConfigBinder.defaults(LoadDefaults.class),
              new LoadedDataMemory(MemoryBudget.unlimited(), metrics)),
          fixture.threads,
          metrics);

  private final SegmentMeta segment = fixture.writeSegment();

  @BeforeEach
  void load() {
    fixture.threads.await(manager.load(new LoadSegment(segment, List.of(), LoadModes.UNSPECIFIED)));
  }

  private CompletableFuture<Done> release(long epoch) {
    return manager.release(new ReleaseSegments(List.of(SEGMENT), epoch));
  }

  private @Nullable SegmentState listState(long epoch) {
    return manager.list(new ListHeldSegments(epoch, /* withState= */ true)).getFirst().state();
  }

  private double mappedBytes() {
    return meters.get("elanus_querynode_loaded_mapped_bytes").gauge().value();
  }

  @Test
  void freesReleasedSegmentAfterLastReader() {
    List<LoadedSegment> acquired = manager.acquireAll(List.of(SEGMENT), List.of());

    fixture.threads.await(release(/* epoch= */ 0));
    assertThat(manager.acquire(SEGMENT)).isNull();
    assertThat(mappedBytes()).isPositive();

    LoadedSegment.releaseAll(acquired);
    assertThat(mappedBytes()).isZero();
  }

  @Test
  void keepsNoReferenceAfterFailedOrFilteredAcquire() {
    assertThatThrownBy(() -> manager.acquireAll(List.of(SEGMENT, new SegmentId(99)), List.of()))
        .extracting("code")
        .isEqualTo(ErrorCode.SEGMENT_NOT_LOADED);
    assertThat(manager.acquireAll(List.of(SEGMENT), List.of(new PartitionId(99)))).isEmpty();

    fixture.threads.await(release(/* epoch= */ 0));
    assertThat(mappedBytes()).isZero();
  }

  @Test
  void listsTheStateOnlyWhileNoLoadOrReleaseIsPending() {
    CompletableFuture<SegmentLoaded> load =
        manager.load(
            new LoadSegment(
                segment.withIndexes(List.of(INDEX_A)), List.of(), LoadModes.UNSPECIFIED));
    assertThat(listState(/* epoch= */ 1)).isNull();

    SegmentLoaded loaded = fixture.threads.await(load);
    assertThat(listState(/* epoch= */ 1))
        .isEqualTo(
            new SegmentState(
                List.of(INDEX_A.path()), List.of(), loaded.rows(), loaded.memoryBytes()));

    CompletableFuture<Done> released = release(/* epoch= */ 1);
    assertThat(listState(/* epoch= */ 2)).isNull();
    fixture.threads.await(released);
  }

  @Test
  void rejectsLateReleaseOfPreviousCoordinator() {
    assertThat(listState(/* epoch= */ 2)).isNotNull();
    assertThat(listState(/* epoch= */ 1)).isNotNull();

    assertThat(release(/* epoch= */ 1)).isCompletedExceptionally();
    fixture.threads.pump();
    assertThat(listState(/* epoch= */ 2)).isNotNull();

    fixture.threads.await(release(/* epoch= */ 2));
    assertThat(manager.acquire(SEGMENT)).isNull();
  }
}
