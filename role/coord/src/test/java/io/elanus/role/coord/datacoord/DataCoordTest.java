package io.elanus.role.coord.datacoord;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.CONTEXT;
import static io.elanus.role.coord.fixture.DataCoordFixture.NUMBER_FIELD;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_2;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.VECTOR_FIELD;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.coord.context.MetadataGuard;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import io.elanus.wire.service.DataCoordService.FindFlushState;
import io.elanus.wire.service.DataCoordService.FlushCollection;
import io.elanus.wire.service.DataCoordService.FlushResponse;
import io.elanus.wire.service.DataCoordService.IndexStatus;
import io.elanus.wire.service.DataCoordService.ListIndexes;
import io.elanus.wire.service.StreamingService.UnflushedSegment;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests flush reports, index builds and garbage collection against fake nodes.
///
/// The [DataCoordFixture] has collection 1 with the partitions 11 and 12. `flush(id, rows)` reports
/// a segment of the first shard and partition under `segments/1/11/<id>/`, with the time ticks
/// `10*id` to `10*id+9`.
///
/// Segments below 1,024 rows need no index file, and the DataNode runs two builds at a time.
class DataCoordTest {
  // Values of Milvus's IndexState.
  private static final int IN_PROGRESS = 2;
  private static final int FINISHED = 3;
  private static final int FAILED = 4;

  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 2);

  private static void assertCode(Runnable call, ErrorCode code) {
    assertThatThrownBy(call::run)
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.code()).isEqualTo(code));
  }

  @Test
  void reportsAreDurableAndIdempotent() {
    SegmentMeta segment = fixture.flush(1, /* rows= */ 500);
    fixture.flush(1, /* rows= */ 500);
    fixture.flushDeltaLog(7, SHARD_0, /* entries= */ 3, /* minTs= */ 20, /* maxTs= */ 30);

    fixture.restart();

    fixture.await(fixture.dataCoord.reportFlushed(CONTEXT, segment));
    assertThat(fixture.liveSegments()).containsExactly(segment);
    assertThat(fixture.rows(/* partition= */ null)).isEqualTo(500);
    assertThat(fixture.recovery().deltas()).hasSize(1);
  }

  @Test
  void countsRowsByPartition() {
    fixture.flush(1, PARTITION_1, SHARD_0, /* rows= */ 500);
    fixture.flush(2, PARTITION_2, SHARD_1, /* rows= */ 70);

    assertThat(fixture.rows(/* partition= */ null)).isEqualTo(570);
    assertThat(fixture.rows(PARTITION_2)).isEqualTo(70);
  }

  @Test
  void countsEachUnflushedSegmentOnce() {
    fixture.wal.unflushed.put(
        SHARD_0,
        List.of(
            new UnflushedSegment(new SegmentId(1), PARTITION_1, 500, new HybridTs(19)),
            new UnflushedSegment(new SegmentId(2), PARTITION_1, 30, new HybridTs(29)),
            new UnflushedSegment(new SegmentId(3), PARTITION_2, 7, new HybridTs(39)),
            // Its partition has been dropped.
            new UnflushedSegment(new SegmentId(4), new PartitionId(99), 1000, new HybridTs(49))));
    assertThat(fixture.rows(/* partition= */ null)).isEqualTo(537);
    assertThat(fixture.rows(PARTITION_2)).isEqualTo(7);

    fixture.flush(2, PARTITION_1, SHARD_0, /* rows= */ 30);
    assertThat(fixture.rows(/* partition= */ null)).isEqualTo(537);

    // Without a record, the first segment must have been compacted or dropped.
    fixture.checkpoint(SHARD_0, /* tick= */ 19);
    assertThat(fixture.rows(/* partition= */ null)).isEqualTo(37);
  }

  @Test
  void checkpointNeverMovesBackwards() {
    fixture.checkpoint(SHARD_0, /* tick= */ 50);

    fixture.checkpoint(SHARD_0, /* tick= */ 40);
    fixture.restart();
    fixture.checkpoint(SHARD_0, /* tick= */ 30);

    assertThat(fixture.recovery().checkpoint())
        .isEqualTo(new ChannelCheckpoint(SHARD_0, new MessageId(50), new HybridTs(50)));
  }

  @Test
  void dropsTruncatedSegmentsEvenIfReportedLate() {
    fixture.flush(1, PARTITION_1, SHARD_0, /* rows= */ 10);
    fixture.flush(2, PARTITION_1, SHARD_1, /* rows= */ 10);

    fixture.truncate(SHARD_0, /* tick= */ 50);
    fixture.flush(3, PARTITION_1, SHARD_0, /* rows= */ 10);
    fixture.flush(6, PARTITION_1, SHARD_0, /* rows= */ 10);
    fixture.checkpoint(SHARD_0, /* tick= */ 70);

    assertThat(fixture.liveIds()).containsExactly(2L, 6L);
    assertThat(fixture.recovery().checkpoint().truncationTick()).isEqualTo(new HybridTs(50));
    fixture.restart();
    assertThat(fixture.liveIds()).containsExactly(2L, 6L);
  }

  @Test
  void recoversFromStartPositionWithoutCheckpoint() {
    ChannelCheckpoint start = new ChannelCheckpoint(SHARD_0, new MessageId(5), new HybridTs(6));
    fixture.catalog.startPositions.add(start);

    assertThat(fixture.recovery().checkpoint()).isEqualTo(start);
  }

  @Test
  void recoveryOfADroppedCollectionFails() {
    fixture.catalog.collections.clear();

    assertCode(fixture::recovery, ErrorCode.COLLECTION_NOT_FOUND);
  }

  @Test
  void flushReturnsSealedSegmentsAndCompletesWhenAllCheckpointsPass() {
    fixture.flush(1, /* rows= */ 10);
    fixture.wal.growing.put(SHARD_0, List.of(new SegmentId(5)));
    fixture.wal.growing.put(SHARD_1, List.of(new SegmentId(4)));

    FlushResponse response =
        fixture.await(fixture.dataCoord.flush(CONTEXT, new FlushCollection(COLLECTION_ID)));

    assertThat(response.sealed()).containsExactly(new SegmentId(4), new SegmentId(5));
    assertThat(response.flushed()).containsExactly(new SegmentId(1));
    // The fake WAL gives the two shards the ticks 1010 and 1020; the smaller one counts.
    assertThat(response.flushTs()).isEqualTo(new HybridTs(1010));
    assertThat(isFlushed(response)).isFalse();
    fixture.flush(4, PARTITION_1, SHARD_1, /* rows= */ 10);
    fixture.flush(5, PARTITION_1, SHARD_0, /* rows= */ 10);
    assertThat(isFlushed(response)).isFalse();
    fixture.checkpoint(SHARD_0, /* tick= */ 1010);
    assertThat(isFlushed(response)).isFalse();
    fixture.checkpoint(SHARD_1, /* tick= */ 1011);
    assertThat(isFlushed(response)).isTrue();
  }

  private boolean isFlushed(FlushResponse response) {
    return fixture
        .await(
            fixture.dataCoord.flushState(
                CONTEXT, new FindFlushState(COLLECTION_ID, response.sealed(), response.flushTs())))
        .flushed();
  }

  @Test
  void flushStateWithoutTimestampChecksSegments() {
    FindFlushState request =
        new FindFlushState(COLLECTION_ID, List.of(new SegmentId(1)), HybridTs.ZERO);
    assertThat(fixture.await(fixture.dataCoord.flushState(CONTEXT, request)).flushed()).isFalse();

    fixture.flush(1, /* rows= */ 10);

    assertThat(fixture.await(fixture.dataCoord.flushState(CONTEXT, request)).flushed()).isTrue();
  }

  @Test
  void flushStateNeedsNoCollection() {
    CollectionId unnamed = new CollectionId(0);
    FindFlushState request =
        new FindFlushState(unnamed, List.of(new SegmentId(1)), new HybridTs(1010));
    assertThat(fixture.await(fixture.dataCoord.flushState(CONTEXT, request)).flushed()).isFalse();

    fixture.flush(1, /* rows= */ 10);
    fixture.checkpoint(SHARD_0, /* tick= */ 1010);
    assertThat(fixture.await(fixture.dataCoord.flushState(CONTEXT, request)).flushed()).isFalse();

    fixture.checkpoint(SHARD_1, /* tick= */ 1010);
    assertThat(fixture.await(fixture.dataCoord.flushState(CONTEXT, request)).flushed()).isTrue();
    FindFlushState nothing = new FindFlushState(unnamed, List.of(), new HybridTs(9999));
    assertThat(fixture.await(fixture.dataCoord.flushState(CONTEXT, nothing)).flushed()).isTrue();
  }

  @Test
  void indexOfAnEmptyCollectionIsFinished() {
    IndexMeta index = fixture.createIndex(1, VECTOR_FIELD, "HNSW");

    assertThat(fixture.indexStatus())
        .isEqualTo(
            new IndexStatus(
                index,
                FINISHED,
                "",
                /* totalRows= */ 0,
                /* indexedRows= */ 0,
                /* pendingRows= */ 0));
  }

  @Test
  void smallSegmentsAndExactIndexesNeedNoFile() {
    fixture.createIndex(1, VECTOR_FIELD, "FLAT");
    fixture.flush(1, /* rows= */ 5000);
    assertThat(fixture.dataNode.tasksStarted).isZero();
    assertThat(fixture.liveSegments().getFirst().indexes())
        .singleElement()
        .satisfies(index -> assertThat(index.path()).isEmpty());

    fixture.createIndex(3, VECTOR_FIELD, "HNSW");
    fixture.flush(2, /* rows= */ 1023);

    assertThat(fixture.dataNode.tasksStarted).isOne(); // Segment 1 only.
    assertThat(fixture.indexStatus().state()).isEqualTo(FINISHED);
  }

  @Test
  void buildsFilesForScalarIndexes() {
    fixture.createIndex(2, NUMBER_FIELD, "STL_SORT");
    fixture.flush(1, /* rows= */ 5000);

    assertThat(fixture.liveSegments().getFirst().indexes())
        .singleElement()
        .satisfies(index -> assertThat(index.path()).isNotEmpty());
  }

  @Test
  void indexIsInProgressUntilEachSegmentIsBuilt() {
    fixture.dataNode.autoComplete = false;
    fixture.flush(1, /* rows= */ 2000);
    fixture.flush(2, /* rows= */ 100);

    IndexMeta index = fixture.createIndex(1, VECTOR_FIELD, "HNSW");

    assertThat(fixture.indexStatus())
        .isEqualTo(
            new IndexStatus(
                index,
                IN_PROGRESS,
                "",
                /* totalRows= */ 2100,
                /* indexedRows= */ 100,
                /* pendingRows= */ 2000));
    fixture.dataNode.finish(fixture.dataNode.builds.getFirst());
    fixture.threads.pump();
    assertThat(fixture.indexStatus())
        .isEqualTo(
            new IndexStatus(
                index,
                FINISHED,
                "",
                /* totalRows= */ 2100,
                /* indexedRows= */ 2100,
                /* pendingRows= */ 0));
    fixture.restart();
    assertThat(fixture.indexStatus().state()).isEqualTo(FINISHED);
    assertThat(fixture.dataNode.tasksStarted).isOne();
  }

  @Test
  void progressAsOfTimestampExcludesLaterSegments() {
    fixture.dataNode.autoComplete = false;
    fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    fixture.flush(1, /* rows= */ 100);
    fixture.flush(50, /* rows= */ 2000); // Its rows start at tick 500.

    IndexStatus before =
        fixture
            .await(
                fixture.dataCoord.indexes(
                    CONTEXT, new ListIndexes(COLLECTION_ID, new HybridTs(400))))
            .indexes()
            .getFirst();

    assertThat(before.state()).isEqualTo(FINISHED);
    assertThat(before.totalRows()).isEqualTo(100);
    assertThat(fixture.indexStatus().state()).isEqualTo(IN_PROGRESS);
  }

  @Test
  void restartResumesIndexBuilds() {
    fixture.dataNode.autoComplete = false;
    fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    fixture.flush(1, /* rows= */ 2000);
    fixture.dataNode.builds.clear(); // The node loses the task.
    fixture.dataNode.autoComplete = true;

    fixture.restart();

    assertThat(fixture.indexStatus().state()).isEqualTo(FINISHED);
  }

  @Test
  void boundsBuildsPerNode() {
    fixture.dataNode.autoComplete = false;
    fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    for (int i = 1; i <= 5; i++) {
      fixture.flush(i, /* rows= */ 2000);
    }

    assertThat(fixture.dataNode.builds).hasSize(2);
    fixture.dataNode.finish(fixture.dataNode.builds.getFirst());
    fixture.threads.pump();
    assertThat(fixture.dataNode.builds).hasSize(2);
  }

  @Test
  void failedBuildIsRetriedAndShownWithItsReason() {
    fixture.dataNode.failure = DbException.withMessageSuffix(ErrorCode.IO_FAILED, "disk on fire");
    fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    fixture.flush(1, /* rows= */ 2000);
    assertThat(fixture.indexStatus().state()).isEqualTo(IN_PROGRESS);

    fixture.threads.advance(Duration.ofSeconds(10));

    assertThat(fixture.indexStatus().state()).isEqualTo(FAILED);
    assertThat(fixture.indexStatus().failReason()).isEqualTo("1: IO failed: disk on fire;");
    fixture.dataNode.failure = null;
    fixture.threads.advance(Duration.ofMinutes(1));
    assertThat(fixture.indexStatus().state()).isEqualTo(FINISHED);
  }

  @Test
  void rejectedIndexFailsWithoutRetry() {
    fixture.dataNode.failure = DbException.of(ErrorCode.INDEX_NOT_SUPPORTED);
    fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    fixture.flush(1, /* rows= */ 2000);

    fixture.threads.advance(Duration.ofMinutes(10));

    assertThat(fixture.indexStatus().state()).isEqualTo(FAILED);
    assertThat(fixture.dataNode.tasksStarted).isOne();
  }

  @Test
  void removesFilesOfDroppedIndex() {
    IndexMeta index = fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    fixture.flush(1, /* rows= */ 2000);
    assertThat(fixture.objects.list("indexes/")).hasSize(1);

    fixture.catalog.indexes.clear();
    fixture.dataCoord.indexDropped(index);
    fixture.threads.advance(Duration.ofMinutes(2));

    assertThat(fixture.objects.list("indexes/")).isEmpty();
    assertThat(fixture.liveSegments().getFirst().indexes()).isEmpty();
  }

  @Test
  void droppedCollectionLeavesNothing() {
    fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    fixture.flush(1, /* rows= */ 2000);
    fixture.flushDeltaLog(1, SHARD_0, /* entries= */ 3, /* minTs= */ 50, /* maxTs= */ 60);
    fixture.checkpoint(SHARD_0, /* tick= */ 100);
    CollectionMeta collection = fixture.collection();
    fixture.catalog.collections.remove(COLLECTION_ID);

    fixture.dataCoord.collectionDropped(collection);
    fixture.threads.advance(Duration.ofSeconds(30));
    assertThat(fixture.objects.list("segments/")).isNotEmpty();
    fixture.restart(); // Removal must not depend on the drop event.
    fixture.threads.advance(Duration.ofMinutes(3));

    assertThat(fixture.objects.list("")).isEmpty();
    assertThat(fixture.meta.range(KeyRange.prefix("segments/")).join().entries()).isEmpty();
  }

  @Test
  void removesSegmentsOfDroppedPartition() {
    fixture.flush(1, PARTITION_1, SHARD_0, /* rows= */ 100);
    fixture.flush(2, PARTITION_2, SHARD_0, /* rows= */ 100);
    fixture.checkpoint(SHARD_0, /* tick= */ 1000);
    CollectionMeta collection = fixture.collection();
    fixture.catalog.collections.put(
        COLLECTION_ID, collection.withPartitions(List.of(collection.partitions().getFirst())));

    fixture.dataCoord.partitionDropped(collection, collection.partitions().get(1));
    fixture.threads.advance(Duration.ofMinutes(2));

    assertThat(fixture.liveIds()).containsExactly(1L);
    assertThat(fixture.objects.list("segments/1/12/")).isEmpty();
    // A flush that was in flight during the drop.
    fixture.flush(3, PARTITION_2, SHARD_0, /* rows= */ 100);
    assertThat(fixture.liveIds()).containsExactly(1L);
  }

  @Test
  void removesSegmentsOfDroppedPartitionAfterRejectedWrite() {
    fixture.flush(1, PARTITION_1, SHARD_0, /* rows= */ 100);
    fixture.flush(2, PARTITION_2, SHARD_0, /* rows= */ 100);
    CollectionMeta collection = fixture.collection();
    fixture.catalog.collections.put(
        COLLECTION_ID, collection.withPartitions(List.of(collection.partitions().getFirst())));
    fixture.meta.failNext(1, DbException.of(ErrorCode.TOO_MANY_REQUESTS));

    fixture.dataCoord.partitionDropped(collection, collection.partitions().get(1));
    fixture.threads.pump();
    assertThat(fixture.dataCoord.segmentCatalog().of(COLLECTION_ID).live()).hasSize(2);
    fixture.threads.advance(Duration.ofSeconds(10));

    assertThat(fixture.dataCoord.segmentCatalog().of(COLLECTION_ID).live()).hasSize(1);
    assertThat(fixture.liveIds()).containsExactly(1L);
  }

  /// The hourly scan deletes objects that have been unreferenced for 24 hours.
  @Test
  void removesOrphansAfterMissingTolerance() {
    fixture.flush(1, /* rows= */ 100);
    fixture.objects.put("segments/1/11/77/manifest", new byte[] {1});
    fixture.objects.put("indexes/1/1/5-6", new byte[] {1});
    fixture.objects.put("file-resources/8/x", new byte[] {1});
    fixture.objects.put("file-resources/9/x", new byte[] {1});
    fixture.catalog.fileResources.add(new FileResourceMeta(9, "n", "p", "file-resources/9/x"));
    fixture.threads.advance(Duration.ofHours(20));
    assertThat(fixture.objects.exists("segments/1/11/77/manifest")).isTrue();

    fixture.threads.advance(Duration.ofHours(7));

    assertThat(fixture.objects.exists("segments/1/11/77/manifest")).isFalse();
    assertThat(fixture.objects.exists("indexes/1/1/5-6")).isFalse();
    assertThat(fixture.objects.exists("file-resources/8/x")).isFalse();
    assertThat(fixture.objects.exists("file-resources/9/x")).isTrue();
    assertThat(fixture.objects.exists("segments/1/11/1/manifest")).isTrue();
    SegmentMeta late = fixture.liveSegments().getFirst();
    SegmentMeta lost =
        new SegmentMeta(
            new SegmentId(77),
            late.location(),
            late.state(),
            "segments/1/11/77",
            late.stats(),
            HybridTs.ZERO,
            List.of());
    assertCode(
        () -> fixture.await(fixture.dataCoord.reportFlushed(CONTEXT, lost)),
        ErrorCode.IO_KEY_NOT_FOUND);
  }

  @Test
  void holdsOrphansThatAreMostOfTheStore() {
    fixture.flush(1, /* rows= */ 100);
    for (int i = 0; i < 3; i++) {
      fixture.objects.put("segments/2/21/" + i + "/compound", new byte[1 << 20]);
    }

    fixture.threads.advance(Duration.ofHours(27));

    assertThat(fixture.objects.list("segments/2/")).hasSize(3);
    assertThat(fixture.metrics.get("elanus_gc_held_orphans").gauge().value()).isEqualTo(3);

    fixture.dataCoord.discard("segments/2/21/0");
    fixture.threads.advance(Duration.ofHours(2));

    assertThat(fixture.objects.list("segments/2/")).isEmpty();
    assertThat(fixture.metrics.get("elanus_gc_held_orphans").gauge().value()).isZero();
  }

  /// With a hierarchical namespace, Azure fails a listing whose prefix leads through a file.
  @Test
  void discardsAFileWithoutListingIt() {
    List<String> files = List.of("deltas/2/v0/1", "indexes/2/7/3-4");
    List<Object> listed = new ArrayList<>();
    fixture.coordinatorObjects =
        (ObjectStore)
            Proxy.newProxyInstance(
                ObjectStore.class.getClassLoader(),
                new Class<?>[] {ObjectStore.class},
                (_, method, arguments) -> {
                  if (method.getName().equals("list")) {
                    listed.add(arguments[0]);
                  }
                  return method.invoke(fixture.objects, arguments);
                });
    fixture.restart();
    files.forEach(file -> fixture.objects.put(file, new byte[1]));

    files.forEach(fixture.dataCoord::discard);
    fixture.threads.advance(Duration.ofHours(4));

    assertThat(files).noneMatch(fixture.objects::exists);
    assertThat(listed).doesNotContain(files.get(0) + "/", files.get(1) + "/");
  }

  @Test
  void holdsAnOrphanThatMayHaveReplacedAMissingSegment() {
    fixture.flush(1, /* rows= */ 100);
    String missing = fixture.flush(2, /* rows= */ 100).path() + "/manifest";
    fixture.objects.delete(missing);
    fixture.objects.put("segments/2/21/77/manifest", new byte[] {1});

    fixture.threads.advance(Duration.ofHours(27));
    assertThat(fixture.objects.list("segments/2/21/77/")).hasSize(1);

    fixture.objects.put(missing, new byte[] {1});
    fixture.threads.advance(Duration.ofHours(2));
    assertThat(fixture.objects.list("segments/2/21/77/")).isEmpty();
  }

  @Test
  void keepsWhatSuspectMetadataDoesNotKnow() {
    fixture.flush(1, /* rows= */ 100);
    fixture.objects.put("segments/2/21/77/manifest", new byte[] {1});
    List<ObjectStat> before = fixture.objects.list("");
    fixture.catalog.collections.clear();
    fixture.guard =
        new MetadataGuard() {
          @Override
          public boolean keepsOrphans() {
            return true;
          }
        };

    fixture.restart();
    fixture.threads.advance(Duration.ofHours(27));

    assertThat(fixture.objects.list("")).isEqualTo(before);
  }

  @Test
  void leavesTheFilesOfOtherApplications() {
    fixture.objects.put("segments/readme.txt", new byte[] {1});
    fixture.objects.put("indexes/search/2026/terms", new byte[] {1});

    fixture.threads.advance(Duration.ofHours(27));

    assertThat(fixture.objects.list("")).hasSize(2);
  }

  @Test
  void armsOnlyPeriodicTimersWhenIdle() {
    fixture.flushFourSmallSegments();
    fixture.threads.advance(Duration.ofMinutes(5));

    // The node check, the orphan scan and the scrub remain.
    assertThat(fixture.threads.manualTimers().armedCount()).isLessThanOrEqualTo(3);
  }
}
