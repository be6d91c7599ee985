package io.elanus.role.coord.imports;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.CONTEXT;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_2;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message.CreateCollection.Restore;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.ImportPhase;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.FindImports;
import io.elanus.wire.service.CatalogService.RestoreStatus;
import io.elanus.wire.service.DataCoordService.ListSegments;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Tests the jobs that restore a snapshot into a new collection.
///
/// The source is the collection of [DataCoordFixture], with two shards and the partitions
/// `_default` (`PARTITION_1`) and `p2` (`PARTITION_2`).
class RestoreTest {
  private static final long JOB = 77;
  private static final long SNAPSHOT = 7;
  private static final CollectionId TARGET_ID = new CollectionId(2);
  private static final PartitionId TARGET_PARTITION = new PartitionId(21);
  private static final VChannel TARGET_SHARD_0 = new VChannel("by-dev-rootcoord-dml_2_2v0");
  private static final VChannel TARGET_SHARD_1 = new VChannel("by-dev-rootcoord-dml_3_2v1");

  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 2);

  private void snapshot(SegmentMeta... segments) {
    fixture.catalog.snapshots.add(
        new SnapshotMeta(
            SNAPSHOT,
            "s",
            "",
            fixture.collection(),
            List.of(),
            new SnapshotMeta.Contents(new HybridTs(500), List.of(segments), List.of()),
            List.of()));
  }

  /// Returns a collection whose second partition has already been dropped.
  private CollectionMeta target() {
    CollectionMeta from = fixture.collection();
    return new CollectionMeta(
        new CollectionMeta.Owner(from.owner().databaseId(), "default", TARGET_ID),
        from.schema().withName("copy"),
        from.shards() == 1 ? List.of(TARGET_SHARD_0) : List.of(TARGET_SHARD_0, TARGET_SHARD_1),
        List.of(new PartitionMeta(TARGET_PARTITION, "_default", HybridTs.ZERO)),
        from.options(),
        HybridTs.ZERO,
        HybridTs.ZERO);
  }

  private void restore() {
    restore(/* exported= */ null);
  }

  private void restore(@Nullable SnapshotMeta exported) {
    CollectionMeta copy = target();
    Txn.Builder txn = Txn.builder();
    Supplier<CompletableFuture<Void>> startJob =
        fixture.importCoord.begin(
            copy, new Restore(JOB, COLLECTION_ID, SNAPSHOT, "s", List.of(), exported), txn);
    fixture.await(fixture.store.commit(txn));
    fixture.importCoord.announce(TARGET_ID, JOB);
    assertThat(fixture.importCoord.lacksRestoredRows(TARGET_ID)).isTrue();
    fixture.catalog.collections.put(TARGET_ID, copy);
    fixture.await(startJob.get());
    fixture.threads.pump();
  }

  private RestoreStatus status() {
    return fixture
        .await(fixture.importCoord.restores(new FindImports(JOB, /* collectionId= */ null)))
        .restores()
        .getFirst();
  }

  private List<SegmentMeta> restored() {
    return fixture
        .await(fixture.dataCoord.segments(CONTEXT, new ListSegments(TARGET_ID)))
        .segments();
  }

  @Test
  void mapsShardsByIndexAndPartitionsByName() {
    snapshot(
        fixture.flush(1, PARTITION_1, SHARD_0, /* rows= */ 10),
        fixture.flush(2, PARTITION_1, SHARD_1, /* rows= */ 20),
        fixture.flush(3, PARTITION_2, SHARD_1, /* rows= */ 40));

    restore();

    assertThat(status().job().phase()).isEqualTo(ImportPhase.COMPLETED);
    assertThat(status().snapshot()).isEqualTo("s");
    assertThat(status().job().target().name()).isEqualTo("copy");
    assertThat(restored())
        .extracting(SegmentMeta::location)
        .containsExactly(
            new SegmentMeta.Location(TARGET_ID, TARGET_PARTITION, TARGET_SHARD_0),
            new SegmentMeta.Location(TARGET_ID, TARGET_PARTITION, TARGET_SHARD_1));
    assertThat(restored()).extracting(segment -> segment.stats().rows()).containsExactly(10, 20);
    assertThat(fixture.importCoord.isRestoring(SNAPSHOT)).isFalse();
    fixture.importCoord.announce(TARGET_ID, JOB); // A repeated ack callback.
    assertThat(fixture.importCoord.lacksRestoredRows(TARGET_ID)).isFalse();
    assertThat(
            fixture
                .await(
                    fixture.importCoord.list(
                        CallContext.background("test"),
                        new FindImports(/* jobId= */ 0, /* collectionId= */ null)))
                .imports())
        .isEmpty();
    assertThatThrownBy(() ->
            fixture.await(
                fixture.importCoord.list(
                    CallContext.background("test"),
                    new FindImports(JOB, /* collectionId= */ null))))
        .isInstanceOf(DbException.class)
        .extracting("code")
        .isEqualTo(ErrorCode.IMPORT_SYSTEM_FAILED);
  }

  /// The shards of a secondary do not wait for the ack callback that creates the job.
  @Test
  void keepsDeletesThatAreFlushedBeforeTheJobStarts() {
    HybridTs ts = new HybridTs(600);
    DeltaLogMeta delta =
        new DeltaLogMeta(
            /* id= */ 1, TARGET_ID, TARGET_SHARD_0, "deltas/1", /* entries= */ 1, ts, ts);
    fixture.objects.put(delta.path(), new byte[] {1});
    fixture.await(fixture.dataCoord.reportDelta(CONTEXT, delta));

    fixture.checkpoint(TARGET_SHARD_0, /* tick= */ 700);
    assertThat(fixture.dataCoord.segmentCatalog().of(TARGET_ID).deltas())
        .as("before the collection exists")
        .containsExactly(delta);

    fixture.importCoord.announce(TARGET_ID, JOB);
    fixture.catalog.collections.put(TARGET_ID, target());
    fixture.checkpoint(TARGET_SHARD_0, /* tick= */ 800);
    assertThat(fixture.dataCoord.segmentCatalog().of(TARGET_ID).deltas())
        .as("before the job exists")
        .containsExactly(delta);
  }

  @Test
  void resumesAfterRestartAndRestoresEachRowOnce() {
    snapshot(
        fixture.flush(1, PARTITION_1, SHARD_0, /* rows= */ 10),
        fixture.flush(2, PARTITION_1, SHARD_1, /* rows= */ 20));
    fixture.dataNode.failure = DbException.of(ErrorCode.IO_FAILED);
    restore();
    assertThat(status().job().phase()).isEqualTo(ImportPhase.IMPORTING);
    assertThat(fixture.importCoord.isRestoring(SNAPSHOT)).isTrue();
    fixture.dataNode.failure = null;

    fixture.restart();
    fixture.restart();

    assertThat(status().job().phase()).isEqualTo(ImportPhase.COMPLETED);
    assertThat(restored()).extracting(segment -> segment.stats().rows()).containsExactly(10, 20);
  }

  @Test
  void skipsAPartitionThatIsDroppedWhileItsTaskWaits() {
    snapshot(fixture.flush(1, PARTITION_1, SHARD_0, /* rows= */ 10));
    NodeId node = fixture.dataNodes.nodes().getFirst();
    fixture.dataNodes.remove(node);
    restore();

    fixture.catalog.collections.put(TARGET_ID, target().withPartitions(List.of()));
    fixture.dataNodes.add(node, fixture.dataNode);
    fixture.threads.pump();

    assertThat(status().job().phase()).isEqualTo(ImportPhase.COMPLETED);
    assertThat(restored()).isEmpty();
  }

  /// Stores the parts of a snapshot with `count` segments of one row each.
  private SnapshotMeta snapshotInParts(int count) {
    SnapshotMeta.Parts parts = new SnapshotMeta.Parts(".staging/1/", count);
    HybridTs ts = new HybridTs(500);
    var location = new SegmentMeta.Location(COLLECTION_ID, PARTITION_1, SHARD_1);
    for (int i = 0; i < count; i++) {
      SegmentMeta segment =
          SegmentMeta.flushed(
              new SegmentId(i + 1),
              location,
              "segments/" + i,
              DataCoordFixture.stats(i + 1, /* rows= */ 1));
      fixture.objects.put(
          parts.keyOf(i),
          WireJson.write(new SnapshotMeta.Contents(ts, List.of(segment), List.of())));
    }
    var contents = new SnapshotMeta.Contents(ts, List.of(), List.of(), parts);
    return new SnapshotMeta(
        SNAPSHOT, "s", "", fixture.collection(), List.of(), contents, List.of());
  }

  @Test
  @Tag("full")
  void restoresMoreSegmentsThanOneRecordCanListAcrossARestart() {
    NodeId node = fixture.dataNodes.nodes().getFirst();
    fixture.dataNodes.remove(node);
    restore(snapshotInParts(2100));
    assertThat(fixture.await(fixture.importCoord.isReading(".staging/1/"))).isTrue();

    fixture.restart();
    fixture.dataNodes.add(node, fixture.dataNode);
    fixture.threads.pump();

    assertThat(status().job().phase()).isEqualTo(ImportPhase.COMPLETED);
    assertThat(restored().stream().mapToLong(segment -> segment.stats().rows()).sum())
        .isEqualTo(2100);
  }

  @Test
  void failsJobWhenSnapshotIsDropped() {
    snapshot(fixture.flush(1, PARTITION_1, SHARD_0, /* rows= */ 10));
    fixture.dataNode.failure = DbException.of(ErrorCode.IO_FAILED);
    restore();
    fixture.catalog.snapshots.clear();

    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(status().job().phase()).isEqualTo(ImportPhase.FAILED);
    assertThat(status().job().reason()).isEqualTo("the snapshot was dropped");
    assertThat(restored()).isEmpty();
  }
}
