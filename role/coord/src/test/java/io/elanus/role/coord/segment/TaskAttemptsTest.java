package io.elanus.role.coord.segment;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.CONTEXT;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static io.elanus.role.coord.fixture.DataCoordFixture.VECTOR_FIELD;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.NodeId;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.fixture.FakeDataNode;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataCoordService.CompactCollection;
import io.elanus.wire.service.DataCoordService.CompactionOptions;
import io.elanus.wire.service.DataCoordService.FindCompaction;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/// Tests the retry, quarantine, cancellation and fairness of index builds and compactions.
///
/// After five failures a task is *quarantined*: it gets one more attempt after 10 minutes and a
/// last one after 6 hours. In the [DataCoordFixture], a segment of 2,000 rows needs an index build
/// and one of 100 rows does not.
class TaskAttemptsTest {
  // Values of Milvus's IndexState.
  private static final int FINISHED = 3;
  private static final int FAILED = 4;

  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 1);

  private IndexMeta startBuild() {
    fixture.dataNode.autoComplete = false;
    IndexMeta index = fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    fixture.flush(1, /* rows= */ 2000);
    return index;
  }

  /// Restarts the coordinator `times` times, letting it run for `uptime` after each.
  private void crash(int times, Duration uptime) {
    for (int i = 0; i < times; i++) {
      fixture.restart();
      fixture.threads.advance(uptime);
    }
  }

  @Test
  void crashingBuildFailsAndCollectionStillLoads() {
    startBuild();
    crash(8, Duration.ofSeconds(10));

    assertThat(fixture.dataNode.tasksStarted).isEqualTo(TaskAttempts.MAX_FAILURES);
    assertThat(fixture.indexStatus().state()).isEqualTo(FAILED);
    assertThat(fixture.indexStatus().failReason()).contains("5 attempts", "the server stopped");
    fixture.load();
    assertThat(fixture.idsInView(SHARD_0)).containsExactly(1L);
  }

  @Test
  void retriesAbandonedBuildOnlyWhenIndexIsAltered() {
    IndexMeta index = startBuild();
    crash(5, Duration.ofSeconds(10));
    crash(5, Duration.ofHours(7));
    assertThat(fixture.dataNode.tasksStarted).isEqualTo(TaskAttempts.MAX_FAILURES + 2);

    fixture.dataNode.autoComplete = true;
    fixture.dataCoord.indexAltered(index);
    fixture.threads.pump();
    assertThat(fixture.indexStatus().state()).isEqualTo(FINISHED);
  }

  @Test
  void externallyKilledBuildFinishesAfterQuarantine() {
    startBuild();
    crash(20, Duration.ofSeconds(10));
    fixture.dataNode.autoComplete = true;
    fixture.threads.advance(Duration.ofMinutes(10));

    assertThat(fixture.indexStatus().state()).isEqualTo(FINISHED);
    assertThat(fixture.dataCoord.segmentCatalog().of(COLLECTION_ID).live().getFirst().attempts())
        .isEmpty();
  }

  @Test
  void crashingBuildDoesNotExhaustAttemptsOfOthers() {
    startBuild();
    fixture.flush(2, /* rows= */ 2000);
    crash(4, Duration.ofSeconds(10));
    fixture.dataNode.autoComplete = true;
    crash(1, Duration.ofSeconds(10));

    assertThat(fixture.liveSegments())
        .extracting(segment -> segment.indexes().size())
        .containsExactly(0, 1);
  }

  @Test
  void quarantinesBuildThatCrashesRemoteDataNodes() {
    fixture.dataNode.failure = DbException.of(ErrorCode.NODE_NOT_AVAILABLE);
    fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    fixture.flush(1, /* rows= */ 2000);
    for (int i = 0; i < 6; i++) {
      fixture.dataNodes.nodes().forEach(fixture.dataNodes::remove);
      fixture.dataNodes.add(new NodeId(100 + i), fixture.dataNode);
      fixture.threads.advance(Duration.ofMinutes(1));
    }
    assertThat(fixture.indexStatus().failReason()).contains("5 attempts", "node not available");
  }

  @Test
  void outagesUseNoAttempts() {
    fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    for (ErrorCode code :
        List.of(ErrorCode.IO_FAILED, ErrorCode.RATE_LIMIT, ErrorCode.NODE_NOT_AVAILABLE)) {
      fixture.dataNode.failure = DbException.of(code);
      fixture.flush(1, /* rows= */ 2000);
      crash(2, Duration.ofMinutes(20));
    }
    fixture.dataNode.failure = null;
    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(fixture.indexStatus().state()).isEqualTo(FINISHED);
  }

  @Test
  void oversizedBuildFailsUntilRestartWithMoreMemory() {
    fixture.dataNode.failure =
        DbException.withMessageSuffix(ErrorCode.MEMORY_LIMIT_EXCEEDED, "too large");
    fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    fixture.flush(1, /* rows= */ 2000);
    fixture.threads.advance(Duration.ofHours(1));
    assertThat(fixture.dataNode.tasksStarted).isOne();

    fixture.dataNode.autoComplete = false;
    fixture.dataNode.failure = null;
    crash(1, Duration.ofSeconds(1));
    assertThat(fixture.indexStatus().failReason()).contains("too large");
    fixture.dataNode.finish(fixture.dataNode.builds.getFirst());
    fixture.threads.pump();
    assertThat(fixture.indexStatus().state()).isEqualTo(FINISHED);
  }

  @Test
  void crashingCompactionFailsUntilRequestedAgain() {
    fixture.dataNode.autoComplete = false;
    fixture.flushFourSmallSegments();
    long job = compact();
    crash(8, Duration.ofMinutes(1));

    assertThat(fixture.dataNode.tasksStarted).isEqualTo(TaskAttempts.MAX_FAILURES);
    var status =
        fixture.await(fixture.dataCoord.compactionStatus(CONTEXT, new FindCompaction(job)));
    assertThat(status.failed()).isOne();
    assertThat(status.failReason()).contains("5 attempts");

    fixture.dataNode.autoComplete = true;
    compact();
    assertThat(fixture.liveSegments()).hasSize(1);
  }

  @Test
  void manualCompactionWaitsForMemory() {
    fixture.dataNode.failure = DbException.of(ErrorCode.RATE_LIMIT);
    fixture.flushFourSmallSegments();
    long job = compact();
    fixture.dataNode.failure = null;
    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(
            fixture
                .await(fixture.dataCoord.compactionStatus(CONTEXT, new FindCompaction(job)))
                .done())
        .isOne();
  }

  @Test
  void buildAndManualCompactionMoveFromANodeWithTooLittleMemory() {
    fixture.dataNode.failure = DbException.of(ErrorCode.MEMORY_LIMIT_EXCEEDED);
    fixture.dataNodes.add(new NodeId(4), new FakeDataNode(fixture.objects));
    fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    fixture.flush(1, /* rows= */ 2000);
    fixture.flush(2, /* rows= */ 100);

    compact();
    fixture.threads.pump();

    assertThat(fixture.liveSegments()).hasSize(1);
    assertThat(fixture.indexStatus().state()).isEqualTo(FINISHED);
  }

  private long compact() {
    return fixture
        .await(
            fixture.dataCoord.compact(
                CONTEXT, new CompactCollection(COLLECTION_ID, CompactionOptions.DEFAULT)))
        .compactionId();
  }

  @Test
  void droppingAnIndexCancelsOnlyItsBuilds() {
    IndexMeta index = startBuild();
    fixture.flush(2, /* rows= */ 100);
    compact();
    fixture.catalog.indexes.clear();
    fixture.dataCoord.indexDropped(index);
    assertCancelled(true, false);
  }

  @Test
  void droppingACollectionCancelsItsTasks() {
    startBuild();
    fixture.flush(2, /* rows= */ 100);
    compact();
    CollectionMeta collection = fixture.collection();
    fixture.catalog.collections.clear();
    fixture.dataCoord.collectionDropped(collection);
    assertCancelled(true, true);
  }

  @Test
  void droppingAPartitionCancelsItsTasks() {
    startBuild();
    fixture.flush(2, /* rows= */ 100);
    compact();
    CollectionMeta collection = fixture.collection();
    fixture.catalog.collections.put(COLLECTION_ID, collection.withPartitions(List.of()));
    fixture.dataCoord.partitionDropped(
        fixture.collection(), Objects.requireNonNull(collection.partition(PARTITION_1)));
    assertCancelled(true, true);
  }

  /// The first attempt times out after three hours; the second is still running.
  @Test
  void timeoutCancelsBuild() {
    startBuild();
    fixture.threads.advance(Duration.ofHours(4));
    assertCancelled(true, false);
  }

  /// Asserts for each DataNode task, in the order in which they started, whether it was cancelled.
  private void assertCancelled(Boolean... expected) {
    fixture.threads.pump();
    assertThat(fixture.dataNode.cancellations)
        .extracting(Cancellation::isCancelled)
        .containsExactly(expected);
  }

  @Test
  void endlessBuildsDoNotBlockAnotherCollection() {
    IndexMeta index = startBuild();
    fixture.flush(2, /* rows= */ 2000);
    fixture.flush(3, /* rows= */ 2000);
    CollectionId other = new CollectionId(2);
    fixture.catalog.collections.put(other, fixture.collection());
    fixture.catalog.indexes.add(
        new IndexMeta(
            new IndexId(2),
            other,
            VECTOR_FIELD,
            "other",
            index.userParams(),
            index.buildParams(),
            index.createdTs()));
    fixture.flush(
        4,
        new SegmentMeta.Location(other, PARTITION_1, SHARD_0),
        DataCoordFixture.stats(4, /* rows= */ 2000));
    fixture.threads.advance(Duration.ofSeconds(10));

    assertThat(fixture.dataNode.builds)
        .extracting(build -> build.request().segment().id().value())
        .containsExactly(1L, 2L, 4L);
  }
}
