package io.elanus.server.management;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.frontend.rest.RestAuthenticator;
import io.elanus.role.proxy.api.Authenticator;
import io.elanus.role.proxy.api.ManagementAccess;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.http.HttpAdmission;
import io.elanus.wire.http.HttpCall;
import io.elanus.wire.http.HttpHandler;
import io.elanus.wire.http.HttpReply;
import io.elanus.wire.status.WireStatus;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Serves the web console's files, and the calls that it makes on behalf of its user. It passes all
/// other requests on.
///
/// | Path | Content |
/// | --- | --- |
/// | `/`, `/webui/*` | static files, which contain nothing of the user's |
/// | `/api/v1/_console/session` | who the user is, and which views are available |
/// | `/api/v1/_console/rest/*` | the REST API, served by the handler of the client port |
/// | `/api/v1/_console/openapi.json` | the OpenAPI document |
///
/// Errors are reported in a body with status 200, as the REST API does. A 401 would make the
/// browser show its own login dialog.
///
/// Thread-safe.
public final class Console implements HttpHandler.Admitting {
  private static final String FILES = "/webui/";
  private static final String API = "/api/v1/_console/";
  private static final String REST = API + "rest/";
  private static final Pattern FILE_NAME =
      Pattern.compile("(lib/|views/)?\\w[\\w-]*(\\.\\w+){1,3}");

  private static final Map<String, String> CONTENT_TYPES =
      Map.of(
          "html", "text/html; charset=utf-8",
          "js", "text/javascript; charset=utf-8",
          "css", "text/css; charset=utf-8",
          "json", "application/json",
          "svg", "image/svg+xml");

  private static final Map<String, String> FILE_HEADERS =
      Map.of(
          "Content-Security-Policy",
          "default-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
          "X-Content-Type-Options",
          "nosniff",
          "Referrer-Policy",
          "no-referrer",
          "Cache-Control",
          "no-cache");

  /// The console's access to collections.
  public sealed interface Data {
    /// Collections are reached through `rest`, the handler of the client port at `clientUri`.
    record Available(HttpHandler rest, String clientUri) implements Data {}

    /// Collections cannot be reached, for a `reason` that is shown to the user.
    record Unavailable(String reason) implements Data {}
  }

  /// The response of `session`.
  ///
  /// @param user empty without authentication; null if a login is required
  /// @param monitor whether the user may see the state of the whole cluster
  /// @param admin whether the user is an administrator, and so may install models
  /// @param dataUnavailable why collections cannot be reached on this port, or null
  /// @param clientUri the address of the client port, or null if collections cannot be reached
  /// @param publicPassword whether root has the default password; only administrators are told
  record Session(
      @Nullable String user,
      boolean monitor,
      boolean admin,
      @Nullable String dataUnavailable,
      @Nullable String clientUri,
      String version,
      boolean publicPassword) {}

  private final Authenticator authenticator;
  private final Data data;
  private final String version;
  private final Executor blocking;
  private final HttpHandler next;

  /// Creates the handler.
  ///
  /// @param version the version of the server
  /// @param blocking reads the files
  public Console(
      Authenticator authenticator, Data data, String version, Executor blocking, HttpHandler next) {
    this.authenticator = authenticator;
    this.data = data;
    this.version = version;
    this.blocking = blocking;
    this.next = next;
  }

  @Override
  public CompletableFuture<HttpAdmission> admit(HttpCall head) {
    String path = head.path();
    if (path.startsWith(REST)) {
      return forward(head, "/v2/vectordb/" + path.substring(REST.length()));
    }
    if (!head.method().equals("GET") && !head.method().equals("HEAD")) {
      return next.admit(head);
    }
    return switch (path) {
      case "/", "/webui", FILES -> anonymous(_ -> file("index.html"));
      case "/explain" ->
          reply(HttpReply.text(302, "moved").withHeaders(Map.of("Location", "/#/search")));
      case API + "session" -> anonymous(this::session);
      case API + "openapi.json" -> forward(head, "/openapi.json");
      default ->
          path.startsWith(FILES)
              ? anonymous(_ -> file(path.substring(FILES.length())))
              : next.admit(head);
    };
  }

