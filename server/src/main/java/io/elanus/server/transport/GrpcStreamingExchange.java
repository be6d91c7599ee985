package io.elanus.server.transport;

import io.elanus.base.error.DbException;
import io.elanus.frontend.grpc.MethodMessages;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.ForwardingServerCall.SimpleForwardingServerCall;
import io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/// One gRPC call with a stream of small request messages. It reserves memory for each message until
/// the service has taken it, and gives the service a reservation that lasts as long as the call.
///
/// The flow control window opens only once the service has started, so a client that is not
/// authenticated cannot send more than the initial window. From then on, the service's protocol
/// must pace the client: one that runs ahead exhausts its reservation and is disconnected, as is
/// one that stalls.
///
/// Confined to the event loop, except for the methods of [ServerCall].
final class GrpcStreamingExchange<Q, R> extends SimpleForwardingServerCall<Q, R>
    implements GrpcStream.Receiver {
  private static final int MAX_MESSAGE_BYTES = 2 << 20;
  private static final Duration MAX_LIFETIME = Duration.ofDays(1);

  /// A message starts with a compression flag and a 32-bit length.
  private static final int PREFIX_BYTES = 5;

  /// The estimated size of the objects of a parsed message.
  private static final int OVERHEAD_BYTES = 4096;

  private final GrpcStream stream;
  private final RequestScope scope;
  private final AtomicBoolean closed = new AtomicBoolean();
  private final ByteBuffer prefix = ByteBuffer.allocate(PREFIX_BYTES);

  /// The reserved size of each message that has been delivered but not taken, oldest first.
  private final ArrayDeque<Long> untaken = new ArrayDeque<>();

  private Listener<Q> service = new Listener<>() {};
  private @Nullable ByteBuffer message;
  private boolean requested;
  private boolean halfClosed;
  private long receivedBytes;

  GrpcStreamingExchange(ServerCall<Q, R> call, GrpcStream stream) {
    super(call);
    this.stream = stream;
    this.scope = stream.open(CallContextInterceptor.timeout(MAX_LIFETIME));
  }

  /// Takes over the stream's data and starts the service's call.
  Listener<Q> start(Metadata headers, ServerCallHandler<Q, R> next) {
    Context context = stream.divertTo(this, GrpcConnection.callBytes(headers));
    scope.monitorTransfer(() -> receivedBytes);
    service = Contexts.interceptCall(context, this, headers, next);
    return new SimpleForwardingServerCallListener<>(service) {
      @Override
      public void onHalfClose() {
        halfClosed = true;
        if (!stream.isHeld()) {
          super.onHalfClose();
        }
      }

      @Override
      public void onCancel() {
        stream.onCancelled();
        super.onCancel();
      }
    };
  }

  @Override
  public void onResumed() {
    scope.monitorTransfer(() -> receivedBytes);
    if (halfClosed) {
      service.onHalfClose();
    }
  }

  @Override
  public void onOverload(DbException error) {
    close(Status.RESOURCE_EXHAUSTED.withDescription(error.getMessage()), new Metadata());
  }

  @Override
  public void onDeadline() {
    close(Status.DEADLINE_EXCEEDED, new Metadata());
  }

  /// A service requests one message when it starts, and another after each one that it has taken.
  @Override
  public void request(int count) {
    super.request(count);
    scope.execute(() -> {
      if (requested && !untaken.isEmpty()) {
        scope.heap().shrink(untaken.removeFirst());
      }
      requested = true;
      stream.openWindow();
    });
  }

  @Override
  @SuppressWarnings("ByteBufferBackingArray") // The buffers are from ByteBuffer.allocate.
  public void onData(ByteBuf data) {
    receivedBytes += data.readableBytes();
    try {
      while (data.isReadable() && !closed.get()) {
        ByteBuffer target = message == null ? prefix : message;
        int length = Math.min(target.remaining(), data.readableBytes());
        data.readBytes(target.array(), target.position(), length);
        target.position(target.position() + length);
        if (message == null && !prefix.hasRemaining()) {
          message = allocate();
        }
        if (message != null && !message.hasRemaining()) {
          byte[] complete = message.array();
          message = null;
          deliver(complete);
        }
      }
    } catch (DbException e) {
      onOverload(e);
    } catch (StatusRuntimeException e) {
      close(e.getStatus(), new Metadata());
    }
  }

  private ByteBuffer allocate() {
    int length = prefix.getInt(1);
    if (prefix.get(0) != 0) {
      throw Status.UNIMPLEMENTED
          .withDescription("streamed requests cannot be compressed")
          .asRuntimeException();
    }
    if (length < 0 || length > MAX_MESSAGE_BYTES) {
      throw Status.RESOURCE_EXHAUSTED
          .withDescription("a streamed request has at most " + MAX_MESSAGE_BYTES + " bytes")
          .asRuntimeException();
    }
    prefix.clear();
    scope.heap().grow(length);
    return ByteBuffer.allocate(length);
  }

  private void deliver(byte[] bytes) {
    long parsed = OVERHEAD_BYTES + MethodMessages.estimateHeapBytes(getMethodDescriptor(), bytes);
    scope.heap().grow(parsed);
    untaken.add(bytes.length + parsed);
    service.onMessage(MethodMessages.parse(getMethodDescriptor(), bytes));
  }

  /// Ignores all calls but the first: the service and the transport can fail concurrently.
  @Override
  public synchronized void close(Status status, Metadata trailers) {
    if (closed.compareAndSet(false, true)) {
      super.close(MethodMessages.abbreviate(status), trailers);
      scope.execute(stream::release);
    }
  }

  @Override
  public synchronized void sendHeaders(Metadata headers) {
    if (!closed.get()) {
      super.sendHeaders(headers);
    }
  }

  @Override
  public synchronized void sendMessage(R response) {
    if (!isReady()) {
      close(Status.RESOURCE_EXHAUSTED.withDescription("responses are not read"), new Metadata());
    } else if (!closed.get()) {
      super.sendMessage(response);
    }
  }

  @Override
  public void onClosed() {
    scope.disconnected();
    untaken.clear();
    stream.release();
  }
}
