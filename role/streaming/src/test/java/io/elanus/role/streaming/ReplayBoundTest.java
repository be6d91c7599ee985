package io.elanus.role.streaming;

import static io.elanus.role.streaming.StreamingFixtures.OTHER_PARTITION;
import static io.elanus.role.streaming.StreamingFixtures.PCHANNEL;
import static io.elanus.role.streaming.StreamingFixtures.delete;
import static io.elanus.role.streaming.StreamingFixtures.insert;
import static io.elanus.role.streaming.StreamingFixtures.manualFlush;
import static io.elanus.role.streaming.StreamingFixtures.vchannel;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.MessageId;
import io.elanus.role.streaming.recovery.RecoveryStore;
import io.elanus.wire.meta.SegmentMeta;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests that little unflushed data does not keep much flushed data in the replay. Time stands
/// still unless a test advances it, so no timer helps.
final class ReplayBoundTest {
  private static final long SEGMENT_BYTES = 2 << 20;
  private static final int BATCHES_PER_SEGMENT = 8;

  /// A row has 24 bytes.
  private static final int BATCH_ROWS = 11_000;

  private static final int SEGMENT_ROWS = BATCHES_PER_SEGMENT * BATCH_ROWS;
  private static final long BULK = 1;
  private static final long QUIET = 2;

  private final StreamingHarness harness =
      new StreamingHarness().with("elanus.streaming.sealSizeMb", "2").open();
  private long nextKey;

  enum Change {
    NONE,
    INSERT,
    DELETE,
    UPSERT,
    OWN_DELETE,
    OWN_PARTITION
  }

  ReplayBoundTest() {
    harness.createCollection(BULK);
    harness.createCollection(QUIET);
  }

  @AfterEach
  void assertNoFaults() {
    harness.close();
  }

  private void apply(Change change) {
    switch (change) {
      case NONE -> {}
      case INSERT -> harness.appendOne(insert(QUIET, nextKey++, 1));
      case DELETE -> harness.appendOne(delete(QUIET, 7));
      case UPSERT -> harness.appendTxn(delete(QUIET, 7), insert(QUIET, 7, 1));
      case OWN_DELETE -> harness.appendOne(delete(BULK, 7));
      case OWN_PARTITION ->
          harness.appendOne(insert(BULK, OTHER_PARTITION, /* version= */ 1, nextKey++, 1));
    }
  }

  private MessageId appendBatch(long collection) {
    MessageId position = harness.appendOne(insert(collection, nextKey, BATCH_ROWS)).id();
    nextKey += BATCH_ROWS;
    harness.threads.pump();
    return position;
  }

  /// Fills a segment, and returns the position of its last batch.
  private MessageId loadSegment() {
    MessageId last = MessageId.NONE;
    for (int i = 0; i < BATCHES_PER_SEGMENT; i++) {
      last = appendBatch(BULK);
    }
    return last;
  }

  private double backlogBytes() {
    return harness.meters.get("elanus_wal_backlog_bytes").gauge().value();
  }

  private List<SegmentMeta> segmentsOf(long collection) {
    return harness.coord.segments.values().stream()
        .filter(segment -> segment.location().vchannel().equals(vchannel(collection)))
        .toList();
  }

  @ParameterizedTest
  @EnumSource
  void smallChangesDoNotKeepAFlushedBulkLoadInTheReplay(Change change) {
    MessageId flushed = MessageId.NONE;
    for (int i = 0; i < 3; i++) {
      apply(change);
      flushed = loadSegment();
    }
    apply(change);
    loadSegment();

    assertThat(backlogBytes()).isLessThan(1.5 * SEGMENT_BYTES);
    MessageId end = flushed;
    RecoveryStore.Checkpoint stored =
        harness.threads.await(new RecoveryStore(harness.meta, PCHANNEL, harness.term).read());
    assertThat(stored.state().position()).isGreaterThan(end);
    assertThat(stored.flushPoints().values())
        .hasSize(2)
        .allSatisfy(point -> assertThat(point.position()).isGreaterThan(end));
  }

  @Test
  void newOwnerCountsWhatItReplays() {
    apply(Change.DELETE);
    for (int i = 0; i < BATCHES_PER_SEGMENT - 1; i++) {
      appendBatch(BULK);
    }
    harness.appendOne(manualFlush(BULK));
    harness.threads.pump();
    assertThat(harness.coord.deltas).isEmpty();

    harness.meters.clear();
    harness.crash();
    harness.threads.pump();
    assertThat(backlogBytes()).isBetween(0.8 * SEGMENT_BYTES, 1.0 * SEGMENT_BYTES);
    for (int i = 0; i < BATCHES_PER_SEGMENT / 2; i++) {
      appendBatch(BULK);
    }
    harness.appendOne(manualFlush(BULK));
    harness.threads.pump();

    assertThat(harness.coord.deltas).hasSize(1);
    assertThat(backlogBytes()).isZero();
  }

  @Test
  void backlogGrowsWhileTheFlusherIsStalled() {
    harness.coord.failNext(Integer.MAX_VALUE);

    for (int i = 0; i < 3; i++) {
      loadSegment();
    }

    assertThat(backlogBytes()).isBetween(3.0 * SEGMENT_BYTES, 3.1 * SEGMENT_BYTES);
  }

  @Test
  void concurrentLoadsCreateNoSmallSegments() {
    int collections = 5;
    for (long id = QUIET + 1; id <= collections; id++) {
      harness.createCollection(id);
    }

    // Each load starts one batch after the previous one.
    for (int round = 0; round < 3 * BATCHES_PER_SEGMENT; round++) {
      for (long id = 1; id <= Math.min(round + 1, collections); id++) {
        appendBatch(id);
      }
    }

    assertThat(harness.coord.segments.values())
        .hasSizeGreaterThan(2 * collections)
        .allSatisfy(segment -> assertThat(segment.stats().rows()).isGreaterThan(SEGMENT_ROWS / 2));
  }

  @Test
  void smallPartitionAndDeletesOfABulkLoadCutNoSegment() {
    for (int i = 0; i < 4 * BATCHES_PER_SEGMENT; i++) {
      harness.appendTxn(
          delete(BULK, 7), insert(BULK, OTHER_PARTITION, /* version= */ 1, -1000L * (i + 1), 300));
      appendBatch(BULK);
    }
    harness.threads.advance(Duration.ofSeconds(61));

    assertThat(segmentsOf(BULK))
        .hasSize(4)
        .allSatisfy(segment -> assertThat(segment.stats().rows()).isEqualTo(SEGMENT_ROWS));
  }

  @Test
  void quietPartitionDoesNotKeepTheLoadOfAnotherInTheReplay() {
    harness.appendOne(insert(BULK, OTHER_PARTITION, /* version= */ 1, -SEGMENT_ROWS, BATCH_ROWS));

    for (int i = 0; i < 4; i++) {
      loadSegment();
    }

    assertThat(backlogBytes()).isLessThan(1.5 * SEGMENT_BYTES);
  }

  @Test
  void neighborIsNotFlushedWhileTheLoadIsUnflushed() {
    apply(Change.INSERT);

    for (int i = 0; i < BATCHES_PER_SEGMENT - 1; i++) {
      appendBatch(BULK);
    }
    harness.threads.advance(Duration.ofSeconds(61));

    assertThat(segmentsOf(QUIET)).isEmpty();
  }
}
