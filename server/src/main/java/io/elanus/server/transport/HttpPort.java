package io.elanus.server.transport;

import io.elanus.base.memory.MemoryUse;
import io.elanus.wire.http.HttpHandler;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.socket.SocketChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.handler.ssl.OptionalSslHandler;
import io.netty.handler.ssl.SslHandler;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// An HTTP/1.1 port, for management.
///
/// Thread-safe.
public final class HttpPort implements AutoCloseable {
  private static final int MAX_BODY_BYTES = 1 << 20;

  /// The port has this fraction of the client port's connections.
  private static final int CONNECTIONS_DIVISOR = 4;

  private final Channel channel;

  /// The TLS of a port, which tells from the first bytes whether a connection uses it.
  ///
  /// @param plaintext serves the connections that do not
  public record Tls(TlsIdentity identity, HttpHandler plaintext) {
    private HttpHandler.Admitting install(Channel connection, HttpHandler secure) {
      connection.pipeline().addLast(new OptionalSslHandler(identity.context()));
      return head ->
          (connection.pipeline().get(SslHandler.class) == null ? plaintext : secure).admit(head);
    }
  }

  /// Binds the port and starts serving `handler` on the event loops.
  ///
  /// @param port 0 selects a free port
  /// @param tls null to serve `handler` in plaintext
  /// @throws IOException if the port cannot be bound
  public HttpPort(
      String bind,
      int port,
      @Nullable Tls tls,
      EventLoops loops,
      HttpHandler handler,
      Admission admission)
      throws IOException {
    PortContext http =
        new PortContext(admission, Duration.ofSeconds(30), MAX_BODY_BYTES, /* internal= */ false);
    long connectionBytes =
        admission.budget().pool(MemoryUse.NETWORK).guaranteedBytes() / CONNECTIONS_DIVISOR;
    ConnectionLimiter connections =
        new ConnectionLimiter(admission.budget(), tls != null, connectionBytes);
    ChannelFuture bound =
        new ServerBootstrap()
            .group(loops.group())
            .channel(NioServerSocketChannel.class)
            .childHandler(
                new ChannelInitializer<SocketChannel>() {
                  @Override
                  protected void initChannel(SocketChannel connection) {
                    HttpHandler served = tls == null ? handler : tls.install(connection, handler);
                    HttpConnection.install(connections.admit(connection), http, served);
                  }
                })
            .bind(new InetSocketAddress(bind, port))
            .awaitUninterruptibly();
    if (!bound.isSuccess()) {
      throw new IOException(bound.cause());
    }
    channel = bound.channel();
  }

  /// Returns the bound port.
  public int port() {
    return ((InetSocketAddress) channel.localAddress()).getPort();
  }

  @Override
  public void close() {
    channel.close().awaitUninterruptibly(1_000);
  }
}
