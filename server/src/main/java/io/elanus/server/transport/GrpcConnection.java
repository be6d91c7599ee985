package io.elanus.server.transport;

import static java.util.Objects.requireNonNull;

import io.elanus.base.memory.Reservation;
import io.grpc.InternalMetadata;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.netty.GrpcHttp2ConnectionHandler;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http2.Http2Connection;
import io.netty.handler.codec.http2.Http2ConnectionAdapter;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2FrameListenerDecorator;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2Settings;
import io.netty.handler.codec.http2.Http2Stream;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.jspecify.annotations.Nullable;

/// Diverts the request messages of one gRPC connection to [GrpcExchange]s.
///
/// grpc-java buffers a whole message before any interceptor learns its size, for any number of
/// streams at once. This listener sits in front of it and uses HTTP/2 flow control to hold a
/// message back at the client until its memory is reserved. It also bounds the state that a client
/// can create in the HTTP/2 codec and in streams that never reach a service.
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

  /// The size of an HPACK table before any setting. The encoder's table must not grow at the
  /// client's request, because responses repeat what the client has sent.
  private static final int HEADER_TABLE_BYTES = 4096;

  /// The encoder buffers every change of the table's size until it writes headers.
  private static final int MAX_HEADER_TABLE_CHANGES = 16;

  /// The memory of a stream that grpc-java rejects itself, such as a call of an unknown method. Its
  /// response can repeat 8 KB of headers in percent-encoding.
  private static final int REJECTED_STREAM_BYTES = 40 * 1024;

  /// The estimated size of a call's context and futures.
  private static final int CALL_BYTES = 4096;

  /// The object overhead of a header name or value.
  private static final int HEADER_PART_BYTES = 32;

  /// Passes a new stream to the interceptor. With a direct executor, interceptors run on the same
  /// thread while the stream's headers are being read.
  private static final ThreadLocal<@Nullable GrpcStream> OPENING_STREAM = new ThreadLocal<>();

  /// grpc-java logs a stack trace for each invalid frame and each failed connection, on the event
  /// loop, so any client could fill the disk. The field keeps the loggers and their levels from
  /// being collected.
  private static final List<Logger> GRPC_LOGS =
      List.of(
          Logger.getLogger("io.grpc.netty.NettyServerHandler"),
          Logger.getLogger("io.grpc.netty.NettyServerTransport"));

  static {
    GRPC_LOGS.stream()
        .filter(logger -> logger.getLevel() == null)
        .forEach(logger -> logger.setLevel(Level.SEVERE));
  }

  private final GrpcHttp2ConnectionHandler handler;
  private final ClientConnection client;
  private final PortContext port;
  private final Http2Connection connection;
  private final Map<Integer, GrpcStream> streams = new HashMap<>();
  private boolean windowEnlarged;
  private int headerTableChanges;

  private GrpcConnection(
      GrpcHttp2ConnectionHandler handler, ClientConnection client, PortContext port) {
    super(handler.decoder().frameListener());
    this.handler = handler;
    this.client = client;
    this.port = port;
    this.connection = handler.connection();
  }

  static void install(
      GrpcHttp2ConnectionHandler handler, ClientConnection client, PortContext port) {
    GrpcConnection listener = new GrpcConnection(handler, client, port);
    handler.decoder().frameListener(listener);
    // By default the read buffer is compacted every 16 reads, and grows to a megabyte in between.
    handler.setDiscardAfterReads(1);
    handler
        .connection()
        .addListener(
            new Http2ConnectionAdapter() {
              @Override
              public void onStreamHalfClosed(Http2Stream halfClosed) {
                if (halfClosed.state() == Http2Stream.State.HALF_CLOSED_LOCAL) {
                  GrpcStream stream = listener.streams.get(halfClosed.id());
                  if (stream != null) {
                    stream.onResponseSent();
                  }
                }
              }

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
  static ServerInterceptor interceptor() {
    return new ServerInterceptor() {
      @Override
      public <Q, R> ServerCall.Listener<Q> interceptCall(
          ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
        GrpcStream stream =
            requireNonNull(OPENING_STREAM.get(), "the server needs a direct executor");
        return call.getMethodDescriptor().getType().clientSendsOneMessage()
            ? new GrpcExchange<>(call, stream).start(headers, next)
            : new GrpcStreamingExchange<>(call, stream).start(headers, next);
      }
    };
  }

  /// Estimates the heap of a call with these headers, without its messages.
  static long callBytes(Metadata headers) {
    long bytes = CALL_BYTES;
    for (byte[] part : InternalMetadata.serialize(headers)) {
      bytes += HEADER_PART_BYTES + part.length;
    }
    return bytes;
  }

  GrpcHttp2ConnectionHandler handler() {
    return handler;
  }

  ClientConnection client() {
    return client;
  }

  PortContext port() {
    return port;
  }

  /// Resets a stream for which there is no memory. Clients may retry such a call.
  ///
  /// @param bytes what the stream holds until grpc-java has worked off its write queue. A client
  ///   that opens streams faster than that is disconnected.
  void refuse(GrpcStream stream, long bytes) {
    Reservation queued = client.limiter().allowance().open("the refused call");
    queued.force(bytes);
    stream.reset(Http2Error.REFUSED_STREAM);
    client.channel().eventLoop().execute(queued::close);
    if (client.limiter().isOverdrawn()) {
      client.abort();
    }
  }

  @Override
  public void onSettingsRead(ChannelHandlerContext context, Http2Settings settings)
      throws Http2Exception {
    Long tableBytes = settings.headerTableSize();
    if (tableBytes != null && ++headerTableChanges > MAX_HEADER_TABLE_CHANGES) {
      throw disconnect("too many changes of the header table size");
    }
    if (tableBytes != null && tableBytes > HEADER_TABLE_BYTES) {
      handler
          .encoder()
          .configuration()
          .headersConfiguration()
          .maxHeaderTableSize(HEADER_TABLE_BYTES);
    }
    super.onSettingsRead(context, settings);
  }

  /// Closes the socket, and returns the error that makes the decoder drop the rest of its input.
  private Http2Exception disconnect(String reason) {
    client.abort();
    return Http2Exception.connectionError(Http2Error.ENHANCE_YOUR_CALM, "%s", reason);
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
    // One header can become thousands, because grpc-java splits binary values at commas.
    boolean tooManyHeaders = headers.size() > BoundedHeaders.MAX_HEADERS;
    if (!client.channel().isActive() || (tooManyHeaders && !client.isIdentified())) {
      throw disconnect("the connection is closed");
    }
    if (!windowEnlarged) {
      windowEnlarged = true;
      connection
          .local()
          .flowController()
          .incrementWindowSize(connection.connectionStream(), CONNECTION_WINDOW_BYTES);
    }
    GrpcStream stream = new GrpcStream(context, this, connection.stream(id));
    GrpcStream existing = streams.putIfAbsent(id, stream);
    if (existing != null) {
      existing.reset(Http2Error.CANCEL); // gRPC requests have no trailers.
      return;
    }
    if (tooManyHeaders) {
      stream.reset(Http2Error.ENHANCE_YOUR_CALM);
      return;
    }
    if (headers.contains(HttpHeaderNames.AUTHORIZATION) && !client.mayLogIn()) {
      stream.reset(Http2Error.REFUSED_STREAM);
      return;
    }
    OPENING_STREAM.set(stream);
    try {
      super.onHeadersRead(
          context, id, headers, dependency, weight, exclusive, padding, endOfStream);
    } finally {
      OPENING_STREAM.set(null);
      if (streams.containsKey(id)) {
        stream.reserveOverhead(REJECTED_STREAM_BYTES);
      }
    }
  }

  @Override
  public void onRstStreamRead(ChannelHandlerContext context, int id, long errorCode)
      throws Http2Exception {
    GrpcStream stream = streams.get(id);
    if (stream != null) {
      stream.onCancelled();
    }
    super.onRstStreamRead(context, id, errorCode);
  }

  @Override
  public int onDataRead(
      ChannelHandlerContext context, int id, ByteBuf data, int padding, boolean endOfStream)
      throws Http2Exception {
    GrpcStream stream = streams.get(id);
    // The data of a stream that grpc-java has rejected is dropped.
    int consumed = stream != null && stream.isDiverted() ? stream.onData(data) : 0;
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
