package io.elanus.role.coord.compaction;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.CONTEXT;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataCoordService.CompactCollection;
import io.elanus.wire.service.DataCoordService.CompactionOptions;
import io.elanus.wire.service.DataCoordService.PinReads;
import java.time.Duration;
import java.util.Map;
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
    fetchPage(SNAPSHOT);
  }

  private void fetchPage(HybridTs snapshot) {
    fixture.await(
        fixture.dataCoord.pinReads(
            CONTEXT, new PinReads(COLLECTION_ID, snapshot, /* fromClient= */ true)));
  }

  private void compact() {
    fixture.await(
        fixture.dataCoord.compact(
            CONTEXT, new CompactCollection(COLLECTION_ID, CompactionOptions.DEFAULT)));
    fixture.threads.advance(Duration.ofSeconds(1));
  }

  @Test
  void compactionsStopAtAPinUntilItExpires() {
    fixture.allowIteratorsOfAnyAge();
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
  void renewedPinEndsAtTheMaximumAgeAndCannotBeTakenAgain() {
    HybridTs snapshot = HybridTs.of(fixture.threads.clock().wallMs(), /* logical= */ 0);
    long deleted = snapshot.value() + 1;
    fetchPage(snapshot);
    fixture.flush(1, /* rows= */ 100);
    fixture.flushDeltaLog(1, SHARD_0, /* entries= */ 50, deleted, deleted);
    fixture.checkpoint(SHARD_0, deleted);
    for (int i = 0; i < 24 * 6; i++) {
      fixture.threads.advance(Duration.ofMinutes(10));
      fetchPage(snapshot);
    }
    assertThat(fixture.liveIds()).containsExactly(1L);

    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(fixture.liveSegments())
        .extracting(SegmentMeta::deletesAppliedTs)
        .containsExactly(new HybridTs(deleted));
    assertThatThrownBy(() -> fetchPage(snapshot)).hasMessageContaining("elanus.iterator.maxAge");
    fixture.restart();
    assertThatThrownBy(() -> fetchPage(snapshot)).hasMessageContaining("elanus.iterator.maxAge");
  }

  @Test
  void maximumAgeCountsFromTheStartOfTheHistory() {
    keepHistory(Duration.ofDays(3));
    HybridTs now = HybridTs.of(fixture.threads.clock().wallMs(), /* logical= */ 0);
    HybridTs snapshot = now.minusMs(Duration.ofDays(3).toMillis());
    for (int i = 0; i <= 24 * 6; i++) {
      fetchPage(snapshot);
      fixture.threads.advance(Duration.ofMinutes(10));
    }

    assertThatThrownBy(() -> fetchPage(snapshot)).hasMessageContaining("elanus.iterator.maxAge");
  }

  @Test
  void compactionThatResumesAfterARestartKeepsTheHistory() {
    keepHistory(Duration.ofHours(1));
    HybridTs now = HybridTs.of(fixture.threads.clock().wallMs(), /* logical= */ 0);
    fixture.flush(1, /* rows= */ 100);
    fixture.flush(2, /* rows= */ 100);
    fixture.checkpoint(SHARD_0, now.value());
    fixture.dataNode.autoComplete = false;
    compact();

    fixture.dataNode.autoComplete = true;
    fixture.restart();

    assertThat(fixture.liveSegments())
        .singleElement()
        .matches(merged ->
            now.minusMs(Duration.ofMinutes(59).toMillis()).isAfter(merged.deletesAppliedTs()));
  }

  private void keepHistory(Duration history) {
    CollectionMeta collection = fixture.collection();
    fixture.catalog.collections.put(
        COLLECTION_ID,
        collection.withOptions(
            new CollectionMeta.Options(
                collection.options().consistency(),
                Map.of("elanus.history.seconds", Long.toString(history.toSeconds())))));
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
