package io.elanus.role.coord.replication;

import static io.elanus.role.coord.fixture.CoordinatorFixture.CONTEXT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.SegmentStats;
import io.elanus.base.error.DbException;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.ddl.SnapshotDirectory;
import io.elanus.role.coord.fixture.CoordinatorFixture;
import io.elanus.role.coord.fixture.CoordinatorFixture.Instance;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationRequest.BeginStaging;
import io.elanus.wire.service.ReplicationRequest.EndStaging;
import io.elanus.wire.service.ReplicationRequest.PutObject;
import io.elanus.wire.service.ReplicationResponse;
import io.elanus.wire.service.ReplicationResponse.AllocatedIds;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests that the upload of a collection is kept while it is needed, and no longer.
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
