package io.elanus.role.coord.segments;

import static io.elanus.role.coord.fixture.DataCoordFixture.CONTEXT;
import static io.elanus.role.coord.fixture.DataCoordFixture.ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.P1;
import static io.elanus.role.coord.fixture.DataCoordFixture.V0;
import static io.elanus.role.coord.fixture.DataCoordFixture.VECTOR;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.NodeId;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataCoordService.CompactCollection;
import io.elanus.wire.service.DataCoordService.FindCompaction;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

class TaskAttemptsTest {
  private static final int FINISHED = 3;
  private static final int FAILED = 4;

  private final DataCoordFixture world = new DataCoordFixture(1);

  private IndexMeta startBuild() {
    world.dataNode.auto = false;
    IndexMeta index = world.createIndex(1, VECTOR, "HNSW");
    world.flush(1, 2000);
    return index;
  }

  private void crash(int times, Duration uptime) {
    for (int i = 0; i < times; i++) {
      world.restart();
      world.threads.advance(uptime);
    }
  }

  @Test
  void aBuildThatKillsTheProcessFailsAndTheCollectionStillLoads() {
    startBuild();
    crash(8, Duration.ofSeconds(10));

    assertThat(world.dataNode.started).isEqualTo(TaskAttempts.MAX_FAILURES);
    assertThat(world.indexStatus().state()).isEqualTo(FAILED);
    assertThat(world.indexStatus().failReason()).contains("5 attempts", "the server stopped");
    world.load();
    assertThat(world.view(V0)).containsExactly(1L);
  }

  @Test
  void anAbandonedBuildRunsAgainOnlyWhenItsIndexIsAltered() {
    IndexMeta index = startBuild();
    crash(5, Duration.ofSeconds(10));
    crash(5, Duration.ofHours(7));
    assertThat(world.dataNode.started).isEqualTo(TaskAttempts.MAX_FAILURES + 2);

    world.dataNode.auto = true;
    world.segments.indexAltered(index);
    world.threads.pump();
    assertThat(world.indexStatus().state()).isEqualTo(FINISHED);
  }

  @Test
  void aBuildThatWasKilledFromOutsideFinishesAfterItsQuarantine() {
    startBuild();
    crash(20, Duration.ofSeconds(10));
    world.dataNode.auto = true;
    world.threads.advance(Duration.ofMinutes(10));

    assertThat(world.indexStatus().state()).isEqualTo(FINISHED);
    assertThat(world.segments.stored().of(ID).live().getFirst().attempts()).isEmpty();
  }

  @Test
  void aBuildBesideOneThatKillsTheProcessKeepsItsAttempts() {
    startBuild();
    world.flush(2, 2000);
    crash(4, Duration.ofSeconds(10));
    world.dataNode.auto = true;
    crash(1, Duration.ofSeconds(10));

    assertThat(world.live()).extracting(segment -> segment.indexes().size()).containsExactly(0, 1);
  }

  @Test
  void aBuildThatKillsRemoteDataNodesIsQuarantined() {
    world.dataNode.failure = DbException.of(ErrorCode.NODE_NOT_AVAILABLE);
    world.createIndex(1, VECTOR, "HNSW");
    world.flush(1, 2000);
    for (int i = 0; i < 6; i++) {
      world.dataNodes.nodes().forEach(world.dataNodes::down);
      world.dataNodes.up(new NodeId(100 + i), world.dataNode);
      world.threads.advance(Duration.ofMinutes(1));
    }
    assertThat(world.indexStatus().failReason()).contains("5 attempts", "node not available");
  }

  @Test
  void outagesUseNoAttempts() {
    world.createIndex(1, VECTOR, "HNSW");
    for (ErrorCode code :
        List.of(ErrorCode.IO_FAILED, ErrorCode.RATE_LIMIT, ErrorCode.NODE_NOT_AVAILABLE)) {
      world.dataNode.failure = DbException.of(code);
      world.flush(1, 2000);
      crash(2, Duration.ofMinutes(20));
    }
    world.dataNode.failure = null;
    world.threads.advance(Duration.ofMinutes(1));

    assertThat(world.indexStatus().state()).isEqualTo(FINISHED);
  }

