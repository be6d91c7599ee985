package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.server.embedded.Elanus;
import io.elanus.testkit.BackgroundWork;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests the legacy REST v1 API, which reports success with code 200.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class RestV1IT {
  private final BackgroundWork background = BackgroundWork.onFreePort();
  private final Elanus db = Elanus.inMemory(background.settings(Map.of()));
  private final HttpClient http = HttpClient.newHttpClient();

  @AfterEach
  void close() {
    http.close();
    db.close();
  }

  private String send(HttpRequest.Builder request) throws IOException, InterruptedException {
    return http.send(request.build(), HttpResponse.BodyHandlers.ofString()).body();
  }

  private HttpRequest.Builder requestTo(String path) {
    return HttpRequest.newBuilder(URI.create(db.uri() + "/v1/vector/" + path))
        .header("Accept-Type-Allow-Int64", "true");
  }

  /// Sends a read with Strong consistency.
  private String read(String path, String body) throws IOException, InterruptedException {
    return post(path, "{'collectionName': 'c', 'consistencyLevel': 'Strong', " + body + "}");
  }

  private String post(String path, String body) throws IOException, InterruptedException {
    return send(requestTo(path).POST(BodyPublishers.ofString(body.replace('\'', '"'))));
  }

  @Test
  void supportsCollectionLifecycle() throws Exception {
    assertThat(post("collections/create", "{'collectionName': 'c'}"))
        .contains("\"code\":1802", "required parameters: [collectionName, dimension]");
    assertThat(post("collections/create", "{'collectionName': 'c', 'dimension': 2}"))
        .isEqualTo("{\"code\":200,\"data\":{}}");
    assertThat(send(requestTo("collections"))).isEqualTo("{\"code\":200,\"data\":[\"c\"]}");
    assertThat(send(requestTo("collections/describe?collectionName=c")))
        .startsWith("{\"code\":200")
        .contains("\"metricType\":\"L2\"", "\"autoId\":true");

    background.awaitIdle(); // Creation starts the load but does not wait for it.
    assertThat(send(requestTo("collections/describe?collectionName=c")))
        .contains("LoadStateLoaded");

    String inserted =
        post("insert", "{'collectionName': 'c', 'data': {'vector': [1, 2], 'color': 'red'}}");
    assertThat(inserted).contains("\"code\":200", "\"insertCount\":1");
    String id = inserted.replaceAll(".*\"insertIds\":\\[(\\d+)].*", "$1");

    assertThat(read("search", "'vector': [1, 2], 'outputFields': ['color']"))
        .contains("\"code\":200", "\"color\":\"red\"", id);
    assertThat(read("get", "'id': " + id)).contains("red");
    assertThat(post("delete", "{'collectionName': 'c', 'id': [" + id + "]}"))
        .contains("\"code\":200");
    assertThat(read("query", "'filter': 'id > 0'")).contains("\"code\":200", "\"data\":[]");

    assertThat(post("collections/drop", "{'collectionName': 'c'}")).contains("\"code\":200");
    assertThat(post("collections/drop", "{'collectionName': 'c'}")).contains("\"code\":100,");
  }
}
