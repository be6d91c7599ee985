package io.elanus.frontend.rest;

import static io.elanus.frontend.rest.convert.RestJson.JSON;
import static io.elanus.frontend.rest.convert.RestJson.NODES;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.memory.Reservation;
import io.elanus.base.time.Clock;
import io.elanus.base.trace.Span;
import io.elanus.base.trace.Tracer;
import io.elanus.common.ingest.JsonHeapEstimator;
import io.elanus.frontend.accesslog.AccessLog;
import io.elanus.frontend.rest.convert.JsonChunks;
import io.elanus.frontend.rest.convert.JsonMembers;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.route.RestRoute;
import io.elanus.frontend.rest.route.RestV1Routes;
import io.elanus.frontend.rest.route.RestV2Routes;
import io.elanus.frontend.rest.route.RouteHandler;
import io.elanus.role.proxy.api.PermissionDenied;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Operation;
import io.elanus.wire.http.HttpAdmission;
import io.elanus.wire.http.HttpCall;
import io.elanus.wire.http.HttpHandler;
import io.elanus.wire.http.HttpReply;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.status.WireStatus;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// Serves REST v2 under `/v2/vectordb`, REST v1 under `/v1/vector`, and `/openapi.json`. For each
/// request it finds the route, authenticates the caller and checks that a grant could permit the
/// operation. Only then it parses the body and renders the result or error. Bodies larger than
/// [#INLINE_BYTES] are parsed off the event loop.
///
/// Thread-safe.
public final class RestHandler implements HttpHandler.Admitting {
  private static final Logger log = LoggerFactory.getLogger(RestHandler.class);
  private static final String PREFIX = "/v2/vectordb";
  private static final String OPEN_API_PATH = "/openapi.json";
  private static final String CONTENT_TYPE = "application/json; charset=utf-8";
  private static final String INDEX =
      """
      Elanus serves Milvus's gRPC and REST APIs on this port. /openapi.json describes the REST API.
      The web console is on the management port, 9091 by default.
      """;
  private static final int INLINE_BYTES = 64 * 1024;

  /// Per character of a string: the parser's segments and a builder, with two bytes in each.
  private static final long STRING_DECODING_BYTES = 4;

  private static final Map<String, String> FIXED_HEADERS =
      Map.of("X-Content-Type-Options", "nosniff");

  private final List<RestRoute> routes;
  private final Map<String, RouteHandler> v2Handlers = new TreeMap<>();
  private final Map<String, Operation> v2Operations = new HashMap<>();
  private final MemberNameNormalizer memberNames;
  private final RestV1Routes v1Routes;
  private final byte[] openApiDocument;
  private final ProxyApi proxy;
  private final RestAuthenticator authenticator;
  private final AccessLog accessLog;
  private final Clock clock;
  private final Tracer tracer;
  private final Function<Object, Executor> offloadExecutors;
  private final boolean int64AsNumber;

  /// Creates a handler.
  ///
  /// @param offloadExecutors returns an identity's executor for requests that are too large for an
  ///   event loop
  /// @param int64AsNumber applies to requests without a valid `Accept-Type-Allow-Int64` header
  public RestHandler(
      ProxyApi proxy,
      Tracer tracer,
      Clock clock,
      Function<Object, Executor> offloadExecutors,
      AccessLog accessLog,
      boolean int64AsNumber) {
    this.int64AsNumber = int64AsNumber;
    this.tracer = tracer;
    this.clock = clock;
    this.accessLog = accessLog;
    this.offloadExecutors = offloadExecutors;
    this.proxy = proxy;
    this.authenticator = new RestAuthenticator(proxy.authenticator());
    this.routes = RestV2Routes.create(proxy, clock);
    for (RestRoute route : routes) {
      v2Handlers.put(route.path(), withCaller(route.operation(), route.handler()));
      v2Operations.put(route.path(), route.operation());
    }
    this.v1Routes =
        new RestV1Routes(
            v2Handlers, withCaller(Operation.DELETE, RestV1Routes.deleteByKeys(proxy)));
    this.memberNames = new MemberNameNormalizer(routes);
    this.openApiDocument = JSON.writeValueAsBytes(OpenApi.document(PREFIX, routes));
  }

  /// Returns the v2 route declarations. Visible for testing.
  List<RestRoute> routes() {
    return routes;
  }

  @Override
  public CompletableFuture<HttpAdmission> admit(HttpCall head) {
    if (head.method().equals("OPTIONS")) {
      return reply(new HttpReply(204, "text/plain", FIXED_HEADERS, new byte[0]));
    }
    if (head.path().equals(OPEN_API_PATH) && head.method().equals("GET")) {
      return reply(json(200, openApiDocument));
    }
    if (head.path().equals("/") && head.method().equals("GET")) {
      return reply(HttpReply.text(200, INDEX));
    }
    RouteHandler handler = findHandler(head.method(), head.path());
    if (handler == null) {
      return reply(HttpReply.text(404, "404 page not found"));
    }
    return authenticator
        .authenticate(head)
        .thenCompose(user -> admit(head, handler, user))
        .exceptionally(failure ->
            HttpAdmission.unread(
                call -> serve(call, (_, _) -> CompletableFuture.failedFuture(failure))));
  }

