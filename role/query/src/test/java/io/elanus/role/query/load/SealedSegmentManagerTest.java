package io.elanus.role.query.load;

import static io.elanus.role.query.load.QueryNodeFixture.SEGMENT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.Settings;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.role.query.QueryMetrics;
import io.elanus.wire.service.QueryNodeService.LoadSegment;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests the reference counting of loaded segments.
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
              LoadDefaults.bind(Settings.EMPTY),
              new LoadedDataMemory(MemoryBudget.unlimited(), metrics)),
          fixture.threads,
          metrics);

  @BeforeEach
  void load() {
    fixture.threads.await(manager.load(new LoadSegment(fixture.writeSegment(), List.of())));
  }

  private double mappedBytes() {
    return meters.get("milvus_querynode_loaded_mapped_bytes").gauge().value();
  }

  @Test
  void freesReleasedSegmentAfterLastReader() {
    List<LoadedSegment> acquired = manager.acquireAll(List.of(SEGMENT), List.of());

    fixture.threads.await(manager.release(SEGMENT));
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

    fixture.threads.await(manager.release(SEGMENT));
    assertThat(mappedBytes()).isZero();
  }
}
