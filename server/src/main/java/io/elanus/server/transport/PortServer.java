package io.elanus.server.transport;

import io.elanus.wire.http.HttpHandler;
import io.grpc.Server;
import io.grpc.ServerServiceDefinition;
import io.grpc.netty.NettyServerBuilder;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// gRPC and REST on one port. Handlers run on the event loop: they must not block it.
///
/// Thread-safe.
public final class PortServer implements AutoCloseable {
  /// gRPC closes a connection on which its own handshake is late; a REST connection never makes
  /// one.
  private static final long NO_HANDSHAKE_LIMIT_DAYS = 3_650;

  private final Server server;

  /// Listens at once. Throws [java.io.IOException] when the port can't be had.
  ///
  /// @param tls null for plain text
  /// @param callTimeout bounds gRPC calls without a deadline; null for an internal port, whose
  ///   calls were admitted by the process that sends them
  public PortServer(
      PortConfig config,
      @Nullable TlsIdentity tls,
      EventLoops loops,
      List<ServerServiceDefinition> services,
      HttpHandler rest,
      Admission admission,
      @Nullable Duration callTimeout)
      throws IOException {
    HttpConnection.Shared http =
        new HttpConnection.Shared(rest, admission, config.httpTimeout(), config.maxReceiveBytes());
    ConnectionLimiter connections = new ConnectionLimiter(admission.budget());
    NettyServerBuilder builder =
        NettyServerBuilder.forAddress(new InetSocketAddress(config.bind(), config.port()))
            .bossEventLoopGroup(loops.group())
            .workerEventLoopGroup(loops.group())
            .channelType(NioServerSocketChannel.class)
            .directExecutor()
            .maxInboundMessageSize(config.maxReceiveBytes())
            .flowControlWindow(4 << 20)
            // The official clients ping every 10 s, with and without calls under way.
            .permitKeepAliveTime(5, TimeUnit.SECONDS)
            .permitKeepAliveWithoutCalls(true)
            .keepAliveTime(60, TimeUnit.SECONDS)
            .keepAliveTimeout(10, TimeUnit.SECONDS)
            .handshakeTimeout(NO_HANDSHAKE_LIMIT_DAYS, TimeUnit.DAYS)
            .protocolNegotiator(
                new SniffingNegotiator(
                    connections,
                    callTimeout == null ? _ -> {} : GrpcConnection::install,
                    pipeline -> HttpConnection.install(pipeline, http),
                    tls));
    if (callTimeout != null) {
      builder
          .flowControlWindow(GrpcConnection.STREAM_WINDOW_BYTES)
          .maxConcurrentCallsPerConnection(GrpcConnection.MAX_STREAMS)
          .intercept(GrpcConnection.interceptor(admission, callTimeout, config.maxReceiveBytes()));
    }
    services.forEach(builder::addService);
    server = builder.build().start();
  }

  /// The port listened on.
  public int port() {
    return server.getPort();
  }

  /// Takes no new calls, gives those under way a moment, then closes.
  @Override
  public void close() {
    server.shutdown();
    try {
      if (!server.awaitTermination(1, TimeUnit.SECONDS)) {
        server.shutdownNow();
        server.awaitTermination(1, TimeUnit.SECONDS);
      }
    } catch (InterruptedException e) {
      server.shutdownNow();
      Thread.currentThread().interrupt();
    }
  }
}
