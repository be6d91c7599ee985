package io.elanus.server.transport;

import io.elanus.base.error.DbException;
import io.elanus.frontend.grpc.CallResources;
import io.elanus.frontend.grpc.MethodMessages;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.wire.status.WireStatus;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.ForwardingServerCall.SimpleForwardingServerCall;
import io.grpc.InternalMetadata;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One gRPC call with a single request message. It receives the message, reserves memory for its
/// parsed form and passes it to the service. The memory is released when the service has finished
/// and the stream is closed, whichever comes last.
///
/// Confined to the event loop, except for the methods of [ServerCall].
final class GrpcExchange<Q, R> extends SimpleForwardingServerCall<Q, R>
    implements GrpcStream.Receiver {
  private static final Logger log = LoggerFactory.getLogger(GrpcExchange.class);
  private static final Metadata.Key<String> ENCODING =
      Metadata.Key.of("grpc-encoding", Metadata.ASCII_STRING_MARSHALLER);

  /// A message starts with a compression flag and a 32-bit length.
  private static final int PREFIX_BYTES = 5;

  /// The estimated size of a call's context and futures.
  private static final int CALL_BYTES = 4096;

  /// The object overhead of a header name or value.
  private static final int HEADER_PART_BYTES = 32;

  /// Larger messages are parsed and started off the event loop.
  private static final int INLINE_BYTES = 64 * 1024;

  private final GrpcStream stream;
  private final Admission admission;
  private final int maxMessageBytes;
  private final RequestScope scope;
  private final AtomicBoolean closed = new AtomicBoolean();
  private Listener<Q> service = new Listener<>() {};
  private @Nullable String encoding;

  /// The message prefix: the length in the low 32 bits, and the compression flag above them.
  private long prefix;

  /// The number of prefix bytes received so far.
  private int prefixBytes;

  private @Nullable InboundBody body;
  private boolean halfClosed;
  private boolean streamClosed;

  /// Completes when the service has been handed the request; null until the request is complete.
  private @Nullable CompletableFuture<?> dispatched;

  GrpcExchange(
      ServerCall<Q, R> call,
      GrpcStream stream,
      Admission admission,
      Duration defaultTimeout,
      int maxMessageBytes) {
    super(call);
    this.stream = stream;
    this.admission = admission;
    this.maxMessageBytes = maxMessageBytes;
    this.scope =
        new RequestScope(
            stream.channel().eventLoop(),
            admission,
            CallContextInterceptor.timeout(defaultTimeout),
            stream::reset);
  }

  /// Takes over the stream's data and starts the service's call. The returned listener gets no
  /// message from grpc-java; the bytes arrive through [#onData].
  Listener<Q> start(Metadata headers, ServerCallHandler<Q, R> next) {
    stream.divertTo(this);
    scope.monitorTransfer(() -> 0);
    encoding = headers.get(ENCODING);
    try {
      scope.heap().grow(CALL_BYTES + heapBytes(headers));
    } catch (DbException e) {
      reject(e);
      return service;
    }
    Context context =
        new CallResources(
                scope.cancellation(),
                scope.heap(),
                scope.network(),
                admission.largeRequestExecutor())
            .bind();
    service = Contexts.interceptCall(context, this, headers, next);
    return new Listener<>() {
      @Override
      public void onHalfClose() {
        halfClosed = true;
        dispatchIfAdmitted();
      }

      @Override
      public void onCancel() {
        scope.disconnected();
        afterDispatch(service::onCancel);
      }

      @Override
      public void onComplete() {
        afterDispatch(service::onComplete);
      }

      @Override
      public void onReady() {
        if (!getMethodDescriptor().getType().serverSendsOneMessage()) {
          afterDispatch(service::onReady);
        }
      }
    };
  }

  private static long heapBytes(Metadata headers) {
    long bytes = 0;
    for (byte[] part : InternalMetadata.serialize(headers)) {
      bytes += HEADER_PART_BYTES + part.length;
    }
    return bytes;
  }

  /// Defers an event until dispatch has finished, because listeners expect serialized calls.
  private void afterDispatch(Runnable event) {
    if (dispatched == null) {
      event.run();
    } else {
      dispatched.whenComplete((_, _) -> event.run());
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
    if (prefixBytes < PREFIX_BYTES) {
      return;
    }
    if (closed.get()) {
      stream.openWindow();
      return;
    }
    if (messageBytes() > maxMessageBytes) {
      close(tooLarge(), new Metadata());
      return;
    }
    if (body == null) {
      body = new InboundBody(scope, stream.channel().alloc(), (int) messageBytes(), this::resume);
    }
    if (data.readableBytes() > messageBytes() - body.received()) {
      close(Status.INTERNAL.withDescription("Too many requests"), new Metadata());
      return;
    }
    body.append(data);
    if (body.isDecided() && messageBytes() > GrpcConnection.STREAM_WINDOW_BYTES / 4) {
      stream.openWindow();
    }
  }

  private Status tooLarge() {
    return Status.RESOURCE_EXHAUSTED.withDescription(
        "grpc: received message larger than max ("
            + maxMessageBytes
            + " bytes, proxy.grpc.serverMaxRecvSize)");
  }

  private void resume() {
    stream.openWindow();
    dispatchIfAdmitted();
  }

  /// Passes the request to the service once the client has half-closed and the body's memory is
  /// reserved. Called after each of the two events.
  private void dispatchIfAdmitted() {
    if (!halfClosed || streamClosed || closed.get()) {
      return;
    }
    if (body == null || body.received() < messageBytes()) {
      close(Status.INTERNAL.withDescription("Half-closed without a request"), new Metadata());
      return;
    }
    DbException rejection = body.failure();
    if (rejection != null) {
      reject(rejection);
    } else if (!body.isWaiting()) {
      byte[] message = body.take();
      boolean inline = !isCompressed() && message.length <= INLINE_BYTES;
      dispatched =
          CompletableFuture.completedFuture(message)
              .thenComposeAsync(
                  isCompressed() ? this::inflate : this::admit,
                  inline ? Runnable::run : admission.largeRequestExecutor())
              .whenComplete((_, error) -> {
                if (error != null) {
                  fail(error);
                }
              });
    }
  }

  /// Inflates twice, because the size must be known to reserve it.
  private CompletableFuture<Void> inflate(byte[] compressed) {
    int size = Gzip.inflatedSize(encoding, compressed, maxMessageBytes);
    if (size < 0) {
      throw tooLarge().asRuntimeException();
    }
    return scope
        .heap()
        .growWhenFree(size, scope.cancellation())
        .thenComposeAsync(
            _ -> admit(Gzip.inflate(compressed, size)), admission.largeRequestExecutor());
  }

  /// Reserves memory for the parsed message, then parses it and invokes the service.
  private CompletableFuture<Void> admit(byte[] message) {
    CompletableFuture<Void> granted =
        scope
            .heap()
            .growWhenFree(
                MethodMessages.estimateHeapBytes(getMethodDescriptor(), message),
                scope.cancellation());
    return granted.thenRunAsync(
        () -> {
          scope.cancellation().check();
          service.onMessage(MethodMessages.parse(getMethodDescriptor(), message));
          service.onHalfClose();
        },
        granted.isDone() ? Runnable::run : admission.largeRequestExecutor());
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
      super.close(MethodMessages.abbreviate(status), trailers);
    } finally {
      scope.execute(() -> {
        if (streamClosed) {
          scope.close();
        } else {
          scope.monitorTransfer(stream::sendPosition);
        }
      });
    }
  }

  @Override
  public void onClosed() {
    streamClosed = true;
    if (body != null) {
      body.close();
    }
    if (!closed.get()) {
      scope.disconnected();
    }
    if (closed.get()
        || dispatched == null
        || !getMethodDescriptor().getType().serverSendsOneMessage()) {
      scope.close();
    }
  }
}
