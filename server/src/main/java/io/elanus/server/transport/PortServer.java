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

/// Serves gRPC and REST on one port. Handlers run on the event loop and must not block.
///
/// Thread-safe.
public final class PortServer implements AutoCloseable {
  /// Effectively disables gRPC's handshake timeout, which would close REST connections.
  private static final long NO_HANDSHAKE_LIMIT_DAYS = 3_650;

  private final Server server;

  /// Binds the port and starts serving.
  ///
  /// @param tls null for plaintext
  /// @param callTimeout bounds gRPC calls without a deadline; null for an internal port, whose
  ///   calls were admitted by the sending process
  /// @throws IOException if the port cannot be bound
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
            // The official clients ping every 10 s, even when idle.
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

  /// Returns the bound port.
  public int port() {
    return server.getPort();
  }

  /// Stops accepting calls and cancels those that are still in flight after one second.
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
