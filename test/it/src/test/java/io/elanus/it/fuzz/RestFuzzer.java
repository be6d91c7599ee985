package io.elanus.it.fuzz;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Sends generated requests to the routes in the server's OpenAPI document, and reports transport
/// failures and 5xx responses.
///
/// Thread-safe. Findings are reported from the HTTP client's threads.
final class RestFuzzer {
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final String SUCCESS = "{\"code\":0";

  /// A short string or number that is a member's value or an array element.
  private static final Pattern SCALAR =
      Pattern.compile("(?<=[:,\\[])(\"[^\"\\\\]{0,99}\"|[-0-9.]+)(?=[,}\\]])");

  private static final String ROW =
      "{'id': 1, 'text': 'a fox', 'doc': {'a': 1}, 'tags': [1, 2], 'real': 0.5, 'v': [1, 2, 3, 4],"
          + " 'sparse': {'1': 0.5}, 'bits': [1, 2], 'extra': 'more'}";

  /// Valid request bodies by route.
  private static final Map<String, String> EXAMPLES =
      Map.of(
          "/entities/insert", "{'collectionName': 'fuzz_a', 'data': [" + ROW + "]}",
          "/entities/upsert", "{'collectionName': 'fuzz_a', 'data': [" + ROW + "]}",
          "/entities/search",
              "{'collectionName': 'fuzz_a', 'annsField': 'v', 'data': [[1, 2, 3, 4]],"
                  + " 'filter': 'id > 0', 'outputFields': ['*'], 'searchParams': {'ef': 10}}",
          "/entities/hybrid_search",
              "{'collectionName': 'fuzz_a', 'rerank': {'strategy': 'rrf', 'params': {}}, 'search':"
                  + " [{'annsField': 'v', 'data': [[1, 2, 3, 4]]},"
                  + " {'annsField': 'sparse', 'data': [{'1': 0.5}]}]}",
          "/entities/query",
              "{'collectionName': 'fuzz_a', 'filter': 'id in {x}', 'exprParams': {'x': [1, 2]}}",
          "/entities/get", "{'collectionName': 'fuzz_a', 'id': [1, 2]}",
          "/collections/create", "{'collectionName': 'fuzz_c', 'dimension': 4}");

  private record Route(String path, List<String> members) {
    String name() {
      return path.substring("/v2/vectordb".length());
    }
  }

  private final HttpClient http;
  private final String uri;
  private final String token;
  private final FuzzFindings findings;
  private final List<Route> routes = new ArrayList<>();

  /// Creates a fuzzer that sends `token`, unless it is empty, with valid requests.
  RestFuzzer(HttpClient http, String uri, String token, FuzzFindings findings)
      throws IOException, InterruptedException {
    this.http = http;
    this.uri = uri;
    this.token = token;
    this.findings = findings;
    HttpRequest request = HttpRequest.newBuilder(URI.create(uri + "/openapi.json")).build();
    JsonParser.parseString(http.send(request, BodyHandlers.ofString()).body())
        .getAsJsonObject()
        .getAsJsonObject("paths")
        .entrySet()
        .forEach(path -> routes.add(new Route(path.getKey(), members(path.getValue()))));
  }

  private static List<String> members(JsonElement path) {
    JsonElement node = path;
    for (String step :
        List.of("post", "requestBody", "content", "application/json", "schema", "properties")) {
      node = node.getAsJsonObject().get(step);
    }
    return List.copyOf(node.getAsJsonObject().keySet());
  }

  /// Posts JSON with single quotes in place of double quotes, and returns the response body.
  String post(String route, String body) throws IOException, InterruptedException {
    byte[] json = body.replace('\'', '"').getBytes(StandardCharsets.UTF_8);
    return http.send(request(route, json, token, TIMEOUT), BodyHandlers.ofString()).body();
  }

  /// Like [#post], but fails on an error response.
  String postOk(String route, String body) throws IOException, InterruptedException {
    String response = post(route, body);
    assertThat(response).as("%s%s", route, findings.report()).startsWith(SUCCESS);
    return response;
  }

  private HttpRequest request(String route, byte[] body, String credentials, Duration timeout) {
    HttpRequest.Builder request =
        HttpRequest.newBuilder(URI.create(uri + "/v2/vectordb" + route))
            .POST(BodyPublishers.ofByteArray(body))
            .timeout(timeout);
    if (!credentials.isEmpty()) {
      request.header("Authorization", "Bearer " + credentials);
    }
    return request.build();
  }

  /// Returns a request with the JSON of [#post].
  FuzzRequest call(String route, String body) {
    return new Post(route, body.replace('\'', '"').getBytes(StandardCharsets.UTF_8));
  }

  /// Returns a request for any route, in which one value has about `sizeBytes`.
  FuzzRequest amplified(FuzzValues values, int sizeBytes) {
    Route route =
        values.pick(
            values.oneIn(2)
                ? routes
                : routes.stream().filter(any -> EXAMPLES.containsKey(any.name())).toList());
    String text = body(values, route).toString();
    List<MatchResult> scalars = SCALAR.matcher(text).results().toList();
    if (!scalars.isEmpty()) {
      MatchResult scalar = values.pick(scalars);
      String element = values.pick(List.of(scalar.group(), "{}", "[]", "\"\""));
      String list = (element + ",").repeat(sizeBytes / (element.length() + 1)) + element;
      String large =
          values.pick(
              List.of(list, "[" + list + "]", "\"" + "\u20ac".repeat(sizeBytes / 3) + "\""));
      text = text.substring(0, scalar.start()) + large + text.substring(scalar.end());
    }
    return new Post(route.name(), text.getBytes(StandardCharsets.UTF_8));
  }

