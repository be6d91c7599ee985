package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.server.embedded.Elanus;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.RenameCollectionRequest;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.Metadata;
import io.grpc.stub.MetadataUtils;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests that a DDL request retried with the same idempotency key returns the original result, over
/// gRPC and REST. The expected codes are 0 (success), 100 (collection not found) and 1100 (invalid
/// parameter).
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class IdempotencyIT {
  private static String post(HttpClient http, Elanus db, String route, String key, String body)
      throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(db.uri() + "/v2/vectordb/" + route))
            .header("Content-Type", "application/json")
            .header("Idempotency-Key", key)
            .POST(HttpRequest.BodyPublishers.ofString(body.replace('\'', '"')))
            .build();
    return http.send(request, HttpResponse.BodyHandlers.ofString()).body();
  }

  @Test
  void restReadsKeyFromHeader() throws Exception {
    String rename = "{'collectionName':'a','newCollectionName':'b'}";
    try (Elanus db = Elanus.inMemory();
        HttpClient http = HttpClient.newHttpClient()) {
      post(http, db, "collections/create", "k0", "{'collectionName':'a','dimension':2}");

      assertThat(post(http, db, "collections/rename", "k1", rename)).contains("\"code\":0");
      assertThat(post(http, db, "collections/rename", "k1", rename)).contains("\"code\":0");
      assertThat(post(http, db, "collections/rename", "k2", rename)).doesNotContain("\"code\":0");
      assertThat(
              post(
                  http,
                  db,
                  "collections/rename",
                  "k1",
                  "{'collectionName':'b','newCollectionName':'c'}"))
          .contains("\"code\":1100")
          .contains("used for another request");
      assertThat(post(http, db, "collections/drop", "x".repeat(300), "{'collectionName':'b'}"))
          .contains("idempotency key");
    }
  }

  @Test
  void retrySucceedsAfterCollectionRename() throws Exception {
    String create = "{'collectionName':'a','partitionName':'p'}";
    try (Elanus db = Elanus.inMemory();
        HttpClient http = HttpClient.newHttpClient()) {
      post(http, db, "collections/create", "k0", "{'collectionName':'a','dimension':2}");
      assertThat(post(http, db, "partitions/create", "k1", create)).contains("\"code\":0");
      post(http, db, "collections/rename", "k2", "{'collectionName':'a','newCollectionName':'b'}");

      assertThat(post(http, db, "partitions/create", "k1", create)).contains("\"code\":0");
      assertThat(post(http, db, "partitions/create", "k3", create)).contains("\"code\":100,");
    }
  }

  private static Status rename(ManagedChannel channel, String key) {
    Metadata headers = new Metadata();
    headers.put(Metadata.Key.of("idempotency-key", Metadata.ASCII_STRING_MARSHALLER), key);
    return MilvusServiceGrpc.newBlockingStub(channel)
        .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers))
        .renameCollection(
            RenameCollectionRequest.newBuilder().setOldName("a").setNewName("b").build());
  }

  @Test
  void grpcReadsKeyFromMetadata() throws Exception {
    try (Elanus db = Elanus.inMemory();
        HttpClient http = HttpClient.newHttpClient()) {
      post(http, db, "collections/create", "k0", "{'collectionName':'a','dimension':2}");
      ManagedChannel channel =
          ManagedChannelBuilder.forTarget(db.uri().substring("http://".length()))
              .usePlaintext()
              .build();
      try {
        assertThat(rename(channel, "k1").getCode()).isZero();
        assertThat(rename(channel, "k1").getCode()).isZero();
        assertThat(rename(channel, "k2").getCode()).isNotZero();
      } finally {
        channel.shutdownNow();
      }
    }
  }
}
