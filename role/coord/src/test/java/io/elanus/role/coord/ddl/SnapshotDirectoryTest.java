package io.elanus.role.coord.ddl;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests writing and reading exported snapshots.
class SnapshotDirectoryTest {
  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 1);
  private final MemoryObjectStore objects = fixture.objects;

  /// Returns a snapshot of one segment and one delta log, after writing their files. Ids and
  /// timestamps are arbitrary.
  private SnapshotMeta snapshot() {
    SegmentMeta segment = fixture.flush(1, PARTITION_1, SHARD_0, /* rows= */ 10);
    objects.put(segment.path() + "/f100.col", new byte[] {1, 2, 3});
    DeltaLogMeta delta =
        new DeltaLogMeta(
            /* id= */ 5,
            COLLECTION_ID,
            SHARD_0,
            "deltas/1/v/5",
            /* entries= */ 1,
            new HybridTs(20),
            new HybridTs(20));
    objects.put(delta.path(), new byte[] {4});
    return new SnapshotMeta(
        7,
        "s",
        "",
        fixture.collection(),
        List.of(),
        new SnapshotMeta.Contents(new HybridTs(30), List.of(segment), List.of(delta)),
        List.of());
  }

  @Test
  void readsExportAfterSourceFilesAreDeleted() {
    SnapshotMeta snapshot = snapshot();
    SnapshotDirectory directory = SnapshotDirectory.of(objects, "backups/monday/");
    directory.write(ObjectVerifier.NONE, snapshot);
    directory.write(ObjectVerifier.NONE, snapshot); // Idempotent.
    objects.deleteAll("segments/");
    objects.deleteAll("deltas/");

    SnapshotMeta read = SnapshotDirectory.ofUri(objects, directory.uri()).read(ObjectVerifier.NONE);

    assertThat(directory.uri()).isEqualTo("backups/monday/snapshot.json");
    assertThat(read).isEqualTo(snapshot.relocate(path -> "backups/monday/" + path));
    String path = read.contents().segments().getFirst().path();
    assertThat(objects.get(path + "/f100.col")).containsExactly(1, 2, 3);
    assertThat(objects.get(read.contents().deltas().getFirst().path())).containsExactly(4);
  }

  @Test
  void replacesACorruptCopyButNeverAnIntactOne() {
    ObjectVerifier verifier =
        (format, path, _, _) -> {
          if (format == ObjectVerifier.Format.DELTA_LOG && objects.get(path)[0] != 4) {
            throw DbException.withMessageSuffix(ErrorCode.DATA_INTEGRITY, path);
          }
        };
    SnapshotMeta snapshot = snapshot();
    objects.put("b/deltas/1/v/5", new byte[] {5});
    SnapshotDirectory.of(objects, "b").write(verifier, snapshot);
    objects.put("deltas/1/v/5", new byte[] {6});
    SnapshotDirectory.of(objects, "b").write(verifier, snapshot);

    assertThat(objects.get("b/deltas/1/v/5")).containsExactly(4);
    assertThatThrownBy(() -> SnapshotDirectory.of(objects, "c").write(verifier, snapshot))
        .hasMessageContaining("deltas/1/v/5");
    assertThat(objects.exists("c/snapshot.json")).isFalse();
  }

  @Test
  void exportsFileResources() {
    SnapshotMeta snapshot = snapshot();
    CollectionMeta collection = snapshot.collection();
    FieldSchema field =
        collection.schema().fields().getFirst().withFiles(Map.of("x", "file-resources/8/abc"));
    objects.put("file-resources/8/abc", new byte[] {5});

    SnapshotDirectory.of(objects, "b")
        .write(
            ObjectVerifier.NONE,
            new SnapshotMeta(
                7,
                "s",
                "",
                collection.withSchema(collection.schema().withFields(List.of(field))),
                List.of(),
                snapshot.contents(),
                List.of()));

    assertThat(objects.get("b/file-resources/8/abc")).containsExactly(5);
  }

  @Test
  void incompleteExportWritesNoManifest() {
    SnapshotMeta snapshot = snapshot();
    objects.deleteAll("deltas/");
    SnapshotDirectory directory = SnapshotDirectory.of(objects, "b");

    assertThatThrownBy(() -> directory.write(ObjectVerifier.NONE, snapshot))
        .extracting("code")
        .isEqualTo(ErrorCode.IO_KEY_NOT_FOUND);
    assertThatThrownBy(() -> directory.read(ObjectVerifier.NONE))
        .extracting("code")
        .isEqualTo(ErrorCode.SNAPSHOT_NOT_FOUND);
  }

  @Test
  void rejectsDirectoryOfAnotherCollection() {
    SnapshotMeta snapshot = snapshot();
    SnapshotDirectory directory = SnapshotDirectory.of(objects, "b");
    CollectionMeta before = snapshot.collection();
    CollectionMeta other =
        new CollectionMeta(
            new CollectionMeta.Owner(new DatabaseId(1), "default", new CollectionId(2)),
            before.schema(),
            before.vchannels(),
            before.partitions(),
            before.options(),
            HybridTs.ZERO,
            HybridTs.ZERO);
    directory.write(
        ObjectVerifier.NONE,
        new SnapshotMeta(6, "s", "", other, List.of(), snapshot.contents(), List.of()));

    assertThatThrownBy(() -> directory.write(ObjectVerifier.NONE, snapshot))
        .extracting("code")
        .isEqualTo(ErrorCode.PARAMETER_INVALID);
    assertThat(directory.read(ObjectVerifier.NONE).id()).isEqualTo(6);
  }

  @Test
  void rejectsReservedDirectoriesAndUnknownVersion() {
    for (String taken :
        List.of("", "/", "segments/1", "deltas", "file-resources", "import/x", "s3://bucket/x")) {
      assertThatThrownBy(() -> SnapshotDirectory.of(objects, taken))
          .as(taken)
          .extracting("code")
          .isEqualTo(ErrorCode.PARAMETER_INVALID);
    }
    objects.put("b/snapshot.json", "{\"version\": 99}".getBytes(StandardCharsets.UTF_8));
    assertThatThrownBy(() -> SnapshotDirectory.of(objects, "b").read(ObjectVerifier.NONE))
        .hasMessageContaining("version 99");
  }
}
