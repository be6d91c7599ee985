package io.elanus.frontend.rest;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.trace.Tracer;
import io.elanus.frontend.accesslog.AccessLog;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.frontend.rest.route.RestRoute;
import io.elanus.role.proxy.api.Authenticator;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.RequestApi;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.http.HttpCall;
import io.elanus.wire.http.HttpReply;
import io.elanus.wire.service.CallContext;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// Checks that the OpenAPI document and the reference page match the routes.
class OpenApiTest {
  private static final String PREFIX = "/v2/vectordb";

  private final RestHandler handler =
      new RestHandler(
          emptyProxy(),
          Tracer.NONE,
          new TestThreads().clock(),
          _ -> Runnable::run,
          AccessLog.DISABLED,
          /* int64AsNumber= */ true);

  /// Returns a proxy without authentication whose operations all fail with COLLECTION_NOT_FOUND.
  private static ProxyApi emptyProxy() {
    InvocationHandler behavior =
        (_, method, _) ->
            switch (method.getName()) {
              case "authenticator" ->
                  stub(
                      Authenticator.class,
                      (_, called, _) ->
                          called.getReturnType() == boolean.class ? (Object) false : notFound());
              case "requests" -> stub(RequestApi.class, (_, _, _) -> notFound());
              default -> notFound();
            };
    return stub(ProxyApi.class, behavior);
  }

  private static CompletableFuture<?> notFound() {
    return CompletableFuture.failedFuture(DbException.of(ErrorCode.COLLECTION_NOT_FOUND));
  }

  private static <T> T stub(Class<T> type, InvocationHandler behavior) {
    return type.cast(
        Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, behavior));
  }

  private HttpReply call(String method, String path, JsonNode body) {
    return handler
        .handle(
            new HttpCall(
                method,
                path,
                Map.of(),
                Map.of(),
                RestJson.JSON.writeValueAsBytes(body),
                CallContext.background("test")))
        .join();
  }

  private JsonNode post(String path, JsonNode body) {
    HttpReply reply = call("POST", PREFIX + path, body);
    assertThat(reply.status()).as(path).isEqualTo(200);
    return RestJson.JSON.readTree(reply.body());
  }

  @Test
  void documentsEveryRoute() {
    HttpReply reply = call("GET", "/openapi.json", RestJson.NODES.objectNode());

    assertThat(RestJson.JSON.readTree(reply.body()).get("paths").propertyNames())
        .containsExactlyElementsOf(
            handler.routes().stream().map(route -> PREFIX + route.path()).toList());
  }

  /// On failure, copy the missing rows from the assertion message into the page.
  @Test
  void referencePageListsEveryRoute() throws IOException {
    List<String> documented =
        Files.readAllLines(Path.of("../docs/reference/rest.md")).stream()
            .filter(line -> line.startsWith("| `/"))
            .toList();

    assertThat(documented)
        .containsExactlyInAnyOrderElementsOf(
            handler.routes().stream().map(OpenApiTest::tableRow).toList());
  }

  private static String tableRow(RestRoute route) {
    return "| `%s` | %s | %s |"
        .formatted(route.path(), route.summary(), String.join(", ", route.required()));
  }

  @Test
  void enforcesDocumentedRequiredMembers() {
    for (RestRoute route : handler.routes()) {
      String path = route.path();
      JsonNode completeResponse = post(path, body(route.members()));
      assertThat(completeResponse.get("code").intValue())
          .as("%s: %s", path, completeResponse)
          .isNotEqualTo(ErrorCode.MISSING_REQUIRED_PARAMETERS.number());

      for (String name : route.required()) {
        ObjectNode incomplete = body(route.required());
        incomplete.remove(name);
        JsonNode response = post(path, incomplete);
        assertThat(response.get("code").intValue())
            .as("%s %s: %s", path, incomplete, response)
            .isEqualTo(ErrorCode.MISSING_REQUIRED_PARAMETERS.number());
        assertThat(response.get("message").stringValue())
            .containsIgnoringCase("Key: '" + name + "'");
      }
    }
  }

  private static ObjectNode body(List<String> members) {
    ObjectNode body = RestJson.NODES.objectNode();
    members.forEach(name -> body.set(name, example(OpenApi.typeOf(name))));
    return body;
  }

  /// Returns a placeholder for a member of a JSON type. An object has the members that a field
  /// schema requires.
  private static JsonNode example(String type) {
    return switch (type) {
      case "array" -> RestJson.NODES.arrayNode();
      case "object" -> RestJson.NODES.objectNode().put("fieldName", "f").put("dataType", "Bool");
      case "integer" -> RestJson.NODES.numberNode(1);
      default -> RestJson.NODES.stringNode("x");
    };
  }
}
