package io.elanus.it.crash;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import io.elanus.it.support.SdkCalls;
import io.elanus.server.embedded.Elanus;
import io.elanus.testkit.BackgroundWork;
import io.milvus.v2.common.ConsistencyLevel;
import io.milvus.v2.common.DataType;
import io.milvus.v2.common.IndexParam;
import io.milvus.v2.exception.MilvusClientException;
import io.milvus.v2.service.collection.request.AddFieldReq;
import io.milvus.v2.service.collection.request.CreateCollectionReq;
import io.milvus.v2.service.collection.request.LoadCollectionReq;
import io.milvus.v2.service.utility.request.FlushReq;
import io.milvus.v2.service.vector.request.InsertReq;
import io.milvus.v2.service.vector.request.SearchReq;
import io.milvus.v2.service.vector.request.data.FloatVec;
import io.milvus.v2.service.vector.response.SearchResp;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Restarts a server after corrupting or deleting its files, or raising their format version.
/// Either startup fails with an explanation, or reads return all acknowledged rows or an error.
/// Incomplete or wrong results are never acceptable.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
@Tag("full")
class CorruptionIT {
  private static final String NAME = "damaged_rows";
  private static final int ROWS = 1200;
  private static final int WAL_VERSION_OFFSET = 8;
  private static final int WAL_HEADER_LENGTH_OFFSET = 12;
  private static final int MANIFEST_VERSION_OFFSET = 4;

  @TempDir Path directory = Path.of("unset");

  private final BackgroundWork background = BackgroundWork.onFreePort();

  @Test
  void corruptWalFailsStartup() throws Exception {
    fill(/* flushed= */ false);
    Path log = largest(path -> path.toString().endsWith(".wal"));
    flipBytes(log, Files.size(log) / 2);
    assertStartupFails("restore the directory from a backup");
  }

  @Test
  void truncatedWalFailsStartup() throws Exception {
    fill(/* flushed= */ false);
    Path log = largest(path -> path.toString().endsWith(".wal"));
    try (FileChannel file = FileChannel.open(log, StandardOpenOption.WRITE)) {
      file.truncate(file.size() / 2);
    }
    assertStartupFails("restore the directory from a backup");
  }

  @Test
  void missingWalFileFailsStartup() throws Exception {
    fill(/* flushed= */ false);
    Files.delete(largest(path -> path.toString().endsWith(".wal")));
    assertStartupFails("restore the directory from a backup");
  }

  @Test
  void newerWalVersionFailsStartup() throws Exception {
    fill(/* flushed= */ false);
    Path log = largest(path -> path.toString().endsWith(".wal"));
    byte[] bytes = Files.readAllBytes(log);
    setVersion(
        bytes,
        WAL_VERSION_OFFSET,
        /* version= */ 2,
        ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN).getInt(WAL_HEADER_LENGTH_OFFSET));
    Files.write(log, bytes);

