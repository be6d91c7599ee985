package io.elanus.it.crash;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import io.elanus.it.support.SdkCalls;
import io.elanus.it.support.ServerProcess;
import io.milvus.v2.client.MilvusClientV2;
import io.milvus.v2.exception.MilvusClientException;
import io.milvus.v2.service.collection.request.DropCollectionReq;
import io.milvus.v2.service.utility.request.FlushReq;
import io.milvus.v2.service.vector.request.DeleteReq;
import io.milvus.v2.service.vector.request.InsertReq;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests that a server with a full disk rejects writes with a clear error, keeps acknowledged rows
/// across crashes, and recovers once space is available.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
@Tag("full")
class FullDiskIT {
  private static final String NAME = "rows_on_a_small_disk";
  private static final int DISK_MIB = 160;
  // A flush copies the WAL's rows to the object store, so the freed space must exceed their size.
  private static final int BALLAST_MIB = 100;
  private static final int BATCH = 250;
  private static final int DIM = 256;

  @TempDir Path directory = Path.of("unset");

  @Test
  void acknowledgedRowsSurviveFullDisk() throws Exception {
    Path disk = Files.createDirectory(directory.resolve("disk"));
    Optional<SmallDisk> mounted = SmallDisk.mount(disk, DISK_MIB);
    assertThat(mounted)
        .withFailMessage(
            "This test needs unshare (Debian: apt-get install util-linux) and permission to create user and mount namespaces")
        .isPresent();
    try (SmallDisk small = mounted.get()) {
      small.reserveSpace(BALLAST_MIB);
      long acknowledged;
      try (ServerProcess server = start(small, disk);
          SdkCalls.CloseableClient client = SdkCalls.open(server.uri())) {
        SdkCalls.createAndLoadCollection(client.client(), NAME, DIM);
        acknowledged = insertUntilFull(client.client());
        assertRowsPresent(client.client(), acknowledged);
        server.kill();
      }
      small.fill();
      try (ServerProcess server = start(small, disk);
          SdkCalls.CloseableClient client = SdkCalls.open(server.uri())) {
        assertRowsPresent(client.client(), acknowledged);
      }
      small.freeSpace();
      try (ServerProcess server = start(small, disk);
          SdkCalls.CloseableClient client = SdkCalls.open(server.uri())) {
        assertRowsPresent(client.client(), acknowledged);
        insert(client.client(), 1_000_000, 1);
        client.client().flush(FlushReq.builder().collectionNames(List.of(NAME)).build());
        assertThat(SdkCalls.count(client.client(), NAME, "id == 1000000")).isEqualTo(1);
        assertRowsPresent(client.client(), acknowledged);
        assertThat(server.stop()).isIn(0, ServerProcess.SIGTERM_EXIT_CODE);
      }
    }
  }

  @Test
  void dropFreesAFullDiskAndWritesResume() throws Exception {
    Path disk = Files.createDirectory(directory.resolve("disk"));
    List<String> options =
        List.of(
            "-Dset.dataCoord.gc.dropTolerance=0", "-Dset.streaming.walRecovery.persistInterval=1");
    try (SmallDisk small = SmallDisk.mount(disk, DISK_MIB / 2).orElseThrow();
        ServerProcess server = ServerProcess.start(disk.resolve("data"), options, small.wrapper());
        SdkCalls.CloseableClient client = SdkCalls.open(server.uri())) {
      SdkCalls.createAndLoadCollection(client.client(), NAME, DIM);
      long acknowledged = insertUntilFull(client.client());

      client.client().delete(DeleteReq.builder().collectionName(NAME).filter("id < 10").build());
      assertThat(SdkCalls.count(client.client(), NAME, "")).isEqualTo(acknowledged - 10);
      client.client().dropCollection(DropCollectionReq.builder().collectionName(NAME).build());

      SdkCalls.createAndLoadCollection(client.client(), NAME, DIM);
      for (long inserted = 0; inserted < acknowledged / 2; ) {
        try {
          insert(client.client(), inserted, BATCH);
          inserted += BATCH;
        } catch (MilvusClientException e) {
          assertThat(e.getMessage()).contains("elanus.disk.minFreeMb");
        }
      }
    }
  }

  private static ServerProcess start(SmallDisk small, Path disk) throws IOException {
    return ServerProcess.start(disk.resolve("data"), List.of(), small.wrapper());
  }

  /// Inserts consecutive keys from 0 until a batch is rejected, and returns the number of
  /// acknowledged rows.
  private static long insertUntilFull(MilvusClientV2 client) {
    for (long inserted = 0; ; inserted += BATCH) {
      assertThat(inserted).as("rows on a disk of %d MiB", DISK_MIB).isLessThan(200_000);
      try {
        insert(client, inserted, BATCH);
      } catch (MilvusClientException e) {
        assertThat(inserted).as("rows before the disk was full").isPositive();
        assertThat(e.getMessage()).containsIgnoringCase("space");
        return inserted;
      }
    }
  }

  private static void insert(MilvusClientV2 client, long first, int count) {
    List<JsonObject> rows = new ArrayList<>();
    for (long id = first; id < first + count; id++) {
      float[] vector = new float[DIM];
      vector[(int) (id % DIM)] = id;
      rows.add(SdkCalls.row(id, 0, vector));
    }
    client.insert(InsertReq.builder().collectionName(NAME).data(rows).build());
  }

  /// Asserts the number of acknowledged rows, and that the rejected batch is either complete or
  /// absent. The id 1,000,000 is excluded: it is the row written after space was freed.
  private static void assertRowsPresent(MilvusClientV2 client, long acknowledged) {
    assertThat(SdkCalls.count(client, NAME, "id < " + acknowledged)).isEqualTo(acknowledged);
    assertThat(SdkCalls.count(client, NAME, "id >= " + acknowledged + " and id < 1000000"))
        .isIn(0L, (long) BATCH);
  }
}
