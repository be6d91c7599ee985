package io.elanus.server.rpc;

import com.google.common.primitives.Longs;
import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.LoopThread;
import io.elanus.base.memory.Reservation;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.work.CpuMeter;
import io.elanus.server.transport.EventLoops;
import io.elanus.server.transport.InternalBuffers;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadResponse;
import io.grpc.Attributes;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ClientStreamTracer;
import io.grpc.ConnectivityState;
import io.grpc.Context;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.netty.channel.ChannelOption;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.lang.reflect.Proxy;
import java.net.ConnectException;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// A gRPC connection to the internal services of another process.
///
/// | Transport failure | Error code |
/// | --- | --- |
/// | connection failed or lost | `NODE_NOT_AVAILABLE` |
/// | timeout | `DEADLINE_EXCEEDED` |
/// | oversized request or response | `PARAMETER_TOO_LARGE` |
/// | unknown method | `UNIMPLEMENTED` |
///
/// `NODE_NOT_AVAILABLE` has a [SocketException] as its cause, and more precisely a
/// [ConnectException] if the request was not executed.
///
/// Thread-safe.
public final class RpcConnection implements AutoCloseable {
  /// The HTTP/2 flow control window. A fixed size spares the pings that gRPC would otherwise
  /// exchange after responses to estimate the bandwidth.
  private static final int WINDOW_BYTES = 4 << 20;

  private static final Duration RECONNECT_INTERVAL = Duration.ofMillis(250);

  private final ManagedChannel channel;
  private volatile Deadline nextReconnect;
  private final Clock clock;
  private final Executor executor;

  /// Creates a connection, which is established on the first call.
  ///
  /// @param maxReceiveBytes the maximum size of a response
  public RpcConnection(
      String host,
      int port,
      EventLoops loops,
      Clock clock,
      int maxReceiveBytes,
      InternalAuth auth,
      ClientInterceptor... interceptors) {
    this.clock = clock;
    this.executor = loops.group();
    this.nextReconnect = Deadline.after(clock, Duration.ZERO);
    this.channel =
        auth.channel(host, port)
            .intercept(interceptors)
            .directExecutor()
            .eventLoopGroup(loops.group())
            .channelType(NioSocketChannel.class)
            .withOption(ChannelOption.ALLOCATOR, InternalBuffers.ALLOCATOR)
            .maxInboundMessageSize(maxReceiveBytes)
            .flowControlWindow(WINDOW_BYTES)
            // The callers retry, so gRPC need not buffer requests.
            .disableRetry()
            // Keepalives detect a dead peer even for calls without a deadline.
            .keepAliveTime(10, TimeUnit.SECONDS)
            .keepAliveTimeout(5, TimeUnit.SECONDS)
            .build();
  }

  /// Returns a client for the remote implementation of a `wire.service` interface.
  public <S> S client(Class<S> service) {
    Map<String, Endpoint<?, ?>> calls = new HashMap<>();
    Endpoints.of(service).forEach(each -> calls.put(each.descriptor().getBareMethodName(), each));
    Object client =
        Proxy.newProxyInstance(
            service.getClassLoader(),
            new Class<?>[] {service},
            (_, method, arguments) ->
                method.getDeclaringClass() == Object.class
                    ? method.invoke(this, arguments)
                    : call(Objects.requireNonNull(calls.get(method.getName())), arguments));
    return service.cast(client);
  }

  private <Q, R> CompletableFuture<R> call(Endpoint<Q, R> endpoint, Object[] arguments) {
    return call(endpoint, (CallContext) arguments[0], endpoint.request().cast(arguments[1]));
  }

