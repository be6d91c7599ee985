package io.elanus.server.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/// A REST client that starts requests which would compute for a long time, and lists and cancels
/// them.
///
/// @param token `USER:PASSWORD`, or empty
record RunawayRequests(HttpClient http, int port, String token) {
  private static final JsonMapper JSON = new JsonMapper();

  /// Each pattern almost matches at every position of every text.
  static final String FILTER =
      IntStream.range(0, 1500)
          .mapToObj(i -> "text like \"%" + "a_".repeat(30) + "b_" + i + "%\"")
          .collect(Collectors.joining(" or "));

  CompletableFuture<JsonNode> send(String route, Map<String, ?> body) {
    HttpRequest.Builder request =
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + "/v2/vectordb/" + route))
            .header("Request-Timeout", "250")
            .POST(HttpRequest.BodyPublishers.ofString(JSON.writeValueAsString(body)));
    if (!token.isEmpty()) {
      request.header("Authorization", "Bearer " + token);
    }
    return http.sendAsync(request.build(), HttpResponse.BodyHandlers.ofString())
        .thenApply(response -> JSON.readTree(response.body()));
  }

  JsonNode ok(String route, Map<String, ?> body) {
    JsonNode response = send(route, body).join();
    assertThat(response.path("code").asInt()).as("%s: %s", route, response).isZero();
    return response.path("data");
  }

  /// Creates the collection `texts`, on which [#FILTER] is slow.
  void createTexts() {
    ok("collections/create", Map.of("collectionName", "texts", "dimension", 2));
    String text = "a".repeat(20_000);
    List<?> rows =
        IntStream.range(0, 100)
            .mapToObj(id -> Map.of("id", id, "vector", List.of(id, 1), "text", text + id))
            .toList();
    ok("entities/insert", Map.of("collectionName", "texts", "data", rows));
  }

  CompletableFuture<JsonNode> start(String route) {
    return send(route, Map.of("collectionName", "texts", "filter", FILTER));
  }

  List<JsonNode> list() {
    return ok("requests/list", Map.of()).path("requests").valueStream().toList();
  }

  /// Returns the only running request, once it has used more CPU time than its planning takes.
  JsonNode awaitBusy(CompletableFuture<JsonNode> response) {
    while (true) {
      List<JsonNode> running = list();
      assertThat(response).isNotDone();
      if (running.size() == 1 && running.getFirst().path("cpuMs").asLong() >= 500) {
        return running.getFirst();
      }
    }
  }

  JsonNode cancel(JsonNode request) {
    return send("requests/cancel", Map.of("id", request.path("id").asString())).join();
  }

  /// Cancels `request`, and returns the message of the error that its client gets.
  String assertCancels(JsonNode request, CompletableFuture<JsonNode> response) {
    assertThat(cancel(request).path("code").asInt()).isZero();
    assertThat(response.join().path("code").asInt()).as("%s", response.join()).isEqualTo(10000);
    assertThat(list()).isEmpty();
    return response.join().path("message").asString();
  }
}
