package io.elanus.role.coord.ddl;

import static io.elanus.role.coord.fixture.CoordinatorFixture.CONTEXT;
import static io.elanus.role.coord.fixture.CoordinatorFixture.DB;
import static io.elanus.role.coord.fixture.CoordinatorFixture.alias;
import static io.elanus.role.coord.fixture.CoordinatorFixture.drop;
import static io.elanus.role.coord.fixture.CoordinatorFixture.dropPartition;
import static io.elanus.role.coord.fixture.CoordinatorFixture.index;
import static io.elanus.role.coord.fixture.CoordinatorFixture.newCollection;
import static io.elanus.role.coord.fixture.CoordinatorFixture.partition;
import static io.elanus.role.coord.fixture.CoordinatorFixture.rename;
import static io.elanus.role.coord.fixture.CoordinatorFixture.schema;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.role.coord.fixture.CoordinatorFixture;
import io.elanus.role.coord.fixture.CoordinatorFixture.Instance;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.ImportPhase;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.CatalogService.ExportSnapshot;
import io.elanus.wire.service.CatalogService.FindImports;
import io.elanus.wire.service.CatalogService.FindSnapshots;
import io.elanus.wire.service.CatalogService.RestoreStatus;
import io.elanus.wire.service.CatalogService.SnapshotView;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.TsoService.AllocTimestamp;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests creating, pinning, exporting and restoring snapshots.
///
/// Each call of [CoordinatorFixture#start] starts a new coordinator on the same stores, as after a
/// crash.
class SnapshotDdlTest {
  private final CoordinatorFixture fixture = new CoordinatorFixture();

  private static DdlRequest.CreateSnapshot create(String collection, String name) {
    return new DdlRequest.CreateSnapshot(DB, collection, name, "of " + collection);
  }

  private static DdlRequest.DropSnapshot dropSnapshot(String collection, String name) {
    return new DdlRequest.DropSnapshot(DB, collection, name);
  }

  /// Creates a snapshot, reporting the flush checkpoints that it waits for.
  private static DdlResponse snapshot(Instance instance, String collection, String name) {
    CompletableFuture<DdlResponse> response = instance.send(create(collection, name));
    checkpointAllShards(instance, collection);
    return instance.threads.await(response, Duration.ofSeconds(10));
  }

  private static void checkpointAllShards(Instance instance, String collection) {
    instance.threads.pump();
    HybridTs later = new HybridTs(Long.MAX_VALUE / 2);
    for (VChannel vchannel : instance.collection(collection).vchannels()) {
      instance.threads.await(
          instance
              .coordinator
              .dataCoord()
              .reportCheckpoint(
                  CONTEXT, new ChannelCheckpoint(vchannel, new MessageId(1000), later)));
    }
  }

  private static List<SnapshotView> list(Instance instance, String collection, String name) {
    FindSnapshots request = new FindSnapshots(instance.collection(collection).id(), name);
    return instance
        .threads
        .await(instance.coordinator.catalog().snapshots(CONTEXT, request))
        .snapshots();
  }

  private static List<String> names(Instance instance, String collection) {
    return list(instance, collection, "").stream().map(SnapshotView::name).toList();
  }

  @Test
  void persistsSnapshotsAcrossFailover() {
    Instance instance = fixture.start();
    instance.ddl(newCollection("a"));
    instance.ddl(newCollection("b"));
    instance.ddl(partition("a", "p"));
    snapshot(instance, "a", "two");
    snapshot(instance, "a", "one");
    snapshot(instance, "b", "one");

    Instance next = fixture.start();

    assertThat(names(next, "a")).containsExactly("one", "two");
    SnapshotView described = list(next, "a", "one").getFirst();
    assertThat(described.description()).isEqualTo("of a");
    assertThat(described.collection()).isEqualTo("a");
    assertThat(described.partitions()).containsExactly("_default", "p");
    assertThat(described.ts().isAfter(HybridTs.ZERO)).isTrue();
    next.ddl(dropSnapshot("a", "one"));
    assertThat(names(next, "a")).containsExactly("two");
    assertThat(names(next, "b")).containsExactly("one");
    assertThat(names(fixture.start(), "a")).containsExactly("two");
  }

