package io.elanus.dist;

import io.elanus.base.fs.LocalDirectory;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.Objects;

/// Copies files with their SHA-256, and tells how far it is. A copy is synced and renamed into
/// place, so that a file that is there is whole.
///
/// Confined to the caller.
final class FileCopier {
  private static final int BUFFER_BYTES = 1 << 20;
  private static final String PART = ".part";

  private final String operation;
  private final long totalBytes;
  private long doneBytes;
  private int copied;

  /// `operation` is being done with `totalBytes`, for the user.
  FileCopier(String operation, long totalBytes) {
    this.operation = operation;
    this.totalBytes = totalBytes;
  }

  /// Files that were copied; the others were there already.
  int copied() {
    return copied;
  }

  /// The name of the file that `name` was to become, when it is an unfinished copy.
  static String stripPartSuffix(String name) {
    return name.endsWith(PART) ? name.substring(0, name.length() - PART.length()) : name;
  }

  /// Copies `from` unless `to` has the same content; answers the checksum of `from`.
  String copy(Path from, Path to) throws IOException {
    if (Files.exists(to) && Files.size(to) == Files.size(from)) {
      String checksum = read(from, OutputStream.nullOutputStream());
      if (checksum.equals(read(to, OutputStream.nullOutputStream()))) {
        reportProgress(Files.size(from));
        return checksum;
      }
    }
    parentDirectory(to); // Its name is on the disk, too.
    Path part = to.resolveSibling(to.getFileName() + PART);
    String checksum;
    try (OutputStream out = Files.newOutputStream(part)) {
      checksum = read(from, out);
    }
    try (FileChannel file = FileChannel.open(part, StandardOpenOption.WRITE)) {
      file.force(true);
    }
    moveDurably(part, to);
    copied++;
    reportProgress(Files.size(to));
    return checksum;
  }

  /// Renames so that it outlives a loss of power.
  static void moveDurably(Path from, Path to) throws IOException {
    Files.move(from, to, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    parentDirectory(to).forceFolder();
  }

  private static LocalDirectory parentDirectory(Path file) throws IOException {
    return LocalDirectory.at(Objects.requireNonNull(file.toAbsolutePath().getParent()));
  }

  private static String read(Path from, OutputStream to) throws IOException {
    MessageDigest digest = sha256();
    byte[] buffer = new byte[BUFFER_BYTES];
    try (InputStream in = Files.newInputStream(from)) {
      for (int count = in.read(buffer); count >= 0; count = in.read(buffer)) {
        digest.update(buffer, 0, count);
        to.write(buffer, 0, count);
      }
    }
    return HexFormat.of().formatHex(digest.digest());
  }

  private static MessageDigest sha256() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e); // Every Java platform has it.
    }
  }

  /// A line at each tenth.
  private void reportProgress(long bytes) {
    long before = 10 * doneBytes / Math.max(1, totalBytes);
    doneBytes += bytes;
    long tenths = 10 * doneBytes / Math.max(1, totalBytes);
    if (tenths > before) {
      Main.printMessage("%s: %d %% of %d MB".formatted(operation, 10 * tenths, totalBytes >> 20));
    }
  }
}
