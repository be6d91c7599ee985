package io.elanus.server.transport;

import static java.util.Objects.requireNonNull;

import io.grpc.netty.GrpcHttp2ConnectionHandler;
import io.grpc.netty.InternalProtocolNegotiator;
import io.grpc.netty.InternalProtocolNegotiators;
import io.grpc.netty.ProtocolNegotiationEvent;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.util.AsciiString;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Multiplexes gRPC and HTTP/1.1 on one port. A connection that starts with the HTTP/2 preface,
/// after the TLS handshake if any, is passed to gRPC. Any other gets the HTTP pipeline.
///
/// This class uses internal APIs of grpc-java, so that library's version is pinned.
///
/// Thread-safe: each connection has its own handler.
final class SniffingNegotiator implements InternalProtocolNegotiator.ProtocolNegotiator {
  private final InternalProtocolNegotiator.ProtocolNegotiator plaintext =
      InternalProtocolNegotiators.serverPlaintext();
  private final ConnectionLimiter connections;
  private final PortContext grpcPort;
  private final Consumer<ClientConnection> http;
  private final @Nullable TlsIdentity tls;

  /// Creates the negotiator.
  ///
  /// @param http adds the HTTP handlers to a connection
  /// @param tls null for plaintext
  SniffingNegotiator(
      ConnectionLimiter connections,
      PortContext grpcPort,
      Consumer<ClientConnection> http,
      @Nullable TlsIdentity tls) {
    this.connections = connections;
    this.grpcPort = grpcPort;
    this.http = http;
    this.tls = tls;
  }

  @Override
  public AsciiString scheme() {
    return plaintext.scheme();
  }

  @Override
  public ChannelHandler newHandler(GrpcHttp2ConnectionHandler grpc) {
    return new Sniffer(grpc);
  }

  @Override
  public void close() {
    plaintext.close();
  }

  private final class Sniffer extends ByteToMessageDecoder {
    private final GrpcHttp2ConnectionHandler grpc;
    private @Nullable ProtocolNegotiationEvent pendingEvent;
    private @Nullable ClientConnection client;

    Sniffer(GrpcHttp2ConnectionHandler grpc) {
      this.grpc = grpc;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext context) {
      if (tls != null) {
        context.pipeline().addFirst(tls.context().newHandler(context.alloc()));
      }
      client = connections.admit(context.channel());
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) throws Exception {
      if (event instanceof ProtocolNegotiationEvent negotiation) {
        // gRPC's own handler must see this event, but only once it is in the pipeline.
        pendingEvent = negotiation;
      } else {
        super.userEventTriggered(context, event);
      }
    }

    /// Chooses the protocol by the first three bytes: the HTTP/2 preface starts with `PRI`. For
    /// HTTP/1.1, the handlers that gRPC has installed are removed.
    @Override
    protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out) {
      ProtocolNegotiationEvent event = pendingEvent;
      if (in.readableBytes() < 3 || event == null) {
        return;
      }
      int offset = in.readerIndex();
      boolean http2 =
          in.getByte(offset) == 'P'
              && in.getByte(offset + 1) == 'R'
              && in.getByte(offset + 2) == 'I';
      ChannelPipeline pipeline = context.pipeline();
      if (http2) {
        GrpcConnection.install(grpc, requireNonNull(client), grpcPort);
        pipeline.addAfter(context.name(), null, plaintext.newHandler(grpc));
        context.fireUserEventTriggered(event);
      } else {
        while (pipeline.last() != this) {
          pipeline.removeLast();
        }
        http.accept(requireNonNull(client));
      }
      pipeline.remove(this); // Hands the bytes read so far to the next handler.
    }
  }
}
