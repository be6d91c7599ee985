package io.elanus.it.security;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.config.Settings;
import io.elanus.server.node.StandaloneNode;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/// Tests who sees the usage and the slow requests of whom. The user `ann` may use the collection
/// `orders`, and `monitor` may query all collections. Only root uses `payroll`.
class UsageIT {
  private static final String ROOT = "root:Milvus";
  private static final String ANN = "ann:secret";
  private static final String MONITOR = "monitor:secret";
  private static final String USAGE = "/api/v1/_cluster/usage";
  private static final String SLOW = "/api/v1/_cluster/slow_query";

  private static StandaloneNode node;
  private static HttpClient client;

  @BeforeAll
  static void start() throws Exception {
    node =
        StandaloneNode.startInMemory(
            Settings.of(
                Map.of(
                    "proxy.port", "0",
                    "common.http.managementPort", "0",
                    "common.security.authorizationEnabled", "true",
                    "proxy.slowQuerySpanInSeconds", "0")));
    client = HttpClient.newHttpClient();
    createCollection("payroll");
    createCollection("orders");
    createUser("ann", "CollectionReadWrite", "default", "orders");
    createUser("monitor", "Query", "*", "*");
    post(ROOT, "aliases/create", "{'collectionName': 'orders', 'aliasName': 'current'}");
    insert(ROOT, "payroll");
    insert(ANN, "current");
    post(ROOT, "collections/flush", "{'collectionName': 'payroll'}");
    post(ROOT, "collections/flush", "{'collectionName': 'orders'}");
  }

  @AfterAll
  static void stop() {
    client.close();
    node.close();
  }

  private static void createCollection(String name) throws Exception {
    post(ROOT, "collections/create", "{'collectionName': '%s', 'dimension': 2}".formatted(name));
  }

  private static void createUser(String name, String privilege, String database, String collection)
      throws Exception {
    post(ROOT, "users/create", "{'userName': '%s', 'password': 'secret'}".formatted(name));
    post(ROOT, "roles/create", "{'roleName': '%s'}".formatted(name));
    post(ROOT, "users/grant_role", "{'userName': '%s', 'roleName': '%s'}".formatted(name, name));
    post(
        ROOT,
        "roles/grant_privilege_v2",
        "{'roleName': '%s', 'privilege': '%s', 'dbName': '%s', 'collectionName': '%s'}"
            .formatted(name, privilege, database, collection));
  }

  private static void insert(String login, String collection) throws Exception {
    post(
        login,
        "entities/insert",
        "{'collectionName': '%s', 'data': [{'id': 1, 'vector': [1, 2]}]}".formatted(collection));
  }

