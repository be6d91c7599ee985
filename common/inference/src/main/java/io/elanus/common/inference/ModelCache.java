package io.elanus.common.inference;

import io.elanus.base.error.DbException;
import io.elanus.base.fs.LocalDirectory;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Objects;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps downloaded models for the user's other data directories, as hard links where possible. A
/// cache that cannot be used only costs a download.
final class ModelCache {
  private static final Logger log = LoggerFactory.getLogger(ModelCache.class);

  private ModelCache() {}

  /// Copies the `entry` to `target`, and returns whether that is a model which passes `check`.
  static boolean restore(Path entry, Path target, Runnable check) throws IOException {
    try {
      if (Files.isDirectory(entry)) {
        link(entry, target);
        check.run();
        return true;
      }
    } catch (IOException | DbException e) {
      log.atWarn()
          .addKeyValue("directory", entry)
          .log("cannot use the cached model: {}", e.getMessage());
      LocalDirectory.deleteTree(target);
    }
    return false;
  }

  /// Makes the files of `model` the `entry`, which other processes see whole or not at all.
  static void save(Path model, Path entry) {
    try {
      Path parent =
          Files.createDirectories(
              Objects.requireNonNull(entry.getParent()),
              PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
      Path temporary = Files.createTempDirectory(parent, ".");
      try {
        link(model, temporary.resolve("new"));
        if (Files.exists(entry)) {
          Files.move(entry, temporary.resolve("old"));
        }
        Files.move(temporary.resolve("new"), entry, StandardCopyOption.ATOMIC_MOVE);
      } finally {
        LocalDirectory.deleteTree(temporary);
      }
    } catch (IOException | UnsupportedOperationException e) {
      log.atInfo().addKeyValue("directory", entry).log("cannot cache the model: {}", e.toString());
    }
  }

  private static void link(Path from, Path to) throws IOException {
    if (Files.isDirectory(from)) {
      Files.createDirectories(to);
      try (DirectoryStream<Path> children = Files.newDirectoryStream(from)) {
        for (Path child : children) {
          link(child, to.resolve(from.relativize(child)));
        }
      }
      return;
    }
    try {
      // Users edit the other files.
      if (from.toString().endsWith(".onnx")) {
        Files.createLink(to, from);
        return;
      }
    } catch (IOException _) {
      // They are on different file systems.
    }
    LocalDirectory.force(Files.copy(from, to));
  }
}