  @Test
  void aBuildThatCanNeverFitFailsUntilARestartWithMoreMemory() {
    world.dataNode.failure = DbException.described(ErrorCode.MEMORY_LIMIT_EXCEEDED, "too large");
    world.createIndex(1, VECTOR, "HNSW");
    world.flush(1, 2000);
    world.threads.advance(Duration.ofHours(1));
    assertThat(world.dataNode.started).isOne();

    world.dataNode.auto = false;
    world.dataNode.failure = null;
    crash(1, Duration.ofSeconds(1));
    assertThat(world.indexStatus().failReason()).contains("too large");
    world.dataNode.finish(world.dataNode.builds.getFirst());
    world.threads.pump();
    assertThat(world.indexStatus().state()).isEqualTo(FINISHED);
  }

  @Test
  void aCompactionThatKillsTheProcessFailsUntilItIsRequestedAgain() {
    world.dataNode.auto = false;
    world.flushFour();
    long job = compact();
    crash(8, Duration.ofMinutes(1));

    assertThat(world.dataNode.started).isEqualTo(TaskAttempts.MAX_FAILURES);
    var status = world.await(world.segments.compactionStatus(CONTEXT, new FindCompaction(job)));
    assertThat(status.failed()).isOne();
    assertThat(status.failReason()).contains("5 attempts");

    world.dataNode.auto = true;
    compact();
    assertThat(world.live()).hasSize(1);
  }

  @Test
  void aRequestedCompactionWaitsForMemory() {
    world.dataNode.failure = DbException.of(ErrorCode.RATE_LIMIT);
    world.flushFour();
    long job = compact();
    world.dataNode.failure = null;
    world.threads.advance(Duration.ofMinutes(1));

    assertThat(
            world.await(world.segments.compactionStatus(CONTEXT, new FindCompaction(job))).done())
        .isOne();
  }

  private long compact() {
    return world
        .await(world.segments.compact(CONTEXT, new CompactCollection(ID, false)))
        .compactionId();
  }

  @Test
  void droppingAnIndexCancelsOnlyItsBuilds() {
    IndexMeta index = startBuild();
    world.flush(2, 100);
    compact();
    world.catalog.indexes.clear();
    world.segments.indexDropped(index);
    assertCancelled(true, false);
  }

  @Test
  void droppingACollectionCancelsItsTasks() {
    startBuild();
    world.flush(2, 100);
    compact();
    CollectionMeta collection = world.collection();
    world.catalog.collections.clear();
    world.segments.collectionDropped(collection);
    assertCancelled(true, true);
  }

  @Test
  void droppingAPartitionCancelsItsTasks() {
    startBuild();
    world.flush(2, 100);
    compact();
    CollectionMeta collection = world.collection();
    world.catalog.collections.put(ID, collection.withPartitions(List.of()));
    world.segments.partitionDropped(
        world.collection(), Objects.requireNonNull(collection.partition(P1)));
    assertCancelled(true, true);
  }

  @Test
  void aTimeoutCancelsTheBuild() {
    startBuild();
    world.threads.advance(Duration.ofHours(4));
    assertCancelled(true, false);
  }

  private void assertCancelled(Boolean... expected) {
    world.threads.pump();
    assertThat(world.dataNode.cancellations)
        .extracting(Cancellation::isCancelled)
        .containsExactly(expected);
  }

  @Test
  void endlessBuildsDoNotBlockAnotherCollection() {
    IndexMeta index = startBuild();
    world.flush(2, 2000);
    world.flush(3, 2000);
    CollectionId other = new CollectionId(2);
    world.catalog.collections.put(other, world.collection());
    world.catalog.indexes.add(
        new IndexMeta(
            new IndexId(2),
            other,
            VECTOR,
            "other",
            index.userParams(),
            index.buildParams(),
            index.createdTs()));
    world.flush(4, new SegmentMeta.Place(other, P1, V0), DataCoordFixture.stats(4, 2000));
    world.threads.advance(Duration.ofSeconds(10));

    assertThat(world.dataNode.builds)
        .extracting(build -> build.request().segment().id().value())
        .containsExactly(1L, 2L, 4L);
  }
}