  /// Admits the request of an authenticated user, unless no grant could permit its operation.
  private CompletableFuture<HttpAdmission> admit(HttpCall head, RouteHandler handler, String user) {
    if (user.isEmpty()) {
      return CompletableFuture.completedFuture(admission(handler, user, _ -> {}));
    }
    Operation operation = findOperation(head.method(), head.path());
    RestCall bodiless = toRestCall(head, NODES.objectNode(), user);
    RestCall identified = bodiless.withOperation(operation);
    HttpAdmission admitted =
        admission(handler, user, identified.context().caller().account()::failed);
    return countError(identified, () -> precheck(identified).thenApply(_ -> admitted))
        .handle((_, failure) -> failure == null ? admitted : denial(bodiless, failure));
  }

  /// Admits a request.
  ///
  /// @param onMalformed counts the error of a body that cannot be parsed, which reaches no handler
  private HttpAdmission admission(
      RouteHandler handler, String user, Consumer<Throwable> onMalformed) {
    Function<HttpCall, RestCall> parser =
        call -> {
          try {
            return parse(call, user);
          } catch (DbException e) {
            onMalformed.accept(e);
            throw e;
          }
        };
    return HttpAdmission.of(
        user, call -> serve(call, (traced, entry) -> run(handler, traced, parser, entry)));
  }

  /// Rejects a request unread, and logs it with its user.
  private HttpAdmission denial(RestCall bodiless, Throwable failure) {
    return HttpAdmission.unread(call ->
        serve(
            call,
            (_, logEntry) -> {
              logEntry.captureFields(bodiless);
              return CompletableFuture.failedFuture(failure);
            }));
  }

  private CompletableFuture<?> precheck(RestCall call) {
    return proxy.precheck(call.context(), call.database());
  }

  private static CompletableFuture<HttpAdmission> reply(HttpReply reply) {
    return CompletableFuture.completedFuture(HttpAdmission.reply(reply));
  }

  /// Traces and logs `work`, and renders its result or error.
  private CompletableFuture<HttpReply> serve(
      HttpCall call, BiFunction<HttpCall, RestAccessLogEntry, CompletableFuture<ObjectNode>> work) {
    Span span = tracer.begin(call.path(), call.header("traceparent"));
    HttpCall traced = call.withSpan(span);
    RestAccessLogEntry logEntry = new RestAccessLogEntry(accessLog, clock, traced);
    return span.endAfter(
        work.apply(traced, logEntry)
            .thenApply(members -> {
              ObjectNode body = successBody(members);
              HttpReply reply = toHttpReply(body);
              reserveIfStreamed(traced, body, reply);
              logEntry.finish(reply, /* failure= */ null, body);
              return reply;
            })
            .exceptionally(failure -> {
              ObjectNode body = errorBody(traced, failure);
              HttpReply reply =
                  PermissionDenied.isCauseOf(failure)
                      ? json(403, JSON.writeValueAsBytes(body))
                      : toHttpReply(body);
              logEntry.finish(reply, failure, body);
              return reply;
            }));
  }

  /// A streamed response stays in memory until its client has read it. Descriptions and listings
  /// can be far larger than what their requests have reserved. Unlike a write, they can be rejected
  /// and retried.
  private static void reserveIfStreamed(HttpCall call, ObjectNode body, HttpReply reply) {
    if (reply.remainingChunks().hasNext()
        && !call.path().endsWith("/insert")
        && !call.path().endsWith("/upsert")) {
      Reservation memory = call.context().memory();
      memory.grow(Math.max(0, JsonChunks.retainedBytes(body) - memory.bytes()));
    }
  }

  /// Wraps `handler` so that the context carries the user and `operation` for the proxy to
  /// authorize and count.
  private RouteHandler withCaller(Operation operation, RouteHandler handler) {
    boolean hasLogins = proxy.authenticator().isAuthenticationRequired();
    return call -> {
      RestCall identified = call.withOperation(operation);
      return countError(
          identified,
          () ->
              hasLogins
                  ? precheck(identified).thenCompose(_ -> handler.handle(identified))
                  : handler.handle(identified));
    };
  }

  private static <T> CompletableFuture<T> countError(
      RestCall call, Supplier<CompletableFuture<T>> work) {
    return Futures.call(work)
        .whenComplete((_, failure) -> {
          if (failure != null) {
            call.context().caller().account().failed(failure);
          }
        });
  }

  private @Nullable RouteHandler findHandler(String method, String path) {
    return path.startsWith(PREFIX) && method.equals("POST")
        ? v2Handlers.get(path.substring(PREFIX.length()))
        : v1Routes.findHandler(method, path);
  }

