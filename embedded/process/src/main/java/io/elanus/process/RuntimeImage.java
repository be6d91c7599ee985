package io.elanus.process;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.security.auth.module.UnixSystem;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileAttribute;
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

  /// For directories and programs, whatever the umask would allow.
  private static final FileAttribute<?> OWNER_WRITES = permissions("rwxr-xr-x");

  private static final int GROUP_WRITE = 0b010_000;
  private static final int OTHERS_WRITE = 0b010;

  /// The mode bit with which users cannot rename each other's entries of a directory.
  private static final int STICKY = 1 << 9;

  private RuntimeImage() {}

  private static FileAttribute<?> permissions(String mode) {
    return PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(mode));
  }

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
      checkOwnership(cache, image);
      // A cleanup by age deletes all files at once, because they have the same old time.
      deleteTree(image);
    }
    if (!Files.isDirectory(image)) {
      // Other users could not read the result of createTempDirectory, as in a container image.
      Path pending = cache.resolve("unpacking-" + UUID.randomUUID());
      try {
        Files.createDirectories(pending, OWNER_WRITES);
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
    checkOwnership(cache, image);
    return script;
  }

  /// Rejects an image that anyone but this user and root could have written or could replace.
  private static void checkOwnership(Path cache, Path image) throws IOException {
    // The JDK reports 0 for a user without an account, as in many containers.
    Path self = Path.of("/proc/self");
    long user =
        Files.exists(self) ? (int) Files.getAttribute(self, "unix:uid") : new UnixSystem().getUid();
    Path parent = cache.toRealPath();
    try (Stream<Path> files = Files.walk(image)) {
      for (Path file : Stream.concat(Stream.of(parent), files).toList()) {
        int owner = (int) Files.getAttribute(file, "unix:uid", LinkOption.NOFOLLOW_LINKS);
        int mode = (int) Files.getAttribute(file, "unix:mode", LinkOption.NOFOLLOW_LINKS);
        // A umask of 002, which goes with a group of one user, is common for ~/.cache.
        boolean isShared =
            file.equals(parent)
                ? (mode & (OTHERS_WRITE | STICKY)) == OTHERS_WRITE
                : (mode & (OTHERS_WRITE | GROUP_WRITE)) != 0;
        if ((owner != user && owner != 0) || isShared) {
          throw new IOException(
              file
                  + " belongs to another user or is writable by others, so the server in it is not"
                  + " started; correct that, or set the system property elanus.cache to another directory");
        }
      }
    }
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
        Files.createDirectories(file.resolveSibling(""), OWNER_WRITES);
        // ZipEntry does not expose the mode.
        boolean isProgram = entry.getName().matches(".*/(bin/.*|jspawnhelper)");
        Files.createFile(file, isProgram ? OWNER_WRITES : permissions("rw-r--r--"));
        try (OutputStream out = Files.newOutputStream(file)) {
          wheel.transferTo(out);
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