  private static HttpRequest.Builder request(int port, String path, String login) {
    HttpRequest.Builder request =
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path));
    return login.isEmpty() ? request : request.header("Authorization", "Bearer " + login);
  }

  private static void post(String login, String route, String body) throws Exception {
    assertThat(send(login, route, body)).contains("\"code\":0");
  }

  private static String send(String login, String route, String body) throws Exception {
    HttpRequest request =
        request(node.port(), "/v2/vectordb/" + route, login)
            .POST(HttpRequest.BodyPublishers.ofString(body.replace('\'', '"')))
            .build();
    return client.send(request, HttpResponse.BodyHandlers.ofString()).body();
  }

  private static HttpResponse<String> page(String path, String login) throws Exception {
    return client.send(
        request(node.managementPort(), path, login).build(), HttpResponse.BodyHandlers.ofString());
  }

  /// A scrape waits only briefly for new names, and a later one uses those that came late.
  private static String awaitMetrics(String pattern) throws Exception {
    String body = page("/metrics", ROOT).body();
    for (int i = 0; i < 60 && body.lines().noneMatch(line -> line.matches(pattern)); i++) {
      body = page("/metrics", ROOT).body();
    }
    assertThat(body).containsPattern(pattern);
    return body;
  }

  @Test
  void onlyAnAdministratorGetsSeriesWithNames() throws Exception {
    assertThat(awaitMetrics("milvus_datacoord_stored_rows_num.*\"orders\".* 1"))
        .containsPattern("milvus_proxy_insert_vectors_count.*\"orders\"")
        .containsPattern("milvus_proxy_user_rpc_count.*\"ann\"")
        .doesNotContain("\"current\"");
    for (String login : new String[] {"", ANN, MONITOR}) {
      assertThat(page("/metrics", login).body())
          .contains("milvus_proxy_req_count")
          .doesNotContain("orders", "payroll", "\"ann\"", "\"default\"");
    }
    assertThat(page("/metrics?names=false", ROOT).body()).doesNotContain("orders");
    assertThat(page("/metrics", "root:wrong").statusCode()).isEqualTo(401);
  }

  @Test
  void usageShowsWhatTheGrantsAllow() throws Exception {
    insert(ROOT, "payroll");
    post(ANN, "collections/describe", "{'collectionName': 'orders'}");

    assertThat(page(USAGE, ROOT).body()).contains("orders", "payroll", "\"ann\"", "\"root\"");
    assertThat(page(USAGE, ANN).body())
        .contains("orders", "\"ann\"")
        .doesNotContain("payroll", "root");
    assertThat(page(USAGE, MONITOR).body()).contains("payroll").doesNotContain("\"ann\"", "root");
    assertThat(page(USAGE, "").statusCode()).isEqualTo(401);
  }

  @Test
  void slowWritesNameTheirUserToThoseWhoMaySeeIt() throws Exception {
    assertThat(page(SLOW, ROOT).body()).contains("\"user\":\"ann\",\"operation\":\"Insert\"");
    assertThat(page(SLOW, MONITOR).body()).contains("Insert").doesNotContain("\"ann\"");
    assertThat(page(SLOW, ANN).statusCode()).isEqualTo(403);
  }

  @Test
  void eachErrorCountsOnceWhereverItIsDetected() throws Exception {
    createCollection("sloppy");
    createUser("bob", "CollectionReadWrite", "default", "sloppy");
    String login = "bob:secret";

    // Rejected by the frontend, the proxy, the grants on the collection, and the precheck.
    send(login, "entities/insert", "{'collectionName': 'sloppy', 'data': [{'id': 'x'}]}");
    send(login, "entities/query", "{'collectionName': 'sloppy', 'filter': 'not a filter'}");
    send(login, "entities/query", "{'collectionName': 'payroll'}");
    send(login, "databases/create", "{'dbName': 'mine'}");

    assertThat(awaitMetrics("elanus_user_errors_total.*\"bob\"} 4"))
        .containsPattern("user_rpc_count.*\"bob\"} 4\n")
        .containsPattern("\"sloppy\",function_name=\"Insert\",status=\"rejected\"} 1\n")
        .containsPattern("\"sloppy\",function_name=\"Query\",status=\"rejected\"} 1\n");
  }

  @Test
  void parsingALargeBodyCountsForItsUserEvenIfItIsMalformed() throws Exception {
    createUser("carl", "CollectionReadWrite", "default", "orders");

    send("carl:secret", "entities/insert", "{'data': [" + "[0.5], ".repeat(100_000));

    assertThat(awaitMetrics("elanus_user_cpu_seconds_total.*\"carl\"} .*[1-9].*"))
        .containsPattern("elanus_user_errors_total.*\"carl\"} 1\n")
        .containsPattern("user_rpc_count.*\"carl\"} 1\n");
  }

  @Test
  void renamedAndDroppedNamesLeave() throws Exception {
    createCollection("first_name");
    createCollection("doomed");
    createUser("leaver", "CollectionReadWrite", "default", "doomed");
    insert(ROOT, "first_name");
    insert("leaver:secret", "doomed");
    assertThat(awaitMetrics(".*\"leaver\".*")).contains("first_name", "doomed");

    post(ROOT, "collections/drop", "{'collectionName': 'doomed'}");
    post(ROOT, "users/drop", "{'userName': 'leaver'}");
    post(
        ROOT,
        "collections/rename",
        "{'collectionName': 'first_name', 'newCollectionName': 'second_name'}");

    assertThat(awaitMetrics(".*second_name.*")).doesNotContain("first_name", "doomed", "leaver");
  }
}
