package io.elanus.role.proxy.rest;

import static io.elanus.role.proxy.rest.RestJson.JSON;
import static io.elanus.role.proxy.rest.RestJson.NODES;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.Clock;
import io.elanus.base.trace.Span;
import io.elanus.base.trace.Tracer;
import io.elanus.role.proxy.accesslog.AccessLog;
import io.elanus.role.proxy.api.PermissionDenied;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Operation;
import io.elanus.wire.http.HttpCall;
import io.elanus.wire.http.HttpHandler;
import io.elanus.wire.http.HttpReply;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.rows.JsonWeight;
import io.elanus.wire.status.WireStatus;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// Routes of REST v2 under `/v2/vectordb` (rest-v2.md): parses the body, finds the route, renders
/// its answer or its error; those of REST v1 too. `/openapi.json` describes the former. Bodies
/// above [#INLINE_BYTES] are parsed off the event loop.
///
/// Thread-safe: the routes are fixed.
public final class RestHandler implements HttpHandler {

  private static final Logger log = LoggerFactory.getLogger(RestHandler.class);
  private static final String PREFIX = "/v2/vectordb";
  private static final String DOCUMENT = "/openapi.json";
  private static final String CONTENT_TYPE = "application/json; charset=utf-8";
  private static final int INLINE_BYTES = 64 * 1024;

  private static final Map<String, String> FIXED_HEADERS =
      Map.of("X-Content-Type-Options", "nosniff");

  final Map<String, RouteHandler> routes = new TreeMap<>();
  private final RestV1Routes first;
  private final byte[] document;
  private final ProxyApi proxy;
  private final RestLogin login;
  private final AccessLog accessLog;
  private final Clock clock;
  private final Tracer tracer;
  private final Executor large;
  private final boolean int64AsNumber;

  /// `large` takes requests whose bodies are too big for an event loop.
  public RestHandler(ProxyApi proxy, Tracer tracer, Clock clock, Executor large) {
    this(proxy, tracer, clock, large, AccessLog.OFF, true);
  }

  /// The same with an access log. `int64AsNumber` applies to requests without a valid
  /// `Accept-Type-Allow-Int64` header.
  public RestHandler(
      ProxyApi proxy,
      Tracer tracer,
      Clock clock,
      Executor large,
      AccessLog accessLog,
      boolean int64AsNumber) {
    this.int64AsNumber = int64AsNumber;
    this.tracer = tracer;
    this.clock = clock;
    this.accessLog = accessLog;
    this.large = large;
    this.proxy = proxy;
    this.login = new RestLogin(proxy.access());
    new CollectionRoutes(proxy).register(routes);
    new ObjectRoutes(proxy).register(routes);
    EntityRoutes entities = new EntityRoutes(proxy, new Explain(clock));
    entities.register(routes);
    new ImportRoutes(proxy).register(routes);
    new SnapshotRoutes(proxy).register(routes);
    new FileResourceRoutes(proxy).register(routes);
    new UserRoutes(proxy).register(routes);
    new RoleRoutes(proxy).register(routes);
    new AnalyzerRoute(proxy).register(routes);
    new SegmentRoute(proxy).register(routes);
    new QuotaRoute(proxy).register(routes);
    routes.replaceAll(this::withCaller);
    this.first = new RestV1Routes(routes, withCaller("/entities/delete", entities::deleteByKeys));
    this.document = JSON.writeValueAsBytes(new OpenApi().document(PREFIX, routes.keySet()));
  }

  @Override
  public CompletableFuture<HttpReply> handle(HttpCall call) {
    if (call.method().equals("OPTIONS")) {
      return CompletableFuture.completedFuture(
          new HttpReply(204, "text/plain", FIXED_HEADERS, new byte[0]));
    }
    if (call.path().equals(DOCUMENT) && call.method().equals("GET")) {
      return CompletableFuture.completedFuture(json(200, document));
    }
    RouteHandler route = route(call.method(), call.path());
    if (route == null) {
      return CompletableFuture.completedFuture(HttpReply.text(404, "404 page not found"));
    }
    Span span = tracer.begin(call.path(), call.header("traceparent"));
    HttpCall traced = call.within(span);
    RestAccessLogEntry visit = new RestAccessLogEntry(accessLog, clock, traced);
    return span.until(
        login
            .user(traced)
            .thenCompose(user -> run(route, traced, user, visit))
            .handle((members, fault) -> {
              ObjectNode body = fault == null ? success(members) : failure(traced, fault);
              HttpReply reply =
                  PermissionDenied.isCauseOf(fault)
                      ? json(403, JSON.writeValueAsBytes(body))
                      : reply(body);
              visit.ended(reply, fault, body);
              return reply;
            }));
  }

