package io.elanus.server.rpc;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.Clock;
import io.elanus.frontend.grpc.client.ReplicationClient;
import io.elanus.server.transport.EventLoops;
import io.elanus.wire.meta.ReplicateConfig.Connection;
import io.elanus.wire.service.ReplicationConnector;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.channel.ChannelOption;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.io.IOException;
import java.net.URI;
import java.util.concurrent.TimeUnit;

/// Connects to the client ports of other clusters, with TLS if the URI starts with `https://`.
///
/// Thread-safe.
public record GrpcReplicationConnector(EventLoops loops, Clock clock, ReplicationTlsConfig tls)
    implements ReplicationConnector {
  private static final int DEFAULT_PORT = 19530;
  private static final int DEFAULT_TLS_PORT = 443;
  private static final int CONNECT_TIMEOUT_MS = 5_000;
  private static final int MAX_RESPONSE_BYTES = 256 << 20;

  /// Returns a client that connects on its first call. Throws `SERVICE_UNAVAILABLE` if the URI is
  /// invalid or a TLS file cannot be read.
  @Override
  public ReplicationClient connect(Connection connection) {
    try {
      return new ReplicationClient(connection, channel(URI.create(connection.uri())), clock);
    } catch (IOException | IllegalArgumentException e) {
      throw DbException.withExactMessage(
              ErrorCode.SERVICE_UNAVAILABLE,
              "cannot connect to " + connection.uri() + ": " + e.getMessage())
          .causedBy(e);
    }
  }

  private ManagedChannel channel(URI uri) throws IOException {
    if (uri.getHost() == null) {
      throw new IllegalArgumentException("expected http://host:port or https://host:port");
    }
    boolean secure = "https".equals(uri.getScheme());
    int port = uri.getPort() >= 0 ? uri.getPort() : secure ? DEFAULT_TLS_PORT : DEFAULT_PORT;
    String host = uri.getHost().replace("[", "").replace("]", "");
    return NettyChannelBuilder.forAddress(
            host, port, secure ? tls.credentials() : InsecureChannelCredentials.create())
        .directExecutor()
        .eventLoopGroup(loops.group())
        .channelType(NioSocketChannel.class)
        .withOption(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_TIMEOUT_MS)
        .maxInboundMessageSize(MAX_RESPONSE_BYTES)
        // The callers retry, so gRPC need not buffer requests.
        .disableRetry()
        .keepAliveTime(10, TimeUnit.SECONDS)
        .keepAliveTimeout(10, TimeUnit.SECONDS)
        .build();
  }
}
