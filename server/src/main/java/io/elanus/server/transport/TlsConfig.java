package io.elanus.server.transport;

import io.elanus.base.config.Key;

/// TLS settings of the client port.
public record TlsConfig(
    @Key(
            value = "common.security.tlsMode",
            empty = Key.Empty.REJECTED,
            min = "0",
            max = "2",
            defaultValue = "0",
            doc = "TLS mode of the client port: 0 for plaintext, 1 for TLS, 2 for mutual TLS.")
        int mode,
    @Key(
            value = "tls.serverPemPath",
            empty = Key.Empty.REJECTED,
            defaultValue = "configs/cert/server.pem",
            doc = "PEM file with the server certificate followed by any intermediate certificates.")
        String certificate,
    @Key(
            value = "tls.serverKeyPath",
            empty = Key.Empty.REJECTED,
            defaultValue = "configs/cert/server.key",
            doc = "PEM file with the server's unencrypted private key.")
        String key,
    @Key(
            value = "tls.caPemPath",
            empty = Key.Empty.REJECTED,
            defaultValue = "configs/cert/ca.pem",
            doc = "PEM file with the CA certificates that verify clients under mutual TLS.")
        String authorities) {

  /// The `mode` in which clients must present a certificate.
  public static final int MUTUAL = 2;

  public boolean isEnabled() {
    return mode > 0;
  }

  /// Returns the settings of another port that uses the same files.
  public TlsConfig withMode(int newMode) {
    return new TlsConfig(newMode, certificate, key, authorities);
  }

  boolean requiresClientCertificate() {
    return mode == MUTUAL;
  }
}
