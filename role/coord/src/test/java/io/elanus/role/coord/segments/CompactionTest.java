package io.elanus.role.coord.segments;

import static io.elanus.role.coord.fixture.DataCoordFixture.CONTEXT;
import static io.elanus.role.coord.fixture.DataCoordFixture.ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.NUMBER;
import static io.elanus.role.coord.fixture.DataCoordFixture.P1;
import static io.elanus.role.coord.fixture.DataCoordFixture.P2;
import static io.elanus.role.coord.fixture.DataCoordFixture.V0;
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
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataCoordService.CompactCollection;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class CompactionTest {
  private final DataCoordFixture world = new DataCoordFixture(2);

  @Test
  void smallSegmentsAreMergedAndTheirFilesRemoved() {
    world.flushFour();
    world.flush(5, P2, V0, 100);
    world.checkpoint(V0, 1000);

    world.threads.advance(Duration.ofSeconds(10));

    assertThat(world.live()).hasSize(2);
    assertThat(world.rows(P1)).isEqualTo(400);
    world.threads.advance(Duration.ofMinutes(2));
    assertThat(world.objects.list("segments/1/11/1/")).isEmpty();
    assertThat(world.objects.list("segments/1/11/")).hasSize(1);
    assertThat(world.knownIds(V0)).hasSize(2);
  }

  @Test
  void replacedSegmentsAreKnownUntilTheCheckpointPassesThem() {
    world.flushFour();
    world.checkpoint(V0, 25);

    world.threads.advance(Duration.ofMinutes(5));

    assertThat(world.live()).hasSize(1);
    assertThat(world.knownIds(V0)).contains(2L, 3L, 4L).doesNotContain(1L);
    world.restart();
    assertThat(world.knownIds(V0)).contains(2L, 3L, 4L);
    world.checkpoint(V0, 100);
    world.threads.advance(Duration.ofMinutes(5));
    assertThat(world.knownIds(V0)).hasSize(1);

    // A StreamingNode that died before it knew of that checkpoint reports the replay's segments.
    world.flush(2, 100);
    assertThat(world.live()).hasSize(1);
    assertThat(world.rows(null)).isEqualTo(400);
  }

  @Test
  void aCollectionThatIsBeingMadeKeepsItsDataOverARestart() {
    CollectionMeta collection = world.collection();
    world.catalog.collections.remove(ID);
    world.changing.add(ID);
    world.flush(1, 100);
    world.restart();
    world.threads.advance(Duration.ofMinutes(3));

    world.catalog.collections.put(ID, collection);
    world.flush(2, 100);

    assertThat(world.liveIds()).containsExactly(1L, 2L);
    assertThat(world.objects.list("segments/1/11/1/")).isNotEmpty();
  }

  @Test
  void crashBeforeTheSwapLeavesTheInputs() {
    world.dataNode.auto = false;
    world.flushFour();
    world.threads.advance(Duration.ofSeconds(10));
    assertThat(world.dataNode.merges).hasSize(1);

    world.restart();
    // The lost coordinator's task ends after all.
    world.dataNode.finish(world.dataNode.merges.getFirst());
    world.threads.pump();

    assertThat(world.liveIds()).containsExactly(1L, 2L, 3L, 4L);
    assertThat(world.rows(null)).isEqualTo(400);
  }

  @Test
  void crashAfterTheSwapLeavesTheOutput() {
    world.flushFour();
    world.threads.advance(Duration.ofSeconds(10));

    world.restart();

    assertThat(world.live()).hasSize(1);
    assertThat(world.rows(null)).isEqualTo(400);
  }

  @Test
  void aSwapWhoseOutcomeIsUnknownIsNotTakenForFailed() {
    world.dataNode.auto = false;
    world.flushFour();
    world.threads.advance(Duration.ofSeconds(10));
    world.dataNode.auto = true;

    world.meta.failNextAfterApply(1, DbException.of(ErrorCode.IO_FAILED));
    world.dataNode.finish(world.dataNode.merges.getFirst());
    world.threads.advance(Duration.ofMinutes(1));

    assertThat(world.rows(null)).isEqualTo(400);
    world.restart();
    assertThat(world.rows(null)).isEqualTo(400);
  }

  @Test
  void failedCompactionLeavesTheInputsAndRunsAgain() {
    world.dataNode.failure = DbException.of(ErrorCode.IO_FAILED);
    world.flushFour();
    world.threads.advance(Duration.ofSeconds(10));
    assertThat(world.liveIds()).containsExactly(1L, 2L, 3L, 4L);

    world.dataNode.failure = null;
    world.threads.advance(Duration.ofMinutes(1));

    assertThat(world.live()).hasSize(1);
  }

  @Test
  void switchedOffForACollectionNothingIsCompacted() {
    CollectionMeta collection = world.collection();
    world.catalog.collections.put(
        ID,
        collection.withOptions(
            new CollectionMeta.Options(
                collection.options().consistency(),
                java.util.Map.of("collection.autocompaction.enabled", "false"))));
    world.flushFour();

    world.threads.advance(Duration.ofMinutes(1));

    assertThat(world.live()).hasSize(4);
  }

  @Test
  void segmentWithManyDeletedRowsIsRewrittenAndTheDeltaLogGoes() {
    world.flush(1, 5000);
    world.delta(1, V0, 1500, 50, 90);
    world.checkpoint(V0, 89);
    world.threads.advance(Duration.ofMinutes(1));
    assertThat(world.dataNode.started).isZero(); // Not wholly stored yet: can't be applied whole.

    world.dataNode.compactedRows = 3500;
    world.checkpoint(V0, 100);
    world.delta(2, V0, 1, 91, 91);
    world.threads.advance(Duration.ofMinutes(3));

    assertThat(world.rows(null)).isEqualTo(3500);
    assertThat(world.live().getFirst().deletesAppliedTs()).isEqualTo(new HybridTs(100));
    assertThat(world.recovery().deltas()).isEmpty();
    assertThat(world.objects.list("deltas/")).isEmpty();
    assertThat(world.dataNode.started).isOne();
  }

  @Test
  void rowsDeletedALittleWhileAgoStayForReadsAtAnEarlierMoment() {
    Duration retention = SegmentsConfig.Compaction.DEFAULT.retention();
    long now = HybridTs.of(world.threads.clock().wallMs(), 0).value();
    world.flush(1, 5000);
    world.delta(1, V0, 1500, now - 1, now);
    world.checkpoint(V0, now + 1);
    world.dataNode.compactedRows = 3500;

    world.threads.advance(retention.minusSeconds(30));
    assertThat(world.dataNode.started).isZero();

    world.threads.advance(Duration.ofMinutes(2));
    assertThat(world.rows(null)).isEqualTo(3500);
    assertThat(world.live().getFirst().deletesAppliedTs().isAtLeast(new HybridTs(now))).isTrue();
  }

  @Test
  void aClientsCompactionDropsDeletedRowsAtOnce() {
    long now = HybridTs.of(world.threads.clock().wallMs(), 0).value();
    world.flush(1, 5000);
    world.delta(1, V0, 1500, now - 1, now);
    world.checkpoint(V0, now + 1);
    world.dataNode.compactedRows = 3500;

    world.await(world.segments.compact(CONTEXT, new CompactCollection(ID, false)));
    world.threads.advance(Duration.ofSeconds(10));

    assertThat(world.rows(null)).isEqualTo(3500);
  }

  @Test
  void segmentWithoutRowsLeftDisappears() {
    world.flush(1, 5000);
    world.delta(1, V0, 5000, 50, 90);
    world.checkpoint(V0, 100);
    world.dataNode.compactedRows = 0;
    world.delta(2, V0, 1, 91, 91);

    world.threads.advance(Duration.ofMinutes(3));

    assertThat(world.live()).isEmpty();
    assertThat(world.objects.list("segments/")).isEmpty();
  }

  @Test
  void deltaLogStaysWhileOlderRowsMayStillBeInTheLog() {
    world.flush(9, 5000); // Rows from tick 90 on: the deletes can't concern them.
    world.delta(1, V0, 3, 50, 60);
    world.checkpoint(V0, 55);
    assertThat(world.recovery().deltas()).hasSize(1);

    world.checkpoint(V0, 60);

    assertThat(world.recovery().deltas()).isEmpty();
  }

  @Test
  void manualCompactionAnswersItsStepsAndSurvivesRestart() {
    world.flush(1, 100);
    world.flush(2, 100);
    world.dataNode.auto = false;

    var started = world.await(world.segments.compact(CONTEXT, new CompactCollection(ID, false)));
    world.threads.pump();

    assertThat(started.plans()).isOne();
    assertThat(status(started.compactionId()).executing()).isOne();
    world.dataNode.merges.clear();
    world.dataNode.auto = true;
    world.restart();
    var status = status(started.compactionId());
    assertThat(status.completed()).isTrue();
    assertThat(status.done()).isOne();
    assertThat(status.merges().getFirst().sources())
        .containsExactly(new SegmentId(1), new SegmentId(2));
    assertThat(status.merges().getFirst().targets()).containsExactly(world.live().getFirst().id());
  }

  @Test
  void manualCompactionEndsWhenOneStepFailsWhileAnotherIsStored() {
    world.flush(1, P1, V0, 100);
    world.flush(2, P1, V0, 100);
    world.flush(3, P2, V0, 100);
    world.flush(4, P2, V0, 100);
    world.dataNode.auto = false;
    FakeDataNode other = new FakeDataNode(world.objects);
    other.auto = false;
    other.failure = DbException.of(ErrorCode.DATA_INTEGRITY);
    world.dataNodes.up(new NodeId(4), other);
    var started = world.await(world.segments.compact(CONTEXT, new CompactCollection(ID, false)));
    world.threads.pump();

    world.meta.hold();
    world.dataNode.finish(world.dataNode.merges.getFirst());
    world.threads.pump();
    other.finish(other.merges.getFirst());
    world.threads.pump();
    world.meta.release();
    world.threads.pump();

    var status = status(started.compactionId());
    assertThat(status.completed()).isTrue();
    assertThat(status.failed()).isOne();
    assertThat(status.done()).isOne();
  }

  private io.elanus.wire.service.DataCoordService.CompactionStatus status(long id) {
    return world.await(
        world.segments.compactionStatus(
            CONTEXT, new io.elanus.wire.service.DataCoordService.FindCompaction(id)));
  }

  @Test
  void manualCompactionWithoutWorkSaysSo() {
    world.flush(1, 100);

    var started = world.await(world.segments.compact(CONTEXT, new CompactCollection(ID, false)));

    assertThat(started.compactionId()).isEqualTo(-1);
    assertThat(started.plans()).isZero();
  }

  @Test
  void rowsOfAQuietCollectionGoOnceItsPropertiesLetThemExpire() {
    world.flush(1, 100);
    world.checkpoint(V0, HybridTs.of(world.threads.clock().wallMs(), 0).value());
    world.dataNode.compactedRows = 0;
    world.threads.advance(Duration.ofHours(1));
    assertThat(world.live()).hasSize(1);

    CollectionMeta before = world.collection();
    CollectionMeta after =
        before.withOptions(
            new CollectionMeta.Options(
                before.options().consistency(), Map.of("collection.ttl.seconds", "1")));
    world.catalog.collections.put(ID, after);
    world.segments.collectionAltered(after);
    world.threads.advance(Duration.ofMinutes(1));

    assertThat(world.live()).isEmpty();
  }

  @Test
  void segmentsThatAreOlderThanAFunctionAreRewrittenOnce() {
    world.flush(1, 5000);
    world.flush(2, 100);
    CollectionMeta before = world.collection();
    CollectionSchema schema = before.schema();
    int next = schema.version() + 1;
    FunctionSchema function =
        new FunctionSchema(
            100, "f", "", FunctionType.BM25, List.of("text"), List.of("terms"), Map.of());
    CollectionMeta after =
        before.withSchema(
            schema.altered(schema.fields(), schema.structs(), List.of(function.since(next))));
    world.catalog.collections.put(ID, after);
    world.segments.collectionAltered(after);

    world.threads.advance(Duration.ofHours(1));

    assertThat(world.dataNode.started).isEqualTo(2);
    assertThat(world.live()).extracting(s -> s.stats().schemaVersion()).containsExactly(next, next);
  }

  @Test
  void segmentsAreRewrittenOnceManyRowsHaveReachedTheirOwnEnd() {
    CollectionMeta collection = world.collection();
    world.catalog.collections.put(
        ID,
        collection.withOptions(
            new CollectionMeta.Options(
                collection.options().consistency(), Map.of("ttl_field", "num"))));
    long start = world.threads.clock().wallMs();
    long day = Duration.ofDays(1).toMillis();
    List<Long> ends = List.of((start + day) * 1000, (start + 2 * day) * 1000);
    SegmentMeta.Place place = new SegmentMeta.Place(ID, P1, V0);
    world.flush(1, place, DataCoordFixture.stats(1, 5000, new SegmentStats.Spread(NUMBER, ends)));
    world.flush(2, place, DataCoordFixture.stats(2, 5000));
    world.checkpoint(V0, HybridTs.of(start + 3 * day, 0).value());
    world.dataNode.compactedRows = 4000;

    world.threads.advance(Duration.ofHours(23));
    assertThat(world.dataNode.started).isZero();

    world.threads.advance(Duration.ofHours(2));
    assertThat(world.dataNode.started).isOne();
    assertThat(world.live()).extracting(s -> s.stats().rows()).containsExactly(5000, 4000);
  }

  @Test
  void manualCompactionLeavesSegmentsAloneInWhichNothingHasExpired() {
    CollectionMeta collection = world.collection();
    world.catalog.collections.put(
        ID,
        collection.withOptions(
            new CollectionMeta.Options(
                collection.options().consistency(), Map.of("collection.ttl.seconds", "60"))));
    world.flush(1, 100);
    world.checkpoint(V0, HybridTs.of(59_000, 0).value());
    assertThat(world.await(world.segments.compact(CONTEXT, new CompactCollection(ID, false))))
        .satisfies(started -> assertThat(started.plans()).isZero());

    world.checkpoint(V0, HybridTs.of(60_000, 0).value());
    assertThat(world.await(world.segments.compact(CONTEXT, new CompactCollection(ID, false))))
        .satisfies(started -> assertThat(started.plans()).isOne());
  }

  private io.elanus.wire.service.DataCoordService.CompactionStarted cluster() {
    return world.await(world.segments.compact(CONTEXT, new CompactCollection(ID, true)));
  }

  @Test
  void clusteringCompactionPutsEachPlaceInOrderOverSegmentsOfTheUsualSize() {
    world.clusterBy(3000);
    for (int i = 1; i <= 3; i++) {
      world.flush(i, P1, V0, 2500);
    }
    world.flush(4, P2, V0, 100);

    var started = cluster();
    world.threads.advance(Duration.ofSeconds(1));

    assertThat(started.plans()).isEqualTo(2);
    var status = status(started.compactionId());
    assertThat(status.completed()).isTrue();
    assertThat(status.done()).isEqualTo(2);
    assertThat(status.merges().getFirst().sources().stream().map(SegmentId::value))
        .containsExactly(1L, 2L, 3L);
    assertThat(status.merges().getFirst().targets()).hasSize(3);
    assertThat(world.live())
        .extracting(s -> s.stats().rows())
        .containsExactly(2500, 2500, 2500, 100);
    assertThat(world.rows(null)).isEqualTo(7600);
  }

  @Test
  void clusteringCompactionWaitsForOthersAndTakesTheirSegments() {
    world.clusterBy(3000);
    world.dataNode.auto = false;
    world.flushFour();
    world.threads.advance(Duration.ofSeconds(10));
    assertThat(world.dataNode.merges).hasSize(1);

    long job = cluster().compactionId();
    assertThat(cluster().compactionId()).as("while it runs").isEqualTo(job);
    world.threads.pump();
    assertThat(world.dataNode.merges).hasSize(1);
    assertThat(status(job).completed()).isFalse();
    world.dataNode.finish(world.dataNode.merges.getFirst());
    world.threads.pump();

    FakeDataNode.Merge merge = world.dataNode.merges.getFirst();
    assertThat(merge.request().sortedBy()).isEqualTo(DataCoordFixture.NUMBER);
    assertThat(merge.request().inputs()).hasSize(1);
    world.dataNode.finish(merge);
    world.threads.pump();
    assertThat(status(job).completed()).isTrue();
    assertThat(world.rows(null)).isEqualTo(400);
  }

  @Test
  void clusteringCompactionGoesOnAfterACrashWhereverItWas() {
    world.clusterBy(3000);
    world.dataNode.auto = false;
    world.flush(1, P1, V0, 5000);
    world.flush(2, P2, V0, 5000);
    long job = cluster().compactionId();
    world.threads.pump();
    FakeDataNode.Merge lost = world.dataNode.merges.getFirst();

    world.restart();
    world.dataNode.finish(lost); // The lost coordinator's task ends after all.
    world.threads.pump();
    assertThat(world.liveIds()).containsExactly(1L, 2L);
    assertThat(status(job).executing()).isEqualTo(2);
    world.dataNode.finish(world.dataNode.merges.getFirst());
    world.threads.pump();
    assertThat(status(job).done()).isOne();
    world.dataNode.merges.clear();
    world.restart();
    world.dataNode.finish(world.dataNode.merges.getFirst());
    world.threads.pump();

    assertThat(status(job).done()).isEqualTo(2);
    assertThat(world.live()).hasSize(4).allMatch(segment -> segment.id().value() > 2);
    assertThat(world.rows(null)).isEqualTo(10_000);
  }

  @Test
  void clusteringCompactionNeedsAKey() {
    assertThatThrownBy(
            () -> world.await(world.segments.compact(CONTEXT, new CompactCollection(ID, true))))
        .isInstanceOfSatisfying(
            DbException.class,
            e -> assertThat(e.code()).isEqualTo(ErrorCode.COMPACTION_CLUSTERING_UNSUPPORTED));
  }
}
