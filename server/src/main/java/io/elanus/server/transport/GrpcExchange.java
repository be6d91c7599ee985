package io.elanus.server.transport;

import io.elanus.base.error.DbException;
import io.elanus.base.loop.Futures;
import io.elanus.frontend.grpc.MethodMessages;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.wire.status.WireStatus;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.ForwardingServerCall.SimpleForwardingServerCall;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.http2.Http2Error;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One gRPC call with a single request message. Once the caller is known, it receives the message,
/// reserves memory for its parsed form and passes it to the service. The memory is released when
/// the service has finished and the stream is closed, whichever comes last.
///
/// Confined to the event loop, except for the methods of [ServerCall].
final class GrpcExchange<Q, R> extends SimpleForwardingServerCall<Q, R>
    implements GrpcStream.Receiver {
  private static final Logger log = LoggerFactory.getLogger(GrpcExchange.class);
  private static final Metadata.Key<String> ENCODING =
      Metadata.Key.of("grpc-encoding", Metadata.ASCII_STRING_MARSHALLER);

  /// A message starts with a compression flag and a 32-bit length.
  private static final int PREFIX_BYTES = 5;

  /// The maximum size of a message to a method that needs no authentication.
  private static final int ANONYMOUS_BYTES = 4096;

  private static final Duration NO_TIMEOUT = Duration.ofDays(36_500);

  /// Larger messages are parsed and started off the event loop.
  private static final int INLINE_BYTES = 64 * 1024;

  /// How long a complete message waits for the half-close, which the Node.js SDK omits in retries.
  private static final long HALF_CLOSE_WAIT_MS = 20;

  private final GrpcStream stream;
  private final RequestScope scope;
  private final AtomicBoolean closed = new AtomicBoolean();
  private Listener<Q> service = new Listener<>() {};
  private @Nullable String encoding;

  /// The message prefix: the length in the low 32 bits, and the compression flag above them.
  private long prefix;

  /// The number of prefix bytes received so far.
  private int prefixBytes;

  private @Nullable InboundBody body;
  private @Nullable Future<?> halfCloseTimer;
  private boolean halfClosed;
  private boolean streamClosed;

  /// The reserved size of the streamed responses that the client has not read.
  private final AtomicLong unreadBytes = new AtomicLong();

  /// Whether a streamed response was dropped for lack of memory, so that none may follow.
  private volatile boolean truncated;

  /// Completes when the service has been handed the request; null until the request is complete.
  private @Nullable CompletableFuture<?> dispatched;

  GrpcExchange(ServerCall<Q, R> call, GrpcStream stream) {
    super(call);
    this.stream = stream;
    // Internal calls and streams of responses may run until they are cancelled.
    boolean endless = stream.port().internal() || streamsResponses();
    this.scope =
        stream.open(CallContextInterceptor.timeout(endless ? NO_TIMEOUT : stream.port().timeout()));
  }

  private boolean streamsResponses() {
    return !getMethodDescriptor().getType().serverSendsOneMessage();
  }

  /// Takes over the stream's data and starts the service's call. The returned listener gets no
  /// message from grpc-java; the bytes arrive through [#onData].
  Listener<Q> start(Metadata headers, ServerCallHandler<Q, R> next) {
    encoding = headers.get(ENCODING);
    Context context = stream.divertTo(this, GrpcConnection.callBytes(headers));
    try {
      service = Contexts.interceptCall(context, this, headers, next);
    } catch (RuntimeException e) {
      fail(e);
    }
    return new Listener<>() {
      @Override
      public void onHalfClose() {
        onRequestEnded();
      }

      @Override
      public void onCancel() {
        stream.onCancelled();
        afterDispatch(service::onCancel);
      }

      @Override
      public void onComplete() {
        afterDispatch(service::onComplete);
      }

      @Override
      public void onReady() {
        if (streamsResponses()) {
          onResponsesRead();
          afterDispatch(service::onReady);
        }
      }
    };
  }

  private void onRequestEnded() {
    if (halfCloseTimer != null) {
      halfCloseTimer.cancel(/* mayInterruptIfRunning= */ false);
    }
    halfClosed = true;
    dispatchIfAdmitted();
  }

  /// Defers an event until dispatch has finished, because listeners expect serialized calls.
  private void afterDispatch(Runnable event) {
    if (dispatched == null) {
      event.run();
    } else {
      Futures.onComplete(dispatched, (_, _) -> event.run());
    }
  }

  private long messageBytes() {
    return prefix & 0xffff_ffffL;
  }

  private boolean isCompressed() {
    return prefix >>> Integer.SIZE != 0;
  }

  /// Reads the prefix and then the body. Once the body is admitted or rejected, opens the flow
  /// control window, unless the message fits well within the initial one.
  @Override
  public void onData(ByteBuf data) {
    for (; prefixBytes < PREFIX_BYTES && data.isReadable(); prefixBytes++) {
      prefix = prefix << Byte.SIZE | data.readUnsignedByte();
    }
    if (prefixBytes < PREFIX_BYTES || closed.get()) {
      return;
    }
    if (dispatched != null) {
      if (data.isReadable()) {
        // Failing the call would release the memory that its service still uses.
        scope.execute(() -> stream.reset(Http2Error.PROTOCOL_ERROR));
      }
      return;
    }
    if (messageBytes() > maxMessageBytes()) {
      fail(tooLarge());
      return;
    }
    if (body == null) {
      body = new InboundBody(scope, stream.channel().alloc(), (int) messageBytes(), this::resume);
    }
    if (data.readableBytes() > messageBytes() - body.received()) {
      fail(Status.INTERNAL.withDescription("Too many requests").asRuntimeException());
      return;
    }
    body.append(data);
    if (body.received() == messageBytes() && !halfClosed && halfCloseTimer == null) {
      halfCloseTimer =
          stream
              .channel()
              .eventLoop()
              .schedule(this::onRequestEnded, HALF_CLOSE_WAIT_MS, TimeUnit.MILLISECONDS);
    }
    if (body.isDecided() && messageBytes() > GrpcConnection.STREAM_WINDOW_BYTES / 4) {
      stream.openWindow();
    }
  }

  private int maxMessageBytes() {
    return scope.isIdentified() ? stream.port().maxBodyBytes() : ANONYMOUS_BYTES;
  }

  private RuntimeException tooLarge() {
    String setting =
        stream.port().internal() ? "elanus.cluster.maxMessageSize" : "proxy.grpc.serverMaxRecvSize";
    return Status.RESOURCE_EXHAUSTED
        .withDescription(
            "grpc: received message larger than max (%d bytes, %s)"
                .formatted(
                    maxMessageBytes(), scope.isIdentified() ? setting : "without authentication"))
        .asRuntimeException();
  }

  @Override
  public void onResumed() {
    dispatchIfAdmitted();
  }

  private void resume() {
    stream.openWindow();
    dispatchIfAdmitted();
  }

  /// Passes the request to the service once the client has half-closed and the body's memory is
  /// reserved. Called after each of the two events.
  private void dispatchIfAdmitted() {
    if (!halfClosed || stream.isHeld() || streamClosed || closed.get() || dispatched != null) {
      return;
    }
    if (body == null || body.received() < messageBytes()) {
      fail(Status.INTERNAL.withDescription("Half-closed without a request").asRuntimeException());
      return;
    }
    DbException rejection = body.failure();
    if (rejection != null) {
      fail(rejection);
    } else if (!body.isWaiting()) {
      byte[] message = body.take();
      boolean inline = !isCompressed() && message.length <= INLINE_BYTES;
      dispatched =
          CompletableFuture.completedFuture(message)
              .thenComposeAsync(
                  isCompressed() ? this::inflate : this::admit,
                  inline ? Runnable::run : scope::offload)
              .whenComplete((_, error) -> {
                if (error != null) {
                  fail(error);
                }
              });
    }
  }

  /// Inflates twice, because the size must be known to reserve it.
  private CompletableFuture<Void> inflate(byte[] compressed) {
    scope.cancellation().check();
    int size = Gzip.inflatedSize(encoding, compressed, maxMessageBytes());
    if (size < 0) {
      throw tooLarge();
    }
    return scope
        .reserve(size)
        .thenComposeAsync(_ -> admit(Gzip.inflate(compressed, size)), scope::offload);
  }

  /// Reserves memory for the parsed message, then parses it and invokes the service.
  private CompletableFuture<Void> admit(byte[] message) {
    CompletableFuture<Void> granted;
    if (MethodMessages.isOpaque(getMethodDescriptor())) {
      scope.heap().shrink(message.length); // The service reserves it from here on.
      granted = CompletableFuture.completedFuture(null);
    } else {
      granted = scope.reserve(MethodMessages.estimateHeapBytes(getMethodDescriptor(), message));
    }
    return granted.thenRunAsync(
        () -> {
          scope.cancellation().check();
          service.onMessage(MethodMessages.parse(getMethodDescriptor(), message));
          service.onHalfClose();
        },
        granted.isDone() ? Runnable::run : scope::offload);
  }

  private void fail(Throwable error) {
    Status status = Status.fromThrowable(error);
    if (status.getCode() != Status.Code.UNKNOWN) {
      close(status, new Metadata());
      return;
    }
    DbException classified = WireStatus.classify(error);
    if (classified.isBug()) {
      log.atError()
          .setCause(error)
          .addKeyValue("call", getMethodDescriptor().getFullMethodName())
          .log("call failed unexpectedly");
      close(status.withDescription("the call failed"), new Metadata());
    } else {
      reject(classified);
    }
  }

  @Override
  public void onOverload(DbException error) {
    reject(error);
  }

  @Override
  public void onDeadline() {
    if (closed.get()) {
      return;
    }
    if (dispatched == null) {
      DbException rejection = body == null ? null : body.failure();
      fail(
          rejection != null
              ? rejection
              : Status.DEADLINE_EXCEEDED
                  .withDescription("the request did not arrive in time")
                  .asRuntimeException());
    } else if (streamsResponses()) {
      stream.reset(Http2Error.CANCEL);
    }
  }

  /// Reserves each message of a stream of responses until the client has read it. A unary service
  /// reserves its own response.
  @Override
  public void sendMessage(R response) {
    if (!streamsResponses()) {
      super.sendMessage(response);
    } else if (!truncated && scope.network().tryGrow(MethodMessages.serializedBytes(response))) {
      unreadBytes.addAndGet(MethodMessages.serializedBytes(response));
      super.sendMessage(response);
      scope.execute(this::onResponseQueued);
    } else {
      truncated = true;
      scope.execute(() -> stream.reset(Http2Error.ENHANCE_YOUR_CALM));
    }
  }

  private void onResponseQueued() {
    if (isReady()) {
      onResponsesRead();
    } else if (!closed.get() && !streamClosed) {
      scope.monitorTransfer(stream::sendPosition);
    }
  }

  private void onResponsesRead() {
    if (dispatched != null && !closed.get() && !streamClosed) {
      scope.network().shrink(unreadBytes.getAndSet(0));
      scope.monitorTransfer(null);
    }
  }

  /// Sends `error` in the `status` field of a response message, where Milvus clients expect the
  /// code and the retriable flag. Falls back to a gRPC status if the response type has no such
  /// field.
  private synchronized void reject(DbException error) {
    R response = MethodMessages.errorResponse(getMethodDescriptor(), error);
    if (response == null) {
      close(Status.RESOURCE_EXHAUSTED.withDescription(error.getMessage()), new Metadata());
    } else if (!closed.get()) {
      sendHeaders(new Metadata());
      sendMessage(response);
      close(Status.OK, new Metadata());
    }
  }

  /// Ignores all calls but the first: authentication and admission can fail concurrently.
  @Override
  public synchronized void close(Status status, Metadata trailers) {
    if (!closed.compareAndSet(false, true)) {
      return;
    }
    try {
      super.close(
          truncated ? Status.RESOURCE_EXHAUSTED : MethodMessages.abbreviate(status), trailers);
    } finally {
      scope.execute(this::release);
    }
  }

  private void release() {
    if (body != null) {
      body.close();
    }
    stream.release();
  }

  @Override
  public void onClosed() {
    streamClosed = true;
    if (!closed.get()) {
      scope.disconnected();
    }
    // The service of an opaque method has its own reservation, and does not close a cancelled call.
    if (closed.get()
        || dispatched == null
        || streamsResponses()
        || MethodMessages.isOpaque(getMethodDescriptor())) {
      release();
    }
  }
}