    assertStartupFails(log.toString(), "format version 2", "reads up to 1", "the newer version");
    assertThat(log).hasBinaryContent(bytes);
  }

  @Test
  void newerSegmentVersionFailsReads() throws Exception {
    fill(/* flushed= */ true);
    Path manifest = largest(path -> path.endsWith("manifest"));
    byte[] bytes = Files.readAllBytes(manifest);
    setVersion(bytes, MANIFEST_VERSION_OFFSET, /* version= */ 6, bytes.length);
    Files.write(manifest, bytes);
    assertReadsFail(
        "format version 6, this version reads up to 5; start it with the newer version");
  }

  /// Writes `version` at `offset` and updates the CRC32C that ends the first `checkedBytes` bytes.
  private static void setVersion(byte[] bytes, int offset, int version, int checkedBytes) {
    ByteBuffer file = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    file.putInt(offset, version);
    CRC32C crc = new CRC32C();
    crc.update(bytes, 0, checkedBytes - 4);
    file.putInt(checkedBytes - 4, (int) crc.getValue());
  }

  @Test
  void corruptColumnFailsReads() throws Exception {
    fill(/* flushed= */ true);
    Path compound = largest(path -> path.endsWith("compound"));
    flipBytes(compound, Files.size(compound) / 2);
    assertReadsFail("checksum");
  }

  @Test
  void missingCompoundObjectFailsReads() throws Exception {
    fill(/* flushed= */ true);
    Files.delete(largest(path -> path.endsWith("compound")));
    assertReadsFail("is missing");
  }

  @Test
  void rebuildsCorruptIndex() throws Exception {
    fill(/* flushed= */ true);
    Path index = largest(CorruptionIT::isIndex);
    flipBytes(index, Files.size(index) / 2);
    assertAllRowsReadable();
  }

  @Test
  void rebuildsMissingIndex() throws Exception {
    fill(/* flushed= */ true);
    Files.delete(largest(CorruptionIT::isIndex));
    assertAllRowsReadable();
  }

  @Test
  void rebuildsOnlyTheCorruptIndex() throws Exception {
    fillTwoFields();
    List<Path> indexes = files().filter(CorruptionIT::isIndex).sorted().toList();
    assertThat(indexes).hasSize(2);
    Path intact = indexes.get(0);
    Path corrupt =
        indexes.get(1); // Corrupt the later index: if both were rebuilt, it would finish last.
    flipBytes(corrupt, Files.size(corrupt) / 2);

    try (Elanus db = start();
        SdkCalls.CloseableClient client = SdkCalls.open(db.uri())) {
      client.client().loadCollection(LoadCollectionReq.builder().collectionName(NAME).build());
      for (int id = 0; id < ROWS; id += 100) {
        assertThat(nearest(client, "up", id)).containsExactly((long) id);
        assertThat(nearest(client, "down", ROWS - id)).containsExactly((long) id);
      }
      background.awaitIdle();
      assertThat(
              filesIn(directory.resolve("objects/indexes")).filter(path -> !indexes.contains(path)))
          .map(CorruptionIT::indexIdOf)
          .containsExactly(indexIdOf(corrupt));
      assertThat(intact).exists();
    }
  }

  /// Extracts the index ID from `indexes/<collection>/<segment>/<index>-<build>`.
  private static String indexIdOf(Path path) {
    String name = String.valueOf(path.getFileName());
    return name.substring(0, name.indexOf('-'));
  }

  private static List<Object> nearest(SdkCalls.CloseableClient client, String field, float x) {
    return client
        .client()
        .search(
            SearchReq.builder()
                .collectionName(NAME)
                .annsField(field)
                .data(List.of(new FloatVec(new float[] {x, 0})))
                .limit(1)
                .consistencyLevel(ConsistencyLevel.STRONG)
                .build())
        .getSearchResults()
        .getFirst()
        .stream()
        .map(SearchResp.SearchResult::getId)
        .toList();
  }

  /// Inserts and flushes [#ROWS] rows with two indexed vectors: `up` is `(id, 0)` and `down` is
  /// `(ROWS - id, 0)`.
  private void fillTwoFields() throws Exception {
    CreateCollectionReq.CollectionSchema schema =
        CreateCollectionReq.CollectionSchema.builder().build();
    schema.addField(
        AddFieldReq.builder().fieldName("id").dataType(DataType.Int64).isPrimaryKey(true).build());
    List<IndexParam> params = new ArrayList<>();
    for (String field : List.of("up", "down")) {
      schema.addField(
          AddFieldReq.builder()
              .fieldName(field)
              .dataType(DataType.FloatVector)
              .dimension(2)
              .build());
      params.add(
          IndexParam.builder()
              .fieldName(field)
              .indexType(IndexParam.IndexType.HNSW)
              .metricType(IndexParam.MetricType.L2)
              .extraParams(Map.of("M", 8, "efConstruction", 64))
              .build());
    }
    List<JsonObject> rows = new ArrayList<>();
    for (int id = 0; id < ROWS; id++) {
      JsonObject row = new JsonObject();
      row.addProperty("id", id);
      row.add("up", vector(id));
      row.add("down", vector(ROWS - id));
      rows.add(row);
    }
    try (Elanus db = start();
        SdkCalls.CloseableClient client = SdkCalls.open(db.uri())) {
      client
          .client()
          .createCollection(
              CreateCollectionReq.builder()
                  .collectionName(NAME)
                  .collectionSchema(schema)
                  .indexParams(params)
                  .build());
      client.client().insert(InsertReq.builder().collectionName(NAME).data(rows).build());
      client.client().flush(FlushReq.builder().collectionNames(List.of(NAME)).build());
      background.awaitIdle();
    }
  }

  private static JsonArray vector(int x) {
    JsonArray values = new JsonArray();
    values.add(x);
    values.add(0);
    return values;
  }

  /// Inserts [#ROWS] rows with the vector `(id, 0)`. If `flushed`, also waits for an indexed
  /// segment; otherwise the rows stay in the WAL.
  private void fill(boolean flushed) throws Exception {
    try (Elanus db = start();
        SdkCalls.CloseableClient client = SdkCalls.open(db.uri())) {
      SdkCalls.createAndLoadCollection(client.client(), NAME, /* dim= */ 2);
      List<JsonObject> rows = new ArrayList<>();
      for (int id = 0; id < ROWS; id++) {
        rows.add(SdkCalls.row(id, 0, new float[] {id, 0}));
      }
      client.client().insert(InsertReq.builder().collectionName(NAME).data(rows).build());
      if (flushed) {
        client.client().flush(FlushReq.builder().collectionNames(List.of(NAME)).build());
        background.awaitIdle();
      }
    }
  }

  /// Builds indexes on one thread. Parallel inserts occasionally leave rows that a graph search
  /// misses.
  private Elanus start() throws IOException {
    return Elanus.start(directory, background.settings(Map.of("dataNode.index.buildThreads", "1")));
  }

  private static boolean isIndex(Path path) {
    return path.toString().contains("/objects/indexes/");
  }

  /// Asserts that startup fails with a one-line message containing all fragments.
  private void assertStartupFails(String... fragments) {
    assertThatThrownBy(() -> Elanus.start(directory).close())
        .isInstanceOf(IOException.class)
        .hasMessageContaining("stored data can't be opened: ")
        .hasMessageContainingAll(fragments)
        .satisfies(e -> assertThat(e.getMessage()).doesNotContain("\n"));
  }

  /// Asserts that the server starts but reads of the collection fail with `reason`.
  private void assertReadsFail(String reason) throws Exception {
    try (Elanus db = start();
        SdkCalls.CloseableClient client = SdkCalls.open(db.uri())) {
      assertThatThrownBy(() -> SdkCalls.count(client.client(), NAME, ""))
          .isInstanceOf(MilvusClientException.class)
          .hasMessageContaining("segment load failed")
          .hasMessageContaining(reason);
      assertThatThrownBy(() -> SdkCalls.nearest(client.client(), NAME, new float[] {1, 0}, 1))
          .isInstanceOf(MilvusClientException.class);
    }
  }

  private void assertAllRowsReadable() throws Exception {
    try (Elanus db = start();
        SdkCalls.CloseableClient client = SdkCalls.open(db.uri())) {
      client.client().loadCollection(LoadCollectionReq.builder().collectionName(NAME).build());
      assertThat(SdkCalls.count(client.client(), NAME, "")).isEqualTo(ROWS);
      assertThat(SdkCalls.count(client.client(), NAME, "ver == 0")).isEqualTo(ROWS);
      for (int id = 0; id < ROWS; id += 100) {
        assertThat(SdkCalls.nearest(client.client(), NAME, new float[] {id, 0}, 1))
            .containsExactly((long) id);
      }
    }
  }

  private Stream<Path> files() throws IOException {
    return filesIn(directory);
  }

  private static Stream<Path> filesIn(Path root) throws IOException {
    try (Stream<Path> all = Files.walk(root)) {
      return all.filter(Files::isRegularFile).toList().stream();
    }
  }

  private Path largest(Predicate<Path> filter) throws IOException {
    @Nullable Path best = null;
    for (Path path : files().filter(filter).toList()) {
      if (best == null || Files.size(path) > Files.size(best)) {
        best = path;
      }
    }
    if (best == null) {
      throw new AssertionError("no matching file under " + directory);
    }
    return best;
  }

  private static void flipBytes(Path path, long position) throws IOException {
    try (FileChannel file =
        FileChannel.open(path, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      ByteBuffer bytes = ByteBuffer.allocate(8);
      file.read(bytes, position);
      bytes.flip();
      for (int i = 0; i < bytes.limit(); i++) {
        bytes.put(i, (byte) ~bytes.get(i));
      }
      file.write(bytes, position);
    }
  }
}
