package io.elanus.server.management;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.frontend.rest.RestAuthenticator;
import io.elanus.role.proxy.api.Authenticator;
import io.elanus.wire.http.HttpAdmission;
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
public final class ManagementAuthentication implements HttpHandler.Admitting {
  private static final Set<String> HEALTH_PATHS =
      Set.of("/healthz", "/livez", "/readyz", "/api/v1/health", "/management/check/ready");
  private static final Set<String> METRICS_PATHS = Set.of("/metrics", "/metrics_default");

  private static final HttpReply UNAUTHENTICATED = HttpReply.text(401, "authentication required");

  /// Makes a browser prompt for a user name and password.
  private static final Map<String, String> CHALLENGE =
      Map.of("WWW-Authenticate", "Basic realm=\"Elanus\", charset=\"UTF-8\"");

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

  /// Returns the handler for plaintext connections to a port with TLS. It serves only the paths
  /// that take no credentials, so that probes and scrapers need no certificates.
  public HttpHandler.Admitting openPathsOnly() {
    return head ->
        HEALTH_PATHS.contains(head.path()) || METRICS_PATHS.contains(head.path())
            ? admit(head)
            : CompletableFuture.completedFuture(
                HttpAdmission.reply(HttpReply.text(403, "this page requires HTTPS")));
  }

  @Override
  public CompletableFuture<HttpAdmission> admit(HttpCall head) {
    if (HEALTH_PATHS.contains(head.path())) {
      return CompletableFuture.completedFuture(HttpAdmission.unread(next));
    }
    HttpAdmission admitted = HttpAdmission.anonymous(next);
    if (!authenticator.isAuthenticationRequired() || METRICS_PATHS.contains(head.path())) {
      return CompletableFuture.completedFuture(admitted);
    }
    boolean isRead = head.method().equals("GET") || head.method().equals("HEAD");
    return restAuthenticator
        .authenticate(head)
        .thenCompose(user -> authenticator.managementAccess(head.context(), user))
        .thenApply(access ->
            switch (access) {
              case NONE -> HttpAdmission.reply(FORBIDDEN);
              case MONITOR -> isRead ? admitted : HttpAdmission.reply(ADMIN_REQUIRED);
              case ADMIN -> admitted;
            })
        .exceptionally(
            failure -> HttpAdmission.reply(rejection(head, WireStatus.classify(failure))));
  }

  private static HttpReply rejection(HttpCall head, DbException error) {
    if (error.code() == ErrorCode.NEED_AUTHENTICATE) {
      // The console has its own login form.
      return head.header("x-requested-with") == null
          ? UNAUTHENTICATED.withHeaders(CHALLENGE)
          : UNAUTHENTICATED;
    }
    int status = error.code() == ErrorCode.RATE_LIMIT ? 429 : 503;
    return HttpReply.text(status, "authentication is unavailable: " + error.getMessage())
        .withHeaders(Map.of("Retry-After", "1"));
  }
}
