package io.elanus.adapter.etcd;

import io.elanus.base.config.Key;
import io.elanus.base.config.Settings;
import java.net.URI;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;

/// Connection settings for the etcd metadata store.
public record EtcdConfig(
    @Key(
            value = "etcd.endpoints",
            defaultValue = "localhost:2379",
            doc = "Comma-separated `host:port` addresses of the etcd servers.")
        String endpoints,
    @Key(
            value = "etcd.rootPath",
            defaultValue = "by-dev",
            doc = "Prefix of all etcd keys. Clusters that share an etcd need distinct values.")
        String rootPath,
    @Key(
            value = "etcd.metaSubPath",
            defaultValue = "meta",
            doc = "Path under `etcd.rootPath` that holds the metadata.")
        String metaSubPath,
    @Key(
            value = "etcd.requestTimeout",
            defaultValue = "10000",
            unit = "ms",
            doc = "Timeout of a single etcd request.")
        Duration requestTimeout,
    @Key(
            value = "etcd.auth.enabled",
            empty = Key.Empty.REJECTED,
            defaultValue = "false",
            doc = "Whether to authenticate to etcd with a user name and password.")
        boolean authEnabled,
    @Key(
            value = "etcd.auth.userName",
            defaultValue = "",
            doc = "User name for etcd authentication.")
        String userName,
    @Key(value = "etcd.auth.password", defaultValue = "", doc = "Password for etcd authentication.")
        String password,
    @Key(
            value = "etcd.ssl.enabled",
            empty = Key.Empty.REJECTED,
            defaultValue = "false",
            doc = "Whether to connect to etcd over TLS.")
        boolean sslEnabled,
    @Key(
            value = "etcd.ssl.tlsCACert",
            defaultValue = "",
            doc =
                "PEM file with the CA certificates that verify etcd. If empty, the JVM's trust"
                    + " store is used.")
        String sslAuthorities,
    @Key(
            value = "etcd.ssl.tlsCert",
            defaultValue = "",
            doc = "PEM file with the client certificate chain, if etcd requires one.")
        String sslCertificate,
    @Key(
            value = "etcd.ssl.tlsKey",
            defaultValue = "",
            doc = "PEM file with the unencrypted private key of `etcd.ssl.tlsCert`.")
        String sslKey,
    @Key(
            value = "etcd.ssl.tlsMinVersion",
            defaultValue = "1.3",
            doc = "Lowest TLS version for etcd: 1.2 or 1.3. The values 1.0 and 1.1 mean 1.2.")
        String sslMinVersion) {
  public EtcdConfig {
    if (authEnabled && (userName.isEmpty() || password.isEmpty())) {
      throw Settings.empty(userName.isEmpty() ? "etcd.auth.userName" : "etcd.auth.password");
    }
    if (!sslEnabled && endpoints.contains("https://")) {
      throw Settings.invalid("etcd.endpoints", "an https address needs etcd.ssl.enabled=true");
    }
    if (sslEnabled && sslCertificate.isEmpty() != sslKey.isEmpty()) {
      throw Settings.invalid(
          "etcd.ssl.tlsCert", "set it together with etcd.ssl.tlsKey, or neither");
    }
    if (!sslMinVersion.matches("1\\.[0-3]")) {
      throw Settings.invalid("etcd.ssl.tlsMinVersion", "1.2 or 1.3", sslMinVersion);
    }
  }

  List<URI> uris() {
    return Arrays.stream(endpoints.split(","))
        .map(String::strip)
        .filter(endpoint -> !endpoint.isEmpty())
        .map(endpoint -> URI.create(endpoint.contains("://") ? endpoint : "http://" + endpoint))
        .toList();
  }

  /// Returns the prefix of all metadata keys, including the trailing slash.
  String root() {
    return rootPath + "/" + metaSubPath + "/";
  }

  /// Describes the connection without revealing credentials.
  @Override
  public String toString() {
    return "etcd " + endpoints + " " + root();
  }
}
