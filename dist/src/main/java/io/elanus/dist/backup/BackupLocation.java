package io.elanus.dist.backup;

import io.elanus.adapter.s3.S3Config;
import io.elanus.adapter.s3.S3ObjectStore;
import io.elanus.cli.UsageException;
import io.elanus.engine.storage.object.LocalObjectStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.coord.replication.BackupLayout;
import io.elanus.server.storage.LinkCheck;
import io.elanus.server.storage.PrivateDirectory;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// Opens the object store of a [BackupRepository]: a local directory, or `s3://BUCKET/PREFIX`.
public final class BackupLocation {
  private static final Pattern S3 = Pattern.compile("s3://([^/]+)/(.*[^/])/*");

  private BackupLocation() {}

  /// Opens `location`. S3 is configured by the variables of the AWS command line in `environment`,
  /// and by the default credentials chain. Throws [UsageException] if the location is malformed.
  ///
  /// @param create whether to create a missing directory, which only its owner can read
  public static ObjectStore open(String location, Map<String, String> environment, boolean create)
      throws IOException {
    if (location.contains("://")) {
      return openBucket(location, environment);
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

  private static ObjectStore openBucket(String location, Map<String, String> environment)
      throws IOException {
    Matcher parts = S3.matcher(location);
    if (!parts.matches()) {
      throw new UsageException(
          "expected a directory or s3://BUCKET/PREFIX, got '" + location + "'");
    }
    String region = environment.getOrDefault("AWS_REGION", "us-east-1");
    URI endpoint =
        URI.create(
            environment.getOrDefault(
                "AWS_ENDPOINT_URL", "https://s3." + region + ".amazonaws.com"));
    if (endpoint.getAuthority() == null) {
      throw new UsageException("AWS_ENDPOINT_URL must start with http:// or https://");
    }
    boolean usesTls = !"http".equals(endpoint.getScheme());
    S3Config config =
        new S3Config(
            endpoint.getAuthority(),
            usesTls ? 443 : 80,
            /* accessKeyId= */ "",
            /* secretAccessKey= */ "",
            /* useIam= */ true,
            usesTls,
            environment.getOrDefault("AWS_CA_BUNDLE", ""),
            parts.group(1),
            parts.group(2),
            region,
            /* useVirtualHost= */ false,
            Duration.ofMinutes(1));
    Path staging = Files.createTempDirectory("elanus-backup");
    staging.toFile().deleteOnExit();
    return S3ObjectStore.open(config, staging);
  }
}
