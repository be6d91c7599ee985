package io.elanus.adapter.etcd;

import io.elanus.base.config.Key;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.net.URI;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;

/// Connection settings for the etcd metadata store.
///
/// Immutable.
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
            defaultValue = "false",
            doc =
                "Whether to connect to etcd over TLS. Not supported yet: true is rejected at"
                    + " startup.")
        boolean sslEnabled) {
  public EtcdConfig {
    if (sslEnabled) {
      throw DbException.withMessageSuffix(
          ErrorCode.PARAMETER_INVALID,
          "setting etcd.ssl.enabled: TLS to etcd is not supported yet; set it to false");
    }
  }

  /// Returns a copy with different endpoints and root path.
  public EtcdConfig withLocation(String otherEndpoints, String otherRoot) {
    return new EtcdConfig(
        otherEndpoints,
        otherRoot,
        metaSubPath,
        requestTimeout,
        authEnabled,
        userName,
        password,
        sslEnabled);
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
