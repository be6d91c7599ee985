package io.elanus.role.coord.segment;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.CONTEXT;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_1;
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
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests the contents of snapshots and their protection from garbage collection.
///
/// The [DataCoordFixture] has collection 1 with the partitions 11 and 12. `flush(id, rows)` reports
/// a segment of the first shard and partition under `segments/1/11/<id>/`, with the time ticks
/// `10*id` to `10*id+9`.
///
/// A capture's timestamp is `wal.lastTick + 10`, which is 1010 at first. Four small segments
/// trigger a merge after 5 seconds.
class SnapshotCapturerTest {
  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 2);

  private CompletableFuture<Contents> startCapture() {
    CompletableFuture<Contents> pending =
        fixture.dataCoord.capture(CONTEXT, fixture.collection(), null);
    fixture.threads.pump();
    return pending;
  }

  private Contents captureAndWait() {
    CompletableFuture<Contents> pending = startCapture();
    checkpointAll();
    return await(pending);
  }

  /// Advances time while waiting, because a capture polls the checkpoints.
  private Contents await(CompletableFuture<Contents> pending) {
    return fixture.threads.await(pending, Duration.ofSeconds(1));
  }

  private void checkpointAll() {
    fixture.checkpoint(SHARD_0, fixture.wal.lastTick);
    fixture.checkpoint(SHARD_1, fixture.wal.lastTick);
  }

  private static List<Long> ids(Contents contents) {
    return contents.segments().stream().map(segment -> segment.id().value()).toList();
  }

  private void addSnapshot(Contents contents) {
    fixture.catalog.snapshots.add(
        new SnapshotMeta(7, "s", "", fixture.collection(), List.of(), contents, List.of()));
    fixture.dataCoord.transfer().unpin(Map.of(COLLECTION_ID, contents));
  }

  @Test
  void capturesAllShardsUpToFlushTimestamp() {
    fixture.flush(1, /* rows= */ 100);
    CompletableFuture<Contents> pending = startCapture();
    // Still growing when the capture began.
    fixture.flush(2, PARTITION_1, SHARD_1, /* rows= */ 100);
    fixture.flush(900, /* rows= */ 100); // All its rows are newer than the capture.
    fixture.flushDeltaLog(1, SHARD_0, /* entries= */ 1, /* minTs= */ 500, /* maxTs= */ 600);
    fixture.flushDeltaLog(2, SHARD_0, /* entries= */ 1, /* minTs= */ 5000, /* maxTs= */ 6000);
    fixture.checkpoint(SHARD_0, /* tick= */ 2000);
    fixture.threads.advance(Duration.ofSeconds(1));
    assertThat(pending).isNotDone();

    fixture.checkpoint(SHARD_1, /* tick= */ 2000);

    Contents contents = await(pending);
    assertThat(contents.ts()).isEqualTo(new HybridTs(1010));
    assertThat(ids(contents)).containsExactly(1L, 2L);
    assertThat(contents.deltas()).extracting(delta -> delta.id()).containsExactly(1L);
  }

  @Test
  void retriesWhenCompactionAppliedLaterDeletes() {
    for (int i = 1; i <= 4; i++) {
      fixture.flush(i, /* rows= */ 100);
    }
    CompletableFuture<Contents> pending = startCapture();
    fixture.checkpoint(SHARD_0, /* tick= */ 5000);
    fixture.threads.advance(Duration.ofSeconds(10));
    assertThat(fixture.liveSegments().getFirst().deletesAppliedTs()).isEqualTo(new HybridTs(5000));
    fixture.wal.lastTick = 6000;

    fixture.checkpoint(SHARD_1, /* tick= */ 5000);
    fixture.threads.advance(Duration.ofSeconds(1));
    assertThat(pending).isNotDone();
    checkpointAll();

    assertThat(await(pending).ts()).isEqualTo(new HybridTs(6010));
    assertThat(ids(pending.join())).isEqualTo(fixture.liveIds());
  }

  @Test
  void retriesWhenASegmentWasDroppedForLaterDeletes() {
    fixture.flush(1, /* rows= */ 100);
    CompletableFuture<Contents> pending = startCapture();
    fixture.flushDeltaLog(1, SHARD_0, /* entries= */ 100, /* minTs= */ 4000, /* maxTs= */ 4000);
    fixture.checkpoint(SHARD_0, /* tick= */ 5000);
    fixture.threads.advance(Duration.ofSeconds(10));
    assertThat(fixture.liveSegments()).isEmpty();
    fixture.wal.lastTick = 6000;

    fixture.checkpoint(SHARD_1, /* tick= */ 5000);
    fixture.threads.advance(Duration.ofSeconds(1));
    checkpointAll();

    assertThat(await(pending).ts()).isEqualTo(new HybridTs(6010));
  }

  @Test
  void capturesAndKeepsTheMatchedDeletesOfEachSegment() {
    fixture.flush(1, /* rows= */ 100);
    fixture.flush(2, /* rows= */ 100);
    fixture.flushDeltaLog(1, SHARD_0, /* entries= */ 3, /* minTs= */ 500, /* maxTs= */ 600);
    fixture.checkpoint(SHARD_0, /* tick= */ 700);
    fixture.threads.advance(Duration.ofSeconds(10));

    Contents contents = captureAndWait();
    addSnapshot(contents);
    fixture.flushDeltaLog(2, SHARD_0, /* entries= */ 3, /* minTs= */ 2000, /* maxTs= */ 2000);
    fixture.checkpoint(SHARD_0, /* tick= */ 3000);
    fixture.threads.advance(Duration.ofHours(2));

    assertThat(contents.segments())
        .hasSize(2)
        .allSatisfy(segment ->
            assertThat(contents.deltasOf(segment))
                .allMatch(delta -> fixture.objects.exists(delta.path()))
                .extracting(delta -> delta.segment())
                .containsExactly(segment.id()));
  }

  @Test
  void protectsFilesUntilEachCaptureIsReleased() {
    fixture.flush(1, /* rows= */ 100);
    Contents contents = captureAndWait();
    fixture.dataCoord.transfer().unpin(Map.of(COLLECTION_ID, captureAndWait()));
    fixture.truncate(SHARD_0, /* tick= */ 3000);
    fixture.threads.advance(Duration.ofHours(2));
    assertThat(fixture.objects.list("segments/1/11/1/")).isNotEmpty();

    fixture.dataCoord.transfer().unpin(Map.of(COLLECTION_ID, contents));
    fixture.threads.advance(Duration.ofMinutes(2));

    assertThat(fixture.objects.list("segments/1/11/1/")).isEmpty();
  }

  @Test
  void retriesAfterConcurrentTruncation() {
    fixture.flush(1, /* rows= */ 100);
    fixture.flush(2, PARTITION_1, SHARD_1, /* rows= */ 100);
    CompletableFuture<Contents> pending = startCapture();
    fixture.wal.lastTick = 2000;
    fixture.truncate(SHARD_0, /* tick= */ 1500);
    fixture.truncate(SHARD_1, /* tick= */ 1500);
    fixture.flush(160, /* rows= */ 100);
    fixture.threads.advance(Duration.ofSeconds(1));
    assertThat(pending).isNotDone();
    checkpointAll();

    assertThat(await(pending).ts()).isEqualTo(new HybridTs(2010));
    assertThat(ids(pending.join())).containsExactly(160L);
  }

  @Test
  void skipsTruncatedSegmentsNotYetMarkedDropped() {
    fixture.flush(1, /* rows= */ 100);
    fixture.flush(90, /* rows= */ 100);
    CompletableFuture<Contents> pending = startCapture();
    fixture.checkpoint(SHARD_1, /* tick= */ 2000);
    fixture.meta.hold();
    CompletableFuture<?> reported =
        fixture.dataCoord.reportCheckpoint(
            CONTEXT,
            new ChannelCheckpoint(
                SHARD_0, new MessageId(2000), new HybridTs(2000), new HybridTs(500)));
    fixture.threads.pump();
    fixture.meta.failNext(1, DbException.of(ErrorCode.SERVICE_UNAVAILABLE)); // Fails the drop.
    fixture.meta.release();
    fixture.threads.await(reported);

    assertThat(ids(await(pending))).containsExactly(90L);
  }

  @Test
  void collectsNoGarbageBeforeSnapshotsAreRecovered() {
    for (int i = 1; i <= 4; i++) {
      fixture.flush(i, /* rows= */ 100);
    }
    Contents contents = captureAndWait();
    fixture.threads.advance(Duration.ofSeconds(30));
    fixture.restartWithoutGarbageCollection();
    fixture.threads.advance(Duration.ofHours(30));
    assertThat(fixture.liveSegments()).hasSize(1);

    addSnapshot(contents);
    fixture.dataCoord.startGarbageCollection(_ -> false);
    fixture.threads.advance(Duration.ofHours(30));

    assertThat(fixture.objects.list("segments/1/11/1/")).isNotEmpty();
  }

  @Test
  void retainsReferencedFilesUntilSnapshotIsDropped() {
    for (int i = 1; i <= 4; i++) {
      fixture.flush(i, /* rows= */ 100);
    }
    fixture.flushDeltaLog(1, SHARD_0, /* entries= */ 1, /* minTs= */ 50, /* maxTs= */ 60);
    addSnapshot(captureAndWait());
    fixture.threads.advance(Duration.ofHours(30)); // Well past compaction and the drop tolerance.
    assertThat(fixture.liveSegments()).hasSize(1);
    assertThat(fixture.objects.list("segments/1/11/1/")).isNotEmpty();
    fixture.restart();
    fixture.threads.advance(Duration.ofHours(30));
    assertThat(fixture.objects.list("segments/1/11/1/")).isNotEmpty();
    assertThat(fixture.objects.list("deltas/")).isNotEmpty();

    fixture.catalog.snapshots.clear();
    fixture.dataCoord.snapshotDropped(COLLECTION_ID);
    fixture.threads.advance(Duration.ofMinutes(2));

    assertThat(fixture.objects.list("segments/1/11/")).hasSize(1);
    assertThat(fixture.objects.list("deltas/")).isEmpty();
  }
}
