package io.elanus.adapter.s3;

import io.elanus.base.config.Key;
import io.elanus.base.config.Settings;
import io.elanus.base.config.TrustedCertificates;
import io.elanus.base.error.DbException;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Duration;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;

/// Connection settings for S3 or an S3-compatible object store.
public record S3Config(
    @Key(
            value = "minio.address",
            defaultValue = "localhost:9000",
            doc = "Address of the object store, as `host` or `host:port`.")
        String address,
    @Key(
            value = "minio.port",
            max = "65535",
            defaultValue = "9000",
            doc = "Port of the object store, used if `minio.address` has none.")
        int port,
    @Key(
            value = "minio.accessKeyID",
            empty = Key.Empty.KEPT,
            defaultValue = "minioadmin",
            doc = "Access key of the object store.")
        String accessKeyId,
    @Key(
            value = "minio.secretAccessKey",
            empty = Key.Empty.KEPT,
            defaultValue = "minioadmin",
            doc = "Secret key of the object store.")
        String secretAccessKey,
    @Key(
            value = "minio.useIAM",
            empty = Key.Empty.REJECTED,
            defaultValue = "false",
            doc =
                "Whether to use the AWS default credentials chain (environment, web identity token,"
                    + " profile, instance role) instead of the configured keys.")
        boolean useIam,
    @Key(
            value = "minio.useSSL",
            empty = Key.Empty.REJECTED,
            defaultValue = "false",
            doc = "Whether to connect to the object store over HTTPS.")
        boolean useSsl,
    @Key(
            value = "minio.ssl.tlsCACert",
            defaultValue = "",
            doc =
                "PEM file with the CA certificates that verify the object store if `minio.useSSL` is set. If empty, the JVM's trust store is used.")
        String sslAuthorities,
    @Key(
            value = "minio.bucketName",
            defaultValue = "a-bucket",
            doc = "Bucket that holds all objects. It is created if it does not exist.")
        String bucket,
    @Key(
            value = "minio.rootPath",
            defaultValue = "files",
            doc = "Prefix of all object keys. Clusters that share a bucket need distinct values.")
        String rootPath,
    @Key(value = "minio.region", defaultValue = "us-east-1", doc = "Region of the bucket.")
        String region,
    @Key(
            value = "minio.useVirtualHost",
            defaultValue = "false",
            doc = "Whether to use virtual-hosted-style instead of path-style addressing.")
        boolean useVirtualHost,
    @Key(
            value = "minio.requestTimeoutMs",
            defaultValue = "10000",
            unit = "ms",
            doc = "Connection and socket timeout of object store requests.")
        Duration requestTimeout) {

  /// The value of `minio.ssl.tlsCACert` in the configuration file that Milvus ships.
  private static final String PLACEHOLDER = "/path/to/public.crt";

  public S3Config {
    if (!useIam && (accessKeyId.isEmpty() || secretAccessKey.isEmpty())) {
      throw Settings.empty(accessKeyId.isEmpty() ? "minio.accessKeyID" : "minio.secretAccessKey");
    }
  }

  /// Returns null for the JVM's default. Throws PARAMETER_INVALID if the file is missing or
  /// malformed.
  TrustManager @Nullable [] trustManagers() {
    if (!useSsl || sslAuthorities.isEmpty() || sslAuthorities.equals(PLACEHOLDER)) {
      return null;
    }
    try {
      return TrustedCertificates.read(Path.of(sslAuthorities), /* withDefaults= */ false);
    } catch (IOException | GeneralSecurityException e) {
      throw DbException.invalid(
              "cannot read the CA certificates of the object store in " + sslAuthorities + ": " + e)
          .causedBy(e);
    }
  }

  URI endpoint() {
    String host = address.contains(":") ? address : address + ":" + port;
    return URI.create((useSsl ? "https://" : "http://") + host);
  }

  /// Returns a copy with a different address and root path.
  public S3Config withLocation(String otherAddress, String otherRoot) {
    return new S3Config(
        otherAddress,
        port,
        accessKeyId,
        secretAccessKey,
        useIam,
        useSsl,
        sslAuthorities,
        bucket,
        otherRoot,
        region,
        useVirtualHost,
        requestTimeout);
  }

  /// Describes the location without revealing credentials.
  @Override
  public String toString() {
    return "S3 " + endpoint() + "/" + bucket + "/" + rootPath;
  }
}
