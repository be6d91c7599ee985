package io.elanus.dist.backup;

import io.elanus.adapter.cloud.AzureBucket;
import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.cli.UsageException;
import io.elanus.dist.store.Buckets;
import io.elanus.engine.storage.object.LocalObjectStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.remote.BucketConfig;
import io.elanus.role.coord.replication.BackupLayout;
import io.elanus.server.storage.LinkCheck;
import io.elanus.server.storage.PrivateDirectory;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// Opens the object store of a [BackupRepository]: a local directory, or a prefix in a bucket.
public final class BackupLocation {
  private static final Pattern BUCKET = Pattern.compile("(s3|az|gs)://([^/]+)/(.*[^/])/*");

  private BackupLocation() {}

  /// Opens `location`. A bucket is configured by the variables of its provider's command line in
  /// `environment`, and by the default credentials. Throws [UsageException] if the location is
  /// malformed.
  ///
  /// @param create whether to create a missing bucket, or a directory that only its owner can read
  public static ObjectStore open(String location, Map<String, String> environment, boolean create)
      throws IOException {
    if (location.contains("://")) {
      BucketConfig config = configOf(location, environment);
      Path staging = Files.createTempDirectory("elanus-backup");
      staging.toFile().deleteOnExit();
      return Buckets.open(config, environment, staging, create);
    }
    Path directory = Path.of(location);
    LinkCheck.run(directory, name -> name.startsWith("backup-") || name.equals(".tmp"));
    if (create) {
      rejectInDataDirectory(directory);
      PrivateDirectory.create(directory);
      // A location with other files keeps its mode.
      if (PrivateDirectory.isPublic(directory)) {
        for (String child : List.of(BackupLayout.FILES, BackupLayout.MANIFESTS, ".tmp")) {
          PrivateDirectory.create(directory.resolve(child));
        }
      }
    } else if (!Files.isDirectory(directory)) {
      throw new IOException(location + " is not a directory");
    }
    return create ? new LocalObjectStore(directory) : LocalObjectStore.openReadOnly(directory);
  }

  /// The server could delete the files as orphans, and they would be lost together with it.
  private static void rejectInDataDirectory(Path location) throws IOException {
    for (Path each = realPathOf(location); each != null; each = each.getParent()) {
      // A part of a data directory may have been moved elsewhere and linked.
      Path consent = each.resolve(LinkCheck.CONSENT);
      Path owner = Files.isRegularFile(consent) ? Path.of(Files.readString(consent).strip()) : each;
      for (Path candidate : List.of(each, owner)) {
        if (Files.isRegularFile(candidate.resolve("FORMAT"))
            && Files.isDirectory(candidate.resolve("meta"))) {
          throw new UsageException(
              "%s is within the data directory %s; choose a location outside it"
                  .formatted(location, candidate));
        }
      }
    }
  }

  /// Resolves the symbolic links in a path whose last elements may not exist yet.
  private static Path realPathOf(Path path) throws IOException {
    Path absolute = path.toAbsolutePath();
    Path real = Objects.requireNonNull(absolute.getRoot());
    for (Path name : absolute) {
      Path next = real.resolve(name).normalize();
      real = Files.exists(next) ? next.toRealPath() : next;
    }
    return real;
  }

  /// Returns the error for a location of an unknown form.
  public static UsageException malformed(String location) {
    return new UsageException(
        "expected a directory or s3://BUCKET/PREFIX, az://CONTAINER/PREFIX or gs://BUCKET/PREFIX, got '%s'"
            .formatted(location));
  }

  static BucketConfig configOf(String location, Map<String, String> environment) {
    Matcher parts = BUCKET.matcher(location);
    if (!parts.matches()) {
      throw malformed(location);
    }
    Map<String, String> service =
        switch (parts.group(1)) {
          case "az" -> azureSettings(environment);
          case "gs" ->
              Map.of(
                  "minio.cloudProvider",
                  BucketConfig.GOOGLE,
                  "minio.address",
                  "storage.googleapis.com");
          default -> s3Settings(environment);
        };
    Map<String, String> defaults =
        Map.of(
            "minio.bucketName", parts.group(2),
            "minio.rootPath", parts.group(3),
            "minio.useIAM", "true",
            "minio.useSSL", "true",
            "minio.port", "443",
            "minio.requestTimeoutMs", "60000");
    return ConfigBinder.bind(BucketConfig.class, Settings.of(defaults).with(service));
  }

  private static Map<String, String> s3Settings(Map<String, String> environment) {
    String region = environment.getOrDefault("AWS_REGION", "us-east-1");
    URI endpoint =
        URI.create(
            environment.getOrDefault(
                "AWS_ENDPOINT_URL", "https://s3." + region + ".amazonaws.com"));
    if (endpoint.getAuthority() == null) {
      throw new UsageException("AWS_ENDPOINT_URL must start with http:// or https://");
    }
    boolean usesTls = !"http".equals(endpoint.getScheme());
    return Map.of(
        "minio.address", endpoint.getAuthority(),
        "minio.port", usesTls ? "443" : "80",
        "minio.useSSL", String.valueOf(usesTls),
        "minio.ssl.tlsCACert", environment.getOrDefault("AWS_CA_BUNDLE", ""),
        "minio.region", region);
  }

  private static Map<String, String> azureSettings(Map<String, String> environment) {
    if (!environment.getOrDefault(AzureBucket.CONNECTION_STRING, "").isEmpty()) {
      return Map.of("minio.cloudProvider", BucketConfig.AZURE, "minio.useIAM", "false");
    }
    String account = environment.getOrDefault("AZURE_STORAGE_ACCOUNT", "");
    String key = environment.getOrDefault("AZURE_STORAGE_KEY", "");
    if (account.isEmpty()) {
      throw new UsageException(
          "an az:// location needs AZURE_STORAGE_ACCOUNT or " + AzureBucket.CONNECTION_STRING);
    }
    return Map.of(
        "minio.cloudProvider",
        BucketConfig.AZURE,
        "minio.address",
        "core.windows.net",
        "minio.accessKeyID",
        account,
        "minio.secretAccessKey",
        key,
        "minio.useIAM",
        String.valueOf(key.isEmpty()));
  }
}
