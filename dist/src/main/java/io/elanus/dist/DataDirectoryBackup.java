package io.elanus.dist;

import io.elanus.server.config.StartupException;
import io.elanus.server.node.DataDirectory;
import io.elanus.server.node.PrivateDirectory;
import java.io.IOException;
import java.nio.file.FileVisitOption;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/// A copy of everything that a standalone server stores, taken while it is stopped: `files/`, the
/// data folder without what a start makes anew, and `SHA256SUMS`, which comes last and is in the
/// form of the tool `sha256sum`. Without it the backup is not complete.
///
/// Confined to the caller.
final class DataDirectoryBackup {
  private static final String FORMAT = "FORMAT";
  private static final List<String> EXCLUDED =
      List.of("LOCK", "logs", "meta/native", "objects/.tmp", "spill");

  private final Path directory;
  private final Path files;
  private final Path checksumFile;

  /// Is there while the backup isn't complete.
  private final Path incompleteMarker;

  DataDirectoryBackup(Path directory) {
    this.directory = directory;
    this.files = directory.resolve("files");
    this.checksumFile = directory.resolve("SHA256SUMS");
    this.incompleteMarker = directory.resolve("SHA256SUMS.unfinished");
  }

  /// Brings the backup up to date with `data`; files that it has already are not copied again, also
  /// when an earlier run was interrupted. Answers what was done in one line.
  String create(Path data) throws IOException, StartupException {
    if (!Files.exists(data.resolve(FORMAT))) {
      throw new IOException(data + " is no data folder: it has no file " + FORMAT);
    }
    if (realPath(directory).startsWith(realPath(data))) {
      throw new IOException("the backup " + directory + " would lie within the data folder");
    }
    try (DataDirectory _ = DataDirectory.open(data)) {
      List<String> names = list(data);
      FileCopier copier = new FileCopier("backup", sizeBytes(data, names));
      if (!names.contains(FORMAT)) {
        throw new IOException("the files of " + data + " can't be listed");
      }
      rejectForeignDirectory();
      PrivateDirectory.create(directory);
      PrivateDirectory.create(files);
      write(incompleteMarker, Map.of());
      Files.deleteIfExists(checksumFile);
      Map<String, String> checksums = new TreeMap<>();
      for (String name : names) {
        checksums.put(name, copier.copy(data.resolve(name), files.resolve(name)));
      }
      for (String name : list(files)) {
        if (!checksums.containsKey(name)) {
          Files.delete(files.resolve(name));
        }
      }
      write(checksumFile, checksums);
      Files.delete(incompleteMarker);
      return "%s has %d files, %d of them new".formatted(directory, names.size(), copier.copied());
    }
  }

  /// Makes the data folder `to`, which must not hold any data yet, from the backup, and checks
  /// every file. An interrupted run goes on where it was. Answers what was done in one line.
  String restore(Path to) throws IOException {
    Path data = to.toAbsolutePath().normalize();
    if (!Files.exists(checksumFile)) {
      throw new IOException(
          Files.exists(incompleteMarker)
              ? "the backup " + directory + " is not complete; take it again"
              : directory + " is no backup: it has no file SHA256SUMS");
    }
    if (Files.exists(data.resolve(FORMAT))) {
      throw new IOException(data + " holds data already; choose another folder");
    }
    Map<String, String> all = read(checksumFile);
    rejectUnexpectedFiles(data, all.keySet());
    PrivateDirectory.create(data);
    List<String> names = new ArrayList<>(all.keySet());
    names.remove(FORMAT);
    names.add(FORMAT); // Last: without it no server starts on the folder.
    FileCopier copier = new FileCopier("restore", sizeBytes(files, names));
    for (String name : names) {
      String expected = all.getOrDefault(name, "");
      Path target = data.resolve(name).normalize();
      if (!target.startsWith(data)) {
        throw new IOException("the backup names a file outside of it: " + name);
      }
      if (!copier.copy(files.resolve(name), target).equals(expected)) {
        Files.delete(target);
        throw new IOException("the backup is damaged: " + files.resolve(name));
      }
    }
    return "%s has %d files, %d of them new".formatted(data, names.size(), copier.copied());
  }

  /// A folder of the user's own that is called `files` must not lose what is in it. Other tools
  /// write SHA256SUMS, too.
  private void rejectForeignDirectory() throws IOException {
    boolean isBackup = read(checksumFile).containsKey(FORMAT) || Files.exists(incompleteMarker);
    if (!isBackup && Files.exists(files) && !list(files).isEmpty()) {
      throw new IOException(
          files + " holds files, but " + directory + " is no backup; choose another folder");
    }
  }

  /// Files of an interrupted restore from another backup would become part of the data.
  private static void rejectUnexpectedFiles(Path data, Set<String> expected) throws IOException {
    if (!Files.exists(data)) {
      return;
    }
    for (String name : list(data)) {
      if (!expected.contains(name) && !expected.contains(FileCopier.stripPartSuffix(name))) {
        throw new IOException(
            data + " holds a file that the backup doesn't: " + name + "; choose another folder");
      }
    }
  }

  /// Where `path`, which need not exist yet, lies once links are followed.
  private static Path realPath(Path path) throws IOException {
    Path absolute = path.toAbsolutePath().normalize();
    Path parent = absolute.getParent();
    return parent == null || Files.exists(absolute)
        ? absolute.toRealPath()
        : realPath(parent).resolve(parent.relativize(absolute));
  }

  /// A link that leads nowhere counts as a file, so that it is missed rather than left out.
  private static List<String> list(Path root) throws IOException {
    try (Stream<Path> all = Files.walk(root, FileVisitOption.FOLLOW_LINKS)) {
      return all.filter(file -> !Files.isDirectory(file))
          .map(file -> root.relativize(file).toString())
          .filter(name -> EXCLUDED.stream().noneMatch(out -> Path.of(name).startsWith(out)))
          .sorted()
          .toList();
    }
  }

  private static long sizeBytes(Path root, List<String> names) throws IOException {
    long bytes = 0;
    for (String name : names) {
      bytes += Files.size(root.resolve(name));
    }
    return bytes;
  }

  // Lines like `<sum>  files/<name>`.

  private static Map<String, String> read(Path list) throws IOException {
    Map<String, String> found = new TreeMap<>();
    if (Files.exists(list)) {
      for (String line : Files.readAllLines(list)) {
        String[] parts = line.split("  files/", 2);
        if (parts.length == 2) {
          found.put(parts[1], parts[0]);
        }
      }
    }
    return found;
  }

  private static void write(Path list, Map<String, String> entries) throws IOException {
    Path part = list.resolveSibling(list.getFileName() + ".new");
    StringBuilder text = new StringBuilder();
    entries.forEach((name, checksum) -> text.append(line(name, checksum)));
    Files.writeString(
        part,
        text,
        StandardOpenOption.CREATE,
        StandardOpenOption.TRUNCATE_EXISTING,
        StandardOpenOption.WRITE,
        StandardOpenOption.SYNC);
    FileCopier.moveDurably(part, list);
  }

  private static String line(String name, String checksum) {
    return checksum + "  files/" + name + "\n";
  }
}
