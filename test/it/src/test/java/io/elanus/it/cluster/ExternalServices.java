package io.elanus.it.cluster;

import io.elanus.testkit.EtcdServer;
import io.elanus.testkit.KafkaBroker;
import io.elanus.testkit.S3Server;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/// The etcd, Kafka and S3 servers of a test cluster. Startup fails if etcd or the S3 server is not
/// installed.
public record ExternalServices(EtcdServer etcd, KafkaBroker kafka, S3Server s3)
    implements AutoCloseable {

  /// Starts all three servers with their data under `directory`.
  public static ExternalServices start(Path directory) throws IOException, InterruptedException {
    EtcdServer etcd = EtcdServer.start(directory);
    S3Server s3 = null;
    try {
      s3 = S3Server.start(directory);
      KafkaBroker kafka = KafkaBroker.start(Files.createDirectories(directory.resolve("kafka")));
      return new ExternalServices(etcd, kafka, s3);
    } catch (IOException e) {
      etcd.close();
      if (s3 != null) {
        s3.close();
      }
      throw e;
    }
  }

  @Override
  public void close() throws IOException {
    kafka.close();
    s3.close();
    etcd.close();
  }
}
