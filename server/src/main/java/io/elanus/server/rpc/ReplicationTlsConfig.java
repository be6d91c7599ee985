package io.elanus.server.rpc;

import io.elanus.base.config.Key;
import io.grpc.ChannelCredentials;
import io.grpc.TlsChannelCredentials;
import java.io.File;
import java.io.IOException;

/// TLS settings for connections to other clusters whose URI starts with `https://`. The files are
/// read for each new client.
public record ReplicationTlsConfig(
    @Key(
            value = "elanus.replication.tls.caPemPath",
            defaultValue = "",
            doc =
                "PEM file with the CA certificates that verify other clusters. If empty, the JDK's trust store is used.")
        String authorities,
    @Key(
            value = "elanus.replication.tls.clientPemPath",
            defaultValue = "",
            doc = "PEM file with the client certificate for clusters that require mutual TLS.")
        String certificate,
    @Key(
            value = "elanus.replication.tls.clientKeyPath",
            defaultValue = "",
            doc = "PEM file with the unencrypted PKCS #8 private key of the client certificate.")
        String key) {
  ChannelCredentials credentials() throws IOException {
    TlsChannelCredentials.Builder tls = TlsChannelCredentials.newBuilder();
    if (!authorities.isEmpty()) {
      tls.trustManager(new File(authorities));
    }
    if (!certificate.isEmpty()) {
      tls.keyManager(new File(certificate), new File(key));
    }
    return tls.build();
  }
}
