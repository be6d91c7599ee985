package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonArray;
import com.google.gson.JsonParser;
import io.elanus.base.config.Settings;
import io.elanus.base.time.HybridTs;
import io.elanus.it.support.SdkCalls;
import io.elanus.server.node.StandaloneNode;
import io.elanus.wire.proto.milvus.AllocTimestampRequest;
import io.elanus.wire.proto.milvus.DeleteRequest;
import io.elanus.wire.proto.milvus.DescribeCollectionRequest;
import io.elanus.wire.proto.milvus.DescribeCollectionResponse;
import io.elanus.wire.proto.milvus.DescribeDatabaseRequest;
import io.elanus.wire.proto.milvus.DropCollectionRequest;
import io.elanus.wire.proto.milvus.FlushRequest;
import io.elanus.wire.proto.milvus.FlushResponse;
import io.elanus.wire.proto.milvus.GetMetricsRequest;
import io.elanus.wire.proto.milvus.GetMetricsResponse;
import io.elanus.wire.proto.milvus.ListDatabasesRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.milvus.v2.service.collection.request.DropCollectionReq;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/// Tests the health, metrics, status and console endpoints of the management port.
class ManagementIT {
  private static StandaloneNode node;
  private static HttpClient client;

  @BeforeAll
  static void start() throws Exception {
    node =
        StandaloneNode.startInMemory(
            Settings.of(Map.of("proxy.port", "0", "common.http.managementPort", "0")));
    client = HttpClient.newHttpClient();
  }

  @AfterAll
  static void stop() {
    client.close();
    node.close();
  }

