package io.elanus.server.transport;

import io.grpc.netty.GrpcSslContexts;
import io.netty.handler.ssl.ApplicationProtocolConfig;
import io.netty.handler.ssl.ApplicationProtocolConfig.Protocol;
import io.netty.handler.ssl.ApplicationProtocolConfig.SelectedListenerFailureBehavior;
import io.netty.handler.ssl.ApplicationProtocolConfig.SelectorFailureBehavior;
import io.netty.handler.ssl.ApplicationProtocolNames;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The reloadable TLS context of a port, built from the PEM files of a [TlsConfig]. A reload
/// affects only new connections.
///
/// Thread-safe.
public final class TlsIdentity {
  private static final Logger log = LoggerFactory.getLogger(TlsIdentity.class);

  /// Prefers HTTP/1.1: gRPC clients offer only HTTP/2, so a client that offers both is a REST
  /// client.
  private static final ApplicationProtocolConfig PROTOCOLS =
      new ApplicationProtocolConfig(
          Protocol.ALPN,
          SelectorFailureBehavior.NO_ADVERTISE,
          SelectedListenerFailureBehavior.ACCEPT,
          ApplicationProtocolNames.HTTP_1_1,
          ApplicationProtocolNames.HTTP_2);

  private record Files(PemFile certificate, PemFile key, @Nullable PemFile authorities) {}

  private record Loaded(
      Files files, SslContext context, long chainExpiryMs, long authorityExpiryMs) {}

  private final String settingPrefix;
  private final TlsConfig config;
  private volatile Loaded current;

  /// The last reload error, kept so that it is logged only once; empty after a success.
  private volatile String lastProblem = "";

  /// Loads the certificates and the private key.
  ///
  /// @throws IOException if a file is invalid; the message names its setting
  public TlsIdentity(TlsConfig config) throws IOException {
    this("tls", config);
  }

  /// Loads the files of settings that start with `settingPrefix` instead of `tls`.
  public TlsIdentity(String settingPrefix, TlsConfig config) throws IOException {
    this.settingPrefix = settingPrefix;
    this.config = config;
    current = load(read());
  }

  SslContext context() {
    return current.context();
  }

  /// Returns the Unix time at which the chain or the authorities expire; 0 if there are none.
  long expiryMs(boolean isAuthority) {
    return isAuthority ? current.authorityExpiryMs() : current.chainExpiryMs();
  }

  /// Returns a context that presents the same certificate as a gRPC client. Requires mutual TLS.
  public SslContext clientContext() throws IOException {
    Files files = current.files();
    return GrpcSslContexts.configure(SslContextBuilder.forClient(), SslProvider.JDK)
        .keyManager(files.key().privateKey(), files.certificate().certificates())
        .trustManager(Objects.requireNonNull(files.authorities()).certificates())
        .build();
  }

  /// Reloads the files if they have changed. If they are invalid or the key does not match the
  /// certificate, logs a warning and keeps the current context. Blocks on file I/O.
  public void refresh() {
    try {
      Files files = read();
      if (!files.equals(current.files())) {
        current = load(files);
        log.atInfo().addKeyValue("certificate", config.certificate()).log("certificates renewed");
      }
      lastProblem = "";
    } catch (IOException e) {
      String problem = String.valueOf(e.getMessage());
      if (!problem.equals(lastProblem)) {
        lastProblem = problem;
        log.atWarn()
            .addKeyValue("problem", problem)
            .log("cannot reload certificates; keeping the current ones");
      }
    }
  }

  private Files read() throws IOException {
    return new Files(
        PemFile.read(settingPrefix + ".serverPemPath", config.certificate()),
        PemFile.read(settingPrefix + ".serverKeyPath", config.key()),
        config.requiresClientCertificate()
            ? PemFile.read(settingPrefix + ".caPemPath", config.authorities())
            : null);
  }

  private static Loaded load(Files files) throws IOException {
    List<X509Certificate> chain = files.certificate().certificates();
    PrivateKey key = files.key().privateKey();
    if (!isKeyPair(key, chain.getFirst().getPublicKey())) {
      throw files
          .key()
          .error("is not the key of the certificate " + files.certificate().path(), null);
    }
    SslContextBuilder builder =
        SslContextBuilder.forServer(key, chain)
            .sslProvider(SslProvider.JDK)
            .protocols("TLSv1.3", "TLSv1.2")
            .applicationProtocolConfig(PROTOCOLS);
    if (files.authorities() != null) {
      builder.clientAuth(ClientAuth.REQUIRE).trustManager(files.authorities().certificates());
    }
    return new Loaded(
        files,
        builder.build(),
        files.certificate().expiryMs(/* isAuthority= */ false),
        files.authorities() == null ? 0 : files.authorities().expiryMs(/* isAuthority= */ true));
  }

  /// Tests whether the keys match by signing and verifying an empty message.
  private static boolean isKeyPair(PrivateKey privateKey, PublicKey publicKey) {
    String algorithm =
        switch (privateKey.getAlgorithm()) {
          case "RSA" -> "SHA256withRSA";
          case "EC" -> "SHA256withECDSA";
          default -> "EdDSA";
        };
    try {
      Signature signature = Signature.getInstance(algorithm);
      signature.initSign(privateKey);
      byte[] signed = signature.sign();
      signature.initVerify(publicKey);
      return signature.verify(signed);
    } catch (GeneralSecurityException e) {
      return false; // The keys use different algorithms.
    }
  }
}
