package io.elanus.role.coord.ddl;

import static io.elanus.role.coord.fixture.CoordinatorFixture.CONTEXT;
import static io.elanus.role.coord.fixture.CoordinatorFixture.DB;
import static io.elanus.role.coord.fixture.CoordinatorFixture.drop;
import static io.elanus.role.coord.fixture.CoordinatorFixture.newCollection;
import static io.elanus.role.coord.fixture.CoordinatorFixture.schema;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.bytes.Sha256;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.object.ObjectVerifier;
import io.elanus.role.coord.fixture.CoordinatorFixture;
import io.elanus.role.coord.fixture.CoordinatorFixture.Instance;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.CatalogService.FilePart;
import io.elanus.wire.service.CatalogService.ListFileResources;
import io.elanus.wire.service.CatalogService.ReadFile;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.DdlRequest.AddFileResource;
import io.elanus.wire.service.DdlRequest.RemoveFileResource;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests adding, referencing and removing analyzer file resources.
///
/// Each call of [CoordinatorFixture#start] starts a new coordinator on the same stores, as after a
/// crash.
class FileResourceDdlTest {
  private final CoordinatorFixture fixture = new CoordinatorFixture();

  @BeforeEach
  void uploadFiles() {
    fixture.objects.put("words/a.txt", "a".getBytes(UTF_8));
    fixture.objects.put("words/b.txt", "b".getBytes(UTF_8));
  }

  private static List<FileResourceMeta> list(Instance instance) {
    return instance
        .threads
        .await(instance.coordinator.catalog().fileResources(CONTEXT, new ListFileResources()))
        .resources();
  }

  private static DdlRequest collectionUsing(String collection, FileResourceMeta resource) {
    FieldSchema text =
        FieldSchema.of(0, "text", DataType.VARCHAR)
            .withFiles(Map.of(resource.name(), resource.contentPath()));
    return newCollection(schema(collection, text), /* shards= */ 1);
  }

  @Test
  void copiesFileContentWhenAdded() {
    Instance instance = fixture.start();
    instance.ddl(new AddFileResource("x", "words/a.txt"));
    fixture.objects.put("words/a.txt", "other".getBytes(UTF_8));
    instance.ddl(new AddFileResource("x", "words/a.txt")); // No-op.

    for (Instance current : new Instance[] {instance, fixture.start()}) {
      FileResourceMeta resource = list(current).getFirst();
      assertThat(resource.name()).isEqualTo("x");
      assertThat(resource.path()).isEqualTo("words/a.txt");
      assertThat(resource.fileName()).isEqualTo("a.txt");
      assertThat(fixture.objects.get(resource.contentPath())).asString().isEqualTo("a");
    }

    fixture.start().ddl(new RemoveFileResource("x"));
    Instance last = fixture.start();
    last.ddl(new RemoveFileResource("x")); // No-op.
    assertThat(list(last)).isEmpty();
  }

  @Test
  void rejectsInvalidNamesAndPaths() {
    Instance instance = fixture.start();
    instance.ddl(new AddFileResource("x", "words/a.txt"));
    Map.of(
            new AddFileResource("", "words/a.txt"),
            ErrorCode.PARAMETER_MISSING,
            new AddFileResource("y", "words/none.txt"),
            ErrorCode.PARAMETER_INVALID,
            new AddFileResource("x", "words/b.txt"),
            ErrorCode.PARAMETER_INVALID,
            new AddFileResource("y", ""),
            ErrorCode.IO_FAILED,
            new AddFileResource("y", "words/../words/a.txt"),
            ErrorCode.IO_FAILED,
            new AddFileResource("y", "/etc/passwd"),
            ErrorCode.IO_FAILED,
            new AddFileResource("y", list(instance).getFirst().contentPath()),
            ErrorCode.PARAMETER_INVALID)
        .forEach((request, code) ->
            assertThat(instance.expectFailure(request).code())
                .as(request.toString())
                .isEqualTo(code));
    assertThat(instance.expectFailure(new AddFileResource("x", "words/b.txt")))
        .hasMessageContaining("file resource x already exists");
    assertThat(instance.expectFailure(new AddFileResource("y", "words/none.txt")))
        .hasMessageContaining("file resource path not exist");
  }

  @Test
  void rejectsRemovingResourceInUse() {
    Instance instance = fixture.start();
    instance.ddl(new AddFileResource("x", "words/a.txt"));
    instance.ddl(collectionUsing("c", list(instance).getFirst()));
    instance.ddl(collectionUsing("c", list(instance).getFirst())); // No-op.

    Instance next = fixture.start();
    assertThat(next.expectFailure(new RemoveFileResource("x")))
        .hasMessageContaining("file resource x is still in use: 1");
    assertThat(next.collection("c").schema().fields().getLast().files())
        .isEqualTo(Map.of("x", list(next).getFirst().contentPath()));
    next.ddl(drop("c"));
    next.ddl(new RemoveFileResource("x"));
  }

