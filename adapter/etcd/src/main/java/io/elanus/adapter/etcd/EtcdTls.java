package io.elanus.adapter.etcd;

import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.grpc.netty.GrpcSslContexts;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.File;
import java.util.List;
import javax.net.ssl.SSLException;

/// Builds the TLS context for etcd from the `etcd.ssl.*` settings. Each server's certificate must
/// be valid for its host in `etcd.endpoints`.
final class EtcdTls {
  private EtcdTls() {}

  /// Reads the PEM files. Keys can be in PKCS #8, PKCS #1 or SEC 1 format.
  ///
  /// @throws DbException PARAMETER_INVALID if a file is missing or malformed
  static SslContext context(EtcdConfig config) {
    SslContextBuilder builder =
        GrpcSslContexts.configure(SslContextBuilder.forClient(), SslProvider.JDK)
            .protocols(
                config.sslMinVersion().equals("1.3")
                    ? List.of("TLSv1.3")
                    : List.of("TLSv1.3", "TLSv1.2"));
    try {
      if (!config.sslAuthorities().isEmpty()) {
        builder.trustManager(readable("etcd.ssl.tlsCACert", config.sslAuthorities()));
      }
      if (!config.sslCertificate().isEmpty()) {
        builder.keyManager(
            readable("etcd.ssl.tlsCert", config.sslCertificate()),
            readable("etcd.ssl.tlsKey", config.sslKey()));
      }
      return builder.build();
    } catch (IllegalArgumentException | SSLException e) {
      throw Settings.invalid("etcd.ssl", String.valueOf(e.getMessage())).causedBy(e);
    }
  }

  private static File readable(String key, String path) {
    File file = new File(path);
    if (!file.isFile() || !file.canRead()) {
      throw Settings.invalid(key, path + " does not exist or is not readable");
    }
    return file;
  }
}
