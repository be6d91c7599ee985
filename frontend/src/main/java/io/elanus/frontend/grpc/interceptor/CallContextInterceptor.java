package io.elanus.frontend.grpc.interceptor;

import io.elanus.base.random.Rng;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.trace.Span;
import io.elanus.base.trace.Tracer;
import io.elanus.frontend.grpc.CallResources;
import io.elanus.wire.access.Caller;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.service.CallContext;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// Creates the [CallContext] of each call: its deadline, request ID, idempotency key and root span.
/// Also records the database named by the `dbname` metadata.
///
/// Thread-safe.
public final class CallContextInterceptor implements ServerInterceptor {
  private static final Context.Key<CallContext> CALL = Context.key("elanus-call");
  private static final Context.Key<String> DATABASE = Context.key("elanus-database");
  private static final Context.Key<String> CONNECTION =
      Context.keyWithDefault("elanus-connection", "");
  private static final Metadata.Key<String> IDENTIFIER =
      Metadata.Key.of("identifier", Metadata.ASCII_STRING_MARSHALLER);
  private static final Metadata.Key<String> DB_NAME =
      Metadata.Key.of("dbname", Metadata.ASCII_STRING_MARSHALLER);
  private static final Metadata.Key<String> REQUEST_ID =
      Metadata.Key.of("client_request_id", Metadata.ASCII_STRING_MARSHALLER);

  private static final Metadata.Key<String> PYTHON_REQUEST_ID =
      Metadata.Key.of("client-request-id", Metadata.ASCII_STRING_MARSHALLER);
  private static final Metadata.Key<String> IDEMPOTENCY_KEY =
      Metadata.Key.of("idempotency-key", Metadata.ASCII_STRING_MARSHALLER);

  private static final Metadata.Key<String> TRACE_PARENT =
      Metadata.Key.of("traceparent", Metadata.ASCII_STRING_MARSHALLER);

  private final Tracer tracer;
  private final Clock clock;
  private final Rng rng;
  private final Duration defaultTimeout;

  /// Creates the interceptor.
  ///
  /// @param rng generates the request ID if the client sends none
  /// @param defaultTimeout applies to calls without a gRPC deadline
  public CallContextInterceptor(Clock clock, Rng rng, Tracer tracer, Duration defaultTimeout) {
    this.tracer = tracer;
    this.clock = clock;
    this.rng = rng;
    this.defaultTimeout = defaultTimeout;
  }

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    Context current = Context.current();
    Duration timeout = timeout(defaultTimeout);
    CallResources resources = CallResources.current();
    String requestId =
        Objects.requireNonNullElse(
            headers.get(headers.containsKey(REQUEST_ID) ? REQUEST_ID : PYTHON_REQUEST_ID), "");
    String key = headers.get(IDEMPOTENCY_KEY);
    String method = String.valueOf(call.getMethodDescriptor().getBareMethodName());
    Span span =
        tracer.equals(Tracer.NONE)
            ? Span.NONE
            : tracer.begin("Proxy-" + method, headers.get(TRACE_PARENT));
    CallContext callContext =
        new CallContext(
            Deadline.after(clock, timeout),
            requestId.isEmpty() ? Long.toHexString(rng.nextLong()) : requestId,
            !requestId.isEmpty(),
            key == null ? "" : key.strip(),
            span,
            resources.cancellation(),
            resources.heap(),
            new Caller("", Operation.of(method), ""));
    String database = headers.get(DB_NAME);
    Context context =
        current.withValues(
            CALL,
            callContext,
            CONNECTION,
            headers.get(IDENTIFIER),
            DATABASE,
            database == null || database.isEmpty() ? DatabaseMeta.DEFAULT_NAME : database);
    ServerCall.Listener<Q> listener = Contexts.interceptCall(context, call, headers, next);
    return span.equals(Span.NONE) ? listener : new TracingListener<>(listener, span);
  }

  /// Returns the time until the deadline of the current call, or `defaultTimeout` if it has none.
  public static Duration timeout(Duration defaultTimeout) {
    io.grpc.@Nullable Deadline deadline = Context.current().getDeadline();
    return deadline == null
        ? defaultTimeout
        : Duration.ofNanos(deadline.timeRemaining(TimeUnit.NANOSECONDS));
  }

  /// Ends the root span when the call ends.
  private static final class TracingListener<Q> extends SimpleForwardingServerCallListener<Q> {
    private final Span span;

    TracingListener(ServerCall.Listener<Q> listener, Span span) {
      super(listener);
      this.span = span;
    }

    @Override
    public void onComplete() {
      span.end();
      super.onComplete();
    }

    @Override
    public void onCancel() {
      span.with("cancelled", "by the client").end();
      super.onCancel();
    }
  }

  /// Returns the context of the current call. Call it before any asynchronous step, because the
  /// gRPC context is thread-local.
  public static CallContext current() {
    CallContext context = CALL.get();
    if (context == null) {
      throw new IllegalStateException("the service is bound without CallContextInterceptor");
    }
    return context;
  }

  /// Returns a copy of the current gRPC context in which [#current] returns `context`.
  static Context with(CallContext context) {
    return Context.current().withValue(CALL, context);
  }

  /// Returns the identifier that Connect gave the client, or an empty string if it sends none.
  public static String connectionIdentifier() {
    return CONNECTION.get();
  }

  /// Resolves the database of the current call: `name` unless it is empty, then the `dbname`
  /// metadata, then the default database.
  public static String database(String name) {
    if (!name.isEmpty()) {
      return name;
    }
    String database = DATABASE.get();
    return database == null ? DatabaseMeta.DEFAULT_NAME : database;
  }
}