  @Test
  void restoreSaysHowToRegisterAMissingResource() {
    Instance instance = fixture.start();
    instance.ddl(new AddFileResource("x", "words/a.txt"));
    FileResourceMeta resource = list(instance).getFirst();
    instance.ddl(collectionUsing("c", resource));
    var empty = new SnapshotMeta.Contents(new HybridTs(1), List.of(), List.of());
    SnapshotDirectory.of(fixture.objects, "e")
        .write(
            ObjectVerifier.NONE,
            new SnapshotMeta(1, "s", "", instance.collection("c"), List.of(), empty, List.of()));
    instance.ddl(drop("c"));
    instance.ddl(new RemoveFileResource("x"));
    DdlRequest restore = new DdlRequest.RestoreExternalSnapshot("e", CoordinatorFixture.DB, "c");

    assertThat(instance.expectFailure(restore))
        .hasMessageContainingAll(
            "file named " + Sha256.hex("a".getBytes(UTF_8)), "add_file_resource(\"x\"");
    fixture.objects.put("copied", fixture.objects.get("e/" + resource.contentPath()));
    instance.ddl(new AddFileResource("x", "copied"));
    instance.ddl(restore);
  }

  @Test
  void createCollectionRequiresUnchangedResource() {
    Instance instance = fixture.start();
    instance.ddl(new AddFileResource("x", "words/a.txt"));
    FileResourceMeta first = list(instance).getFirst();
    instance.ddl(new RemoveFileResource("x"));
    assertThat(instance.expectFailure(collectionUsing("c", first)))
        .hasMessageContaining("file resource x of field text was removed or has changed");

    instance.ddl(new AddFileResource("x", "words/b.txt"));
    assertThat(instance.expectFailure(collectionUsing("c", first)))
        .hasMessageContaining("has changed");

    instance.ddl(new RemoveFileResource("x"));
    instance.ddl(new AddFileResource("x", "words/a.txt"));
    instance.ddl(collectionUsing("c", first));
    String content = list(instance).getFirst().contentPath();
    assertThat(content).isNotEqualTo(first.contentPath());
    assertThat(instance.collection("c").schema().fields().getLast().files())
        .containsEntry("x", content);
  }

  /// The pending collection is not in the catalog yet; only its recovered locks protect the file.
  @Test
  void recoveredPendingCollectionKeepsResourceInUse() {
    Instance first = fixture.start();
    first.ddl(new AddFileResource("x", "words/a.txt"));
    fixture.wal.failBefore(copy -> copy.body() instanceof Message.CreateCollection);
    first.send(collectionUsing("c", list(first).getFirst()));
    first.threads.pump();

    Instance second = fixture.start();
    var removal = second.send(new RemoveFileResource("x"));
    second.threads.advance(Duration.ofSeconds(1));
    assertThat(second.find(DB, "c")).isNull();
    assertThat(removal).isNotDone();

    fixture.wal.failBefore(_ -> false);
    assertThatThrownBy(() -> second.threads.await(removal, Duration.ofSeconds(20)))
        .hasMessageContaining("still in use");
  }

  @Test
  void addedFieldKeepsResourceInUse() {
    Instance instance = fixture.start();
    instance.ddl(new AddFileResource("x", "words/a.txt"));
    instance.ddl(newCollection("c"));
    FieldSchema.Flags nullable = FieldSchema.Flags.NULLABLE;
    instance.ddl(
        new DdlRequest.AddField(
            DB,
            "c",
            FieldSchema.of(0, "text", DataType.VARCHAR)
                .withFlags(nullable)
                .withFiles(Map.of("x", list(instance).getFirst().contentPath()))));

    assertThat(instance.expectFailure(new RemoveFileResource("x")))
        .hasMessageContaining("still in use");
  }

  /// The file is five bytes longer than one chunk of 1 MiB.
  @Test
  void readsContentInChunks() {
    byte[] large = new byte[(1 << 20) + 5];
    large[large.length - 1] = 7;
    fixture.objects.put("large", large);
    Instance instance = fixture.start();
    instance.ddl(new AddFileResource("x", "large"));
    String content = list(instance).getFirst().contentPath();

    FilePart first = read(instance, content, 0);
    FilePart second = read(instance, content, first.bytes().length);

    assertThat(first.last()).isFalse();
    assertThat(second.last()).isTrue();
    assertThat(second.bytes()).containsExactly(0, 0, 0, 0, 7);
    assertThatThrownBy(() -> read(instance, "large", 0))
        .hasMessageContaining("is not a file resource");
  }

  private static FilePart read(Instance instance, String content, long offset) {
    return instance.threads.await(
        instance.coordinator.catalog().readFile(CONTEXT, new ReadFile(content, offset)));
  }
}
