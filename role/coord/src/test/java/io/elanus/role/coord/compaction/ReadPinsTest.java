package io.elanus.role.coord.compaction;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.CONTEXT;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataCoordService.CompactCollection;
import io.elanus.wire.service.DataCoordService.CompactionOptions;
import io.elanus.wire.service.DataCoordService.PinReads;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/// Tests that iterators hold back compaction until their pins expire (rule C-08).
///
/// Each page pins the iterator's timestamp for 10 minutes. The rows that [DataCoordFixture] flushes
/// here are older than [#SNAPSHOT], and the deletes are newer.
final class ReadPinsTest {
  private static final HybridTs SNAPSHOT = new HybridTs(500);

  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 1);

  private void fetchPage() {
    fixture.await(
        fixture.dataCoord.pinReads(
            CONTEXT, new PinReads(COLLECTION_ID, SNAPSHOT, /* fromClient= */ true)));
  }

  private void compact() {
    fixture.await(
        fixture.dataCoord.compact(
            CONTEXT, new CompactCollection(COLLECTION_ID, CompactionOptions.DEFAULT)));
    fixture.threads.advance(Duration.ofSeconds(1));
  }

  @Test
  void compactionsStopAtAPinUntilItExpires() {
    fetchPage();
    fixture.flush(1, /* rows= */ 100);
    fixture.flush(2, /* rows= */ 100);
    fixture.flushDeltaLog(1, SHARD_0, /* entries= */ 150, /* minTs= */ 600, /* maxTs= */ 700);
    fixture.checkpoint(SHARD_0, /* tick= */ 1000);
    fixture.dataNode.matchedRows = 75;

    compact();
    for (int i = 0; i < 4; i++) {
      fetchPage();
      fixture.threads.advance(Duration.ofMinutes(9));
    }
    assertThat(fixture.liveSegments())
        .extracting(SegmentMeta::deletesAppliedTs)
        .containsExactly(SNAPSHOT);

    fixture.threads.advance(Duration.ofMinutes(2));
    assertThat(fixture.liveSegments())
        .extracting(SegmentMeta::deletesAppliedTs)
        .containsExactly(new HybridTs(1000));
  }

  @Test
  void rejectsOlderReadsAfterCompactionWithoutOutput() {
    fixture.flush(1, /* rows= */ 100);
    fixture.load();
    fixture.flushDeltaLog(1, SHARD_0, /* entries= */ 100, /* minTs= */ 600, /* maxTs= */ 700);
    fixture.checkpoint(SHARD_0, /* tick= */ 1000);
    fixture.dataNode.compactedRows = 0;

    compact();
    assertThat(fixture.servedView().segments()).isEmpty();
    assertThat(fixture.servedView().readableFrom()).isEqualTo(new HybridTs(1000));

    fixture.checkpoint(SHARD_0, /* tick= */ 2000);
    fixture.threads.advance(Duration.ofMinutes(5));
    fixture.restart();
    assertThat(fixture.servedView().readableFrom()).isEqualTo(new HybridTs(1000));
  }

  /// Pins timestamp `t` at time `t` with a timeout of 1,000. Merging may prolong a pin by at most
  /// 10%.
  @Test
  void mergedPinsNeverExpireEarlyAndOnlySlightlyLate() {
    AtomicLong now = new AtomicLong();
    ReadPins pins = new ReadPins(Duration.ofNanos(1000), now::get);
    while (now.incrementAndGet() < 10_000) {
      pins.pin(COLLECTION_ID, new HybridTs(now.get()));
      assertThat(pins.oldest(COLLECTION_ID).value())
          .isBetween(now.get() - 1100, Math.max(1, now.get() - 1000));
    }
    now.addAndGet(1000);
    assertThat(pins.oldest(COLLECTION_ID)).isEqualTo(HybridTs.MAX);
  }
}
