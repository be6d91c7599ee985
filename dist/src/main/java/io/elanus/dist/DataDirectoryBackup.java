package io.elanus.dist;

import io.elanus.cli.terminal.Terminal;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.server.config.StartupException;
import io.elanus.server.node.DataDirectory;
import io.elanus.server.node.LinkCheck;
import io.elanus.server.node.PrivateDirectory;
import java.io.IOException;
import java.nio.file.FileVisitOption;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;

/// An offline backup of a standalone server. It consists of `files/`, a copy of the data directory
/// without transient files, and `SHA256SUMS` in the format of `sha256sum`. The checksum file is
/// written last and marks the backup as complete.
///
/// Not thread-safe.
final class DataDirectoryBackup {
  private static final String FORMAT = "FORMAT";

  /// The names that a server uses. A restore creates no others, and a backup deletes no others.
  private static final Pattern OWN_NAME =
      Pattern.compile("FORMAT|(meta|wal|objects|models)(/(?!\\.\\.?(/|$))[^/]+)+");

  private static final List<String> EXCLUDED =
      List.of(
          "LOCK",
          "logs",
          "meta/native", // A library that earlier builds cached.
          "objects/.tmp",
          "spill",
          DataDirectory.BALLAST,
          "objects/" + ObjectKeys.QUARANTINE,
          "wal/" + ObjectKeys.QUARANTINE,
          DataDirectory.LOST_AND_FOUND);

  private final Path directory;
  private final Path files;
  private final Path checksumFile;

  /// Exists while a backup is running or after it was interrupted.
  private final Path incompleteMarker;

  DataDirectoryBackup(Path directory) {
    this.directory = directory;
    this.files = directory.resolve("files");
    this.checksumFile = directory.resolve("SHA256SUMS");
    this.incompleteMarker = directory.resolve("SHA256SUMS.unfinished");
  }

  /// Rejects a data directory that must not be backed up.
  @FunctionalInterface
  interface Check {
    void verify(DataDirectory directory) throws IOException;
  }

  /// Creates or updates the backup from the data directory `data`. Unchanged files are skipped, so
  /// an interrupted run can be resumed.
  ///
  /// @param check runs before an earlier backup is touched
  /// @return a one-line summary
  /// @throws StartupException if a server has locked the data directory
  String create(Path data, Check check) throws IOException, StartupException {
    if (!Files.exists(data.resolve(FORMAT))) {
      throw new IOException(data + " is not a data directory: it has no file " + FORMAT);
    }
    if (realPath(directory).startsWith(realPath(data))) {
      throw new IOException("the backup " + directory + " must not be within the data directory");
    }
    rejectLinks();
    try (DataDirectory locked = DataDirectory.open(data)) {
      check.verify(locked);
      List<String> names = list(data);
      FileCopier copier = new FileCopier("backup", sizeBytes(data, names));
      if (!names.contains(FORMAT)) {
        throw new IOException("the files of " + data + " can't be listed");
      }
      rejectForeignDirectory();
      PrivateDirectory.create(directory);
      PrivateDirectory.create(files);
      writeChecksums(incompleteMarker, Map.of());
      Files.deleteIfExists(checksumFile);
      Map<String, String> checksums = new TreeMap<>();
      for (String name : names) {
        checksums.put(name, copier.copy(data.resolve(name), files.resolve(name)));
      }
      for (String name : list(files)) {
        if (!checksums.containsKey(name) && isOwn(name)) {
          Files.delete(files.resolve(name));
        }
      }
      writeChecksums(checksumFile, checksums);
      Files.delete(incompleteMarker);
      return "%s has %d files, %d of them new".formatted(directory, names.size(), copier.copied());
    }
  }

  boolean isComplete() {
    return Files.exists(checksumFile);
  }

  /// Restores the backup into a new data directory and verifies every checksum. An interrupted run
  /// can be resumed.
  ///
  /// @return a one-line summary
  /// @throws IOException if the backup is incomplete or corrupt, or `to` already contains data
  String restore(Path to) throws IOException {
    Path data = to.toAbsolutePath().normalize();
    rejectLinks();
    LinkCheck.run(data, name -> !name.equals(DataDirectory.LOST_AND_FOUND));
    if (!isComplete()) {
      throw new IOException(
          Files.exists(incompleteMarker)
              ? "the backup " + directory + " is not complete; run the backup again"
              : directory
                  + " is not a backup of a data directory: it has no file SHA256SUMS; restore an online backup into a running server, without --data");
    }
    if (Files.exists(data.resolve(FORMAT))) {
      throw new IOException(data + " already contains data; choose another directory");
    }
    Map<String, String> all = readChecksums(checksumFile);
    for (String name : List.copyOf(all.keySet())) {
      if (!data.resolve(name).normalize().startsWith(data)) {
        throw new IOException("the backup lists a file outside its directory: " + name);
      }
      if (!isOwn(name)) {
        Main.printMessage("not restoring " + Terminal.printable(name) + ", which is not data");
        all.remove(name);
      }
    }
    rejectUnexpectedFiles(data, all.keySet());
    PrivateDirectory.create(data);
    List<String> names = new ArrayList<>(all.keySet());
    names.remove(FORMAT);
    names.add(FORMAT); // Copied last, so that no server starts on a partial restore.
    FileCopier copier = new FileCopier("restore", sizeBytes(files, names));
    for (String name : names) {
      String expected = all.getOrDefault(name, "");
      Path target = data.resolve(name);
      if (!copier.copy(files.resolve(name), target).equals(expected)) {
        Files.delete(target);
        throw new IOException("the backup is corrupt: " + files.resolve(name));
      }
    }
    return "%s has %d files, %d of them new".formatted(data, names.size(), copier.copied());
  }