  <Q, R> CompletableFuture<R> call(Endpoint<Q, R> endpoint, CallContext context, Q request) {
    ByteBuffer frame;
    try {
      frame = InternalFrames.writeRequest(context, request, endpoint.request(), clock);
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(
          DbException.unexpected(endpoint.name() + ": cannot serialize the request: " + e, e));
    }
    reconnectIfFailed();
    SendTracker tracker = new SendTracker();
    CallOptions options = CallOptions.DEFAULT.withStreamTracerFactory(tracker);
    if (!context.deadline().isNone()) {
      options =
          options.withDeadlineAfter(
              context.deadline().remaining(clock).toNanos(), TimeUnit.NANOSECONDS);
    }
    CompletableFuture<R> decoded = new CompletableFuture<>();
    CompletableFuture<ByteBuffer> responseFrame = new CompletableFuture<>();
    Futures.onComplete(
        responseFrame,
        (received, error) ->
            LoopThread.offloadIfLarge(
                context.memory().bytes() + (error == null ? received.limit() : 0),
                () -> {
                  if (error != null) {
                    decoded.completeExceptionally(error);
                    return;
                  }
                  try {
                    InternalBody body = InternalFrames.readResponse(received, context.span());
                    if (endpoint.isRead()) {
                      reserveAndDecode(endpoint, context, received.limit(), body, decoded);
                    } else {
                      decoded.complete(body.decode(endpoint.response()));
                    }
                  } catch (RuntimeException e) {
                    decoded.completeExceptionally(e);
                  }
                }));
    ClientCall<ByteBuffer, ByteBuffer> call = newCall(endpoint, options);
    CpuMeter cpu = endpoint.isRead() ? context.caller().account().cpu() : null;
    call.start(new ResponseListener(endpoint, tracker, responseFrame, cpu), headers(context, cpu));
    call.request(1);
    call.sendMessage(frame);
    call.halfClose();
    if (endpoint.isCancellable()) {
      Cancellation.Registration registration =
          context
              .cancellation()
              .onCancel(reason -> {
                if (responseFrame.completeExceptionally(reason)) {
                  call.cancel("the request was cancelled", null);
                }
              });
      Futures.onComplete(responseFrame, (_, _) -> registration.close());
    }
    return decoded;
  }

  private static Metadata headers(CallContext context, @Nullable CpuMeter cpu) {
    Metadata headers = new Metadata();
    if (cpu != null) {
      headers.put(InternalFrames.REQUEST, cpu.id());
    }
    if (context.span().filterProfile() != null) {
      headers.put(InternalFrames.EXPLAIN, "true");
    }
    String principal = context.caller().claim().principal();
    if (!principal.isEmpty()) {
      headers.put(InternalFrames.PRINCIPAL, principal.getBytes(StandardCharsets.UTF_8));
    }
    return headers;
  }

  /// gRPC's own backoff grows to two minutes, which would prolong a partition long after it has
  /// healed.
  private void reconnectIfFailed() {
    if (channel.getState(/* requestConnection= */ false) == ConnectivityState.TRANSIENT_FAILURE
        && nextReconnect.hasPassed(clock)) {
      nextReconnect = Deadline.after(clock, RECONNECT_INTERVAL);
      channel.resetConnectBackoff();
    }
  }

  /// Decodes the result of a read once memory for decoding is available. Afterwards, only the size
  /// of the result stays in the request's reservation.
  private <R> void reserveAndDecode(
      Endpoint<?, R> endpoint,
      CallContext context,
      int frameBytes,
      InternalBody body,
      CompletableFuture<R> decoded) {
    Reservation memory = context.memory();
    memory.force(frameBytes);
    long peakBytes = frameBytes + body.heapBytes();
    CompletableFuture<Void> granted = context.reserve(peakBytes - frameBytes);
    Futures.onComplete(
        granted,
        (_, failure) -> {
          if (failure != null) {
            memory.shrink(frameBytes);
            decoded.completeExceptionally(failure);
            return;
          }
          try {
            R result = body.decode(endpoint.response());
            // A proxy that discards a response, as it does on every retry, releases exactly this.
            memory.force(
                result instanceof ReadResponse read ? read.heapBytes() : body.retainedBytes());
            memory.shrink(peakBytes);
            decoded.complete(result);
          } catch (RuntimeException e) {
            memory.shrink(peakBytes);
            decoded.completeExceptionally(e);
          }
        },
        granted.isDone() ? context::resume : task -> executor.execute(() -> context.resume(task)));
  }

