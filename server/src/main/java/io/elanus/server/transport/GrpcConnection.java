package io.elanus.server.transport;

import static java.util.Objects.requireNonNull;

import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.netty.GrpcHttp2ConnectionHandler;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http2.Http2Connection;
import io.netty.handler.codec.http2.Http2ConnectionAdapter;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2FrameListenerDecorator;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2Stream;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Diverts the request messages of one gRPC connection to [GrpcExchange]s.
///
/// grpc-java buffers a whole message before any interceptor learns its size, for any number of
/// streams at once. This listener sits in front of it and uses HTTP/2 flow control to hold a
/// message back at the client until its memory is reserved.
///
/// Confined to its channel's event loop.
final class GrpcConnection extends Http2FrameListenerDecorator {
  /// The bytes that a stream may send before it is admitted.
  static final int STREAM_WINDOW_BYTES = 128 * 1024;

  /// The maximum number of concurrent streams per connection. Clients queue further calls.
  static final int MAX_STREAMS = 1024;

  /// The flow control window that all streams share. Streams that wait for memory can occupy only a
  /// quarter of it. They must stay below half, because Netty renews a window only when half of it
  /// has been consumed.
  private static final int CONNECTION_WINDOW_BYTES = 4 * MAX_STREAMS * STREAM_WINDOW_BYTES;

  /// Passes a new stream to the interceptor. With a direct executor, interceptors run on the same
  /// thread while the stream's headers are being read.
  private static final ThreadLocal<@Nullable GrpcStream> OPENING_STREAM = new ThreadLocal<>();

  private final GrpcHttp2ConnectionHandler handler;
  private final Http2Connection connection;
  private final Map<Integer, GrpcStream> streams = new HashMap<>();
  private boolean windowEnlarged;

  private GrpcConnection(GrpcHttp2ConnectionHandler handler) {
    super(handler.decoder().frameListener());
    this.handler = handler;
    this.connection = handler.connection();
  }

  static void install(GrpcHttp2ConnectionHandler handler) {
    GrpcConnection listener = new GrpcConnection(handler);
    handler.decoder().frameListener(listener);
    // By default the read buffer is compacted every 16 reads, and grows to a megabyte in between.
    handler.setDiscardAfterReads(1);
    handler
        .connection()
        .addListener(
            new Http2ConnectionAdapter() {
              @Override
              public void onStreamClosed(Http2Stream closed) {
                GrpcStream stream = listener.streams.remove(closed.id());
                if (stream != null) {
                  stream.onClosed();
                }
              }
            });
  }

  /// Returns the interceptor that must precede all others on a server with such connections.
  ///
  /// @param defaultTimeout bounds calls whose client set no deadline
  static ServerInterceptor interceptor(
      Admission admission, Duration defaultTimeout, int maxMessageBytes) {
    return new ServerInterceptor() {
      @Override
      public <Q, R> ServerCall.Listener<Q> interceptCall(
          ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {

        GrpcStream stream =
            requireNonNull(OPENING_STREAM.get(), "the server needs a direct executor");
        if (!call.getMethodDescriptor().getType().clientSendsOneMessage()) {
          return new GrpcStreamingExchange<>(call, stream, admission).start(headers, next);
        }
        return new GrpcExchange<>(call, stream, admission, defaultTimeout, maxMessageBytes)
            .start(headers, next);
      }
    };
  }

  @Override
  public void onHeadersRead(
      ChannelHandlerContext context,
      int id,
      Http2Headers headers,
      int dependency,
      short weight,
      boolean exclusive,
      int padding,
      boolean endOfStream)
      throws Http2Exception {
    if (!windowEnlarged) {
      windowEnlarged = true;
      connection
          .local()
          .flowController()
          .incrementWindowSize(connection.connectionStream(), CONNECTION_WINDOW_BYTES);
    }
    GrpcStream stream = new GrpcStream(context, handler, connection.stream(id));
    if (streams.putIfAbsent(id, stream) != null) {
      stream.reset(); // gRPC requests have no trailers.
      return;
    }
    OPENING_STREAM.set(stream);
    try {
      super.onHeadersRead(
          context, id, headers, dependency, weight, exclusive, padding, endOfStream);
    } finally {
      OPENING_STREAM.set(null);
    }
  }

  @Override
  public int onDataRead(
      ChannelHandlerContext context, int id, ByteBuf data, int padding, boolean endOfStream)
      throws Http2Exception {
    GrpcStream stream = streams.get(id);
    if (stream == null || !stream.isDiverted()) {
      return super.onDataRead(context, id, data, padding, endOfStream);
    }
    int consumed = stream.onData(data);
    // grpc-java still needs the frame, to track liveness and the end of the stream.
    return consumed + super.onDataRead(context, id, Unpooled.EMPTY_BUFFER, padding, endOfStream);
  }

  @Override
  public void onWindowUpdateRead(ChannelHandlerContext context, int id, int increment)
      throws Http2Exception {
    GrpcStream stream = streams.get(id);
    if (stream != null) {
      stream.onWindowUpdate(increment);
    }
    super.onWindowUpdateRead(context, id, increment);
  }
}
