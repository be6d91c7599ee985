package io.elanus.server.transport;

import io.elanus.base.config.Key;

/// TLS on the client port.
///
/// Immutable.
public record TlsConfig(
    @Key(
            value = "common.security.tlsMode",
            min = "0",
            max = "2",
            defaultValue = "0",
            doc =
                "TLS on the client port: 0 none, 1 the server shows a certificate, 2 clients must"
                    + " show one too.")
        int mode,
    @Key(
            value = "tls.serverPemPath",
            defaultValue = "configs/cert/server.pem",
            doc = "The server's certificate and those between it and the authority, as PEM.")
        String certificate,
    @Key(
            value = "tls.serverKeyPath",
            defaultValue = "configs/cert/server.key",
            doc = "The private key of the server's certificate, as PEM without a password.")
        String key,
    @Key(
            value = "tls.caPemPath",
            defaultValue = "configs/cert/ca.pem",
            doc = "Authorities whose certificates clients may show, as PEM; for mode 2.")
        String authorities) {

  public static final int MUTUAL = 2;

  public boolean isEnabled() {
    return mode > 0;
  }

  boolean requiresClientCertificate() {
    return mode == MUTUAL;
  }
}
