package io.elanus.it.fuzz;

import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import java.io.IOException;
import java.net.http.HttpClient;

/// One client's gRPC and REST connections, and the mix of amplified requests.
///
/// Thread-safe.
final class FuzzClient implements AutoCloseable {
  private final ManagedChannel channel;
  private final HttpClient http =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private final GrpcFuzzer grpc;
  private final RestFuzzer rest;

  /// Connects to a port on loopback. `token` holds the credentials of valid REST requests.
  FuzzClient(int port, String token, FuzzFindings findings)
      throws IOException, InterruptedException {
    channel =
        ManagedChannelBuilder.forAddress("127.0.0.1", port)
            .usePlaintext()
            .disableRetry()
            .maxInboundMessageSize(Integer.MAX_VALUE)
            .build();
    grpc = new GrpcFuzzer(channel, findings);
    rest = new RestFuzzer(http, "http://127.0.0.1:" + port, token, findings);
  }

  GrpcFuzzer grpc() {
    return grpc;
  }

  RestFuzzer rest() {
    return rest;
  }

  /// Returns a request of up to about `maxBytes`: a legal read, or any call with one large part.
  FuzzRequest amplified(FuzzValues values, int maxBytes) {
    int kind = values.nextInt(10);
    if (kind < 5) {
      // Longer reads would mostly be rejected for their size alone.
      return grpc.read(values, maxBytes >> (2 + values.nextInt(5)));
    }
    int sizeBytes = maxBytes >> values.nextInt(4);
    return kind < 9 ? grpc.amplified(values, sizeBytes) : rest.amplified(values, sizeBytes);
  }

  /// Creates the collection that the example requests name, unless it still exists.
  void restoreCollection() throws IOException, InterruptedException {
    if (rest.post("/collections/has", "{'collectionName':'fuzz_a'}").contains("false")) {
      rest.post("/collections/create", FuzzIT.COLLECTION.formatted("fuzz_a"));
    }
  }

  @Override
  public void close() {
    channel.shutdownNow();
    http.shutdownNow();
  }
}
