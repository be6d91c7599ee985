package io.elanus.server.management;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.frontend.rest.RestAuthenticator;
import io.elanus.role.proxy.api.Authenticator;
import io.elanus.wire.http.HttpCall;
import io.elanus.wire.http.HttpHandler;
import io.elanus.wire.http.HttpReply;
import io.elanus.wire.status.WireStatus;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/// Protects the management port when authorization is enabled. Health and metrics are open. Every
/// other path, including any added later, needs a user with management access. The [Console]
/// precedes this handler.
///
/// Thread-safe.
public final class ManagementAuthentication implements HttpHandler {
  private static final Set<String> OPEN_PATHS =
      Set.of(
          "/healthz",
          "/livez",
          "/readyz",
          "/api/v1/health",
          "/management/check/ready",
          "/metrics",
          "/metrics_default");

  /// The challenge makes a browser prompt for a user name and password.
  private static final HttpReply UNAUTHENTICATED =
      HttpReply.text(401, "authentication required")
          .withHeaders(Map.of("WWW-Authenticate", "Basic realm=\"Elanus\", charset=\"UTF-8\""));

  private static final HttpReply FORBIDDEN =
      HttpReply.text(
          403,
          "this page requires the admin role or the Query privilege on all collections of all databases");
  private static final HttpReply ADMIN_REQUIRED =
      HttpReply.text(403, "a change requires the admin role");

  private final Authenticator authenticator;
  private final RestAuthenticator restAuthenticator;
  private final HttpHandler next;

  public ManagementAuthentication(Authenticator authenticator, HttpHandler next) {
    this.authenticator = authenticator;
    this.restAuthenticator = new RestAuthenticator(authenticator);
    this.next = next;
  }

  @Override
  public CompletableFuture<HttpReply> handle(HttpCall call) {
    if (!authenticator.isAuthenticationRequired() || OPEN_PATHS.contains(call.path())) {
      return next.handle(call);
    }
    return restAuthenticator
        .authenticate(call)
        .thenCompose(user -> authenticator.managementAccess(call.context(), user))
        .handle((access, failure) -> {
          if (failure != null) {
            return CompletableFuture.completedFuture(rejection(WireStatus.classify(failure)));
          }
          boolean isRead = call.method().equals("GET") || call.method().equals("HEAD");
          return switch (access) {
            case NONE -> CompletableFuture.completedFuture(FORBIDDEN);
            case MONITOR ->
                isRead ? next.handle(call) : CompletableFuture.completedFuture(ADMIN_REQUIRED);
            case ADMIN -> next.handle(call);
          };
        })
        .thenCompose(response -> response);
  }

  private static HttpReply rejection(DbException error) {
    if (error.code() == ErrorCode.NEED_AUTHENTICATE) {
      return UNAUTHENTICATED;
    }
    int status = error.code() == ErrorCode.RATE_LIMIT ? 429 : 503;
    return HttpReply.text(status, "authentication is unavailable: " + error.getMessage())
        .withHeaders(Map.of("Retry-After", "1"));
  }
}
