package io.elanus.it.fuzz;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.random.Rng;
import io.elanus.server.embedded.Elanus;
import io.elanus.wire.proto.milvus.ListResourceGroupsRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc.MilvusServiceBlockingStub;
import io.elanus.wire.proto.milvus.UpdateResourceGroupsRequest;
import io.elanus.wire.proto.rg.ResourceGroupConfig;
import io.elanus.wire.proto.rg.ResourceGroupLimit;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Sends random and malformed requests to a server. It must respond in time, without internal
/// errors in responses or its log, and still serve valid requests afterwards.
///
/// `-Delanus.fuzz.requests=N` sets the number of requests, `-Delanus.seed=N` the seed, and
/// `-Delanus.fuzz.first=N` the index of the first request. Seed and index determine a request, but
/// the server's state may differ between runs because requests are concurrent.
@Timeout(
    value = 60,
    unit = TimeUnit.MINUTES,
    threadMode =
        Timeout.ThreadMode.SEPARATE_THREAD) // A blocked socket write cannot be interrupted.
@Tag("full")
class FuzzIT {
  /// The poll limit for the final load, which may be queued behind loads of other collections.
  private static final int MAX_LOAD_POLLS = 10_000;

  private static final int REQUESTS = Integer.getInteger("elanus.fuzz.requests", 2_000);
  private static final int FIRST = Integer.getInteger("elanus.fuzz.first", 0);
  private static final long SEED = Long.getLong("elanus.seed", 1);
  private static final int IN_FLIGHT = 16;
  private static final int TIMEOUT_S = 60;
  private static final long MAX_HEAP_BYTES = 256L << 20;

  static final String COLLECTION =
      "{'collectionName': '%s', 'params': {'consistencyLevel': 'Strong'}, 'schema': {"
          + "'enableDynamicField': true, 'fields': ["
          + "{'fieldName': 'id', 'dataType': 'Int64', 'isPrimary': true},"
          + "{'fieldName': 'text', 'dataType': 'VarChar', 'nullable': true, 'elementTypeParams':"
          + " {'max_length': 200, 'enable_analyzer': true, 'enable_match': true}},"
          + "{'fieldName': 'doc', 'dataType': 'JSON', 'nullable': true},"
          + "{'fieldName': 'tags', 'dataType': 'Array', 'elementDataType': 'Int64', 'nullable': true,"
          + " 'elementTypeParams': {'max_capacity': 20}},"
          + "{'fieldName': 'real', 'dataType': 'Double', 'nullable': true},"
          + "{'fieldName': 'v', 'dataType': 'FloatVector', 'elementTypeParams': {'dim': 4}},"
          + "{'fieldName': 'bits', 'dataType': 'BinaryVector', 'elementTypeParams': {'dim': 16}},"
          + "{'fieldName': 'sparse', 'dataType': 'SparseFloatVector'}]}, 'indexParams': ["
          + "{'fieldName': 'v', 'indexType': 'HNSW', 'metricType': 'L2'},"
          + "{'fieldName': 'bits', 'indexType': 'BIN_FLAT', 'metricType': 'HAMMING'},"
          + "{'fieldName': 'sparse', 'indexType': 'SPARSE_INVERTED_INDEX', 'metricType': 'IP'}]}";

  @Test
  void serverSurvivesFuzzedRequests() throws Exception {
    Map<String, String> settings =
        Map.of("proxy.http.requestTimeoutMs", "5s", "proxy.requestTimeout", "5s");
    try (FuzzFindings findings = new FuzzFindings();
        Elanus db = Elanus.inMemory(settings);
        HttpClient http = HttpClient.newHttpClient()) {
      URI address = URI.create(db.uri());
      ManagedChannel channel =
          ManagedChannelBuilder.forAddress(address.getHost(), address.getPort())
              .usePlaintext()
              .maxInboundMessageSize(Integer.MAX_VALUE)
              .build();
      RestFuzzer rest = new RestFuzzer(http, db.uri(), /* token= */ "", findings);
      rest.postOk("/collections/create", COLLECTION.formatted("fuzz_a"));
      GrpcFuzzer grpc = new GrpcFuzzer(channel, findings);
      SocketFuzzer raw = new SocketFuzzer(address.getHost(), address.getPort());
      try {
        sendAll(grpc, rest, raw, findings);
        resetResourceGroups(MilvusServiceGrpc.newBlockingStub(channel));
        assertServes(rest);
      } finally {
        channel.shutdownNow();
      }
      assertThat(findings.report()).as("seed %s, %s requests", SEED, REQUESTS).isEmpty();
      assertThat(usedHeapBytes()).isLessThan(MAX_HEAP_BYTES);
    }
  }

  /// Sends all requests and waits for them: 3% over raw sockets, 57% over gRPC and 40% over REST.
  private static void sendAll(
      GrpcFuzzer grpc, RestFuzzer rest, SocketFuzzer raw, FuzzFindings findings)
      throws InterruptedException {
    Semaphore permits = new Semaphore(IN_FLIGHT);
    Rng seeds = new Rng(SEED);
    for (int i = FIRST; i < FIRST + REQUESTS; i++) {
      FuzzValues values = new FuzzValues(seeds.split(String.valueOf(i)));
      int kind = values.nextInt(100);
      if (kind < 3) {
        raw.sendPayload(values);
        continue;
      }
      permits.acquire();
      String number = String.valueOf(i);
      CompletableFuture<?> call = kind < 60 ? grpc.send(values) : rest.send(values);
      call.orTimeout(TIMEOUT_S, TimeUnit.SECONDS)
          .whenComplete((_, fault) -> {
            if (fault != null) {
              findings.add("no response: " + fault, "request " + number);
            }
            permits.release();
          });
    }
    permits.acquire(IN_FLIGHT);
  }

  /// Returns the only query node to the default resource group, since a valid fuzzed request may
  /// have moved it.
  private static void resetResourceGroups(MilvusServiceBlockingStub server) {
    ResourceGroupConfig noNodes =
        ResourceGroupConfig.newBuilder()
            .setRequests(ResourceGroupLimit.getDefaultInstance())
            .setLimits(ResourceGroupLimit.getDefaultInstance())
            .build();
    UpdateResourceGroupsRequest.Builder groups = UpdateResourceGroupsRequest.newBuilder();
    server
        .listResourceGroups(ListResourceGroupsRequest.getDefaultInstance())
        .getResourceGroupsList()
        .forEach(group -> groups.putResourceGroups(group, noNodes));
    groups.removeResourceGroups("__default_resource_group");
    assertThat(server.updateResourceGroups(groups.build()).getCode()).isZero();
  }

  private static void assertServes(RestFuzzer rest) throws IOException, InterruptedException {
    rest.postOk("/collections/create", COLLECTION.formatted("after"));
    String state = "";
    for (int polls = 0; polls < MAX_LOAD_POLLS && !state.contains("LoadStateLoaded"); polls++) {
      state = rest.postOk("/collections/get_load_state", "{'collectionName': 'after'}");
    }
    rest.postOk(
        "/entities/insert",
        "{'collectionName': 'after', 'data': [{'id': 1, 'v': [1, 2, 3, 4], 'bits': [1, 2],"
            + " 'sparse': {'1': 0.5}}]}");
    rest.postOk(
        "/entities/search",
        "{'collectionName': 'after', 'annsField': 'v', 'data': [[1, 2, 3, 4]]}");
  }

  private static long usedHeapBytes() {
    System.gc();
    return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
  }
}
