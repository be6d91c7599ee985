package io.elanus.server.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.config.Settings;
import java.net.http.HttpClient;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import tools.jackson.databind.JsonNode;

/// Tests who sees and cancels which requests of a standalone server. The user `ann` may read and
/// write, and `bob` has no grant.
@Timeout(300)
class RunningRequestsIT {
  private static StandaloneNode node;
  private static HttpClient http;
  private static RunawayRequests root;
  private static RunawayRequests ann;
  private static RunawayRequests bob;

  @BeforeAll
  static void start() throws Exception {
    node =
        StandaloneNode.startInMemory(
            Settings.of(
                Map.of(
                    "proxy.port", "0",
                    "common.http.managementPort", "0",
                    "common.security.authorizationEnabled", "true")));
    http = HttpClient.newHttpClient();
    root = new RunawayRequests(http, node.port(), "root:Milvus");
    root.createTexts();
    ann = createUser("ann");
    bob = createUser("bob");
    root.ok("roles/create", Map.of("roleName", "writer"));
    root.ok("users/grant_role", Map.of("userName", "ann", "roleName", "writer"));
    root.ok(
        "roles/grant_privilege_v2",
        Map.of(
            "roleName", "writer",
            "privilege", "CollectionReadWrite",
            "dbName", "default",
            "collectionName", "texts"));
  }

  private static RunawayRequests createUser(String name) {
    root.ok("users/create", Map.of("userName", name, "password", "secret"));
    return new RunawayRequests(http, node.port(), name + ":secret");
  }

  @AfterAll
  static void stop() {
    http.shutdownNow();
    node.close();
  }

  @Test
  void usersReachOnlyTheirOwnRequests() {
    CompletableFuture<JsonNode> response =
        ann.send(
            "entities/query",
            Map.of(
                "collectionName", "texts",
                "filter", RunawayRequests.FILTER,
                "consistencyLevel", "Strong",
                "rlsPrincipal", "acme"));
    JsonNode request = ann.awaitBusy(response);

    assertThat(List.of("user", "principal", "dbName", "collectionName", "operation", "filter"))
        .map(member -> request.path(member).asString())
        .containsExactly(
            "ann",
            "acme",
            "default",
            "texts",
            "Query",
            RunawayRequests.FILTER.substring(0, 256) + "…");
    assertThat(request.path("ageMs").asLong()).isPositive();
    assertThat(bob.list()).isEmpty();
    assertThat(bob.cancel(request).toString()).contains("no running request has the id");
    assertThat(root.list()).singleElement().matches(each -> !each.path("cancelled").asBoolean());

    assertThat(ann.assertCancels(request, response)).contains("cancelled").doesNotContain("write");
    assertThat(ann.cancel(request).toString()).contains("no running request has the id");
  }

  @Test
  void administratorCancelsTheWriteOfAnotherUser() {
    CompletableFuture<JsonNode> response = ann.start("entities/delete");
    JsonNode request = root.awaitBusy(response);

    assertThat(request.path("operation").asString()).isEqualTo("Delete");
    assertThat(root.assertCancels(request, response)).contains("the write may have been applied");
    ann.ok("entities/delete", Map.of("collectionName", "texts", "filter", "id < 0"));
  }
}
