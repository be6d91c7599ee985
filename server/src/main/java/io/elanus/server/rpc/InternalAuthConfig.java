package io.elanus.server.rpc;

import io.elanus.base.config.Key;
import io.elanus.base.error.DbException;

/// Settings for authenticating internal RPC.
public record InternalAuthConfig(
    @Key(
            value = "elanus.cluster.secret",
            empty = Key.Empty.REJECTED,
            defaultValue = "",
            doc =
                "Secret of at least 16 characters that all processes of a cluster share. This or"
                    + " mutual TLS is required unless `elanus.cluster.bind` is a loopback address.")
        String secret,
    @Key(
            value = "elanus.cluster.replaceSecret",
            empty = Key.Empty.REJECTED,
            defaultValue = "false",
            doc =
                "Whether this process may make its `elanus.cluster.secret` that of a stopped cluster"
                    + " that has another. Like `elanus.storage.forceStart`, it takes the current date"
                    + " in a file or a variable.")
        boolean mayReplaceSecret,
    @Key(
            value = "common.security.internaltlsEnabled",
            empty = Key.Empty.REJECTED,
            defaultValue = "false",
            doc = "Whether the processes of a cluster use mutual TLS with each other.")
        boolean tlsEnabled,
    @Key(
            value = "internaltls.serverPemPath",
            empty = Key.Empty.REJECTED,
            defaultValue = "configs/cert/server.pem",
            doc =
                "PEM file with this process's certificate chain for internal RPC, as both"
                    + " server and client.")
        String certificate,
    @Key(
            value = "internaltls.serverKeyPath",
            empty = Key.Empty.REJECTED,
            defaultValue = "configs/cert/server.key",
            doc = "PEM file with the unencrypted private key of `internaltls.serverPemPath`.")
        String key,
    @Key(
            value = "internaltls.caPemPath",
            empty = Key.Empty.REJECTED,
            defaultValue = "configs/cert/ca.pem",
            doc =
                "PEM file with the CA certificates that verify the other processes of the cluster.")
        String authorities,
    @Key(
            value = "internaltls.sni",
            defaultValue = "",
            doc =
                "Name expected in other processes' certificates. Defaults to their advertised"
                    + " address.")
        String serverName) {
  private static final int MIN_SECRET_CHARS = 16;

  public InternalAuthConfig {
    if (!secret.isEmpty() && secret.length() < MIN_SECRET_CHARS) {
      throw DbException.invalid(
          "setting elanus.cluster.secret must have at least " + MIN_SECRET_CHARS + " characters");
    }
  }

  /// Returns whether a shared secret or mutual TLS is configured.
  public boolean isEnabled() {
    return tlsEnabled || !secret.isEmpty();
  }

  @Override
  public String toString() {
    return "InternalAuthConfig[tlsEnabled=" + tlsEnabled + "]"; // Keeps the secret out of logs.
  }
}
