package io.elanus.it.security;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.config.Settings;
import io.elanus.server.node.StandaloneNode;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests authentication, login throttling and cross-origin checks on the client and management
/// ports.
@Timeout(300)
class PortSecurityIT {
  private static final String ROOT = "root:Milvus";
  private static final String INFO = "/api/v1/_cluster/info";
  private static final String SESSION = "/api/v1/_console/session";

  private static StandaloneNode node;
  private static HttpClient client;

  @BeforeAll
  static void start() throws Exception {
    node =
        StandaloneNode.startInMemory(
            Settings.of(
                Map.of(
                    "proxy.port",
                    "0",
                    "common.http.managementPort",
                    "0",
                    "common.security.authorizationEnabled",
                    "true")));
    client = HttpClient.newHttpClient();
    post("collections/create", "{'collectionName': 'payroll', 'dimension': 2}");
    post("users/create", "{'userName': 'nobody', 'password': 'secret'}");
  }

  @AfterAll
  static void stop() {
    client.close();
    node.close();
  }

  private static HttpRequest.Builder request(int port, String path, String login) {
    HttpRequest.Builder request =
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path));
    String token = Base64.getEncoder().encodeToString(login.getBytes(StandardCharsets.UTF_8));
    return login.isEmpty() ? request : request.header("Authorization", "Basic " + token);
  }

  private static HttpResponse<String> send(HttpRequest.Builder request) throws Exception {
    return client.send(request.build(), HttpResponse.BodyHandlers.ofString());
  }

  private static void post(String route, String body) throws Exception {
    HttpRequest.BodyPublisher json = HttpRequest.BodyPublishers.ofString(body.replace('\'', '"'));
    assertThat(send(request(node.port(), "/v2/vectordb/" + route, ROOT).POST(json)).body())
        .contains("\"code\":0");
  }

  private static HttpResponse<String> page(String path, String login) throws Exception {
    return send(request(node.managementPort(), path, login));
  }

  /// The body is never sent, so the response proves that the server did not wait for it.
  @ParameterizedTest
  @CsvSource({
    "/v2/vectordb/entities/insert, root:wrong, 50000000, 401",
    "/v2/vectordb/entities/insert, nobody:secret, 50000000, 403",
    "/v2/vectordb/entities/insert, nobody:secret, 2, 403",
    "/v1/vector/insert, nobody:secret, 50000000, 403",
    "/nothing, root:Milvus, 50000000, 404",
    "/log/level, root:wrong, 2, 401",
    "/log/level, nobody:secret, 2, 403"
  })
  void rejectsRequestBeforeItsBody(String path, String login, int bytes, int status)
      throws Exception {
    int port = path.startsWith("/log") ? node.managementPort() : node.port();
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
      String head =
          "POST %s HTTP/1.1\r\nAuthorization: Bearer %s\r\nContent-Length: %d\r\n\r\n"
              .formatted(path, login, bytes);
      socket.getOutputStream().write(head.getBytes(StandardCharsets.UTF_8));

      assertThat(new String(socket.getInputStream().readNBytes(12), StandardCharsets.UTF_8))
          .isEqualTo("HTTP/1.1 " + status);
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "/api/v1/_cluster/slow_query",
        "/api/v1/_cluster/recall",
        "/api/v1/_cluster/info",
        "/api/v1/_cluster/broadcasts",
        "/api/v1/_cluster/locks",
        "/api/v1/_cluster/pending",
        "/api/v1/_cluster/channels"
      })
  void statusPagesRequireGlobalAccess(String path) throws Exception {
    assertThat(page(path, "").headers().firstValue("WWW-Authenticate").orElse(""))
        .startsWith("Basic");
    assertThat(page(path, "root:wrong").statusCode()).isEqualTo(401);
    assertThat(page(path, "nobody:secret").statusCode()).isEqualTo(403);
    assertThat(page(path, ROOT).statusCode()).isEqualTo(200);
  }

  @ParameterizedTest
  @CsvSource({"tenant, Query, default, 403", "loader, Insert, *, 403", "monitor, Query, *, 200"})
  void onlyAReaderOfAllDatabasesSeesTheStatus(
      String name, String privilege, String database, int status) throws Exception {
    post("users/create", "{'userName': '%s', 'password': 'secret'}".formatted(name));
    post("roles/create", "{'roleName': '%s'}".formatted(name));
    post("users/grant_role", "{'userName': '%s', 'roleName': '%s'}".formatted(name, name));
    post(
        "roles/grant_privilege_v2",
        "{'roleName': '%s', 'privilege': '%s', 'dbName': '%s', 'collectionName': '*'}"
            .formatted(name, privilege, database));

    assertThat(page(INFO, name + ":secret").statusCode()).isEqualTo(status);
    HttpRequest.Builder change =
        request(node.managementPort(), "/log/level", name + ":secret")
            .PUT(HttpRequest.BodyPublishers.ofString("level=debug"));
    assertThat(send(change).statusCode()).isEqualTo(403);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "/",
        "/webui/",
        SESSION,
        "/healthz",
        "/livez",
        "/readyz",
        "/metrics",
        "/metrics_default"
      })
  void publicPathsLeakNoNames(String path) throws Exception {
    HttpResponse<String> response = page(path, "");

    assertThat(response.statusCode()).isEqualTo(200);
    assertThat(response.body()).doesNotContain("payroll", "nobody", "\"default\"");
  }

  @Test
  void consoleReadsAreAuthorizedAsOnTheClientPort() throws Exception {
    assertThat(console("entities/query", "").body()).contains("\"code\":1800");
    assertThat(console("entities/query", "nobody:secret").body()).contains("permission deny");
    assertThat(console("entities/query", ROOT).body()).contains("\"code\":0");
  }

  @Test
  void logLevelRequiresGlobalAccess() throws Exception {
    assertThat(page("/log/level", "").statusCode()).isEqualTo(401);
    assertThat(page("/log/level", "nobody:secret").statusCode()).isEqualTo(403);
    assertThat(page("/log/level", ROOT).body()).contains("the application that embeds the server");
  }

  @Test
  void consoleWritesAreAuthorizedAsOnTheClientPort() throws Exception {
    assertThat(console("collections/drop", "").body()).contains("\"code\":1800");
    assertThat(console("collections/drop", "nobody:secret").body()).contains("permission deny");
    assertThat(console("collections/compact", ROOT).body()).contains("\"code\":0");
    assertThat(console("collections/describe", ROOT).body()).contains("\"code\":0");
  }

  @Test
  void consoleRequestsDoNotMakeTheBrowserPrompt() throws Exception {
    HttpResponse<String> response =
        send(request(node.managementPort(), INFO, "").header("X-Requested-With", "console"));

    assertThat(response.statusCode()).isEqualTo(401);
    assertThat(response.headers().firstValue("WWW-Authenticate")).isEmpty();
  }

  private static HttpResponse<String> console(String route, String login) throws Exception {
    return send(
        request(node.managementPort(), "/api/v1/_console/rest/" + route, login)
            .POST(HttpRequest.BodyPublishers.ofString("{\"collectionName\": \"payroll\"}")));
  }

  @Test
  void bothPortsRejectForeignOrigins() throws Exception {
    for (int port : List.of(node.port(), node.managementPort())) {
      assertThat(
              send(request(port, "/healthz", ROOT).header("Origin", "http://site.example"))
                  .statusCode())
          .isEqualTo(403);
    }
  }

  @Test
  void guessesAreThrottledButAnAuthenticatedConnectionIsNot() throws Exception {
    post("users/create", "{'userName': 'victim', 'password': 'secret'}");
    assertThat(page(SESSION, "victim:secret").body()).contains("\"user\":\"victim\"");

    try (HttpClient attacker = HttpClient.newHttpClient()) {
      // All at once, because on a slow machine the throttle refills while a guess is verified.
      List<CompletableFuture<HttpResponse<Void>>> guesses = new ArrayList<>();
      for (int i = 0; i < 100; i++) {
        HttpRequest guess = request(node.managementPort(), INFO, "victim:guess" + i).build();
        guesses.add(attacker.sendAsync(guess, HttpResponse.BodyHandlers.discarding()));
      }
      for (var guess : guesses) {
        assertThat(page(SESSION, "victim:secret").body()).contains("\"user\":\"victim\"");
        guess.join();
      }
      assertThat(guesses).anyMatch(guess -> guess.join().statusCode() == 429);
    }
    assertThat(page("/metrics", "").body())
        .containsPattern("elanus_login_failures_total\\{reason=\"throttled\"} [1-9]");
  }

  @Test
  void exposedConsoleServesNoRowsOfALoopbackClientPort() throws Exception {
    Map<String, String> settings =
        Map.of(
            "proxy.port",
            "0",
            "common.http.managementPort",
            "0",
            "elanus.management.bind",
            "0.0.0.0");
    try (StandaloneNode exposed = StandaloneNode.startInMemory(Settings.of(settings))) {
      HttpRequest.Builder list =
          request(exposed.managementPort(), "/api/v1/_console/rest/collections/list", "")
              .POST(HttpRequest.BodyPublishers.ofString("{}"));
      assertThat(send(list).body()).contains("less protected than the client port");
    }
  }
}
