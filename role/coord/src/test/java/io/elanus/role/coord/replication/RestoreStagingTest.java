package io.elanus.role.coord.replication;

import static io.elanus.role.coord.fixture.CoordinatorFixture.CONTEXT;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.SegmentStats;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.Coordinator;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.ddl.SnapshotDirectory;
import io.elanus.role.coord.fixture.CoordinatorFixture;
import io.elanus.role.coord.fixture.CoordinatorFixture.Instance;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.ImportPhase;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.CatalogService.FindCollection;
import io.elanus.wire.service.CatalogService.FindImports;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationRequest.BeginRestore;
import io.elanus.wire.service.ReplicationRequest.BeginStaging;
import io.elanus.wire.service.ReplicationRequest.EndStaging;
import io.elanus.wire.service.ReplicationRequest.PutObject;
import io.elanus.wire.service.ReplicationResponse;
import io.elanus.wire.service.ReplicationResponse.AllocatedIds;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests the restore of an uploaded collection, and that the upload is kept only while it is
/// needed.
class RestoreStagingTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private final CoordinatorFixture fixture = new CoordinatorFixture();
  private Instance instance = fixture.start();
  private final long id = ((AllocatedIds) call(new BeginStaging(/* version= */ 0))).first();
  private final String directory = RestoreStaging.directoryOf(id);

  private ReplicationResponse call(ReplicationRequest request) {
    return instance.threads.await(instance.coordinator.replication().call(CONTEXT, request));
  }

  private void put(String key, byte[] content) {
    call(new PutObject(id, key, content.length, /* part= */ 0, content));
  }

  @Test
  void keepsAnUploadUntilItsClientFallsSilent() {
    put(directory + "deltas/1", new byte[1]);

    instance.threads.advance(BackupSource.IDLE_TIMEOUT.minus(MINUTE));
    assertThat(fixture.objects.list(directory)).hasSize(1);
    instance.threads.advance(MINUTE.multipliedBy(2));

    assertThat(fixture.objects.list(directory)).isEmpty();
    assertThatThrownBy(() -> put(directory + "deltas/2", new byte[1]))
        .hasMessageContaining("expired");
  }

  @Test
  void acceptsNoKeyOutsideTheDirectoryOfTheUpload() {
    for (String key :
        List.of("segments/1/2/3/a", RestoreStaging.directoryOf(id + 1) + "a", directory + "../a")) {
      assertThatThrownBy(() -> put(key, new byte[1])).as(key).isInstanceOf(DbException.class);
    }
    assertThat(fixture.objects.list("")).isEmpty();
  }

  /// The job cannot finish, because there is no DataNode.
  @Test
  void keepsAnUploadAcrossARestartUntilItsJobHasEnded() {
    instance.ddl(CoordinatorFixture.newCollection("source"));
    String uri = directory + "snapshot.json";
    put(uri, SnapshotDirectory.manifestOf(snapshot()));
    instance.ddl(new DdlRequest.RestoreExternalSnapshot(uri, CoordinatorFixture.DB, "copy"));
    call(new EndStaging(id));

    instance.coordinator.close();
    instance = fixture.start();
    instance.threads.advance(MINUTE);
    assertThat(fixture.objects.list(directory)).hasSize(1);
    instance.ddl(CoordinatorFixture.drop("copy"));
    instance.threads.advance(MINUTE);

    assertThat(fixture.objects.list(directory)).isEmpty();
  }

  @Test
  void dropsTheCollectionOfAFailedJobBeforeItEnds() {
    instance.ddl(CoordinatorFixture.newCollection("source"));
    long job = instance.ddl(restoreInParts(/* count= */ 1)).jobId();
    instance.ddl(CoordinatorFixture.rename("copy", "renamed"));
    instance.ddl(CoordinatorFixture.newCollection("copy"));
    instance.ddl(CoordinatorFixture.alias("renamed", "alias"));
    assertRejectsRows("renamed");
    instance.coordinator.close();
    // The job fails because its segment has used up its attempts.
    String attempts = "import/begun/" + FencedStore.idInKey(job) + "/00000";
    fixture.backingStore.txn(Txn.put(attempts, "{\"index\":0,\"times\":9}".getBytes(UTF_8))).join();

    instance = fixture.start();
    instance.threads.advance(MINUTE);
    assertThat(status(job).phase().lacksRows()).as("while it has an alias").isTrue();
    assertRejectsRows("renamed");
    instance.ddl(new DdlRequest.DropAlias(CoordinatorFixture.DB, "alias"));
    instance.coordinator.close();
    instance = fixture.start();
    instance.threads.advance(MINUTE);

    assertThat(instance.find(CoordinatorFixture.DB, "renamed")).isNull();
    assertThat(instance.find(CoordinatorFixture.DB, "copy")).isNotNull();
    assertThat(status(job).phase()).isEqualTo(ImportPhase.FAILED);
    assertThat(status(job).reason()).contains("parts/0 was abandoned");
    assertThat(fixture.objects.list(directory)).isEmpty();
  }

  @Test
  void rejectsMorePartsThanTheMetadataLimitAllows() {
    instance.coordinator.close();
    Coordinator.Options defaults = fixture.options;
    fixture.options =
        new Coordinator.Options(
            defaults.segments(),
            defaults.loads(),
            defaults.imports(),
            defaults.replication(),
            /* maxMetadataBytes= */ 4 << 20);
    instance = fixture.start();
    instance.ddl(CoordinatorFixture.newCollection("source"));

    assertThat(instance.expectFailure(restoreInParts(/* count= */ 2000)).code())
        .isEqualTo(ErrorCode.MEMORY_LIMIT_EXCEEDED);
  }

  @Test
  void rejectsABackupOfAHigherClusterVersion() {
    for (ReplicationRequest begin :
        List.of(
            new BeginStaging(ClusterVersion.TESTING),
            new BeginRestore(new HybridTs(1), ClusterVersion.TESTING, /* idCount= */ 0))) {
      assertThatThrownBy(() -> call(begin)).hasMessageContaining("elanus upgrade");
    }
  }

  private DdlRequest restoreInParts(int count) {
    var contents =
        new SnapshotMeta.Contents(
            new HybridTs(1), List.of(), List.of(), new SnapshotMeta.Parts("", count));
    String uri = directory + "snapshot.json";
    fixture.objects.put(uri, SnapshotDirectory.manifestOf(snapshot().withContents(contents)));
    return new DdlRequest.RestoreExternalSnapshot(uri, CoordinatorFixture.DB, "copy");
  }

  private void assertRejectsRows(String name) {
    FindCollection find = FindCollection.byName(CoordinatorFixture.DB, name);
    var view = instance.threads.await(instance.coordinator.catalog().collection(CONTEXT, find));
    assertThat(view.awaitsRestore()).isTrue();
    var files = List.of(List.of("rows.json"));
    assertThat(
            instance.expectFailure(
                new DdlRequest.Import(CoordinatorFixture.DB, name, "", files, Map.of())))
        .hasMessageContaining("being restored");
  }

  private ImportStatus status(long job) {
    FindImports request = new FindImports(job, /* collectionId= */ null);
    return instance
        .threads
        .await(instance.coordinator.catalog().restores(CONTEXT, request))
        .restores()
        .getFirst()
        .job();
  }

  private SnapshotMeta snapshot() {
    CollectionMeta source = instance.collection("source");
    SegmentMeta segment =
        SegmentMeta.flushed(
            new SegmentId(1),
            new SegmentMeta.Location(
                source.id(), source.partitions().getFirst().id(), source.vchannels().getFirst()),
            "segments/1",
            new SegmentStats(1, 1, new HybridTs(1), new HybridTs(1), 0, List.of(), 0, null));
    SnapshotMeta.Contents contents =
        new SnapshotMeta.Contents(new HybridTs(1), List.of(segment), List.of());
    return new SnapshotMeta(/* id= */ 0, "backup", "", source, List.of(), contents, List.of());
  }
}
