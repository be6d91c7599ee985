package io.elanus.dist.local;

import io.elanus.engine.storage.remote.BucketConfig;
import io.elanus.server.config.StartupException;
import io.elanus.server.storage.PrivateDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/// The etcd and S3 servers of a local cluster, on loopback. They do not inherit the environment,
/// because they would read variables such as `MINIO_ADDRESS` that are meant for their clients.
final class Stores {
  /// MinIO comes last because it occasionally rejects a put while a sibling key is being deleted.
  private static final List<Program> S3_SERVERS = List.of(Program.VERSITYGW, Program.MINIO);

  private Stores() {}

  static Service etcd(
      Path data, Ports ports, Map<String, String> environment, Credentials credentials)
      throws StartupException {
    int port = ports.free();
    String clients = "https://" + Ports.LOOPBACK + ":" + port;
    String peers = "https://" + Ports.LOOPBACK + ":" + ports.free();
    List<String> command =
        List.of(
            Program.ETCD.require(environment),
            "--name=local",
            "--data-dir=" + data.resolve("etcd"),
            "--listen-client-urls=" + clients,
            "--advertise-client-urls=" + clients,
            "--listen-peer-urls=" + peers,
            "--initial-advertise-peer-urls=" + peers,
            "--initial-cluster=local=" + peers,
            // Elanus never compacts etcd's history, which would otherwise fill its quota.
            "--auto-compaction-mode=periodic",
            "--auto-compaction-retention=10m",
            "--client-cert-auth",
            "--cert-file=" + credentials.etcdCertificate,
            "--key-file=" + credentials.etcdKey,
            "--trusted-ca-file=" + credentials.etcdCertificate,
            "--peer-client-cert-auth",
            "--peer-cert-file=" + credentials.etcdCertificate,
            "--peer-key-file=" + credentials.etcdKey,
            "--peer-trusted-ca-file=" + credentials.etcdCertificate,
            "--enable-grpc-gateway=false",
            "--logger=zap");
    return new Service("etcd", command, Map.of(), port, -1);
  }

  /// Describes an S3 server whose only account has the access key of `config` and `secret`. Its
  /// objects are in the subdirectory of `data` that has the name of the service.
  static Service s3(
      Path data, Ports ports, Map<String, String> environment, BucketConfig config, String secret)
      throws StartupException {
    Program server = chooseS3Server(data, environment);
    String executable = server.require(environment);
    String objects = data.resolve(server.executable()).toString();
    int port = ports.free();
    String address = Ports.LOOPBACK + ":" + port;
    if (server == Program.VERSITYGW) {
      return new Service(
          server.executable(),
          List.of(
              executable, "--port", address, "--region", config.region(), "-q", "posix", objects),
          Map.of("ROOT_ACCESS_KEY", config.accessKeyId(), "ROOT_SECRET_KEY", secret),
          port,
          -1);
    }
    return new Service(
        server.executable(),
        List.of(executable, "server", objects, "--address", address),
        Map.of(
            "HOME",
            data.toString(),
            "MINIO_ROOT_USER",
            config.accessKeyId(),
            "MINIO_ROOT_PASSWORD",
            secret,
            "MINIO_BROWSER",
            "off",
            "MINIO_UPDATE",
            "off"),
        port,
        -1);
  }

  /// The two servers cannot read each other's files, so a data directory stays with its first one.
  private static Program chooseS3Server(Path data, Map<String, String> environment)
      throws StartupException {
    for (Program server : S3_SERVERS) {
      if (Files.isDirectory(data.resolve(server.executable()))) {
        return server;
      }
    }
    for (Program server : S3_SERVERS) {
      if (!environment.getOrDefault(server.variable(), "").isEmpty()) {
        return server;
      }
    }
    for (Program server : S3_SERVERS) {
      if (server.find(environment).isPresent()) {
        return server;
      }
    }
    throw new StartupException(
        "neither minio nor versitygw is on the PATH; install one with: %s (or: %s)"
            .formatted(Program.MINIO.installCommand(), Program.VERSITYGW.installCommand()),
        null);
  }

  /// Creates the data directory of `store`.
  static void prepare(Path data, Service store) throws IOException {
    PrivateDirectory.create(data.resolve(store.name()));
  }
}
