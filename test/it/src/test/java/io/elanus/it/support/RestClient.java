package io.elanus.it.support;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/// A minimal client for the REST routes under `/v2/vectordb`.
public record RestClient(HttpClient http, String uri) implements AutoCloseable {
  public RestClient(String uri) {
    this(HttpClient.newHttpClient(), uri);
  }

  /// Posts a request and returns the complete response body.
  public JsonObject post(String route, JsonElement body) {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(uri + "/v2/vectordb/" + route))
            .header("Content-Type", "application/json")
            .POST(HttpRequest.BodyPublishers.ofString(body.toString()))
            .build();
    try {
      return JsonParser.parseString(http.send(request, HttpResponse.BodyHandlers.ofString()).body())
          .getAsJsonObject();
    } catch (IOException | InterruptedException e) {
      throw new IllegalStateException(route, e);
    }
  }

  /// Posts lenient JSON, in which strings may be single-quoted, and returns the complete response
  /// body.
  public JsonObject post(String route, String body) {
    return post(route, JsonParser.parseString(body));
  }

  /// Posts a request, asserts that it succeeded, and returns the `data` member of the response.
  public JsonElement postOk(String route, JsonElement body) {
    JsonObject response = post(route, body);
    assertThat(response.get("code").getAsInt()).as("%s %s: %s", route, body, response).isZero();
    return response.get("data");
  }

  public JsonElement postOk(String route, String body) {
    return postOk(route, JsonParser.parseString(body));
  }

  /// Posts a search or query, asserts that it succeeded, and returns its rows.
  public JsonArray rows(String route, JsonElement body) {
    return postOk(route, body).getAsJsonArray();
  }

  /// Compacts a collection and waits for completion, bounded only by the test's timeout.
  public void compact(String collection) {
    JsonElement job =
        postOk("collections/compact", "{'collectionName':'%s'}".formatted(collection));
    await(
        "collections/get_compaction_state",
        "{'jobID':%s}".formatted(job.getAsJsonObject().get("compactionID")),
        "state",
        "Completed");
  }

  /// Waits until a collection is loaded, bounded only by the test's timeout.
  public void awaitLoaded(String collection) {
    await(
        "collections/get_load_state",
        "{'collectionName':'%s'}".formatted(collection),
        "loadState",
        "LoadStateLoaded");
  }

  /// Polls until `member` of the response data equals `expected`, bounded only by the test's
  /// timeout.
  public void await(String route, String body, String member, String expected) {
    while (!postOk(route, body).getAsJsonObject().get(member).getAsString().equals(expected)) {
      new CompletableFuture<Void>().completeOnTimeout(null, 20, TimeUnit.MILLISECONDS).join();
    }
  }

  @Override
  public void close() {
    http.close();
  }
}
