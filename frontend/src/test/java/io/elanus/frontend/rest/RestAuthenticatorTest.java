package io.elanus.frontend.rest;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.trace.Tracer;
import io.elanus.frontend.accesslog.AccessLog;
import io.elanus.frontend.rest.route.RestRoute;
import io.elanus.role.proxy.api.Authenticator;
import io.elanus.role.proxy.api.PermissionDenied;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.access.Operation;
import io.elanus.wire.http.HttpCall;
import io.elanus.wire.http.HttpReply;
import io.elanus.wire.service.CallContext;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import org.junit.jupiter.api.Test;

/// Checks that every REST route is authenticated and authorized.
///
/// The stub proxy denies every operation with the same error. In response bodies, code 1800 is
/// NEED_AUTHENTICATE, and 65535 is the generic code that a denial has.
class RestAuthenticatorTest {

  private boolean passwordMatches;

  private final Authenticator authenticator =
      stub(
          Authenticator.class,
          (call, args) ->
              switch (call) {
                case "isAuthenticationRequired" -> true;
                case "authenticate" -> CompletableFuture.completedFuture(passwordMatches);

                default -> throw new AssertionError(call);
              });
  private final ProxyApi proxy =
      stub(
          ProxyApi.class,
          (call, _) ->
              switch (call) {
                case "authenticator" -> authenticator;
                case "precheck" ->
                    CompletableFuture.failedFuture(PermissionDenied.error("ann", "Load", "d"));
                default -> throw new AssertionError(call + " was reached");
              });

  private final RestHandler handler =
      new RestHandler(
          proxy,
          Tracer.NONE,
          new TestThreads().clock(),
          _ -> Runnable::run,
          AccessLog.DISABLED,
          /* int64AsNumber= */ true);

  static <T> T stub(Class<T> type, BiFunction<String, Object[], Object> behavior) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (self, method, args) -> behavior.apply(method.getName(), args)));
  }

  private HttpReply post(String path, Map<String, String> headers) {
    return post(path, headers, "{}");
  }

  private HttpReply post(String path, Map<String, String> headers, String body) {
    return handler
        .handle(
            new HttpCall(
                "POST",
                "/v2/vectordb" + path,
                Map.of(),
                headers,
                body.getBytes(StandardCharsets.UTF_8),
                CallContext.background("test")))
        .join();
  }

  private void assertUnauthorized(String path, Map<String, String> headers) {
    HttpReply reply = post(path, headers);
    assertThat(reply.status()).as(path).isEqualTo(401);
    assertThat(new String(reply.body(), StandardCharsets.UTF_8)).contains("\"code\":1800");
  }

  @Test
  void everyRouteRequiresAuthentication() {
    assertThat(handler.routes()).isNotEmpty();
    for (RestRoute route : handler.routes()) {
      String path = route.path();
      assertUnauthorized(path, Map.of());
      assertUnauthorized(path, Map.of("authorization", "Bearer root:guess"));
      assertUnauthorized(path, Map.of("authorization", "Basic no base64"));
      assertUnauthorized(path, Map.of("authorization", "Bearer key"));
    }
  }

  @Test
  void everyRouteHasAnOperationAndReportsDenials() {
    passwordMatches = true;
    for (RestRoute route : handler.routes()) {
      String path = route.path();
      assertThat(route.operation()).as(path).isNotEqualTo(Operation.UNKNOWN);
      HttpReply reply = post(path, Map.of("authorization", "Bearer ann:secret"));
      assertThat(reply.status()).as(path).isEqualTo(403);
      assertThat(new String(reply.body(), StandardCharsets.UTF_8))
          .contains("\"code\":65535", "PrivilegeLoad: permission deny to ann in the `d` database");
    }
  }
}