  @Test
  void snapshotNamesAreUniquePerCollection() {
    Instance instance = fixture.start();
    instance.ddl(newCollection("a"));
    instance.ddl(alias("a", "other"));
    snapshot(instance, "other", "s");

    assertThat(instance.expectFailure(create("a", "s")))
        .hasMessageContaining("snapshot name s already exists")
        .extracting("code")
        .isEqualTo(ErrorCode.PARAMETER_INVALID);
    assertThat(instance.expectFailure(create("none", "s")).code())
        .isEqualTo(ErrorCode.COLLECTION_NOT_FOUND);
    assertThatThrownBy(() -> list(instance, "a", "t"))
        .hasMessageContaining("snapshot not found[snapshot=t]")
        .extracting("code")
        .isEqualTo(ErrorCode.SNAPSHOT_NOT_FOUND);
    instance.ddl(dropSnapshot("a", "t")); // No-op.
    instance.ddl(rename("a", "renamed"));
    assertThat(list(instance, "renamed", "s").getFirst().collection()).isEqualTo("renamed");
  }

  @Test
  void rejectsOversizedSnapshotMetadata() {
    Instance instance = fixture.start();
    instance.ddl(newCollection("a"));
    CompletableFuture<DdlResponse> response =
        instance.send(new DdlRequest.CreateSnapshot(DB, "a", "s", "x".repeat(600_000)));
    checkpointAllShards(instance, "a");

    assertThatThrownBy(() -> instance.threads.await(response, Duration.ofSeconds(10)))
        .hasMessageContaining("the limit is 600000");
  }

  @Test
  void dropCollectionRemovesSnapshots() {
    Instance instance = fixture.start();
    instance.ddl(newCollection("a"));
    snapshot(instance, "a", "s");
    instance.ddl(drop("a"));
    instance.purgeDropped();
    instance.ddl(newCollection("a"));

    assertThat(names(instance, "a")).isEmpty();
    assertThat(names(fixture.start(), "a")).isEmpty();
    assertThat(fixture.backingStore.range(KeyRange.prefix("catalog/snapshot/")).join().entries())
        .isEmpty();
  }

  /// Pins a snapshot of collection `a`, forever if `ttlSeconds` is 0. Returns the pin's id, which
  /// the response carries as `jobId`.
  private static long pin(Instance instance, String name, long ttlSeconds) {
    return instance.ddl(new DdlRequest.PinSnapshotData(DB, "a", name, ttlSeconds)).jobId();
  }

  @Test
  void pinsBlockDropUntilRemovedOrExpired() {
    Instance instance = fixture.start();
    instance.ddl(newCollection("a"));
    snapshot(instance, "a", "s");
    long first = pin(instance, "s", /* ttlSeconds= */ 0);
    long second = pin(instance, "s", /* ttlSeconds= */ 60);
    pin(instance, "s", /* ttlSeconds= */ 60);
    assertThat(first).isPositive().isNotEqualTo(second);
    instance.ddl(new DdlRequest.UnpinSnapshotData(second));
    instance.ddl(new DdlRequest.UnpinSnapshotData(second)); // No-op.
    instance.ddl(rename("a", "b"));

    Instance next = fixture.start();
    next.ddl(new DdlRequest.UnpinSnapshotData(first));
    assertThat(next.expectFailure(dropSnapshot("b", "s")))
        .hasMessageContaining("active pins exist, unpin before dropping")
        .extracting("code")
        .isEqualTo(ErrorCode.SNAPSHOT_PINNED);
    next.threads.advance(Duration.ofSeconds(61));
    next.ddl(dropSnapshot("b", "s"));

    assertThat(names(next, "b")).isEmpty();
    assertThat(
            next.expectFailure(new DdlRequest.PinSnapshotData(DB, "b", "s", /* ttlSeconds= */ 0))
                .code())
        .isEqualTo(ErrorCode.SNAPSHOT_NOT_FOUND);
  }