  private static CompletableFuture<HttpAdmission> anonymous(HttpHandler handler) {
    return CompletableFuture.completedFuture(HttpAdmission.anonymous(handler));
  }

  private static CompletableFuture<HttpAdmission> reply(HttpReply reply) {
    return CompletableFuture.completedFuture(HttpAdmission.reply(reply));
  }

  private CompletableFuture<HttpReply> file(String name) {
    String type = CONTENT_TYPES.get(name.substring(name.lastIndexOf('.') + 1));
    return CompletableFuture.supplyAsync(
        () -> {
          if (type == null || !FILE_NAME.matcher(name).matches()) {
            return HttpReply.text(404, "not found");
          }
          try (InputStream in = Console.class.getResourceAsStream("console/" + name)) {
            return in == null
                ? HttpReply.text(404, "not found")
                : new HttpReply(200, type, FILE_HEADERS, in.readAllBytes());
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        },
        blocking);
  }

  private CompletableFuture<HttpReply> session(HttpCall call) {
    return new RestAuthenticator(authenticator)
        .authenticate(call)
        .thenCompose(user -> sessionOf(call, user))
        .thenApply(Console::json)
        .exceptionally(failure -> {
          DbException error = WireStatus.classify(failure);
          return error.code() == ErrorCode.NEED_AUTHENTICATE
              ? json(
                  new Session(
                      /* user= */ null,
                      /* monitor= */ false,
                      /* admin= */ false,
                      /* dataUnavailable= */ null,
                      /* clientUri= */ null,
                      /* version= */ "",
                      /* publicPassword= */ false))
              : error(error);
        });
  }

  private CompletableFuture<Session> sessionOf(HttpCall call, String user) {
    if (!authenticator.isAuthenticationRequired()) {
      return CompletableFuture.completedFuture(
          sessionOf(user, ManagementAccess.ADMIN, /* publicPassword= */ false));
    }
    return authenticator
        .managementAccess(call.context(), user)
        .thenCompose(access ->
            (access == ManagementAccess.ADMIN
                    ? authenticator.acceptsPublicPassword(call.context())
                    : CompletableFuture.completedFuture(false))
                .thenApply(publicPassword -> sessionOf(user, access, publicPassword)));
  }

  private Session sessionOf(String user, ManagementAccess access, boolean publicPassword) {
    return new Session(
        user,
        /* monitor= */ access != ManagementAccess.NONE,
        /* admin= */ access == ManagementAccess.ADMIN,
        data instanceof Data.Unavailable(String reason) ? reason : null,
        data instanceof Data.Available available ? available.clientUri() : null,
        version,
        publicPassword);
  }

  private CompletableFuture<HttpAdmission> forward(HttpCall head, String path) {
    HttpCall target =
        new HttpCall(head.method(), path, Map.of(), head.headers(), head.body(), head.context());
    return switch (data) {
      case Data.Unavailable(String reason) ->
          reply(error(DbException.withExactMessage(ErrorCode.SERVICE_UNAVAILABLE, reason)));
      case Data.Available(HttpHandler rest, _) ->
          rest.admit(target)
              .thenApply(admitted ->
                  new HttpAdmission(
                      admitted.user(),
                      admitted.readsBody(),
                      call ->
                          admitted
                              .handler()
                              .handle(target.withBodyOf(call))
                              .thenApply(Console::withStatusOk)));
    };
  }

  private static HttpReply withStatusOk(HttpReply reply) {
    return reply.status() == 404
        ? reply
        : new HttpReply(
            200, reply.contentType(), reply.headers(), reply.body(), reply.remainingChunks());
  }

  /// Returns an error in the form of the REST API.
  static HttpReply error(DbException error) {
    return json(
        new TreeMap<>(
            Map.of("code", error.code().number(), "message", String.valueOf(error.getMessage()))));
  }

  private static HttpReply json(Object value) {
    return HttpReply.json(200, WireJson.write(value));
  }
}
