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

/// Copies files, computing their SHA-256 and reporting progress. Each copy is synced and atomically
/// renamed, so a target file is never partial.
///
/// Not thread-safe.
final class FileCopier {
  private static final int BUFFER_BYTES = 1 << 20;
  private static final String PART = ".part";

  private final String operation;
  private final long totalBytes;
  private long doneBytes;
  private int copied;

  /// Creates a copier that reports the progress of `operation` as a fraction of `totalBytes`.
  FileCopier(String operation, long totalBytes) {
    this.operation = operation;
    this.totalBytes = totalBytes;
  }

  /// Returns the number of files copied, excluding those that were up to date.
  int copied() {
    return copied;
  }

  /// Returns the final name of a temporary file. Other names are returned unchanged.
  static String stripPartSuffix(String name) {
    return name.endsWith(PART) ? name.substring(0, name.length() - PART.length()) : name;
  }

  /// Copies `from` unless `to` has the same content, and returns its SHA-256 in hexadecimal.
  String copy(Path from, Path to) throws IOException {
    if (Files.exists(to) && Files.size(to) == Files.size(from)) {
      String checksum = transferAndHash(from, OutputStream.nullOutputStream());
      if (checksum.equals(transferAndHash(to, OutputStream.nullOutputStream()))) {
        reportProgress(Files.size(from));
        return checksum;
      }
    }
    openOrCreateParent(to); // Creates the directory durably.
    Path part = to.resolveSibling(to.getFileName() + PART);
    String checksum;
    try (OutputStream out = Files.newOutputStream(part)) {
      checksum = transferAndHash(from, out);
    }
    try (FileChannel file = FileChannel.open(part, StandardOpenOption.WRITE)) {
      file.force(true);
    }
    moveDurably(part, to);
    copied++;
    reportProgress(Files.size(to));
    return checksum;
  }

  /// Renames a file atomically and syncs its directory.
  static void moveDurably(Path from, Path to) throws IOException {
    Files.move(from, to, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    openOrCreateParent(to).sync();
  }

  private static LocalDirectory openOrCreateParent(Path file) throws IOException {
    return LocalDirectory.openOrCreate(Objects.requireNonNull(file.toAbsolutePath().getParent()));
  }

  private static String transferAndHash(Path from, OutputStream to) throws IOException {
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
      throw new IllegalStateException(e); // Every JDK provides SHA-256.
    }
  }

  /// Prints a line every 10%, unless the total is below 10 MB.
  private void reportProgress(long bytes) {
    long before = 10 * doneBytes / Math.max(1, totalBytes);
    doneBytes += bytes;
    long tenths = 10 * doneBytes / Math.max(1, totalBytes);
    if (tenths > before && totalBytes >> 20 >= 10) {
      Main.printMessage("%s: %d %% of %d MB".formatted(operation, 10 * tenths, totalBytes >> 20));
    }
  }
}
