package io.elanus.engine.storage.remote;

import io.elanus.base.config.Key;
import io.elanus.base.config.Settings;
import io.elanus.base.config.TrustedCertificates;
import io.elanus.base.error.DbException;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.Set;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;

/// Connection settings for a remote object store.
public record BucketConfig(
    @Key(
            value = "minio.cloudProvider",
            defaultValue = "aws",
            doc =
                "API of the object store: `aws` or `minio` for S3 and compatible services, `azure` for Azure Blob Storage, or"
                    + " `gcpnative` for Google Cloud Storage. `gcp`, `aliyun`, `tencent` and `huawei` also select S3, the"
                    + " last three with virtual-hosted-style addressing.")
        String provider,
    @Key(
            value = "minio.address",
            defaultValue = "localhost:9000",
            doc =
                "Address of the object store, as `host` or `host:port`. For Azure, it is the suffix after `ACCOUNT.blob.`, such as"
                    + " `core.windows.net`.")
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
            doc =
                "Access key of the object store. For Azure, it is the name of the storage account.")
        String accessKeyId,
    @Key(
            value = "minio.secretAccessKey",
            empty = Key.Empty.KEPT,
            defaultValue = "minioadmin",
            doc =
                "Secret key of the object store. For Azure, it is the key of the storage account.")
        String secretAccessKey,
    @Key(
            value = "minio.gcpCredentialJSON",
            defaultValue = "",
            doc =
                "Content of the JSON key file of a service account, for `gcpnative`. It takes precedence over `minio.useIAM`.")
        String gcpCredentialJson,
    @Key(
            value = "minio.useIAM",
            empty = Key.Empty.REJECTED,
            defaultValue = "false",
            doc =
                "Whether to use the default credentials of AWS, Azure or Google Cloud, such as a workload identity or"
                    + " that of the machine, instead of the configured keys.")
        boolean useIam,
    @Key(
            value = "minio.useSSL",
            empty = Key.Empty.REJECTED,
            defaultValue = "false",
            doc = "Whether to connect to the object store over HTTPS. Azure always uses it.")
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
            doc =
                "Bucket, or Azure container, that holds all objects. It is created if it does not exist.")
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

  /// The [#provider] of Azure Blob Storage.
  public static final String AZURE = "azure";

  /// The [#provider] of Google Cloud Storage.
  public static final String GOOGLE = "gcpnative";

  private static final Set<String> VIRTUAL_HOST_PROVIDERS = Set.of("aliyun", "tencent", "huawei");

  /// The value of `minio.ssl.tlsCACert` in the configuration file that Milvus ships.
  private static final String PLACEHOLDER = "/path/to/public.crt";

  public BucketConfig {
    switch (provider) {
      case "aws", "minio", AZURE -> {}
      case GOOGLE -> {
        if (!useIam && gcpCredentialJson.isEmpty()) {
          throw Settings.invalid(
              "minio.cloudProvider", "gcpnative needs minio.useIAM or minio.gcpCredentialJSON");
        }
      }
      case "gcp", "aliyun", "tencent", "huawei" -> {
        if (useIam) {
          throw Settings.invalid(
              "minio.useIAM",
              "the identities of '%s' are not supported; set the access keys, or for Google Cloud Storage set minio.cloudProvider to gcpnative"
                  .formatted(provider));
        }
      }
      default ->
          throw Settings.invalid(
              "minio.cloudProvider",
              "aws, minio, azure, gcpnative, gcp, aliyun, tencent or huawei",
              provider);
    }
    boolean needsKeys = !useIam && !provider.equals(GOOGLE);
    if (needsKeys && (accessKeyId.isEmpty() || secretAccessKey.isEmpty())) {
      throw Settings.empty(accessKeyId.isEmpty() ? "minio.accessKeyID" : "minio.secretAccessKey");
    }
  }

  /// Returns null for the JVM's default. Throws PARAMETER_INVALID if the file is missing or
  /// malformed.
  public TrustManager @Nullable [] trustManagers() {
    boolean usesTls = useSsl || provider.equals(AZURE);
    if (!usesTls || sslAuthorities.isEmpty() || sslAuthorities.equals(PLACEHOLDER)) {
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

  /// Like [#trustManagers], for a client that takes a context.
  public @Nullable SSLContext sslContext() {
    TrustManager[] trust = trustManagers();
    if (trust == null) {
      return null;
    }
    try {
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(/* km= */ null, trust, /* random= */ null);
      return context;
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("every JVM supports TLS", e);
    }
  }

  /// Returns `minio.address` with its port and scheme.
  public URI endpoint() {
    String host = address.contains(":") ? address : address + ":" + port;
    return URI.create((useSsl ? "https://" : "http://") + host);
  }

  /// Returns whether the bucket's name goes into the host name of an S3 request.
  public boolean needsVirtualHost() {
    return useVirtualHost || VIRTUAL_HOST_PROVIDERS.contains(provider);
  }

  /// Returns the timeout for the first attempt of a download. It is short, so that a stalled one is
  /// repeated while its reader still waits. Later attempts get [#requestTimeout], so that a slow
  /// store stays usable.
  public Duration firstDownloadTimeout() {
    return requestTimeout.dividedBy(5);
  }

  /// Describes the location without revealing credentials.
  @Override
  public String toString() {
    String service =
        switch (provider) {
          case AZURE -> "Azure Blob Storage ";
          case GOOGLE -> "Google Cloud Storage ";
          default -> "S3 " + endpoint() + "/";
        };
    return service + bucket + "/" + rootPath;
  }
}
