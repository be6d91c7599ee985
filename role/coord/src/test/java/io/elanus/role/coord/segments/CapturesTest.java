package io.elanus.role.coord.segments;

import static io.elanus.role.coord.fixture.DataCoordFixture.CONTEXT;
import static io.elanus.role.coord.fixture.DataCoordFixture.ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.P1;
import static io.elanus.role.coord.fixture.DataCoordFixture.V0;
import static io.elanus.role.coord.fixture.DataCoordFixture.V1;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.meta.SnapshotMeta.Contents;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class CapturesTest {
  private final DataCoordFixture world = new DataCoordFixture(2);

  private CompletableFuture<Contents> capture() {
    CompletableFuture<Contents> taken = world.segments.capture(CONTEXT, world.collection());
    world.threads.pump();
    return taken;
  }

  private Contents captured() {
    CompletableFuture<Contents> taken = capture();
    storeAll();
    return end(taken);
  }

  /// It looks again and again.
  private Contents end(CompletableFuture<Contents> taken) {
    return world.threads.await(taken, Duration.ofSeconds(1));
  }

  private void storeAll() {
    world.checkpoint(V0, world.wal.nextTick);
    world.checkpoint(V1, world.wal.nextTick);
  }

  private static List<Long> ids(Contents contents) {
    return contents.segments().stream().map(segment -> segment.id().value()).toList();
  }

  private void keep(Contents contents) {
    world.catalog.snapshots.add(
        new SnapshotMeta(7, "s", "", world.collection(), List.of(), contents, List.of()));
  }

  @Test
  void aCaptureHasWhatEveryShardHadStoredUpToItsMoment() {
    world.flush(1, 100);
    CompletableFuture<Contents> taken = capture();
    world.flush(2, P1, V1, 100); // Was growing.
    world.flush(900, 100); // All of its rows are later.
    world.delta(1, V0, 1, 500, 600);
    world.delta(2, V0, 1, 5000, 6000);
    world.checkpoint(V0, 2000);
    world.threads.advance(Duration.ofSeconds(1));
    assertThat(taken).isNotDone();

    world.checkpoint(V1, 2000);

    Contents contents = end(taken);
    assertThat(contents.ts()).isEqualTo(new HybridTs(1010));
    assertThat(ids(contents)).containsExactly(1L, 2L);
    assertThat(contents.deltas()).extracting(delta -> delta.id()).containsExactly(1L);
  }

  @Test
  void aCompactionThatAppliedLaterDeletesAsksForALaterMoment() {
    for (int i = 1; i <= 4; i++) {
      world.flush(i, 100);
    }
    CompletableFuture<Contents> taken = capture();
    world.checkpoint(V0, 5000);
    world.threads.advance(Duration.ofSeconds(10));
    assertThat(world.live().getFirst().deletesAppliedTs()).isEqualTo(new HybridTs(5000));
    world.wal.nextTick = 6000;

    world.checkpoint(V1, 5000);
    world.threads.advance(Duration.ofSeconds(1));
    assertThat(taken).isNotDone();
    storeAll();

    assertThat(end(taken).ts()).isEqualTo(new HybridTs(6010));
    assertThat(ids(taken.join())).isEqualTo(world.liveIds());
  }

  @Test
  void aTruncationMeanwhileAsksForALaterMoment() {
    world.flush(1, 100);
    world.flush(2, P1, V1, 100);
    CompletableFuture<Contents> taken = capture();
    world.wal.nextTick = 2000;
    world.truncate(V0, 1500);
    world.truncate(V1, 1500);
    world.flush(160, 100);
    world.threads.advance(Duration.ofSeconds(1));
    assertThat(taken).isNotDone();
    storeAll();

    assertThat(end(taken).ts()).isEqualTo(new HybridTs(2010));
    assertThat(ids(taken.join())).containsExactly(160L);
  }

  @Test
  void truncatedSegmentsThatAreNotMarkedYetAreNotCaptured() {
    world.flush(1, 100);
    world.flush(90, 100);
    CompletableFuture<Contents> taken = capture();
    world.checkpoint(V1, 2000);
    world.meta.hold();
    CompletableFuture<?> reported =
        world.segments.reportCheckpoint(
            CONTEXT,
            new ChannelCheckpoint(V0, new MessageId(2000), new HybridTs(2000), new HybridTs(500)));
    world.threads.pump();
    world.meta.failNext(1, DbException.of(ErrorCode.SERVICE_UNAVAILABLE)); // The marks.
    world.meta.release();
    world.threads.await(reported);

    assertThat(ids(end(taken))).containsExactly(90L);
  }

  @Test
  void nothingIsRemovedBeforeTheCatalogKnowsAllSnapshots() {
    for (int i = 1; i <= 4; i++) {
      world.flush(i, 100);
    }
    Contents contents = captured();
    world.threads.advance(Duration.ofSeconds(30));
    world.restartWithoutGarbageCollection();
    world.threads.advance(Duration.ofHours(30));
    assertThat(world.live()).hasSize(1);

    keep(contents);
    world.segments.collectGarbage(_ -> false);
    world.threads.advance(Duration.ofHours(30));

    assertThat(world.objects.list("segments/1/11/1/")).isNotEmpty();
  }

  @Test
  void whatASnapshotNamesStaysUntilItIsDropped() {
    for (int i = 1; i <= 4; i++) {
      world.flush(i, 100);
    }
    world.delta(1, V0, 1, 50, 60);
    keep(captured());
    world.threads.advance(Duration.ofHours(30)); // Compacted, and the inputs would be long gone.
    assertThat(world.live()).hasSize(1);
    assertThat(world.objects.list("segments/1/11/1/")).isNotEmpty();
    world.restart();
    world.threads.advance(Duration.ofHours(30));
    assertThat(world.objects.list("segments/1/11/1/")).isNotEmpty();
    assertThat(world.objects.list("deltas/")).isNotEmpty();

    world.catalog.snapshots.clear();
    world.segments.snapshotDropped(ID);
    world.threads.advance(Duration.ofMinutes(2));

    assertThat(world.objects.list("segments/1/11/")).hasSize(1);
    assertThat(world.objects.list("deltas/")).isEmpty();
  }
}
