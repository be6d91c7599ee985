package io.elanus.role.coord.segments;

import static io.elanus.role.coord.fixture.DataCoordFixture.CONTEXT;
import static io.elanus.role.coord.fixture.DataCoordFixture.ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.NUMBER;
import static io.elanus.role.coord.fixture.DataCoordFixture.P1;
import static io.elanus.role.coord.fixture.DataCoordFixture.P2;
import static io.elanus.role.coord.fixture.DataCoordFixture.V0;
import static io.elanus.role.coord.fixture.DataCoordFixture.V1;
import static io.elanus.role.coord.fixture.DataCoordFixture.VECTOR;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import io.elanus.wire.service.DataCoordService.FindFlushState;
import io.elanus.wire.service.DataCoordService.FlushCollection;
import io.elanus.wire.service.DataCoordService.FlushReply;
import io.elanus.wire.service.DataCoordService.IndexStatus;
import io.elanus.wire.service.DataCoordService.ListIndexes;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class DataCoordTest {
  private static final int IN_PROGRESS = 2;
  private static final int FINISHED = 3;
  private static final int FAILED = 4;

  private final DataCoordFixture world = new DataCoordFixture(2);

  private static void assertCode(Runnable call, ErrorCode code) {
    assertThatThrownBy(call::run)
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.code()).isEqualTo(code));
  }

  @Test
  void reportsSurviveRestartAndCountOnceHoweverOftenMade() {
    SegmentMeta segment = world.flush(1, 500);
    world.flush(1, 500);
    world.delta(7, V0, 3, 20, 30);

    world.restart();

    world.await(world.segments.reportFlushed(CONTEXT, segment));
    assertThat(world.live()).containsExactly(segment);
    assertThat(world.rows(null)).isEqualTo(500);
    assertThat(world.recovery().deltas()).hasSize(1);
  }

  @Test
  void countsRowsByPartition() {
    world.flush(1, P1, V0, 500);
    world.flush(2, P2, V1, 70);

    assertThat(world.rows(null)).isEqualTo(570);
    assertThat(world.rows(P2)).isEqualTo(70);
  }

  @Test
  void checkpointNeverMovesBackwards() {
    world.checkpoint(V0, 50);

    world.checkpoint(V0, 40);
    world.restart();
    world.checkpoint(V0, 30);

    assertThat(world.recovery().checkpoint())
        .isEqualTo(new ChannelCheckpoint(V0, new MessageId(50), new HybridTs(50)));
  }

  @Test
  void segmentsUpToATruncationAreDroppedAlsoThoseReportedLate() {
    world.flush(1, P1, V0, 10);
    world.flush(2, P1, V1, 10);

    world.truncate(V0, 50);
    world.flush(3, P1, V0, 10);
    world.flush(6, P1, V0, 10);
    world.checkpoint(V0, 70);

    assertThat(world.liveIds()).containsExactly(2L, 6L);
    assertThat(world.recovery().checkpoint().truncatedTo()).isEqualTo(new HybridTs(50));
    world.restart();
    assertThat(world.liveIds()).containsExactly(2L, 6L);
  }

  @Test
  void recoveryStartsWhereTheCollectionBeginsWithoutCheckpoint() {
    ChannelCheckpoint start = new ChannelCheckpoint(V0, new MessageId(5), new HybridTs(6));
    world.catalog.starts.add(start);

    assertThat(world.recovery().checkpoint()).isEqualTo(start);
  }

  @Test
  void recoveryOfADroppedCollectionFails() {
    world.catalog.collections.clear();

    assertCode(world::recovery, ErrorCode.COLLECTION_NOT_FOUND);
  }

  @Test
  void flushAnswersWhatWasSealedAndIsDoneWhenAllCheckpointsPassed() {
    world.flush(1, 10);
    world.wal.growing.put(V0, List.of(new SegmentId(5)));
    world.wal.growing.put(V1, List.of(new SegmentId(4)));

    FlushReply reply = world.await(world.segments.flush(CONTEXT, new FlushCollection(ID)));

    assertThat(reply.sealed()).containsExactly(new SegmentId(4), new SegmentId(5));
    assertThat(reply.flushed()).containsExactly(new SegmentId(1));
    assertThat(reply.flushTs()).isEqualTo(new HybridTs(1010));
    assertThat(isFlushed(reply)).isFalse();
    world.flush(4, P1, V1, 10);
    world.flush(5, P1, V0, 10);
    assertThat(isFlushed(reply)).isFalse();
    world.checkpoint(V0, 1010);
    assertThat(isFlushed(reply)).isFalse();
    world.checkpoint(V1, 1011);
    assertThat(isFlushed(reply)).isTrue();
  }

  private boolean isFlushed(FlushReply reply) {
    return world
        .await(
            world.segments.flushState(
                CONTEXT, new FindFlushState(ID, reply.sealed(), reply.flushTs())))
        .flushed();
  }

  @Test
  void flushStateWithoutTimestampAsksForTheSegments() {
    FindFlushState request = new FindFlushState(ID, List.of(new SegmentId(1)), HybridTs.ZERO);
    assertThat(world.await(world.segments.flushState(CONTEXT, request)).flushed()).isFalse();

    world.flush(1, 10);

    assertThat(world.await(world.segments.flushState(CONTEXT, request)).flushed()).isTrue();
  }

  @Test
  void flushStateNeedsNoCollection() {
    CollectionId unnamed = new CollectionId(0);
    FindFlushState request =
        new FindFlushState(unnamed, List.of(new SegmentId(1)), new HybridTs(1010));
    assertThat(world.await(world.segments.flushState(CONTEXT, request)).flushed()).isFalse();

    world.flush(1, 10);
    world.checkpoint(V0, 1010);
    assertThat(world.await(world.segments.flushState(CONTEXT, request)).flushed()).isFalse();

    world.checkpoint(V1, 1010);
    assertThat(world.await(world.segments.flushState(CONTEXT, request)).flushed()).isTrue();
    FindFlushState nothing = new FindFlushState(unnamed, List.of(), new HybridTs(9999));
    assertThat(world.await(world.segments.flushState(CONTEXT, nothing)).flushed()).isTrue();
  }

  @Test
  void indexOfAnEmptyCollectionIsFinished() {
    IndexMeta index = world.createIndex(1, VECTOR, "HNSW");

    assertThat(world.indexStatus()).isEqualTo(new IndexStatus(index, FINISHED, "", 0, 0, 0));
  }

  @Test
  void smallSegmentsAndExactIndexesNeedNoFile() {
    world.createIndex(1, VECTOR, "FLAT");
    world.flush(1, 5000);
    assertThat(world.dataNode.started).isZero();
    assertThat(world.live().getFirst().indexes())
        .singleElement()
        .satisfies(index -> assertThat(index.path()).isEmpty());

    world.createIndex(3, VECTOR, "HNSW");
    world.flush(2, 1023);

    assertThat(world.dataNode.started).isOne(); // Segment 1 only.
    assertThat(world.indexStatus().state()).isEqualTo(FINISHED);
  }

  @Test
  void scalarIndexesAreFilesToo() {
    world.createIndex(2, NUMBER, "STL_SORT");
    world.flush(1, 5000);

    assertThat(world.live().getFirst().indexes())
        .singleElement()
        .satisfies(index -> assertThat(index.path()).isNotEmpty());
  }

  @Test
  void indexIsInProgressUntilEachSegmentIsBuilt() {
    world.dataNode.auto = false;
    world.flush(1, 2000);
    world.flush(2, 100);

    IndexMeta index = world.createIndex(1, VECTOR, "HNSW");

    assertThat(world.indexStatus())
        .isEqualTo(new IndexStatus(index, IN_PROGRESS, "", 2100, 100, 2000));
    world.dataNode.finish(world.dataNode.builds.getFirst());
    world.threads.pump();
    assertThat(world.indexStatus()).isEqualTo(new IndexStatus(index, FINISHED, "", 2100, 2100, 0));
    world.restart();
    assertThat(world.indexStatus().state()).isEqualTo(FINISHED);
    assertThat(world.dataNode.started).isOne();
  }

  @Test
  void progressAsOfATimeLeavesLaterSegmentsOut() {
    world.dataNode.auto = false;
    world.createIndex(1, VECTOR, "HNSW");
    world.flush(1, 100);
    world.flush(50, 2000); // Rows from tick 500 on.

    IndexStatus before =
        world
            .await(world.segments.indexes(CONTEXT, new ListIndexes(ID, new HybridTs(400))))
            .indexes()
            .getFirst();

    assertThat(before.state()).isEqualTo(FINISHED);
    assertThat(before.totalRows()).isEqualTo(100);
    assertThat(world.indexStatus().state()).isEqualTo(IN_PROGRESS);
  }

  @Test
  void restartResumesIndexBuilds() {
    world.dataNode.auto = false;
    world.createIndex(1, VECTOR, "HNSW");
    world.flush(1, 2000);
    world.dataNode.builds.clear(); // The node lost it.
    world.dataNode.auto = true;

    world.restart();

    assertThat(world.indexStatus().state()).isEqualTo(FINISHED);
  }

  @Test
  void boundsBuildsPerNode() {
    world.dataNode.auto = false;
    world.createIndex(1, VECTOR, "HNSW");
    for (int i = 1; i <= 5; i++) {
      world.flush(i, 2000);
    }

    assertThat(world.dataNode.builds).hasSize(2);
    world.dataNode.finish(world.dataNode.builds.getFirst());
    world.threads.pump();
    assertThat(world.dataNode.builds).hasSize(2);
  }

  @Test
  void failedBuildIsRetriedAndShownWithItsReason() {
    world.dataNode.failure = DbException.described(ErrorCode.IO_FAILED, "disk on fire");
    world.createIndex(1, VECTOR, "HNSW");
    world.flush(1, 2000);
    assertThat(world.indexStatus().state()).isEqualTo(IN_PROGRESS);

    world.threads.advance(Duration.ofSeconds(10));

    assertThat(world.indexStatus().state()).isEqualTo(FAILED);
    assertThat(world.indexStatus().failReason()).isEqualTo("1: IO failed: disk on fire;");
    world.dataNode.failure = null;
    world.threads.advance(Duration.ofMinutes(1));
    assertThat(world.indexStatus().state()).isEqualTo(FINISHED);
  }

  @Test
  void refusedIndexFailsWithoutRetry() {
    world.dataNode.failure = DbException.of(ErrorCode.INDEX_NOT_SUPPORTED);
    world.createIndex(1, VECTOR, "HNSW");
    world.flush(1, 2000);

    world.threads.advance(Duration.ofMinutes(10));

    assertThat(world.indexStatus().state()).isEqualTo(FAILED);
    assertThat(world.dataNode.started).isOne();
  }

  @Test
  void droppedIndexLosesItsFiles() {
    IndexMeta index = world.createIndex(1, VECTOR, "HNSW");
    world.flush(1, 2000);
    assertThat(world.objects.list("indexes/")).hasSize(1);

    world.catalog.indexes.clear();
    world.segments.indexDropped(index);
    world.threads.advance(Duration.ofMinutes(2));

    assertThat(world.objects.list("indexes/")).isEmpty();
    assertThat(world.live().getFirst().indexes()).isEmpty();
  }

  @Test
  void segmentRecordsOfOlderCatalogsAreRead() {
    SegmentMeta meta = world.flush(1, 100);
    String before = new String(WireJson.write(SegmentRecord.live(meta)), StandardCharsets.UTF_8);
    assertThat(before).endsWith(",\"replacedBy\":[]}");

    for (long by : new long[] {0, -1, 7}) {
      String old = before.substring(0, before.length() - 3) + by + "}";
      SegmentRecord read = WireJson.read(old.getBytes(StandardCharsets.UTF_8), SegmentRecord.class);
      assertThat(read.replacedBy()).isEqualTo(by == 0 ? List.of() : List.of(new SegmentId(by)));
    }
  }

  @Test
  void droppedCollectionLeavesNothing() {
    world.createIndex(1, VECTOR, "HNSW");
    world.flush(1, 2000);
    world.delta(1, V0, 3, 50, 60);
    world.checkpoint(V0, 100);
    CollectionMeta collection = world.collection();
    world.catalog.collections.remove(ID);

    world.segments.collectionDropped(collection);
    world.threads.advance(Duration.ofSeconds(30));
    assertThat(world.objects.list("segments/")).isNotEmpty();
    world.restart(); // The event is not needed.
    world.threads.advance(Duration.ofMinutes(3));

    assertThat(world.objects.list("")).isEmpty();
    assertThat(world.meta.range(KeyRange.prefix("segments/")).join().entries()).isEmpty();
  }

  @Test
  void droppedPartitionLosesItsSegments() {
    world.flush(1, P1, V0, 100);
    world.flush(2, P2, V0, 100);
    world.checkpoint(V0, 1000);
    CollectionMeta collection = world.collection();
    world.catalog.collections.put(
        ID, collection.withPartitions(List.of(collection.partitions().getFirst())));

    world.segments.partitionDropped(collection, collection.partitions().get(1));
    world.threads.advance(Duration.ofMinutes(2));

    assertThat(world.liveIds()).containsExactly(1L);
    assertThat(world.objects.list("segments/1/12/")).isEmpty();
    world.flush(3, P2, V0, 100); // A flush that was under way.
    assertThat(world.liveIds()).containsExactly(1L);
  }

  @Test
  void objectsThatNothingNamesGoAfterALongTime() {
    world.flush(1, 100);
    world.objects.put("segments/1/11/77/manifest", new byte[] {1});
    world.objects.put("indexes/1/1/5-6", new byte[] {1});
    world.objects.put("file-resources/8/x", new byte[] {1});
    world.objects.put("file-resources/9/x", new byte[] {1});
    world.catalog.fileResources.add(new FileResourceMeta(9, "n", "p", "file-resources/9/x"));
    world.threads.advance(Duration.ofHours(20));
    assertThat(world.objects.exists("segments/1/11/77/manifest")).isTrue();

    world.threads.advance(Duration.ofHours(7));

    assertThat(world.objects.exists("segments/1/11/77/manifest")).isFalse();
    assertThat(world.objects.exists("indexes/1/1/5-6")).isFalse();
    assertThat(world.objects.exists("file-resources/8/x")).isFalse();
    assertThat(world.objects.exists("file-resources/9/x")).isTrue();
    assertThat(world.objects.exists("segments/1/11/1/manifest")).isTrue();
    SegmentMeta late = world.live().getFirst();
    SegmentMeta lost =
        new SegmentMeta(
            new SegmentId(77),
            late.place(),
            late.state(),
            "segments/1/11/77",
            late.stats(),
            HybridTs.ZERO,
            List.of());
    assertCode(
        () -> world.await(world.segments.reportFlushed(CONTEXT, lost)), ErrorCode.IO_KEY_NOT_FOUND);
  }

  @Test
  void idlePartsOnlyWakeForTheirChecks() {
    world.flushFour();
    world.threads.advance(Duration.ofMinutes(5));

    // The check of nodes and the scan for orphans.
    assertThat(world.threads.manualTimers().armedCount()).isLessThanOrEqualTo(2);
  }
}
