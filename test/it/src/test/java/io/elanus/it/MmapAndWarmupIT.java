package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonObject;
import io.elanus.base.config.Settings;
import io.elanus.base.memory.MappingBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.it.support.SdkCalls;
import io.elanus.server.node.StandaloneNode;
import io.elanus.testkit.BackgroundWork;
import io.milvus.v2.client.MilvusClientV2;
import io.milvus.v2.exception.MilvusClientException;
import io.milvus.v2.service.collection.request.AlterCollectionFieldReq;
import io.milvus.v2.service.collection.request.AlterCollectionPropertiesReq;
import io.milvus.v2.service.collection.request.LoadCollectionReq;
import io.milvus.v2.service.collection.request.ReleaseCollectionReq;
import io.milvus.v2.service.index.request.AlterIndexPropertiesReq;
import io.milvus.v2.service.partition.request.CreatePartitionReq;
import io.milvus.v2.service.utility.request.FlushReq;
import io.milvus.v2.service.vector.request.InsertReq;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.LongPredicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests that `mmap.enabled` and `warmup` control how segments are loaded without affecting
/// results.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
@Tag("full")
class MmapAndWarmupIT {
  private static final String NAME = "loaded_rows";
  private static final int ROWS = 1500;

  @TempDir Path directory = Path.of("unset");

  private StandaloneNode start(Map<String, String> overrides) throws Exception {
    Map<String, String> settings = new HashMap<>(overrides);
    settings.put("proxy.port", "0");
    settings.put("common.http.managementPort", "0");
    // Parallel inserts occasionally leave rows that a graph search misses.
    settings.put("dataNode.index.buildThreads", "1");
    return StandaloneNode.start(directory, Settings.of(settings));
  }

  /// Returns the bytes of loaded data that are `mapped`, or `held` as copies in memory.
  private static long metric(StandaloneNode node, String name) throws Exception {
    return gauge(node, "elanus_querynode_loaded_" + name + "_bytes");
  }

