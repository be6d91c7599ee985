package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import io.elanus.server.embedded.Elanus;
import io.elanus.testkit.BackgroundWork;
import io.elanus.testkit.Scale;
import io.elanus.wire.proto.common.ImportState;
import io.elanus.wire.proto.milvus.GetImportStateRequest;
import io.elanus.wire.proto.milvus.GetImportStateResponse;
import io.elanus.wire.proto.milvus.ImportRequest;
import io.elanus.wire.proto.milvus.ImportResponse;
import io.elanus.wire.proto.milvus.ListImportTasksRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.Metadata;
import io.grpc.stub.MetadataUtils;
import java.io.BufferedWriter;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests bulk import and its idempotency over REST and gRPC.
@Timeout(value = 240, unit = TimeUnit.SECONDS)
class ImportIT {
  // Milvus's error code.
  private static final int IMPORT_FAILED = 2100;

  private static final int ROWS = Scale.small(5000, 50_000);

  @TempDir Path directory = Path.of("unset");

  private final HttpClient http = HttpClient.newHttpClient();

  private final BackgroundWork background = BackgroundWork.onFreePort();

  @AfterEach
  void close() {
    http.close();
  }

  /// Builds indexes on one thread. Parallel inserts occasionally leave rows that a graph search
  /// misses.
  private Elanus start() {
    return Elanus.inMemory(
        background.settings(
            Map.of(
                "elanus.import.folder",
                directory.toString(),
                "dataNode.index.buildThreads",
                "1",
                "quotaAndLimits.flushRate.enabled",
                "false")));
  }