  private static DdlRequest.RestoreSnapshot restore(String collection, String name, String to) {
    return new DdlRequest.RestoreSnapshot(DB, collection, name, DB, to);
  }

  @Test
  void restoresPartitionsAndIndexes() {
    Instance instance = fixture.start();
    instance.ddl(newCollection(schema("a"), /* shards= */ 2));
    instance.ddl(partition("a", "p"));
    instance.ddl(index("a", "vec", "i"));
    snapshot(instance, "a", "s");
    instance.ddl(dropPartition("a", "p"));
    instance.ddl(new DdlRequest.DropIndex(DB, "a", "i"));

    long job = instance.ddl(restore("a", "s", "b")).jobId();

    Instance next = fixture.start();
    CollectionMeta created = next.collection("b");
    assertThat(created.schema().fields()).isEqualTo(next.collection("a").schema().fields());
    assertThat(created.shards()).isEqualTo(2);
    assertThat(created.partitions())
        .extracting(PartitionMeta::name)
        .containsExactly("_default", "p");
    assertThat(next.coordinator.catalogView().indexes(created.id()))
        .extracting(IndexMeta::name)
        .containsExactly("i");
    RestoreStatus status =
        next.threads
            .await(
                next.coordinator
                    .catalog()
                    .restores(CONTEXT, new FindImports(job, /* collectionId= */ null)))
            .restores()
            .getFirst();
    assertThat(status.job().target().name()).isEqualTo("b");
    assertThat(status.database()).isEqualTo(DB);
    assertThat(status.job().phase()).isEqualTo(ImportPhase.COMPLETED); // There were no rows.
  }

  @Test
  void rejectsRestoreToExistingName() {
    Instance instance = fixture.start();
    instance.ddl(newCollection("a"));
    instance.ddl(newCollection("b"));
    instance.ddl(alias("b", "c"));
    snapshot(instance, "a", "s");

    assertThat(instance.expectFailure(restore("a", "s", "b")))
        .hasMessageContaining("duplicate collection");
    assertThat(instance.expectFailure(restore("a", "s", "c")).code())
        .isEqualTo(ErrorCode.ALIAS_COLLECTION_NAME_CONFLICT);
    assertThat(instance.expectFailure(restore("a", "t", "d")).code())
        .isEqualTo(ErrorCode.SNAPSHOT_NOT_FOUND);
    assertThat(instance.find(DB, "d")).isNull();
  }

  @Test
  void restoresExportAfterSourceIsDropped() {
    Instance instance = fixture.start();
    instance.ddl(newCollection("a"));
    instance.ddl(index("a", "vec", "i"));
    snapshot(instance, "a", "s");
    ExportSnapshot request = new ExportSnapshot(instance.collection("a").id(), "s", "backups/a");
    String uri =
        instance
            .threads
            .await(instance.coordinator.catalog().exportSnapshot(CONTEXT, request))
            .uri();
    instance.ddl(drop("a"));
    HybridTs before =
        instance
            .threads
            .await(
                instance
                    .coordinator
                    .tso()
                    .allocTimestamp(CONTEXT, new AllocTimestamp(1, /* tickFor= */ null)))
            .first();

    instance.ddl(new DdlRequest.RestoreExternalSnapshot(uri, DB, "b"));

    // Ids must advance, because the snapshot's auto-generated keys may come from another cluster.
    assertThat(new HybridTs(instance.collection("b").id().value()).physicalMs())
        .isGreaterThanOrEqualTo(before.physicalMs());
    assertThat(instance.coordinator.catalogView().indexes(instance.collection("b").id()))
        .extracting(IndexMeta::name)
        .containsExactly("i");
    assertThat(
            instance
                .expectFailure(new DdlRequest.RestoreExternalSnapshot("backups/c", DB, "c"))
                .code())
        .isEqualTo(ErrorCode.SNAPSHOT_NOT_FOUND);
  }
}