  private Operation findOperation(String method, String path) {
    String v2Path =
        path.startsWith(PREFIX)
            ? path.substring(PREFIX.length())
            : v1Routes.findV2Path(method, path);
    return v2Operations.getOrDefault(v2Path, Operation.UNKNOWN);
  }

  /// Reserves memory for the body, parses it and calls `handler`. A request that is large or had to
  /// wait for memory continues on its identity's executor.
  @SuppressWarnings("FutureReturnValueIgnored") // The nested future is flattened.
  private CompletableFuture<ObjectNode> run(
      RouteHandler handler,
      HttpCall call,
      Function<HttpCall, RestCall> parser,
      RestAccessLogEntry logEntry) {
    Executor offloadExecutor = offloadExecutors.apply(call.context().memory().ownerKey());
    Executor executor = call.body().length <= INLINE_BYTES ? Runnable::run : offloadExecutor;
    return CompletableFuture.completedFuture(call.body())
        .thenApplyAsync(body -> call.context().reserve(parsedBytes(body)), executor)
        .thenCompose(granted ->
            granted.thenComposeAsync(
                _ -> handler.handle(logEntry.captureFields(parser.apply(call))),
                granted.isDone() ? executor : offloadExecutor));
  }

  /// Estimates the heap for a body's JSON tree, plus twice the body's length for the parser's
  /// buffers and the resulting columns. The parser needs more while it decodes a long string.
  private static long parsedBytes(byte[] body) {
    return JsonHeapEstimator.estimateBytes(body, 0, body.length)
        + 2L * body.length
        + (body.length <= INLINE_BYTES ? 0 : STRING_DECODING_BYTES * BodyStrings.longest(body));
  }

  /// Returns the response for a request that admission control rejected.
  public static HttpReply rejection(DbException error) {
    return toHttpReply(
        NODES.objectNode().put("code", error.code().number()).put("message", error.getMessage()));
  }

  private static HttpReply toHttpReply(ObjectNode body) {
    int code = body.get("code").intValue();
    int status = 200; // As in Milvus, most errors are reported only in the body.
    if (code == ErrorCode.DEADLINE_EXCEEDED.number()) {
      status = 408;
    } else if (code == ErrorCode.NEED_AUTHENTICATE.number()) {
      status = 401;
    }
    JsonChunks chunks = new JsonChunks(body);
    // The first chunk is serialized now; the transport requests the others as it sends them.
    return new HttpReply(status, CONTENT_TYPE, FIXED_HEADERS, chunks.next(), chunks);
  }

  private static HttpReply json(int status, byte[] body) {
    return new HttpReply(status, CONTENT_TYPE, FIXED_HEADERS, body);
  }

  private static ObjectNode successBody(ObjectNode members) {
    ObjectNode body = NODES.objectNode();
    body.put("code", 0);
    body.setAll(members);
    return body;
  }

  private static ObjectNode errorBody(HttpCall call, Throwable failure) {
    DbException error = WireStatus.classify(failure);
    if (error.isBug()) {
      log.atError()
          .setCause(failure)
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
    JsonNode body =
        call.method().equals("GET") ? queryToJson(call.query()) : parseObject(call.body());
    memberNames.normalize(body);
    BodyStrings.check(body);
    UnsupportedMembers.check(body);
    return toRestCall(call, body, user);
  }

  private RestCall toRestCall(HttpCall call, JsonNode body, String user) {
    String database = JsonMembers.getString(body, "dbName", "");
    if (database.isEmpty()) {
      @Nullable String header = call.header("db-name");
      database = header == null || header.isEmpty() ? DatabaseMeta.DEFAULT_NAME : header;
    }
    boolean allowInt64 =
        Objects.requireNonNullElse(
            Booleans.parse(call.header("accept-type-allow-int64")), int64AsNumber);
    return new RestCall(body, database, allowInt64, user, call.context());
  }

  private static ObjectNode queryToJson(Map<String, String> query) {
    ObjectNode members = NODES.objectNode();
    query.forEach(members::put);
    return members;
  }

  /// Parses a request body. JSON `null`, which some clients send, is treated as an empty object.
  static JsonNode parseObject(byte[] text) {
    if (text.length == 0) {
      throw malformedBody("the request body should be nil, however {} is valid");
    }
    JsonNode body = parseTree(text);
    if (body.isNull()) {
      return NODES.objectNode();
    }
    if (!body.isObject()) {
      throw malformedBody("the request body should be a JSON object");
    }
    return body;
  }

  private static JsonNode parseTree(byte[] body) {
    try {
      return JSON.readTree(body);
    } catch (JacksonException e) {
      throw malformedBody(e.getOriginalMessage()).causedBy(e);
    }
  }

  private static DbException malformedBody(String reason) {
    return JsonMembers.error(ErrorCode.INCORRECT_PARAMETER_FORMAT, reason);
  }
}
