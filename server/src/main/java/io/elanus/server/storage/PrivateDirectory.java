package io.elanus.server.storage;

import io.elanus.base.fs.LocalDirectory;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Creates directories that only their owner can access, because they will contain user data and
/// password hashes.
///
/// Thread-safe.
public final class PrivateDirectory {
  private static final Logger log = LoggerFactory.getLogger(PrivateDirectory.class);

  private PrivateDirectory() {}

  /// Durably creates `directory` if it is missing, and sets mode 700 if it is empty. A directory in
  /// use keeps its mode, which an operator may have chosen. File systems without POSIX permissions
  /// keep their defaults.
  public static void create(Path directory) throws IOException {
    LocalDirectory.openOrCreate(directory);
    if (!directory.getFileSystem().supportedFileAttributeViews().contains("posix")) {
      return;
    }
    try (Stream<Path> entries = Files.list(directory)) {
      if (entries.findAny().isEmpty() && Files.isWritable(directory)) {
        Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwx------"));
      }
    } catch (FileSystemException e) {
      // A mounted volume may be writable but belong to another user.
      log.atDebug().setCause(e).log("cannot restrict the directory's permissions");
    }
  }

  /// Logs a warning if every user of the machine can access `directory`.
  public static void warnIfPublic(Path directory) {
    if (isPublic(directory)) {
      log.atWarn()
          .addKeyValue("directory", directory)
          .log("the data directory is accessible to all users; restrict it with chmod 700");
    }
  }

  /// Returns whether every user of the machine is known to have access to `directory`.
  public static boolean isPublic(Path directory) {
    try {
      return Files.getPosixFilePermissions(directory).contains(PosixFilePermission.OTHERS_EXECUTE);
    } catch (IOException | UnsupportedOperationException e) {
      log.atDebug().setCause(e).log("cannot read the directory's permissions");
      return false;
    }
  }
}