  /// Creates the call in the root gRPC context. The current context is cancelled when its client
  /// request ends, but other requests may share this call.
  private ClientCall<ByteBuffer, ByteBuffer> newCall(Endpoint<?, ?> endpoint, CallOptions options) {
    Context caller = Context.ROOT.attach();
    try {
      return channel.newCall(endpoint.descriptor(), options);
    } finally {
      Context.ROOT.detach(caller);
    }
  }

  /// Records whether a request may have been sent.
  private static final class SendTracker extends ClientStreamTracer.Factory {
    private volatile boolean streamCreated;

    @Override
    public ClientStreamTracer newClientStreamTracer(
        ClientStreamTracer.StreamInfo info, Metadata headers) {
      return new ClientStreamTracer() {
        @Override
        public void streamCreated(Attributes transport, Metadata sent) {
          streamCreated = true;
        }
      };
    }
  }

  private static final class ResponseListener extends ClientCall.Listener<ByteBuffer> {
    private final Endpoint<?, ?> endpoint;
    private final SendTracker tracker;
    private final CompletableFuture<ByteBuffer> responseFrame;
    private final @Nullable CpuMeter cpu;
    private @Nullable ByteBuffer frame;

    ResponseListener(
        Endpoint<?, ?> endpoint,
        SendTracker tracker,
        CompletableFuture<ByteBuffer> responseFrame,
        @Nullable CpuMeter cpu) {
      this.cpu = cpu;
      this.endpoint = endpoint;
      this.tracker = tracker;
      this.responseFrame = responseFrame;
    }

    @Override
    public void onMessage(ByteBuffer message) {
      frame = message;
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      Long cpuNanos =
          Longs.tryParse(Objects.requireNonNullElse(trailers.get(InternalFrames.CPU), ""));
      if (cpu != null && cpuNanos != null) {
        cpu.add(cpuNanos);
      }
      ByteBuffer received = frame;
      if (status.isOk() && received != null) {
        responseFrame.complete(received);
      } else {
        responseFrame.completeExceptionally(toException(status));
      }
    }

    private DbException toException(Status status) {
      // Only three statuses have a specific error code. The others leave the outcome unknown.
      ErrorCode code =
          switch (status.getCode()) {
            case DEADLINE_EXCEEDED -> ErrorCode.DEADLINE_EXCEEDED;
            case RESOURCE_EXHAUSTED -> ErrorCode.PARAMETER_TOO_LARGE;
            case UNIMPLEMENTED -> ErrorCode.UNIMPLEMENTED;
            case OK,
                CANCELLED,
                UNKNOWN,
                INVALID_ARGUMENT,
                NOT_FOUND,
                ALREADY_EXISTS,
                PERMISSION_DENIED,
                FAILED_PRECONDITION,
                ABORTED,
                OUT_OF_RANGE,
                INTERNAL,
                UNAVAILABLE,
                DATA_LOSS,
                UNAUTHENTICATED ->
                ErrorCode.NODE_NOT_AVAILABLE;
          };
      String description = status.getDescription();
      DbException error =
          DbException.withMessageSuffix(
              code,
              description == null || code == ErrorCode.DEADLINE_EXCEEDED
                  ? endpoint.name()
                  : endpoint.name() + ": " + description);
      if (code != ErrorCode.NODE_NOT_AVAILABLE || status.getCode() == Status.Code.UNAUTHENTICATED) {
        return error;
      }
      return error.causedBy(
          tracker.streamCreated && status.getCode() != TargetNode.REJECTED
              ? new SocketException(description)
              : new ConnectException(description));
    }
  }

  /// Cancels in-flight calls and rejects new ones, without blocking.
  void shutdownNow() {
    channel.shutdownNow();
  }

  @Override
  public void close() {
    shutdownNow();
    try {
      channel.awaitTermination(1, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
