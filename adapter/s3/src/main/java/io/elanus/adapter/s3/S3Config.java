package io.elanus.adapter.s3;

import io.elanus.base.config.Key;
import java.net.URI;
import java.time.Duration;

/// Where the objects of a cluster are: S3, or a service that speaks its protocol.
///
/// Immutable.
public record S3Config(
    @Key(
            value = "minio.address",
            defaultValue = "localhost:9000",
            doc = "Address of the object store, `host` or `host:port`.")
        String address,
    @Key(
            value = "minio.port",
            max = "65535",
            defaultValue = "9000",
            doc = "Port of the object store, when `minio.address` names none.")
        int port,
    @Key(
            value = "minio.accessKeyID",
            defaultValue = "minioadmin",
            doc = "Access key of the object store.")
        String accessKeyId,
    @Key(
            value = "minio.secretAccessKey",
            defaultValue = "minioadmin",
            doc = "Secret key of the object store.")
        String secretAccessKey,
    @Key(
            value = "minio.useIAM",
            defaultValue = "false",
            doc =
                "Whether the keys come from the surroundings (environment, profile, role of the"
                    + " machine) instead of the settings.")
        boolean useIam,
    @Key(
            value = "minio.useSSL",
            defaultValue = "false",
            doc = "Whether the object store is reached over HTTPS.")
        boolean useSsl,
    @Key(
            value = "minio.bucketName",
            defaultValue = "a-bucket",
            doc = "Bucket of all objects; made when it is missing.")
        String bucket,
    @Key(
            value = "minio.rootPath",
            defaultValue = "files",
            doc = "First part of all object keys; clusters that share a bucket need one each.")
        String rootPath,
    @Key(value = "minio.region", defaultValue = "us-east-1", doc = "Region of the bucket.")
        String region,
    @Key(
            value = "minio.useVirtualHost",
            defaultValue = "false",
            doc = "Whether the bucket is a part of the host name rather than of the path.")
        boolean useVirtualHost,
    @Key(
            value = "minio.requestTimeoutMs",
            defaultValue = "10000",
            unit = "ms",
            doc = "How long the object store may stay silent during a request.")
        Duration requestTimeout) {

  URI endpoint() {
    String host = address.contains(":") ? address : address + ":" + port;
    return URI.create((useSsl ? "https://" : "http://") + host);
  }

  /// The same at another address and in another folder.
  public S3Config withLocation(String otherAddress, String otherRoot) {
    return new S3Config(
        otherAddress,
        port,
        accessKeyId,
        secretAccessKey,
        useIam,
        useSsl,
        bucket,
        otherRoot,
        region,
        useVirtualHost,
        requestTimeout);
  }

  /// Without the keys.
  @Override
  public String toString() {
    return "S3 " + endpoint() + "/" + bucket + "/" + rootPath;
  }
}
