package io.elanus.process;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;

/// Unpacks the server and its Java runtime from the `elanus-runtime` jars into a cache. Each jar
/// contains one of the wheels that dist/package.py makes, and its digest.
///
/// Safe for concurrent threads and processes: a directory is renamed into place once it is durable.
final class RuntimeImage {
  private static final String PREFIX = "elanus/image/";

  /// The JVM accepts the AOT cache only if the jars have the time at which it was recorded.
  private static final FileTime RECORDED = FileTime.from(Instant.parse("2026-01-01T00:00:00Z"));

  private RuntimeImage() {}

  /// Returns the `elanus` command: the system property `elanus.launcher`, or else that of the
  /// image.
  static synchronized Path launcher() throws IOException {
    String configured = System.getProperty("elanus.launcher");
    if (configured != null) {
      return Path.of(configured);
    }
    String platform =
        System.getProperty("os.name").replace("Linux", "linux").replace("Mac OS X", "darwin")
            + "-"
            + System.getProperty("os.arch").replace("amd64", "x86_64");
    Map<String, String> digests = new LinkedHashMap<>();
    for (String part : List.of(platform, platform + "-models", platform + "-languages")) {
      try (InputStream digest =
          RuntimeImage.class.getResourceAsStream("/elanus-runtime/" + part + ".sha256")) {
        if (digest != null) {
          digests.put(part, new String(digest.readNBytes(16), UTF_8));
        }
      }
    }
    if (!digests.containsKey(platform)) {
      throw new IOException(
          "the class path lacks io.elanus:elanus-runtime with the classifier "
              + platform
              + "; it exists for linux-x86_64, linux-aarch64 and darwin-aarch64");
    }
    Path cache =
        Path.of(
                System.getProperty(
                    "elanus.cache", System.getProperty("user.home") + "/.cache/elanus"))
            .toAbsolutePath()
            .normalize();
    Path image = cache.resolve("runtime-" + String.join("-", digests.values()));
    Path script = image.resolve("bin/elanus");
    if (Files.isDirectory(image) && Files.notExists(script)) {
      // A cleanup by age deletes all files at once, because they have the same old time.
      deleteTree(image);
    }
    if (!Files.isDirectory(image)) {
      // Other users could not read the result of createTempDirectory, as in a container image.
      Path pending = cache.resolve("unpacking-" + UUID.randomUUID());
      try {
        Files.createDirectories(pending);
        for (String part : digests.keySet()) {
          unpack("/elanus-runtime/" + part + ".whl", pending);
        }
        Files.move(pending, image, StandardCopyOption.ATOMIC_MOVE);
      } catch (IOException e) {
        deleteTree(pending);
        if (!Files.isDirectory(image)) { // Otherwise another process was faster.
          throw new IOException(
              "cannot unpack the server; set the system property elanus.cache to another directory: "
                  + e,
              e);
        }
      }
    }
    return script;
  }

  private static void unpack(String resource, Path directory) throws IOException {
    try (ZipInputStream wheel =
        new ZipInputStream(
            new BufferedInputStream(
                Objects.requireNonNull(RuntimeImage.class.getResourceAsStream(resource)),
                1 << 16))) {
      for (ZipEntry entry = wheel.getNextEntry(); entry != null; entry = wheel.getNextEntry()) {
        if (!entry.getName().startsWith(PREFIX)) {
          continue;
        }
        Path file = directory.resolve(entry.getName().substring(PREFIX.length())).normalize();
        if (!file.startsWith(directory)) {
          throw new IOException(resource + " is corrupt: " + entry.getName());
        }
        Files.createDirectories(file.resolveSibling(""));
        Files.copy(wheel, file);
        // ZipEntry does not expose the mode.
        if (entry.getName().matches(".*/(bin/.*|jspawnhelper)")) {
          Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
        }
        Files.setLastModifiedTime(file, RECORDED);
        try (FileChannel channel = FileChannel.open(file)) {
          channel.force(/* metaData= */ true);
        }
      }
    }
  }

  /// Deletes a directory with its contents, if it exists.
  static void deleteTree(Path directory) throws IOException {
    if (Files.exists(directory)) {
      try (Stream<Path> files = Files.walk(directory)) {
        for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
          Files.delete(file);
        }
      }
    }
  }
}
