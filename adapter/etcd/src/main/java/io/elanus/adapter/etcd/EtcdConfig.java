package io.elanus.adapter.etcd;

import io.elanus.base.config.Key;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.net.URI;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;

/// Where the metadata store of a cluster is.
///
/// Immutable.
public record EtcdConfig(
    @Key(
            value = "etcd.endpoints",
            defaultValue = "localhost:2379",
            doc = "Addresses of etcd, `host:port`, with commas between them.")
        String endpoints,
    @Key(
            value = "etcd.rootPath",
            defaultValue = "by-dev",
            doc = "First part of all keys in etcd; clusters that share an etcd need one each.")
        String rootPath,
    @Key(
            value = "etcd.metaSubPath",
            defaultValue = "meta",
            doc = "Second part of all keys in etcd.")
        String metaSubPath,
    @Key(
            value = "etcd.requestTimeout",
            defaultValue = "10000",
            unit = "ms",
            doc = "How long a request to etcd may take.")
        Duration requestTimeout,
    @Key(
            value = "etcd.auth.enabled",
            defaultValue = "false",
            doc = "Whether etcd wants a user name and a password.")
        boolean authEnabled,
    @Key(value = "etcd.auth.userName", defaultValue = "", doc = "User name for etcd.")
        String userName,
    @Key(value = "etcd.auth.password", defaultValue = "", doc = "Password for etcd.")
        String password,
    @Key(
            value = "etcd.ssl.enabled",
            defaultValue = "false",
            doc = "Whether etcd is reached over TLS. Not supported yet: true is refused at start.")
        boolean sslEnabled) {
  public EtcdConfig {
    if (sslEnabled) {
      throw DbException.described(
          ErrorCode.PARAMETER_INVALID,
          "setting etcd.ssl.enabled: TLS to etcd is not supported yet; set it to false");
    }
  }

  /// The same with other endpoints and another root.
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

  /// First part of every key, with its slash.
  String root() {
    return rootPath + "/" + metaSubPath + "/";
  }

  /// Without the password.
  @Override
  public String toString() {
    return "etcd " + endpoints + " " + root();
  }
}
