package io.elanus.server.transport;

import io.elanus.wire.http.HttpHandler;
import io.grpc.Server;
import io.grpc.ServerServiceDefinition;
import io.grpc.netty.NettyServerBuilder;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// Serves gRPC and REST on one port. Handlers run on the event loop and must not block.
///
/// Thread-safe.
public final class PortServer implements AutoCloseable {
  /// Effectively disables gRPC's handshake timeout, which would close REST connections.
  private static final long NO_HANDSHAKE_LIMIT_DAYS = 3_650;

  private static final Map<String, String> CLOSE = Map.of("connection", "close");

  private final Server server;
  private final Set<Channel> httpConnections = ConcurrentHashMap.newKeySet();
  private volatile boolean keepsAlive = true;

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
    HttpHandler handler =
        call -> rest.handle(call).thenApply(reply -> keepsAlive ? reply : reply.withHeaders(CLOSE));
    HttpConnection.Shared http =
        new HttpConnection.Shared(
            handler, admission, config.httpTimeout(), config.maxReceiveBytes());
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
                    pipeline -> installHttp(pipeline, http),
                    tls));
    if (callTimeout == null) {
      builder.withChildOption(ChannelOption.ALLOCATOR, InternalBuffers.ALLOCATOR);
    } else {
      builder
          .flowControlWindow(GrpcConnection.STREAM_WINDOW_BYTES)
          .maxConcurrentCallsPerConnection(GrpcConnection.MAX_STREAMS)
          .intercept(GrpcConnection.interceptor(admission, callTimeout, config.maxReceiveBytes()));
    }
    services.forEach(builder::addService);
    server = builder.build().start();
  }

  private void installHttp(ChannelPipeline pipeline, HttpConnection.Shared http) {
    Channel channel = pipeline.channel();
    httpConnections.add(channel);
    channel.closeFuture().addListener(_ -> httpConnections.remove(channel));
    HttpConnection.install(pipeline, http);
  }

  /// Closes each HTTP/1.1 connection after its next response, so that its client reconnects through
  /// the load balancer before the port shuts down.
  public void stopKeepAlive() {
    keepsAlive = false;
  }

  /// Stops accepting connections and calls. Calls in flight continue.
  public void shutdown() {
    server.shutdown();
  }

  /// Returns whether the port has shut down and all calls have finished.
  public boolean isTerminated() {
    return server.isTerminated();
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
        cancelCalls();
        server.awaitTermination(1, TimeUnit.SECONDS);
      }
    } catch (InterruptedException e) {
      cancelCalls();
      Thread.currentThread().interrupt();
    }
  }

  private void cancelCalls() {
    for (Channel channel : httpConnections) {
      ChannelHandlerContext first = channel.pipeline().firstContext();
      if (first != null) {
        first.close(); // Unlike Channel.close(), this does not wait for the running exchange.
      }
    }
    server.shutdownNow();
  }
}
