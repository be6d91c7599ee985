package io.elanus.it.replication;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonElement;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests what a running link carries: large writes, imports and restores. `east` is the primary.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
@Tag("full")
class LogStreamIT {
  private final Path files;
  private final Site east;
  private final Site west = Site.inMemory("west");

  /// Only the primary can read the import files.
  LogStreamIT(@TempDir Path files) {
    this.files = files;
    this.east =
        new Site("east", /* directory= */ null, Map.of("elanus.import.folder", files.toString()));
  }

  @BeforeEach
  void link() {
    east.add(west);
    east.create("a", 2);
  }

  @AfterEach
  void close() {
    east.close();
    west.close();
  }

  /// Starts importing rows with the given JSON `keys`, and returns the request that names the job.
  private String startImport(boolean autoCommit, String... keys) throws IOException {
    Path file = Files.createTempFile(files, "rows", ".jsonl");
    Files.write(file, Stream.of(keys).map(key -> "{\"id\":" + key + ",\"vector\":[1,1]}").toList());
    JsonElement job =
        east.rest()
            .postOk(
                "jobs/import/create",
                "{'collectionName':'a','files':[['%s']],'options':{'auto_commit':'%s'}}"
                    .formatted(file.getFileName(), autoCommit));
    return "{'jobId':'%s'}".formatted(job.getAsJsonObject().get("jobId").getAsString());
  }

  private static String stateOf(Site site, String job) {
    return site.rest()
        .postOk("jobs/import/describe", job)
        .getAsJsonObject()
        .get("state")
        .getAsString();
  }

  private void awaitState(Site site, String job, String expected) {
    east.background.awaitIdle();
    west.background.awaitIdle();
    assertThat(stateOf(site, job)).isEqualTo(expected);
  }

  /// The request has 12 MB of vectors, so its batch spans many chunks of the stream.
  @Test
  void largeInsertArrivesWhole() {
    east.createWithRandomRows("big", /* dim= */ 16_384, /* count= */ 190);

    assertThat(east.assertAgreesWith(west).rows()).isEqualTo(190);
    assertThat(west.query("big", "id == 189")).hasSize(1).isEqualTo(east.query("big", "id == 189"));
  }

  @Test
  void replicationIsPendingUntilTheSecondaryHasConfirmedIt() {
    east.background.awaitIdle();
    west.stop();
    east.insert("a", 1);

    Site.await(() -> {
      String pending = east.background.pending();
      assertThat(pending).isNotEqualTo("[]");
      return pending.contains("replicate to west");
    });
    // The timeout of a test interrupts it.
    Thread.currentThread().interrupt();
    assertThatThrownBy(east.background::awaitIdle).hasMessageContaining("still pending: [\"");
    assertThat(Thread.interrupted()).isTrue();
  }

  @Test
  void importedRowsReachTheSecondary() throws IOException {
    String job = startImport(/* autoCommit= */ true, "1", "2", "3", "4");
    awaitState(east, job, "Completed");
    east.delete("a", 2);

    assertThat(east.assertAgreesWith(west).rows()).isEqualTo(3);
    awaitState(west, job, "Completed");
    assertThat(west.keys("a")).containsExactly(1L, 3L, 4L);
  }

  @Test
  void manualImportIsInvisibleUntilItsCommit() throws IOException {
    String committed = startImport(/* autoCommit= */ false, "1", "2");
    String aborted = startImport(/* autoCommit= */ false, "3", "4");
    awaitState(east, committed, "Uncommitted");
    awaitState(east, aborted, "Uncommitted");
    east.assertAgreesWith(west);
    assertThat(west.keys("a")).isEmpty();
    assertThat(west.rest().post("jobs/import/commit", committed).get("code").getAsInt())
        .isNotZero();

    east.rest().postOk("jobs/import/commit", committed);
    east.rest().postOk("jobs/import/abort", aborted);

    awaitState(east, committed, "Completed");
    awaitState(west, committed, "Completed");
    awaitState(west, aborted, "Failed");
    east.assertAgreesWith(west);
    assertThat(west.keys("a")).containsExactly(1L, 2L);
  }

  @Test
  void failedImportFailsOnTheSecondaryWithTheSameReason() throws IOException {
    String job = startImport(/* autoCommit= */ true, "1", "\"not a number\"");
    awaitState(east, job, "Failed");

    assertThat(east.assertAgreesWith(west).rows()).isZero();
    awaitState(west, job, "Failed");
    assertThat(
            west.rest()
                .postOk("jobs/import/describe", job)
                .getAsJsonObject()
                .get("reason")
                .getAsString())
        .isNotEmpty()
        .isEqualTo(
            east.rest()
                .postOk("jobs/import/describe", job)
                .getAsJsonObject()
                .get("reason")
                .getAsString());
  }

  @Test
  void writeDuringARestoreKeepsKeysUnique() {
    east.rest()
        .postOk(
            "collections/alter_properties",
            "{'collectionName':'a','properties':{'elanus.insert.onConflict':'replace'}}");
    // Many segments make the restore outlast the next request.
    for (int key = 0; key < 10; key++) {
      east.insert("a", LongStream.range(key * 2000L, (key + 1) * 2000L).toArray());
      east.flush("a");
    }
    east.snapshot("a", "all");

    east.restore("a", "all", "restored", () -> east.insert("restored", 1, 2, 3));

    assertThat(east.assertAgreesWith(west).rows()).isEqualTo(40_000);
  }

  @Test
  void restoredSnapshotReachesTheSecondary() {
    east.insert("a", 1, 2, 3);
    east.flush("a");
    east.snapshot("a", "early");
    east.delete("a", 1);

    east.restore("a", "early", "restored");

    assertThat(east.assertAgreesWith(west).rows()).isEqualTo(5);
    assertThat(west.keys("restored")).containsExactly(1L, 2L, 3L);
    west.promote();
    west.restore("a", "early", "again");
    assertThat(west.keys("again")).containsExactly(1L, 2L, 3L);
  }
}