  /// Adds the user and the route's operation to the context, by which the proxy authorizes it.
  private RouteHandler withCaller(String path, RouteHandler route) {
    if (!proxy.access().isLoginRequired()) {
      return route;
    }
    Operation operation = RouteOperations.of(path);
    return call -> {
      RestCall identified = call.as(operation);
      return proxy
          .precheck(identified.context(), call.database())
          .thenCompose(_ -> route.handle(identified));
    };
  }

  private @Nullable RouteHandler route(String method, String path) {
    return path.startsWith(PREFIX) && method.equals("POST")
        ? routes.get(path.substring(PREFIX.length()))
        : first.route(method, path);
  }

  private CompletableFuture<ObjectNode> run(
      RouteHandler route, HttpCall call, String user, RestAccessLogEntry visit) {
    Executor executor = call.body().length <= INLINE_BYTES ? Runnable::run : large;
    return CompletableFuture.supplyAsync(
            () -> call.context().reserve(parsedBytes(call.body())), executor)
        .thenCompose(granted ->
            granted.thenComposeAsync(
                _ -> route.handle(visit.parsed(parse(call, user))),
                granted.isDone() ? executor : large));
  }

  /// Estimates the heap taken by the tree of a body, the parser's buffers and the columns read from
  /// it.
  private static long parsedBytes(byte[] body) {
    return JsonWeight.of(body, 0, body.length) + 2L * body.length;
  }

  /// Returns the response to a request that was not admitted.
  public static HttpReply rejection(DbException error) {
    return reply(
        NODES.objectNode().put("code", error.code().number()).put("message", error.getMessage()));
  }

  private static HttpReply reply(ObjectNode body) {
    int code = body.get("code").intValue();
    int status =
        code == ErrorCode.DEADLINE_EXCEEDED.number()
            ? 408
            : code == ErrorCode.NEED_AUTHENTICATE.number() ? 401 : 200;
    JsonChunks chunks = new JsonChunks(body);
    return new HttpReply(status, CONTENT_TYPE, FIXED_HEADERS, chunks.next(), chunks);
  }

  private static HttpReply json(int status, byte[] body) {
    return new HttpReply(status, CONTENT_TYPE, FIXED_HEADERS, body);
  }

  private static ObjectNode success(ObjectNode members) {
    ObjectNode body = NODES.objectNode();
    body.put("code", 0);
    body.setAll(members);
    return body;
  }

  private static ObjectNode failure(HttpCall call, Throwable fault) {
    DbException error = WireStatus.classify(fault);
    if (error.isBug()) {
      log.atError()
          .setCause(fault)
          .addKeyValue("request", call.context().requestId())
          .addKeyValue("path", call.path())
          .log("REST call failed unexpectedly");
    }
    ObjectNode body = NODES.objectNode();
    body.put("code", error.code().number());
    body.put(
        "message",
        error.code() == ErrorCode.DEADLINE_EXCEEDED
            ? "request timeout"
            : String.valueOf(error.getMessage()));
    body.put("requestId", call.context().requestId());
    return body;
  }

  private RestCall parse(HttpCall call, String user) {
    JsonNode body = call.method().equals("GET") ? members(call.query()) : object(call.body());
    MemberNames.normalize(body);
    String database = RestCall.text(body, "dbName", "");
    if (database.isEmpty()) {
      @Nullable String header = call.header("db-name");
      database = header == null || header.isEmpty() ? DatabaseMeta.DEFAULT_NAME : header;
    }
    boolean numbers =
        Objects.requireNonNullElse(
            Booleans.parse(call.header("accept-type-allow-int64")), int64AsNumber);
    return new RestCall(body, database, numbers, user, call.context());
  }

  private static ObjectNode members(Map<String, String> query) {
    ObjectNode members = NODES.objectNode();
    query.forEach(members::put);
    return members;
  }

  /// The members of a body. `null` has none: some clients send it for nothing.
  static JsonNode object(byte[] text) {
    if (text.length == 0) {
      throw notJson("the request body should be nil, however {} is valid");
    }
    JsonNode body = tree(text);
    if (body.isNull()) {
      return NODES.objectNode();
    }
    if (!body.isObject()) {
      throw notJson("the request body should be a JSON object");
    }
    return body;
  }

  private static JsonNode tree(byte[] body) {
    try {
      return JSON.readTree(body);
    } catch (JacksonException e) {
      throw notJson(e.getOriginalMessage()).causedBy(e);
    }
  }

  private static DbException notJson(String why) {
    return DbException.verbatim(
        ErrorCode.INCORRECT_PARAMETER_FORMAT,
        ErrorCode.INCORRECT_PARAMETER_FORMAT.text() + ", error: " + why);
  }
}