  private JsonObject post(Elanus db, String route, String key, String body) throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(db.uri() + "/v2/vectordb/" + route))
            .header("Content-Type", "application/json")
            .header("Idempotency-Key", key)
            .POST(HttpRequest.BodyPublishers.ofString(body.replace('\'', '"')))
            .build();
    String response = http.send(request, HttpResponse.BodyHandlers.ofString()).body();
    return JsonParser.parseString(response).getAsJsonObject();
  }

  private JsonObject ok(Elanus db, String route, String body) throws Exception {
    JsonObject response = post(db, route, "", body);
    assertThat(response.get("code").getAsInt()).as(response.toString()).isZero();
    return response;
  }

  /// Starts importing `rows.jsonl` with the idempotency key `key`, unless empty, and returns the
  /// job id.
  private String createJob(Elanus db, String key, String collection) throws Exception {
    JsonObject response =
        post(
            db,
            "jobs/import/create",
            key,
            "{'collectionName':'" + collection + "','files':[['rows.jsonl']]}");
    assertThat(response.get("code").getAsInt()).as(response.toString()).isZero();
    return response.getAsJsonObject("data").get("jobId").getAsString();
  }

  private JsonObject awaitJob(Elanus db, String job) throws Exception {
    background.awaitIdle();
    return ok(db, "jobs/import/describe", "{'jobId':'" + job + "'}").getAsJsonObject("data");
  }

  /// Writes `rows.jsonl`, in which row `i` has the id `i`, the vector `(i, i % 7)` and the dynamic
  /// key `tag = i % 10`.
  private void write(int rows) throws IOException {
    try (BufferedWriter out = Files.newBufferedWriter(directory.resolve("rows.jsonl"))) {
      for (int i = 0; i < rows; i++) {
        out.write(
            "{\"id\":" + i + ",\"vector\":[" + i + "," + (i % 7) + "],\"tag\":" + i % 10 + "}\n");
      }
    }
  }

  private long count(Elanus db, String collection, String filter) throws Exception {
    return ok(
            db,
            "entities/query",
            "{'collectionName':'"
                + collection
                + "','filter':'"
                + filter
                + "','outputFields':['count(*)'],'consistencyLevel':'Strong'}")
        .getAsJsonArray("data")
        .get(0)
        .getAsJsonObject()
        .get("count(*)")
        .getAsLong();
  }

  @Test
  void restImportIsIdempotentAcrossRename() throws Exception {
    write(ROWS);
    try (Elanus db = start()) {
      ok(db, "collections/create", "{'collectionName':'a','dimension':2,'metricType':'L2'}");
      String job = createJob(db, "k", "a");
      JsonObject done = awaitJob(db, job);
      assertThat(done.get("state").getAsString()).as(done.toString()).isEqualTo("Completed");
      assertThat(done.get("importedRows").getAsInt()).isEqualTo(ROWS);
      assertThat(done.get("progress").getAsInt()).isEqualTo(100);
      assertThat(count(db, "a", "")).isEqualTo(ROWS);
      assertThat(count(db, "a", "tag == 3")).isEqualTo(ROWS / 10);
      JsonArray hits =
          ok(
                  db,
                  "entities/search",
                  "{'collectionName':'a','data':[[4321,2]],'limit':1,'outputFields':['tag'],"
                      + "'consistencyLevel':'Strong'}")
              .getAsJsonArray("data");
      assertThat(hits.get(0).getAsJsonObject().get("id").getAsString()).isEqualTo("4321");

      assertThat(createJob(db, "k", "a")).isEqualTo(job);
      ok(db, "collections/rename", "{'collectionName':'a','newCollectionName':'b'}");
      assertThat(createJob(db, "k", "b")).isEqualTo(job);
      assertThat(count(db, "b", "")).isEqualTo(ROWS);

      ok(db, "entities/delete", "{'collectionName':'b','filter':'id < 100'}");
      assertThat(count(db, "b", "")).isEqualTo(ROWS - 100);

      ok(db, "collections/drop", "{'collectionName':'b'}");
      ok(db, "collections/create", "{'collectionName':'b','dimension':2}");
      String secondJob = createJob(db, "k", "b");
      assertThat(secondJob).isNotEqualTo(job);
      assertThat(awaitJob(db, secondJob).get("state").getAsString()).isEqualTo("Completed");
      assertThat(count(db, "b", "")).isEqualTo(ROWS);
    }
  }

  @Test
  void concurrentWritesAreOrderedAfterImport() throws Exception {
    write(20_000);
    try (Elanus db = start()) {
      ok(
          db,
          "collections/create",
          "{'collectionName':'a','dimension':2,'properties':{'elanus.insert.onConflict':'allow'}}");
      String job = createJob(db, "", "a");
      ok(db, "entities/delete", "{'collectionName':'a','filter':'id in [0,1,2]'}");
      ok(db, "entities/upsert", "{'collectionName':'a','data':[{'id':5,'vector':[1,1],'tag':99}]}");

      assertThat(awaitJob(db, job).get("state").getAsString()).isEqualTo("Completed");
      assertThat(count(db, "a", "")).isEqualTo(20_000 - 3);
      assertThat(count(db, "a", "id == 5")).isEqualTo(1);
      assertThat(count(db, "a", "tag == 99")).isEqualTo(1);
    }
  }

  @Test
  void grpcImportsFilesAndReportsErrors() throws Exception {
    write(1000);
    Files.writeString(directory.resolve("bad.json"), "[{\"id\":1,\"vector\":[1]}]");
    try (Elanus db = start()) {
      ok(db, "collections/create", "{'collectionName':'a','dimension':2}");
      ManagedChannel channel =
          ManagedChannelBuilder.forTarget(db.uri().substring("http://".length()))
              .usePlaintext()
              .build();
      try {
        long job = start(channel, "rows.jsonl").getTasks(0);
        assertThat(start(channel, "rows.jsonl").getTasks(0)).isEqualTo(job);
        assertThat(awaitJob(channel, job).getState()).isEqualTo(ImportState.ImportCompleted);
        assertThat(awaitJob(channel, job).getRowCount()).isEqualTo(1000);

        GetImportStateResponse bad = awaitJob(channel, start(channel, "bad.json").getTasks(0));
        assertThat(bad.getState()).isEqualTo(ImportState.ImportFailed);
        assertThat(bad.getInfos(0).getValue()).contains("row 1: ");

        assertThat(start(channel, "rows.txt").getStatus().getCode()).isEqualTo(IMPORT_FAILED);
        assertThat(
                MilvusServiceGrpc.newBlockingStub(channel)
                    .listImportTasks(
                        ListImportTasksRequest.newBuilder().setCollectionName("a").build())
                    .getTasksList())
            .hasSize(2);
      } finally {
        channel.shutdownNow();
      }
      assertThat(count(db, "a", "")).isEqualTo(1000);
    }
  }

  /// Starts an import with the file name as its idempotency key.
  private static ImportResponse start(ManagedChannel channel, String file) {
    Metadata headers = new Metadata();
    headers.put(Metadata.Key.of("idempotency-key", Metadata.ASCII_STRING_MARSHALLER), file);
    return MilvusServiceGrpc.newBlockingStub(channel)
        .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers))
        .import_(ImportRequest.newBuilder().setCollectionName("a").addFiles(file).build());
  }

  private GetImportStateResponse awaitJob(ManagedChannel channel, long job) {
    background.awaitIdle();
    return MilvusServiceGrpc.newBlockingStub(channel)
        .getImportState(GetImportStateRequest.newBuilder().setTask(job).build());
  }
}
