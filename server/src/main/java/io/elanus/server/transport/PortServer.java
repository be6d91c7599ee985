package io.elanus.server.transport;

import io.elanus.wire.http.HttpHandler;
import io.grpc.Server;
import io.grpc.ServerServiceDefinition;
import io.grpc.netty.NettyServerBuilder;
import io.netty.channel.ChannelOption;
import io.netty.channel.ServerChannelRecvByteBufAllocator;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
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

  /// Bounds the calls to an internal port that lack the secret.
  private static final Duration INTERNAL_ANONYMOUS_TIMEOUT = Duration.ofSeconds(10);

  /// The listen queue is first come, first served, so a busy loop must work it off quickly.
  private static final int ACCEPTS_PER_POLL = 64;

  private static final Map<String, String> CLOSE = Map.of("connection", "close");

  private final Server server;
  private final Set<ClientConnection> httpConnections = ConcurrentHashMap.newKeySet();
  private volatile boolean keepsAlive = true;

  /// Binds the port and starts serving.
  ///
  /// @param tls null for plaintext
  /// @param callTimeout bounds gRPC calls without a deadline; null for an internal port, whose
  ///   calls have no such bound and may overdraw the memory budget if they are small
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
    HttpHandler.Admitting handler =
        head ->
            rest.admit(head)
                .thenApply(admitted ->
                    admitted.mapReply(reply -> keepsAlive ? reply : reply.withHeaders(CLOSE)));
    boolean internal = callTimeout == null;
    int maxBytes = config.maxReceiveBytes();
    PortContext http = new PortContext(admission, config.httpTimeout(), maxBytes, internal);
    PortContext grpc =
        new PortContext(
            admission,
            Objects.requireNonNullElse(callTimeout, INTERNAL_ANONYMOUS_TIMEOUT),
            maxBytes,
            internal);
    ConnectionLimiter connections = new ConnectionLimiter(admission.budget(), tls != null);
    NettyServerBuilder builder =
        NettyServerBuilder.forAddress(new InetSocketAddress(config.bind(), config.port()))
            .bossEventLoopGroup(loops.group())
            .workerEventLoopGroup(loops.group())
            .channelType(NioServerSocketChannel.class)
            .withOption(
                ChannelOption.RECVBUF_ALLOCATOR,
                new ServerChannelRecvByteBufAllocator().maxMessagesPerRead(ACCEPTS_PER_POLL))
            .directExecutor()
            .maxInboundMessageSize(config.maxReceiveBytes())
            .flowControlWindow(GrpcConnection.STREAM_WINDOW_BYTES)
            .intercept(GrpcConnection.interceptor())
            // The official clients ping every 10 s, even when idle.
            .permitKeepAliveTime(5, TimeUnit.SECONDS)
            .permitKeepAliveWithoutCalls(true)
            .keepAliveTime(60, TimeUnit.SECONDS)
            .keepAliveTimeout(10, TimeUnit.SECONDS)
            .handshakeTimeout(NO_HANDSHAKE_LIMIT_DAYS, TimeUnit.DAYS)
            .protocolNegotiator(
                new SniffingNegotiator(
                    connections, grpc, client -> installHttp(client, http, handler), tls));
    if (internal) {
      builder.withChildOption(ChannelOption.ALLOCATOR, InternalBuffers.ALLOCATOR);
    } else {
      builder.maxConcurrentCallsPerConnection(GrpcConnection.MAX_STREAMS);
    }
    services.forEach(builder::addService);
    server = builder.build().start();
  }

  private void installHttp(ClientConnection client, PortContext http, HttpHandler handler) {
    httpConnections.add(client);
    client.channel().closeFuture().addListener(_ -> httpConnections.remove(client));
    HttpConnection.install(client, http, handler);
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
    httpConnections.forEach(ClientConnection::abort);
    server.shutdownNow();
  }
}