  private void rejectLinks() throws IOException {
    LinkCheck.run(directory, name -> name.equals("files") || name.startsWith("SHA256SUMS"));
  }

  private static boolean isOwn(String name) {
    return OWN_NAME.matcher(name).matches() && !isExcluded(Path.of(name));
  }

  /// Protects an unrelated directory named `files` from being overwritten. A SHA256SUMS file alone
  /// does not identify a backup, because other tools write one too.
  private void rejectForeignDirectory() throws IOException {
    boolean isBackup =
        readChecksums(checksumFile).containsKey(FORMAT) || Files.exists(incompleteMarker);
    if (!isBackup && Files.exists(files) && !list(files).isEmpty()) {
      throw new IOException(
          files + " holds files, but " + directory + " is not a backup; choose another directory");
    }
  }

  /// Rejects leftovers of a restore from another backup, which would otherwise become part of the
  /// data.
  private static void rejectUnexpectedFiles(Path data, Set<String> expected) throws IOException {
    if (!Files.exists(data)) {
      return;
    }
    for (String name : list(data)) {
      if (!expected.contains(name) && !expected.contains(FileCopier.stripPartSuffix(name))) {
        throw new IOException(
            data
                + " contains a file that is not in the backup: "
                + name
                + "; choose another directory");
      }
    }
  }

  /// Resolves the symbolic links in `path`, which need not exist.
  private static Path realPath(Path path) throws IOException {
    Path absolute = path.toAbsolutePath().normalize();
    Path parent = absolute.getParent();
    return parent == null || Files.exists(absolute)
        ? absolute.toRealPath()
        : realPath(parent).resolve(parent.relativize(absolute));
  }

  /// Returns the sorted relative paths of the files to back up. `root` must have passed the
  /// [LinkCheck].
  private static List<String> list(Path root) throws IOException {
    List<String> names = new ArrayList<>();
    Files.walkFileTree(
        root,
        EnumSet.of(FileVisitOption.FOLLOW_LINKS),
        Integer.MAX_VALUE,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
            if (!isExcluded(root.relativize(file))) {
              names.add(root.relativize(file).toString());
            }
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult visitFileFailed(Path file, IOException e) throws IOException {
            if (!isExcluded(root.relativize(file))) {
              throw e;
            }
            return FileVisitResult.CONTINUE;
          }
        });
    return names.stream().sorted().toList();
  }

  private static boolean isExcluded(Path name) {
    return name.endsWith(LinkCheck.CONSENT) || EXCLUDED.stream().anyMatch(name::startsWith);
  }

  private static long sizeBytes(Path root, List<String> names) throws IOException {
    long bytes = 0;
    for (String name : names) {
      bytes += Files.size(root.resolve(name));
    }
    return bytes;
  }

  // Each line has the form `<checksum>  files/<name>`.

  private static Map<String, String> readChecksums(Path path) throws IOException {
    Map<String, String> found = new TreeMap<>();
    if (Files.exists(path)) {
      for (String line : Files.readAllLines(path)) {
        String[] parts = line.split("  files/", 2);
        if (parts.length == 2) {
          found.put(parts[1], parts[0]);
        }
      }
    }
    return found;
  }

  private static void writeChecksums(Path path, Map<String, String> entries) throws IOException {
    Path part = path.resolveSibling(path.getFileName() + ".new");
    StringBuilder text = new StringBuilder();
    entries.forEach((name, checksum) -> text.append(line(name, checksum)));
    Files.writeString(
        part,
        text,
        StandardOpenOption.CREATE,
        StandardOpenOption.TRUNCATE_EXISTING,
        StandardOpenOption.WRITE,
        StandardOpenOption.SYNC);
    FileCopier.moveDurably(part, path);
  }

  private static String line(String name, String checksum) {
    return checksum + "  files/" + name + "\n";
  }
}
