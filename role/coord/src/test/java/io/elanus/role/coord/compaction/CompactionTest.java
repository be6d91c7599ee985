package io.elanus.role.coord.compaction;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.CONTEXT;
import static io.elanus.role.coord.fixture.DataCoordFixture.NUMBER_FIELD;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_2;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.SegmentStats;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.fixture.FakeDataNode;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataCoordService.CompactCollection;
import io.elanus.wire.service.DataCoordService.CompactionOptions;
import io.elanus.wire.service.DataCoordService.CompactionStarted;
import io.elanus.wire.service.DataCoordService.CompactionStatus;
import io.elanus.wire.service.DataCoordService.FindCompaction;
import io.elanus.wire.service.DataCoordService.MergedSegments;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests automatic, manual and clustering compaction, including crash recovery.
///
/// The [DataCoordFixture] has collection 1 with the partitions 11 and 12. `flush(id, rows)` reports
/// a segment of the first shard and partition under `segments/1/11/<id>/`, with the time ticks
/// `10*id` to `10*id+9`.
///
/// Four small segments trigger a merge after 5 seconds; `flushFourSmallSegments` flushes segments 1
/// to 4 with 100 rows each. A segment is rewritten if 20% of its rows are deleted. Files are
/// removed a minute after their segment is dropped.
class CompactionTest {
  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 2);

  @Test
  void smallSegmentsAreMergedAndTheirFilesRemoved() {
    fixture.flushFourSmallSegments();
    fixture.flush(5, PARTITION_2, SHARD_0, /* rows= */ 100);
    fixture.checkpoint(SHARD_0, /* tick= */ 1000);

    fixture.threads.advance(Duration.ofSeconds(10));

    assertThat(fixture.liveSegments()).hasSize(2);
    assertThat(fixture.rows(PARTITION_1)).isEqualTo(400);
    fixture.threads.advance(Duration.ofMinutes(2));
    assertThat(fixture.objects.list("segments/1/11/1/")).isEmpty();
    assertThat(fixture.objects.list("segments/1/11/")).hasSize(1);
    assertThat(fixture.knownIds(SHARD_0)).hasSize(2);
  }

  @Test
  void replacedSegmentsAreKnownUntilTheCheckpointPassesThem() {
    fixture.flushFourSmallSegments();
    fixture.checkpoint(SHARD_0, /* tick= */ 25);

    fixture.threads.advance(Duration.ofMinutes(5));

    assertThat(fixture.liveSegments()).hasSize(1);
    assertThat(fixture.knownIds(SHARD_0)).contains(2L, 3L, 4L).doesNotContain(1L);
    fixture.restart();
    assertThat(fixture.knownIds(SHARD_0)).contains(2L, 3L, 4L);
    fixture.checkpoint(SHARD_0, /* tick= */ 100);
    fixture.threads.advance(Duration.ofMinutes(5));
    assertThat(fixture.knownIds(SHARD_0)).hasSize(1);

    // A StreamingNode that replays from an older checkpoint reports the segment again.
    fixture.flush(2, /* rows= */ 100);
    assertThat(fixture.liveSegments()).hasSize(1);
    assertThat(fixture.rows(/* partition= */ null)).isEqualTo(400);
  }

  @Test
  void keepsDataOfCollectionBeingCreatedAcrossRestart() {
    CollectionMeta collection = fixture.collection();
    fixture.catalog.collections.remove(COLLECTION_ID);
    fixture.changing.add(COLLECTION_ID);
    fixture.flush(1, /* rows= */ 100);
    fixture.restart();
    fixture.threads.advance(Duration.ofMinutes(3));

    fixture.catalog.collections.put(COLLECTION_ID, collection);
    fixture.flush(2, /* rows= */ 100);

    assertThat(fixture.liveIds()).containsExactly(1L, 2L);
    assertThat(fixture.objects.list("segments/1/11/1/")).isNotEmpty();
  }

  @Test
  void crashBeforeTheSwapLeavesTheInputs() {
    fixture.dataNode.autoComplete = false;
    fixture.flushFourSmallSegments();
    fixture.threads.advance(Duration.ofSeconds(10));
    assertThat(fixture.dataNode.compactions).hasSize(1);

    fixture.restart();
    // The previous coordinator's task finishes late.
    fixture.dataNode.finish(fixture.dataNode.compactions.getFirst());
    fixture.threads.pump();

    assertThat(fixture.liveIds()).containsExactly(1L, 2L, 3L, 4L);
    assertThat(fixture.rows(/* partition= */ null)).isEqualTo(400);
  }

  @Test
  void crashAfterTheSwapLeavesTheOutput() {
    fixture.flushFourSmallSegments();
    fixture.threads.advance(Duration.ofSeconds(10));

    fixture.restart();

    assertThat(fixture.liveSegments()).hasSize(1);
    assertThat(fixture.rows(/* partition= */ null)).isEqualTo(400);
  }

  @Test
  void retriesSwapWithUnknownOutcome() {
    fixture.dataNode.autoComplete = false;
    fixture.flushFourSmallSegments();
    fixture.threads.advance(Duration.ofSeconds(10));
    fixture.dataNode.autoComplete = true;

    fixture.meta.failNextAfterApply(1, DbException.of(ErrorCode.IO_FAILED));
    fixture.dataNode.finish(fixture.dataNode.compactions.getFirst());
    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(fixture.rows(/* partition= */ null)).isEqualTo(400);
    fixture.restart();
    assertThat(fixture.rows(/* partition= */ null)).isEqualTo(400);
  }

  @Test
  void failedCompactionLeavesTheInputsAndRunsAgain() {
    fixture.dataNode.failure = DbException.of(ErrorCode.IO_FAILED);
    fixture.flushFourSmallSegments();
    fixture.threads.advance(Duration.ofSeconds(10));
    assertThat(fixture.liveIds()).containsExactly(1L, 2L, 3L, 4L);

    fixture.dataNode.failure = null;
    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(fixture.liveSegments()).hasSize(1);
  }

  @Test
  void skipsCollectionWithAutoCompactionDisabled() {
    CollectionMeta collection = fixture.collection();
    fixture.catalog.collections.put(
        COLLECTION_ID,
        collection.withOptions(
            new CollectionMeta.Options(
                collection.options().consistency(),
                Map.of("collection.autocompaction.enabled", "false"))));
    fixture.flushFourSmallSegments();

    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(fixture.liveSegments()).hasSize(4);
  }

  @Test
  void rewritesHeavilyDeletedSegmentAndRemovesDeltaLog() {
    fixture.flush(1, /* rows= */ 5000);
    fixture.flushDeltaLog(1, SHARD_0, /* entries= */ 1500, /* minTs= */ 50, /* maxTs= */ 90);
    fixture.checkpoint(SHARD_0, /* tick= */ 89);
    fixture.threads.advance(Duration.ofMinutes(1));
    assertThat(fixture.dataNode.tasksStarted)
        .isZero(); // The checkpoint is still below the last delete.

    fixture.dataNode.compactedRows = 3500;
    fixture.checkpoint(SHARD_0, /* tick= */ 100);
    fixture.flushDeltaLog(2, SHARD_0, /* entries= */ 1, /* minTs= */ 91, /* maxTs= */ 91);
    fixture.threads.advance(Duration.ofMinutes(3));

    assertThat(fixture.rows(/* partition= */ null)).isEqualTo(3500);
    assertThat(fixture.liveSegments().getFirst().deletesAppliedTs()).isEqualTo(new HybridTs(100));
    assertThat(fixture.recovery().deltas()).isEmpty();
    assertThat(fixture.objects.list("deltas/")).isEmpty();
    assertThat(fixture.dataNode.tasksStarted).isOne();
  }

  @Test
  void keepsDeletedRowsDuringRetention() {
    Duration retention = DataCoordConfig.DEFAULT.compaction().retention();
    long now = HybridTs.of(fixture.threads.clock().wallMs(), 0).value();
    fixture.flush(1, /* rows= */ 5000);
    fixture.flushDeltaLog(1, SHARD_0, /* entries= */ 1500, now - 1, now);
    fixture.checkpoint(SHARD_0, now + 1);
    fixture.dataNode.compactedRows = 3500;

    fixture.threads.advance(retention.minusSeconds(30));
    assertThat(fixture.dataNode.tasksStarted).isZero();

    fixture.threads.advance(Duration.ofMinutes(2));
    assertThat(fixture.rows(/* partition= */ null)).isEqualTo(3500);
    assertThat(fixture.liveSegments().getFirst().deletesAppliedTs().isAtLeast(new HybridTs(now)))
        .isTrue();
  }

  @Test
  void flushesGrowingSegmentThatBlocksARewriteOnceRetentionHasExpired() {
    Duration retention = DataCoordConfig.DEFAULT.compaction().retention();
    long now = HybridTs.of(fixture.threads.clock().wallMs(), 0).value();
    fixture.flush(1, /* rows= */ 5000);
    fixture.wal.growing.put(SHARD_0, List.of(new SegmentId(2)));
    fixture.checkpoint(SHARD_0, now - 2);
    fixture.flushDeltaLog(1, SHARD_0, /* entries= */ 1500, now - 1, now);
    fixture.dataNode.compactedRows = 3500;

    fixture.threads.advance(retention.minusSeconds(30));
    assertThat(fixture.wal.growing).isNotEmpty();
    fixture.threads.advance(Duration.ofMinutes(1));
    assertThat(fixture.wal.growing).isEmpty();

    fixture.checkpoint(SHARD_0, now + 1);
    long lastFlush = fixture.wal.lastTick;
    fixture.threads.advance(Duration.ofMinutes(2));
    assertThat(fixture.rows(/* partition= */ null)).isEqualTo(3500);
    assertThat(fixture.wal.lastTick).isEqualTo(lastFlush);
  }

  @Test
  void fewDeletesCauseNoFlush() {
    fixture.flush(1, /* rows= */ 5000);
    fixture.wal.growing.put(SHARD_0, List.of(new SegmentId(2)));
    fixture.checkpoint(SHARD_0, /* tick= */ 40);
    fixture.flushDeltaLog(1, SHARD_0, /* entries= */ 10, /* minTs= */ 50, /* maxTs= */ 90);

    fixture.threads.advance(Duration.ofMinutes(30));

    assertThat(fixture.wal.growing).isNotEmpty();
  }

  @Test
  void manualCompactionIgnoresRetention() {
    long now = HybridTs.of(fixture.threads.clock().wallMs(), 0).value();
    fixture.flush(1, /* rows= */ 5000);
    fixture.flushDeltaLog(1, SHARD_0, /* entries= */ 1500, now - 1, now);
    fixture.checkpoint(SHARD_0, now + 1);
    fixture.dataNode.compactedRows = 3500;

    fixture.await(
        fixture.dataCoord.compact(
            CONTEXT, new CompactCollection(COLLECTION_ID, CompactionOptions.DEFAULT)));
    fixture.threads.advance(Duration.ofSeconds(10));

    assertThat(fixture.rows(/* partition= */ null)).isEqualTo(3500);
  }

  @Test
  void removesFullyDeletedSegment() {
    fixture.flush(1, /* rows= */ 5000);
    fixture.flushDeltaLog(1, SHARD_0, /* entries= */ 5000, /* minTs= */ 50, /* maxTs= */ 90);
    fixture.checkpoint(SHARD_0, /* tick= */ 100);
    fixture.dataNode.compactedRows = 0;
    fixture.flushDeltaLog(2, SHARD_0, /* entries= */ 1, /* minTs= */ 91, /* maxTs= */ 91);

    fixture.threads.advance(Duration.ofMinutes(3));

    assertThat(fixture.liveSegments()).isEmpty();
    assertThat(fixture.objects.list("segments/")).isEmpty();
  }

  private long startCompaction() {
    var request = new CompactCollection(COLLECTION_ID, CompactionOptions.DEFAULT);
    long job = fixture.await(fixture.dataCoord.compact(CONTEXT, request)).compactionId();
    fixture.threads.pump();
    return job;
  }

  private void flushSegmentAndDeletes(int deletedRows) {
    fixture.flush(1, /* rows= */ 5000);
    fixture.flushDeltaLog(1, SHARD_0, /* entries= */ 5000, /* minTs= */ 50, /* maxTs= */ 90);
    fixture.checkpoint(SHARD_0, /* tick= */ 100);
    fixture.dataNode.matchedRows = deletedRows;
  }

  @Test
  void deletesOfOtherKeysAreRemovedWithoutARewrite() {
    flushSegmentAndDeletes(/* deletedRows= */ 0);

    long job = startCompaction();
    fixture.threads.advance(Duration.ofMinutes(3));

    assertThat(status(job).completed()).isTrue();
    assertThat(status(job).merges()).isEmpty();
    assertThat(fixture.liveIds()).containsExactly(1L);
    assertThat(fixture.objects.list("deltas/")).isEmpty();
    assertThat(fixture.dataNode.matches).hasSize(1);
  }

  @Test
  void fewDeletedRowsAreRememberedAndPurgedOnlyOnRequest() {
    flushSegmentAndDeletes(/* deletedRows= */ 10);
    fixture.threads.advance(Duration.ofHours(1));
    assertThat(fixture.metrics.get("elanus_datacoord_deleted_rows").gauge().value()).isEqualTo(10);
    fixture.restart();
    fixture.load();
    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(fixture.dataNode.matches).hasSize(1);
    assertThat(fixture.loadRequestOf(1).deltas()).extracting(d -> d.entries()).containsExactly(10);
    assertThat(status(startCompaction()).done()).isOne();
  }

  @Test
  void rewritesSegmentAtExactlyTheThreshold() {
    flushSegmentAndDeletes(/* deletedRows= */ 1000);

    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(fixture.dataNode.tasksStarted).isOne();
  }

  @Test
  void whollyDeletedSegmentIsDroppedWithoutATask() {
    flushSegmentAndDeletes(/* deletedRows= */ 5000);

    assertThat(status(startCompaction()).done()).isOne();

    assertThat(fixture.liveSegments()).isEmpty();
    assertThat(fixture.dataNode.tasksStarted).isZero();
  }

  @Test
  void failedMatchFailsAManualCompactionAndIsRetried() {
    flushSegmentAndDeletes(/* deletedRows= */ 0);
    fixture.dataNode.matchFailure = DbException.withMessageSuffix(ErrorCode.IO_FAILED, "no disk");

    long job = startCompaction();
    fixture.restart();
    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(status(job).completed()).isTrue();
    assertThat(status(job).failReason()).contains("no disk");
    assertThat(fixture.recovery().deltas()).hasSize(1);
    fixture.dataNode.matchFailure = null;
    fixture.threads.advance(Duration.ofMinutes(3));
    assertThat(fixture.recovery().deltas()).isEmpty();
  }

  @Test
  void matchWaitsForASyncPoint() {
    flushSegmentAndDeletes(/* deletedRows= */ 0);
    fixture.dataCoord.transfer().pauseCompaction();
    fixture.threads.advance(Duration.ofMinutes(1));
    assertThat(fixture.recovery().deltas()).hasSize(1);

    fixture.dataCoord.transfer().resumeCompaction();
    fixture.threads.advance(Duration.ofSeconds(1));

    assertThat(fixture.recovery().deltas()).isEmpty();
  }

  @Test
  void manyDeltaLogsBehindAGrowingSegmentCauseAFlush() {
    fixture.wal.growing.put(SHARD_0, List.of(new SegmentId(2)));
    fixture.checkpoint(SHARD_0, /* tick= */ 40);
    for (int id = 1; id <= 17; id++) {
      fixture.flushDeltaLog(id, SHARD_0, /* entries= */ 1, 50 + id, 50 + id);
    }

    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(fixture.wal.growing).isEmpty();
  }

  @Test
  void ttlFieldDropsExpiredSegmentsAndSparesThoseWithoutExpiredRows() {
    CollectionMeta collection = fixture.collection();
    fixture.catalog.collections.put(
        COLLECTION_ID,
        collection.withOptions(
            new CollectionMeta.Options(
                collection.options().consistency(), Map.of("ttl_field", "num"))));
    SegmentMeta.Location location = new SegmentMeta.Location(COLLECTION_ID, PARTITION_1, SHARD_0);
    for (long id = 1; id <= 2; id++) {
      var expiryTimes = SegmentStats.Quintiles.of(NUMBER_FIELD, new long[] {id * 1000}, 1);
      fixture.flush(id, location, DataCoordFixture.stats(id, /* rows= */ 1, expiryTimes));
    }
    fixture.checkpoint(SHARD_0, HybridTs.of(1, 0).value());

    startCompaction();

    assertThat(fixture.liveIds()).containsExactly(2L);
    assertThat(fixture.dataNode.tasksStarted).isZero();
  }

  @Test
  void keepsDeltaLogUntilCheckpointPassesIt() {
    fixture.flush(9, /* rows= */ 5000); // Its rows start at tick 90, after the deletes.
    fixture.flushDeltaLog(1, SHARD_0, /* entries= */ 3, /* minTs= */ 50, /* maxTs= */ 60);
    fixture.checkpoint(SHARD_0, /* tick= */ 55);
    assertThat(fixture.recovery().deltas()).hasSize(1);

    fixture.checkpoint(SHARD_0, /* tick= */ 60);

    assertThat(fixture.recovery().deltas()).isEmpty();
  }

  @Test
  void manualCompactionReportsStepsAndSurvivesRestart() {
    fixture.flush(1, /* rows= */ 100);
    fixture.flush(2, /* rows= */ 100);
    fixture.dataNode.autoComplete = false;

    var started =
        fixture.await(
            fixture.dataCoord.compact(
                CONTEXT, new CompactCollection(COLLECTION_ID, CompactionOptions.DEFAULT)));
    fixture.threads.pump();

    assertThat(started.plans()).isOne();
    assertThat(status(started.compactionId()).executing()).isOne();
    fixture.dataNode.compactions.clear();
    fixture.dataNode.autoComplete = true;
    fixture.restart();
    var status = status(started.compactionId());
    assertThat(status.completed()).isTrue();
    assertThat(status.done()).isOne();
    assertThat(status.merges().getFirst().sources())
        .containsExactly(new SegmentId(1), new SegmentId(2));
    assertThat(status.merges().getFirst().targets())
        .containsExactly(fixture.liveSegments().getFirst().id());
  }

  @Test
  void manualCompactionCompletesWhenOneStepFailsWhileAnotherCommits() {
    fixture.flush(1, PARTITION_1, SHARD_0, /* rows= */ 100);
    fixture.flush(2, PARTITION_1, SHARD_0, /* rows= */ 100);
    fixture.flush(3, PARTITION_2, SHARD_0, /* rows= */ 100);
    fixture.flush(4, PARTITION_2, SHARD_0, /* rows= */ 100);
    fixture.dataNode.autoComplete = false;
    FakeDataNode other = new FakeDataNode(fixture.objects);
    other.autoComplete = false;
    other.failure = DbException.of(ErrorCode.DATA_INTEGRITY);
    fixture.dataNodes.add(new NodeId(4), other);
    var started =
        fixture.await(
            fixture.dataCoord.compact(
                CONTEXT, new CompactCollection(COLLECTION_ID, CompactionOptions.DEFAULT)));
    fixture.threads.pump();

    fixture.meta.hold();
    fixture.dataNode.finish(fixture.dataNode.compactions.getFirst());
    fixture.threads.pump();
    other.finish(other.compactions.getFirst());
    fixture.threads.pump();
    fixture.meta.release();
    fixture.threads.pump();

    var status = status(started.compactionId());
    assertThat(status.completed()).isTrue();
    assertThat(status.failed()).isOne();
    assertThat(status.done()).isOne();
  }

  @Test
  void automaticCompactionSkipsTheSegmentsOfAJobThatIsBeingStored() {
    fixture.flush(1, /* rows= */ 100);
    fixture.flush(2, /* rows= */ 100);
    var request = new CompactCollection(COLLECTION_ID, CompactionOptions.DEFAULT);
    fixture.await(fixture.dataCoord.compact(CONTEXT, request)); // Fills the pool of ids.
    fixture.threads.pump();
    for (int id = 3; id <= 6; id++) {
      fixture.flush(id, /* rows= */ 100);
    }

    fixture.meta.hold();
    var started = fixture.dataCoord.compact(CONTEXT, request);
    fixture.threads.advance(Duration.ofSeconds(10));
    fixture.meta.release();
    fixture.threads.advance(Duration.ofSeconds(10));

    var status = status(fixture.await(started).compactionId());
    assertThat(status.failReason()).isEmpty();
    assertThat(status.done()).isOne();
    assertThat(fixture.liveSegments()).hasSize(1);
  }

  private CompactionStatus status(long id) {
    return fixture.await(fixture.dataCoord.compactionStatus(CONTEXT, new FindCompaction(id)));
  }

  @Test
  void manualCompactionWithoutWorkReturnsNoJob() {
    fixture.flush(1, /* rows= */ 100);

    var started =
        fixture.await(
            fixture.dataCoord.compact(
                CONTEXT, new CompactCollection(COLLECTION_ID, CompactionOptions.DEFAULT)));

    assertThat(started.compactionId()).isEqualTo(-1);
    assertThat(started.plans()).isZero();
  }

  @Test
  void compactsIdleCollectionAfterTtlIsSet() {
    fixture.flush(1, /* rows= */ 100);
    fixture.checkpoint(SHARD_0, HybridTs.of(fixture.threads.clock().wallMs(), 0).value());
    fixture.dataNode.compactedRows = 0;
    fixture.threads.advance(Duration.ofHours(1));
    assertThat(fixture.liveSegments()).hasSize(1);

    CollectionMeta before = fixture.collection();
    CollectionMeta after =
        before.withOptions(
            new CollectionMeta.Options(
                before.options().consistency(), Map.of("collection.ttl.seconds", "1")));
    fixture.catalog.collections.put(COLLECTION_ID, after);
    fixture.dataCoord.collectionAltered(after);
    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(fixture.liveSegments()).isEmpty();
  }

  @Test
  void segmentsThatAreOlderThanAFunctionAreRewrittenOnce() {
    fixture.flush(1, /* rows= */ 5000);
    fixture.flush(2, /* rows= */ 100);
    CollectionMeta before = fixture.collection();
    CollectionSchema schema = before.schema();
    int next = schema.version() + 1;
    FunctionSchema function =
        new FunctionSchema(
            100, "f", "", FunctionType.BM25, List.of("text"), List.of("terms"), Map.of());
    CollectionMeta after =
        before.withSchema(
            schema.nextVersion(schema.fields(), schema.structs(), List.of(function.since(next))));
    fixture.catalog.collections.put(COLLECTION_ID, after);
    fixture.dataCoord.collectionAltered(after);

    fixture.threads.advance(Duration.ofHours(1));

    assertThat(fixture.dataNode.tasksStarted).isEqualTo(2);
    assertThat(fixture.liveSegments())
        .extracting(s -> s.stats().schemaVersion())
        .containsExactly(next, next);
  }

  @Test
  void rewritesSegmentWhenManyRowsExpireByTtlField() {
    CollectionMeta collection = fixture.collection();
    fixture.catalog.collections.put(
        COLLECTION_ID,
        collection.withOptions(
            new CollectionMeta.Options(
                collection.options().consistency(), Map.of("ttl_field", "num"))));
    long start = fixture.threads.clock().wallMs();
    long day = Duration.ofDays(1).toMillis();
    // In microseconds: a fifth of the rows expires after one day, another fifth after two.
    List<Long> expiryTimes = List.of((start + day) * 1000, (start + 2 * day) * 1000);
    SegmentMeta.Location location = new SegmentMeta.Location(COLLECTION_ID, PARTITION_1, SHARD_0);
    fixture.flush(
        1,
        location,
        DataCoordFixture.stats(
            1,
            /* rows= */ 5000,
            new SegmentStats.Quintiles(NUMBER_FIELD, expiryTimes, /* min= */ 0)));
    fixture.flush(2, location, DataCoordFixture.stats(2, /* rows= */ 5000));
    fixture.checkpoint(SHARD_0, HybridTs.of(start + 3 * day, 0).value());
    fixture.dataNode.compactedRows = 4000;

    fixture.threads.advance(Duration.ofHours(23));
    assertThat(fixture.dataNode.tasksStarted).isZero();

    fixture.threads.advance(Duration.ofHours(2));
    assertThat(fixture.dataNode.tasksStarted).isOne();
    assertThat(fixture.liveSegments())
        .extracting(s -> s.stats().rows())
        .containsExactly(5000, 4000);
  }

  @Test
  void manualCompactionSkipsSegmentsWithoutExpiredRows() {
    CollectionMeta collection = fixture.collection();
    fixture.catalog.collections.put(
        COLLECTION_ID,
        collection.withOptions(
            new CollectionMeta.Options(
                collection.options().consistency(), Map.of("collection.ttl.seconds", "60"))));
    fixture.flush(1, /* rows= */ 100);
    fixture.checkpoint(SHARD_0, HybridTs.of(59_000, 0).value());
    assertThat(
            fixture.await(
                fixture.dataCoord.compact(
                    CONTEXT, new CompactCollection(COLLECTION_ID, CompactionOptions.DEFAULT))))
        .satisfies(started -> assertThat(started.plans()).isZero());

    fixture.checkpoint(SHARD_0, HybridTs.of(60_000, 0).value());
    assertThat(
            fixture.await(
                fixture.dataCoord.compact(
                    CONTEXT, new CompactCollection(COLLECTION_ID, CompactionOptions.DEFAULT))))
        .satisfies(started -> assertThat(started.plans()).isOne());
  }

  private CompactionStarted startForceMerge(long targetSizeMb) {
    var options = new CompactionOptions(/* clustering= */ false, targetSizeMb);
    return fixture.await(
        fixture.dataCoord.compact(CONTEXT, new CompactCollection(COLLECTION_ID, options)));
  }

  @Test
  void forceMergePacksLargeSegmentsAndListsTheOthersAsUnchanged() {
    fixture.clusterBy(/* rows= */ 3000);
    fixture.flush(1, PARTITION_1, SHARD_0, /* rows= */ 2000);
    fixture.flush(2, PARTITION_1, SHARD_0, /* rows= */ 2500);
    fixture.flush(3, PARTITION_1, SHARD_0, /* rows= */ 900);
    fixture.flush(4, PARTITION_2, SHARD_0, /* rows= */ 100);

    long job = startForceMerge(Long.MAX_VALUE).compactionId();
    fixture.threads.advance(Duration.ofSeconds(1));

    assertThat(status(job).completed()).isTrue();
    assertThat(status(job).merges())
        .extracting(merge -> merge.sources().stream().map(SegmentId::value).toList())
        .containsExactly(List.of(1L, 3L), List.of(2L), List.of(4L));
    assertThat(status(job).merges().getLast().targets()).containsExactly(new SegmentId(4));
    assertThat(fixture.liveSegments())
        .extracting(s -> s.stats().rows())
        .containsExactlyInAnyOrder(2900, 2500, 100);
  }

  @Test
  void forceMergeWaitsForRunningCompactionsAndIncludesTheirOutputs() {
    fixture.dataNode.autoComplete = false;
    fixture.flushFourSmallSegments();
    fixture.threads.advance(Duration.ofSeconds(10));
    fixture.flush(9, PARTITION_1, SHARD_0, /* rows= */ 100);

    long job = startForceMerge(1024).compactionId();
    assertThat(startForceMerge(2048).compactionId()).as("id of the waiting job").isEqualTo(job);
    fixture.dataNode.autoComplete = true;
    fixture.dataNode.finish(fixture.dataNode.compactions.getFirst());
    fixture.threads.advance(Duration.ofSeconds(1));

    assertThat(status(job).completed()).isTrue();
    assertThat(fixture.liveSegments()).hasSize(1);
  }

  @Test
  void waitingJobsRunOneAfterTheOther() {
    fixture.clusterBy(/* rows= */ 3000);
    fixture.dataNode.autoComplete = false;
    fixture.flushFourSmallSegments();
    fixture.threads.advance(Duration.ofSeconds(10));
    fixture.flush(9, PARTITION_1, SHARD_0, /* rows= */ 100);

    long merge = startForceMerge(1024).compactionId();
    long clustering = startClustering().compactionId();
    fixture.dataNode.autoComplete = true;
    fixture.dataNode.finish(fixture.dataNode.compactions.getFirst());
    fixture.threads.advance(Duration.ofSeconds(1));

    assertThat(status(clustering).merges())
        .extracting(MergedSegments::sources)
        .containsExactly(status(merge).merges().getFirst().targets());
  }

  @Test
  void rejectsForceMergeBelowTheMaximumSegmentSize() {
    assertThatThrownBy(() -> startForceMerge(512))
        .hasMessageContaining("targetSize 512 MB must be at least dataCoord.segment.maxSize");
    assertThatThrownBy(() -> startForceMerge(-1)).hasMessageContaining("targetSize -1 MB");
  }

  private CompactionStarted startClustering() {
    return fixture.await(
        fixture.dataCoord.compact(
            CONTEXT, new CompactCollection(COLLECTION_ID, CompactionOptions.CLUSTERING)));
  }

  @Test
  void clustersEachPartitionIntoSegmentsOfTargetSize() {
    fixture.clusterBy(/* rows= */ 3000);
    for (int i = 1; i <= 3; i++) {
      fixture.flush(i, PARTITION_1, SHARD_0, /* rows= */ 2500);
    }
    fixture.flush(4, PARTITION_2, SHARD_0, /* rows= */ 100);

    var started = startClustering();
    fixture.threads.advance(Duration.ofSeconds(1));

    assertThat(started.plans()).isEqualTo(2);
    var status = status(started.compactionId());
    assertThat(status.completed()).isTrue();
    assertThat(status.done()).isEqualTo(2);
    assertThat(status.merges().getFirst().sources().stream().map(SegmentId::value))
        .containsExactly(1L, 2L, 3L);
    assertThat(status.merges().getFirst().targets()).hasSize(3);
    assertThat(fixture.liveSegments())
        .extracting(s -> s.stats().rows())
        .containsExactly(2500, 2500, 2500, 100);
    assertThat(fixture.rows(/* partition= */ null)).isEqualTo(7600);
  }

  @Test
  void clusteringWaitsForRunningCompactionsAndIncludesTheirOutputs() {
    fixture.clusterBy(/* rows= */ 3000);
    fixture.dataNode.autoComplete = false;
    fixture.flushFourSmallSegments();
    fixture.threads.advance(Duration.ofSeconds(10));
    assertThat(fixture.dataNode.compactions).hasSize(1);

    long job = startClustering().compactionId();
    assertThat(startClustering().compactionId()).as("id of the running job").isEqualTo(job);
    fixture.threads.pump();
    assertThat(fixture.dataNode.compactions).hasSize(1);
    assertThat(status(job).completed()).isFalse();
    fixture.dataNode.finish(fixture.dataNode.compactions.getFirst());
    fixture.threads.pump();

    FakeDataNode.Compaction compaction = fixture.dataNode.compactions.getFirst();
    assertThat(compaction.request().sortedBy()).isEqualTo(DataCoordFixture.NUMBER_FIELD);
    assertThat(compaction.request().inputs()).hasSize(1);
    fixture.dataNode.finish(compaction);
    fixture.threads.pump();
    assertThat(status(job).completed()).isTrue();
    assertThat(fixture.rows(/* partition= */ null)).isEqualTo(400);
  }

  @Test
  void clusteringResumesAfterCrashAtAnyStep() {
    fixture.clusterBy(/* rows= */ 3000);
    fixture.dataNode.autoComplete = false;
    fixture.flush(1, PARTITION_1, SHARD_0, /* rows= */ 5000);
    fixture.flush(2, PARTITION_2, SHARD_0, /* rows= */ 5000);
    long job = startClustering().compactionId();
    fixture.threads.pump();
    FakeDataNode.Compaction lost = fixture.dataNode.compactions.getFirst();

    fixture.restart();
    fixture.dataNode.finish(lost); // The previous coordinator's task finishes late.
    fixture.threads.pump();
    assertThat(fixture.liveIds()).containsExactly(1L, 2L);
    assertThat(status(job).executing()).isEqualTo(2);
    fixture.dataNode.finish(fixture.dataNode.compactions.getFirst());
    fixture.threads.pump();
    assertThat(status(job).done()).isOne();
    fixture.dataNode.compactions.clear();
    fixture.restart();
    fixture.dataNode.finish(fixture.dataNode.compactions.getFirst());
    fixture.threads.pump();

    assertThat(status(job).done()).isEqualTo(2);
    assertThat(fixture.liveSegments()).hasSize(4).allMatch(segment -> segment.id().value() > 2);
    assertThat(fixture.rows(/* partition= */ null)).isEqualTo(10_000);
  }

  @Test
  void clusteringCompactionNeedsAKey() {
    assertThatThrownBy(() ->
            fixture.await(
                fixture.dataCoord.compact(
                    CONTEXT, new CompactCollection(COLLECTION_ID, CompactionOptions.CLUSTERING))))
        .isInstanceOfSatisfying(
            DbException.class,
            e -> assertThat(e.code()).isEqualTo(ErrorCode.COMPACTION_CLUSTERING_UNSUPPORTED));
  }
}
