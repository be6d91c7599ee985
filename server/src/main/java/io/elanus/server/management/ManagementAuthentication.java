package io.elanus.server.management;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Scheduler;
import io.elanus.frontend.rest.RestAuthenticator;
import io.elanus.role.proxy.api.Authenticator;
import io.elanus.role.proxy.api.ManagementAccess;
import io.elanus.role.proxy.api.Visibility;
import io.elanus.wire.http.HttpAdmission;
import io.elanus.wire.http.HttpCall;
import io.elanus.wire.http.HttpHandler;
import io.elanus.wire.http.HttpReply;
import io.elanus.wire.status.WireStatus;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/// Protects the management port when authorization is enabled. Health and metrics are open, but
/// only an administrator gets the series that name collections and users. Any user may read the
/// usage, as far as its grants allow. Every other path, including any added later, needs a user
/// with management access. The [Console] precedes this handler.
///
/// Thread-safe.
public final class ManagementAuthentication implements HttpHandler.Admitting {
  private static final Set<String> HEALTH_PATHS =
      Set.of("/healthz", "/livez", "/readyz", "/api/v1/health", "/management/check/ready");
  private static final Set<String> METRICS_PATHS = Set.of("/metrics", "/metrics_default");

  /// Well below the ten seconds for which Prometheus waits.
  private static final Duration SCRAPE_LOGIN_TIMEOUT = Duration.ofSeconds(3);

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
  private final ManagementHandler next;
  private final Scheduler scheduler;

  public ManagementAuthentication(
      Authenticator authenticator, ManagementHandler next, Scheduler scheduler) {
    this.authenticator = authenticator;
    this.restAuthenticator = new RestAuthenticator(authenticator);
    this.next = next;
    this.scheduler = scheduler;
  }

  /// Returns the handler for plaintext connections to a port with TLS. It serves only health and
  /// the metrics without names, so that probes and scrapers need no certificates.
  public HttpHandler.Admitting openPathsOnly() {
    return head ->
        HEALTH_PATHS.contains(head.path())
            ? admit(head)
            : CompletableFuture.completedFuture(
                METRICS_PATHS.contains(head.path())
                    ? HttpAdmission.anonymous(next)
                    : HttpAdmission.reply(HttpReply.text(403, "this page requires HTTPS")));
  }

  @Override
  public CompletableFuture<HttpAdmission> admit(HttpCall head) {
    if (HEALTH_PATHS.contains(head.path())) {
      return CompletableFuture.completedFuture(HttpAdmission.unread(next));
    }
    boolean isRead = head.method().equals("GET") || head.method().equals("HEAD");
    if (METRICS_PATHS.contains(head.path())) {
      return (isRead && !"false".equals(head.query().get("names")))
          ? admitScrape(head)
          : CompletableFuture.completedFuture(HttpAdmission.anonymous(next));
    }
    if (!authenticator.isAuthenticationRequired()) {
      return CompletableFuture.completedFuture(admitted(Visibility.ALL));
    }
    return restAuthenticator
        .authenticate(head)
        .thenCompose(user ->
            authenticator
                .managementAccess(head.context(), user)
                .thenCombine(
                    authenticator.visibility(head.context(), user),
                    (access, visible) ->
                        switch (access) {
                          case NONE ->
                              head.path().equals(ManagementHandler.USAGE)
                                  ? admitted(visible)
                                  : HttpAdmission.reply(FORBIDDEN);
                          case MONITOR ->
                              isRead ? admitted(visible) : HttpAdmission.reply(ADMIN_REQUIRED);
                          case ADMIN -> admitted(visible);
                        }))
        .exceptionally(
            failure -> HttpAdmission.reply(rejection(head, WireStatus.classify(failure))));
  }

  private HttpAdmission admitted(Visibility visible) {
    return HttpAdmission.anonymous(call -> next.handle(call, visible));
  }

  /// Rejects wrong credentials, so that the mistake shows. If they cannot be verified, as in an
  /// outage of the coordinator, the scraper gets the totals, which it needs most at such a time.
  private CompletableFuture<HttpAdmission> admitScrape(HttpCall head) {
    HttpAdmission totals = HttpAdmission.anonymous(next);
    HttpAdmission named = HttpAdmission.anonymous(_ -> next.metricsWithNames());
    if (!authenticator.isAuthenticationRequired()) {
      return CompletableFuture.completedFuture(named);
    }
    String credentials = head.header("authorization");
    if (credentials == null || credentials.isEmpty()) {
      return CompletableFuture.completedFuture(totals);
    }
    return scheduler
        .withTimeout(
            SCRAPE_LOGIN_TIMEOUT,
            restAuthenticator
                .authenticate(head)
                .thenCompose(user -> authenticator.managementAccess(head.context(), user)),
            () -> DbException.of(ErrorCode.DEADLINE_EXCEEDED))
        .thenApply(access -> access == ManagementAccess.ADMIN ? named : totals)
        .exceptionally(failure -> {
          DbException error = WireStatus.classify(failure);
          return error.code() == ErrorCode.NEED_AUTHENTICATE
              ? HttpAdmission.reply(rejection(head, error))
              : totals;
        });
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
