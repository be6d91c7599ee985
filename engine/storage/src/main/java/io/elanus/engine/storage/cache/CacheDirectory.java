package io.elanus.engine.storage.cache;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.elanus.engine.storage.object.TempFiles;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/// The directory of one [BlockCache]. Processes that share a parent directory each lock the first
/// free numbered subdirectory, so a restarted process finds the files of its predecessor.
///
/// Thread-safe.
final class CacheDirectory implements AutoCloseable {
  private static final String SUFFIX = ".blocks";

  /// The directories that this process has locked. Their lock files must not be probed: under
  /// POSIX, closing any descriptor of a file releases the process's lock on it.
  private static final Set<Path> LOCKED = ConcurrentHashMap.newKeySet();

  private final Path path;
  private final FileChannel lock;

  private CacheDirectory(Path path, FileChannel lock) {
    this.path = path;
    this.lock = lock;
  }

  /// Locks the directory `<stem>-<n>` with the lowest free `n`.
  static CacheDirectory lock(Path stem) throws IOException {
    for (int slot = 0; ; slot++) {
      Path path = Files.createDirectories(Path.of(stem + "-" + slot)).toRealPath();
      if (LOCKED.add(path)) {
        FileChannel lock =
            FileChannel.open(
                path.resolve("lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        if (lock.tryLock() != null) {
          return new CacheDirectory(path, lock);
        }
        lock.close();
        LOCKED.remove(path);
      }
    }
  }

  Path path() {
    return path;
  }

  Path fileOf(String key, String identity) {
    return path.resolve(UUID.nameUUIDFromBytes((key + "\n" + identity).getBytes(UTF_8)) + SUFFIX);
  }

  /// Returns the usable files whose identity starts with `prefix`, least recently written first,
  /// and deletes the others.
  List<CacheEntry> scan(String prefix) throws IOException {
    List<Path> files;
    try (Stream<Path> all = Files.list(path)) {
      files = all.filter(file -> file.toString().endsWith(SUFFIX)).toList();
    }
    List<CacheEntry> entries = new ArrayList<>();
    for (Path file : files) {
      try {
        CacheFile.Summary found = CacheFile.summarize(file);
        if (found != null
            && found.header().identity().startsWith(prefix)
            && file.equals(fileOf(found.header().key(), found.header().identity()))) {
          CacheEntry entry = new CacheEntry(file, found.header(), /* isTemporary= */ false);
          entry.allocatedBytes.set(found.allocatedBytes());
          entry.usedSeconds = Files.getLastModifiedTime(file).toMillis() / 1000;
          entries.add(entry);
        } else {
          TempFiles.discard(file);
        }
      } catch (IOException _) {
        TempFiles.discard(file);
      }
    }
    entries.sort(Comparator.comparingLong(entry -> entry.usedSeconds));
    return entries;
  }

  long usableBytes() throws IOException {
    Files.createDirectories(path); // In case it has been cleared by hand.
    return path.toFile().getUsableSpace();
  }

  /// Returns how much of `availableBytes` a cache can take and still leave enough of the disk free.
  long capacityBytes(long availableBytes) throws IOException {
    long totalBytes = path.toFile().getTotalSpace();
    if (totalBytes == 0) {
      throw new IOException("cannot read the size of the file system of " + path);
    }
    return availableBytes - Math.min(totalBytes / 10, availableBytes / 2);
  }

  @Override
  public String toString() {
    return path.toString();
  }

  @Override
  public void close() throws IOException {
    lock.close();
    LOCKED.remove(path);
  }
}
