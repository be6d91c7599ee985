package io.elanus.server.rpc;

import io.elanus.frontend.grpc.CallGate;
import io.elanus.server.transport.TlsConfig;
import io.elanus.server.transport.TlsIdentity;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.ServerInterceptors;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.MetadataUtils;
import io.netty.handler.ssl.SslContext;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Authenticates internal RPC by a shared secret, mutual TLS, or both. A call without the secret is
/// closed before its request is read. The secret is a bearer token: only TLS protects it from
/// eavesdropping.
///
/// Thread-safe.
public final class InternalAuth implements ServerInterceptor {
  /// No authentication, for loopback only.
  public static final InternalAuth NONE = new InternalAuth("", null, "");

  private static final Metadata.Key<byte[]> SECRET =
      Metadata.Key.of("elanus-cluster-secret-bin", Metadata.BINARY_BYTE_MARSHALLER);

  private record Tls(TlsIdentity server, SslContext client) {}

  private final byte[] secret;
  private final @Nullable Tls tls;
  private final String serverName;

  private InternalAuth(String secret, @Nullable Tls tls, String serverName) {
    this.secret = secret.getBytes(StandardCharsets.UTF_8);
    this.tls = tls;
    this.serverName = serverName;
  }

  /// Reads the certificates, if any. The message of an [IOException] names the faulty setting.
  public static InternalAuth load(InternalAuthConfig config) throws IOException {
    if (!config.tlsEnabled()) {
      return new InternalAuth(config.secret(), null, "");
    }
    TlsIdentity identity =
        new TlsIdentity(
            "internaltls",
            new TlsConfig(
                TlsConfig.MUTUAL, config.certificate(), config.key(), config.authorities()));
    return new InternalAuth(
        config.secret(), new Tls(identity, identity.clientContext()), config.serverName());
  }

  /// Returns the identity of the internal port; null without TLS.
  public @Nullable TlsIdentity serverTls() {
    return tls == null ? null : tls.server();
  }

  /// Wraps `services` so that they reject calls without the shared secret, if one is configured.
  /// The port treats the calls of a service that is not wrapped as anonymous.
  public List<ServerServiceDefinition> protect(List<ServerServiceDefinition> services) {
    return services.stream().map(service -> ServerInterceptors.intercept(service, this)).toList();
  }

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    if (secret.length == 0 || MessageDigest.isEqual(headers.get(SECRET), secret)) {
      CallGate.current().admit("");
      return next.startCall(call, headers);
    }
    call.close(
        Status.UNAUTHENTICATED.withDescription(
            "the setting elanus.cluster.secret must be equal in all processes"),
        new Metadata());
    return new ServerCall.Listener<>() {};
  }

  /// Starts building a channel to another process's internal port.
  NettyChannelBuilder channel(String host, int port) {
    NettyChannelBuilder builder = NettyChannelBuilder.forAddress(host, port);
    if (secret.length > 0) {
      Metadata headers = new Metadata();
      headers.put(SECRET, secret);
      builder.intercept(MetadataUtils.newAttachHeadersInterceptor(headers));
    }
    if (!serverName.isEmpty()) {
      builder.overrideAuthority(serverName);
    }
    return tls == null ? builder.usePlaintext() : builder.sslContext(tls.client());
  }
}