  private static long gauge(StandaloneNode node, String name) throws Exception {
    URI uri = URI.create("http://127.0.0.1:" + node.managementPort() + "/metrics");
    try (HttpClient client = HttpClient.newHttpClient()) {
      String body =
          client
              .send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString())
              .body();
      return body.lines()
          .filter(line -> line.startsWith(name + " "))
          .mapToLong(line -> (long) Double.parseDouble(line.substring(line.indexOf(' ') + 1)))
          .findFirst()
          .orElseThrow();
    }
  }

  private static void await(StandaloneNode node, String name, LongPredicate condition)
      throws Exception {
    long until = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
    while (!condition.test(metric(node, name))) {
      assertThat(System.nanoTime()).as(name + " within a minute").isLessThan(until);
    }
  }

  /// Inserts and flushes [#ROWS] rows with the vector `(id, 0)` and `ver = id % 3`.
  private static void fill(MilvusClientV2 client) {
    SdkCalls.createAndLoadCollection(client, NAME, /* dim= */ 2);
    List<JsonObject> rows = new ArrayList<>();
    for (int id = 0; id < ROWS; id++) {
      rows.add(SdkCalls.row(id, id % 3, new float[] {id, 0}));
    }
    client.insert(InsertReq.builder().collectionName(NAME).data(rows).build());
    client.flush(FlushReq.builder().collectionNames(List.of(NAME)).build());
  }

  private static void release(MilvusClientV2 client) {
    client.releaseCollection(ReleaseCollectionReq.builder().collectionName(NAME).build());
  }

  private static void load(MilvusClientV2 client) {
    client.loadCollection(LoadCollectionReq.builder().collectionName(NAME).build());
  }

  /// Sets the collection-level defaults, and `mmap.enabled` on the vector index.
  private static void setLoadProperties(MilvusClientV2 client, boolean isMapped, String warmup) {
    Map<String, String> properties = new HashMap<>();
    properties.put("mmap.enabled", "" + isMapped);
    Stream.of("scalarField", "scalarIndex", "vectorField", "vectorIndex")
        .forEach(part -> properties.put("warmup." + part, warmup));
    client.alterCollectionProperties(
        AlterCollectionPropertiesReq.builder().collectionName(NAME).properties(properties).build());
    client.alterIndexProperties(
        AlterIndexPropertiesReq.builder()
            .collectionName(NAME)
            .indexName("v")
            .properties(Map.of("mmap.enabled", "" + isMapped))
            .build());
  }

  private static void assertCorrectResults(MilvusClientV2 client) {
    for (int id = 0; id < ROWS; id += 300) {
      assertThat(SdkCalls.nearest(client, NAME, new float[] {id, 0}, 1)).containsExactly((long) id);
    }
    assertThat(SdkCalls.count(client, NAME, "ver == 1")).isEqualTo(ROWS / 3);
  }

  @Test
  void everyModeReturnsSameResultsAndReleaseFreesMemory() throws Exception {
    try (StandaloneNode node = start(Map.of());
        SdkCalls.CloseableClient connection = SdkCalls.open(node.uri())) {
      MilvusClientV2 client = connection.client();
      fill(client);
      new BackgroundWork(node.managementPort()).awaitIdle();
      assertThat(metric(node, "mapped")).isPositive();
      for (boolean isMapped : new boolean[] {false, true}) {
        for (String warmup : List.of("sync", "async", "disable")) {
          release(client);
          // The last read may unpin its segments after the release.
          await(node, "mapped", bytes -> bytes == 0);
          await(node, "held", bytes -> bytes == 0);
          setLoadProperties(client, isMapped, warmup);
          load(client);

          assertCorrectResults(client);

          assertThat(metric(node, isMapped ? "mapped" : "held")).isPositive();
          assertThat(metric(node, isMapped ? "held" : "mapped")).isZero();
        }
      }
    }
  }

  @Test
  void rejectsLoadOverMemoryLimitUnlessMapped() throws Exception {

    try (StandaloneNode node = start(Map.of());
        SdkCalls.CloseableClient connection = SdkCalls.open(node.uri())) {
      MilvusClientV2 client = connection.client();
      MemoryPool pool = node.memory().pool(MemoryUse.SEGMENTS);
      pool.open("other data").force(2 * pool.limitBytes());
      fill(client);
      release(client);
      setLoadProperties(client, /* isMapped= */ false, "sync");

      assertThatThrownBy(() -> load(client))
          .isInstanceOf(MilvusClientException.class)
          .hasMessageContaining("memory limit exceeded");

      release(client);
      setLoadProperties(client, /* isMapped= */ true, "sync");
      load(client);
      assertCorrectResults(client);
    }
  }

  @Test
  void servesAndRestartsWithMoreSegmentsThanMappings() throws Exception {
    int segments = 8;
    Map<String, String> settings =
        Map.of(MappingBudget.SETTING, "4", "dataCoord.compaction.enableAutoCompaction", "false");
    try (StandaloneNode node = start(settings);
        SdkCalls.CloseableClient connection = SdkCalls.open(node.uri())) {
      MilvusClientV2 client = connection.client();
      SdkCalls.createAndLoadCollection(client, NAME, /* dim= */ 2);
      for (int id = 0; id < segments; id++) {
        String partition = "p" + id;
        client.createPartition(
            CreatePartitionReq.builder().collectionName(NAME).partitionName(partition).build());
        List<JsonObject> row = List.of(SdkCalls.row(id, 0, new float[] {id, 0}));
        client.insert(
            InsertReq.builder().collectionName(NAME).partitionName(partition).data(row).build());
      }
      client.flush(FlushReq.builder().collectionNames(List.of(NAME)).build());
    }

    try (StandaloneNode node = start(settings);
        SdkCalls.CloseableClient connection = SdkCalls.open(node.uri())) {
      load(connection.client());

      assertThat(SdkCalls.count(connection.client(), NAME, "")).isEqualTo(segments);
      new BackgroundWork(node.managementPort()).awaitIdle();
      assertThat(metric(node, "held")).isPositive();
      assertThat(gauge(node, "elanus_memory_mappings_limit")).isEqualTo(4);
      assertThat(gauge(node, "elanus_memory_mappings")).isBetween(2L, 3L);
    }
  }

  /// Only the vector column is copied to memory: two floats, or 8 bytes, per row, plus overhead.
  @Test
  void fieldPropertiesOverrideDefaults() throws Exception {
    try (StandaloneNode node = start(Map.of());
        SdkCalls.CloseableClient connection = SdkCalls.open(node.uri())) {
      MilvusClientV2 client = connection.client();
      fill(client);
      new BackgroundWork(node.managementPort()).awaitIdle();
      release(client);
      client.alterCollectionField(
          AlterCollectionFieldReq.builder()
              .collectionName(NAME)
              .fieldName("v")
              .properties(Map.of("mmap.enabled", "false", "warmup", "disable"))
              .build());

      load(client);

      assertCorrectResults(client);
      assertThat(metric(node, "held")).isBetween(8L * ROWS, 16L * ROWS);
      assertThat(metric(node, "mapped")).isPositive();
    }
  }
}