  private final class Post implements FuzzRequest {
    private final String route;
    private final byte[] body;

    Post(String route, byte[] body) {
      this.route = route;
      this.body = body;
    }

    /// A timeout or a closed connection is no finding, because the server may reject a large body
    /// without reading it.
    @Override
    public CompletableFuture<Boolean> send(String credentials, Duration timeout) {
      return http.sendAsync(request(route, body, credentials, timeout), BodyHandlers.ofString())
          .handle((response, _) -> {
            if (response != null && response.statusCode() >= 500) {
              findings.add(route + ": " + response.body(), describe());
            }
            return response != null && response.body().startsWith(SUCCESS);
          });
    }

    @Override
    public String name() {
      return route;
    }

    @Override
    public String describe() {
      return ProtoGenerator.summarize(body);
    }
  }

  /// Sends one request and returns a future that completes once the response has been checked.
  CompletableFuture<?> send(FuzzValues values) {
    Route route = values.pick(routes);
    String text = body(values, route).toString();
    byte[] body = text.getBytes(StandardCharsets.UTF_8);
    if (values.oneIn(20)) {
      body =
          values.oneIn(2)
              ? values.mutated(body)
              : values.nestedJson().getBytes(StandardCharsets.UTF_8);
    }
    String sent = new String(body, StandardCharsets.UTF_8);
    return http.sendAsync(request(route.name(), body, token, TIMEOUT), BodyHandlers.ofString())
        .handle((response, fault) -> {
          checkResponse(
              route.path() + " " + sent.substring(0, Math.min(1500, sent.length())),
              response,
              fault);
          return null;
        });
  }

  private void checkResponse(
      String request, @Nullable HttpResponse<String> response, @Nullable Throwable fault) {
    String path = request.substring(0, request.indexOf(' '));
    if (response == null) {
      findings.add(path + ": " + fault, request);
      return;
    }
    if (response.statusCode() >= 500) {
      findings.add(path + ": " + response.body(), request);
    }
  }

  private static JsonElement body(FuzzValues values, Route route) {
    JsonObject body = new JsonObject();
    String example = EXAMPLES.get(route.name());
    if (example != null && !values.oneIn(5)) {
      body = JsonParser.parseString(example.replace('\'', '"')).getAsJsonObject();
      for (int i = values.nextInt(4); i > 0; i--) {
        mutate(values, body);
      }
      return body;
    }
    for (String member : route.members()) {
      if (!values.oneIn(member.endsWith("Name") ? 20 : 3)) {
        body.add(member, value(values, member, 0));
      }
    }
    return body;
  }

  /// Replaces one member or element, at any depth, with a random value.
  private static void mutate(FuzzValues values, JsonElement node) {
    if (node instanceof JsonArray array && !array.isEmpty()) {
      int index = values.nextInt(array.size());
      if (array.get(index).isJsonPrimitive() || values.oneIn(4)) {
        array.set(index, value(values, "", 1));
      } else {
        mutate(values, array.get(index));
      }
    } else if (node instanceof JsonObject object && !object.isEmpty()) {
      String name = values.pick(List.copyOf(object.keySet()));
      if (object.get(name).isJsonPrimitive() || values.oneIn(4)) {
        object.add(name, value(values, name, 1));
      } else {
        mutate(values, object.get(name));
      }
    }
  }

  /// Returns a random JSON value. To bound its size, arrays get shorter with depth, and beyond
  /// depth 5 only scalars (cases 0 to 3) are drawn.
  private static JsonElement value(FuzzValues values, String member, int depth) {
    if (member.endsWith("Name") && !values.oneIn(10)) {
      return new JsonPrimitive(values.stringFor(member));
    }
    return switch (values.nextInt(depth > 5 ? 4 : 8)) {
      case 0 -> new JsonPrimitive(values.nextLong());
      case 1 ->
          JsonParser.parseString(values.oneIn(9) ? "1e999" : String.valueOf(values.nextLong()));
      case 2 -> new JsonPrimitive(values.oneIn(2));
      case 3, 4 -> new JsonPrimitive(values.stringFor(member));
      case 5 -> JsonNull.INSTANCE;
      case 6 -> {
        JsonArray array = new JsonArray();
        for (int i = values.nextInt(values.oneIn(50) ? 3000 / (1 + depth * depth * depth * 9) : 5);
            i > 0;
            i--) {
          array.add(value(values, member, depth + 1));
        }
        yield array;
      }
      default -> {
        JsonObject object = new JsonObject();
        for (int i = values.nextInt(4); i > 0; i--) {
          String name = values.stringFor("fieldName");
          object.add(name, value(values, name, depth + 1));
        }
        yield object;
      }
    };
  }
}