  private static HttpResponse<String> get(String path) throws IOException, InterruptedException {
    URI uri = URI.create("http://127.0.0.1:" + node.managementPort() + path);
    return client.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString());
  }

  @Test
  void reportsHealthy() throws Exception {
    assertThat(get("/healthz").body()).isEqualTo("OK");
    assertThat(get("/readyz").body()).isEqualTo("OK");
    assertThat(get("/livez").statusCode()).isEqualTo(200);
  }

  @Test
  void exposesServerAndJvmMetrics() throws Exception {
    HttpResponse<String> first = get("/metrics");
    HttpResponse<String> second = get("/metrics");

    assertThat(first.headers().firstValue("content-type").orElse("")).startsWith("text/plain");
    assertThat(second.statusCode()).isEqualTo(200);
    assertThat(second.body())
        .contains("milvus_wal_append_message_total")
        .contains("elanus_wal_sync_time_tick_interval_seconds_count")
        .contains("milvus_querynode_sq_wait_tsafe_latency_bucket")
        .contains("elanus_proxy_timestamp_batch_size_count")
        .contains("milvus_streamingcoord_broadcaster_task_total{node_id=\"1\",state=\"pending\"}")
        .contains("elanus_broadcaster_ack_callback_retry_total")
        .contains("jvm_memory_used_bytes")
        .contains("jvm_threads_live_threads")
        .contains("jvm_gc_collection_seconds_total")
        .contains("process_cpu_usage");
  }

  @Test
  void systemInfoListsAllRoles() {
    ManagedChannel channel =
        ManagedChannelBuilder.forAddress("127.0.0.1", node.port()).usePlaintext().build();
    try {
      GetMetricsResponse response =
          MilvusServiceGrpc.newBlockingStub(channel)
              .getMetrics(
                  GetMetricsRequest.newBuilder()
                      .setRequest("{\"metric_type\": \"system_info\"}")
                      .build());

      JsonArray nodes =
          JsonParser.parseString(response.getResponse())
              .getAsJsonObject()
              .getAsJsonArray("nodes_info");
      assertThat(nodes)
          .extracting(
              each -> each.getAsJsonObject().getAsJsonObject("infos").get("type").getAsString())
          .containsExactly(
              "proxy",
              "rootcoord",
              "datacoord",
              "querycoord",
              "streamingnode",
              "querynode",
              "datanode");
    } finally {
      channel.shutdownNow();
    }
  }

  @Test
  void statusShowsServerAndChannels() throws Exception {
    assertThat(get("/api/v1/_cluster/info").body())
        .contains("\"state\":\"healthy\"")
        .contains("{\"name\":\"by-dev-rootcoord-dml_0\",\"open\":true,\"node\":1,\"term\":1,");
  }

  @Test
  void exposesBroadcastsLocksAndChannels() throws Exception {
    assertThat(get("/api/v1/_cluster/broadcasts").body())
        .isEqualTo("{\"broadcasts\":[],\"waiting\":[]}");
    assertThat(get("/api/v1/_cluster/locks").body()).isEqualTo("[]");
    assertThat(get("/api/v1/_cluster/channels").body())
        .startsWith("[{\"name\":\"by-dev-rootcoord-dml_0\",\"open\":true")
        .contains("\"lastTick\":\"");
  }

  @Test
  void statusShowsRowsLoadsAndIndexes() throws Exception {
    try (SdkCalls.CloseableClient client = SdkCalls.open("http://127.0.0.1:" + node.port())) {
      SdkCalls.createAndLoadCollection(client.client(), "seen", /* dim= */ 2);

      String json = get("/api/v1/_cluster/info").body();
      assertThat(json)
          .contains("\"name\":\"seen\",\"load\":\"loaded\",\"loadedPercent\":100,\"rows\":0")
          .contains("\"state\":\"finished\"");

      client.client().dropCollection(DropCollectionReq.builder().collectionName("seen").build());
      assertThat(get("/api/v1/_cluster/info").body()).doesNotContain("\"seen\"");
    }
  }

  @Test
  void consoleServesOnlyItsOwnFiles() throws Exception {
    assertThat(get("/").headers().firstValue("Content-Security-Policy").orElse(""))
        .startsWith("default-src 'self'");
    assertThat(get("/webui/app.js").statusCode()).isEqualTo(200);
    for (String path :
        List.of("../Console.class", "%2e%2e/console/app.js", "lib/../app.js", "absent.js")) {
      assertThat(get("/webui/" + path).statusCode()).as(path).isEqualTo(404);
    }
  }

  @Test
  void unknownPathsAreNotFound() throws Exception {
    assertThat(get("/no/such/path").statusCode()).isEqualTo(404);
  }

  @Test
  void timestampsAreHybridExceptInTheDocumentedFields() {
    ManagedChannel channel =
        ManagedChannelBuilder.forAddress("127.0.0.1", node.port()).usePlaintext().build();
    MilvusServiceGrpc.MilvusServiceBlockingStub stub = MilvusServiceGrpc.newBlockingStub(channel);
    HttpRequest create =
        HttpRequest.newBuilder(URI.create(node.uri() + "/v2/vectordb/collections/create"))
            .POST(
                HttpRequest.BodyPublishers.ofString(
                    "{\"collectionName\": \"stamped\", \"dimension\": 2}"))
            .build();
    try {
      long before = stub.allocTimestamp(AllocTimestampRequest.getDefaultInstance()).getTimestamp();
      client.sendAsync(create, HttpResponse.BodyHandlers.discarding()).join();
      DescribeCollectionResponse described =
          stub.describeCollection(
              DescribeCollectionRequest.newBuilder().setCollectionName("stamped").build());
      long deleted =
          stub.delete(
                  DeleteRequest.newBuilder()
                      .setCollectionName("stamped")
                      .setExpr("id in [1]")
                      .build())
              .getTimestamp();
      FlushResponse flush =
          stub.flush(FlushRequest.newBuilder().addCollectionNames("stamped").build());
      long flushed = flush.getCollFlushTsOrThrow("stamped");
      long after = stub.allocTimestamp(AllocTimestampRequest.getDefaultInstance()).getTimestamp();

      assertThat(List.of(before, described.getCreatedTimestamp(), deleted, flushed, after))
          .isSorted()
          .doesNotHaveDuplicates();
      assertThat(described.getCreatedUtcTimestamp())
          .isEqualTo(described.getCreatedTimestamp() >>> HybridTs.LOGICAL_BITS);
      long databaseNanos =
          stub.describeDatabase(DescribeDatabaseRequest.newBuilder().setDbName("default").build())
              .getCreatedTimestamp();
      Instant created = Instant.ofEpochMilli(described.getCreatedUtcTimestamp());
      assertThat(Instant.EPOCH.plusNanos(databaseNanos))
          .isBetween(created.minus(Duration.ofDays(1)), created);
      assertThat(
              stub.listDatabases(ListDatabasesRequest.getDefaultInstance())
                  .getCreatedTimestampList())
          .contains(databaseNanos);
      assertThat(flush.getCollSealTimesOrThrow("stamped"))
          .isEqualTo((flushed >>> HybridTs.LOGICAL_BITS) / 1000);
    } finally {
      stub.dropCollection(DropCollectionRequest.newBuilder().setCollectionName("stamped").build());
      channel.shutdownNow();
    }
  }
}
