package io.elanus.engine.storage.object;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Allocates temporary files in a directory that several processes may share.
///
/// Each instance has a unique owner name, holds a file lock on `<owner>.lock` and names its files
/// `<owner>.<number>`. Opening the directory deletes the files of owners that no longer hold their
/// lock, such as killed processes.
///
/// Thread-safe.
public final class TempFiles implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(TempFiles.class);
  private static final String LOCK_SUFFIX = ".lock";
  private static final Pattern OWN_NAME = Pattern.compile("\\d+(\\.\\d+|\\.lock)");

  private static final ReentrantLock ownersLock = new ReentrantLock();

  /// The owners in this process. Their lock files must not be probed: under POSIX, closing any
  /// descriptor of a file releases the process's lock on it.
  @GuardedBy("ownersLock")
  private static final Set<String> owners = new HashSet<>();

  private final Path directory;
  private final String owner;
  private final FileChannel lock;
  private final AtomicLong counter = new AtomicLong();

  private TempFiles(Path directory, String owner, FileChannel lock) {
    this.directory = directory;
    this.owner = owner;
    this.lock = lock;
  }

  /// Deletes orphaned files and registers a new owner.
  ///
  /// @param directory an existing directory; files with other names than those of this class are
  ///   kept
  public static TempFiles open(Path directory) throws IOException {
    ownersLock.lock();
    try {
      deleteOrphans(directory);
      while (true) {
        Path file = Files.createTempFile(directory, "", LOCK_SUFFIX);
        FileChannel lock = tryLock(file);
        if (lock != null) {
          String owner = ownerOf(file);
          owners.add(owner);
          return new TempFiles(directory, owner, lock);
        }
        // Another process treated the new lock file as an orphan; retry.
      }
    } finally {
      ownersLock.unlock();
    }
  }

  private static String ownerOf(Path file) {
    String name = String.valueOf(file.getFileName());
    int dot = name.indexOf('.');
    return dot < 0 ? name : name.substring(0, dot);
  }

  /// Returns the locked channel, or null if another process holds the lock or the file was deleted.
  private static @Nullable FileChannel tryLock(Path file) throws IOException {
    FileChannel channel;
    try {
      channel = FileChannel.open(file, StandardOpenOption.WRITE);
    } catch (NoSuchFileException e) {
      return null;
    }
    boolean isLocked = false;
    try {
      isLocked = channel.tryLock() != null && Files.exists(file);
      return isLocked ? channel : null;
    } finally {
      if (!isLocked) {
        channel.close();
      }
    }
  }

  @GuardedBy("ownersLock")
  private static void deleteOrphans(Path directory) throws IOException {
    Map<String, List<Path>> byOwner;
    try (Stream<Path> files = Files.list(directory)) {
      byOwner =
          files
              .filter(file -> OWN_NAME.matcher(String.valueOf(file.getFileName())).matches())
              .collect(
                  Collectors.groupingBy(TempFiles::ownerOf, TreeMap::new, Collectors.toList()));
    }
    byOwner.keySet().removeAll(owners);
    for (Map.Entry<String, List<Path>> ownerFiles : byOwner.entrySet()) {
      Path file = directory.resolve(ownerFiles.getKey() + LOCK_SUFFIX);
      try (FileChannel lock = tryLock(file)) {
        if (lock != null || !Files.exists(file)) {
          ownerFiles.getValue().forEach(TempFiles::discard);
        }
      }
    }
  }

  /// Returns an unused path without creating the file.
  public Path next() {
    return directory.resolve(owner + "." + counter.incrementAndGet());
  }

  /// Deletes `file` if it exists. Failures are logged, not thrown.
  public static void discard(Path file) {
    try {
      Files.deleteIfExists(file);
    } catch (IOException e) {
      // Harmless: the file is deleted as an orphan after this process exits.
      log.atWarn().addKeyValue("file", file).setCause(e).log("failed to delete a temporary file");
    }
  }

  /// Releases the owner's lock. Its remaining files become orphans.
  @Override
  public void close() {
    ownersLock.lock();
    try {
      discard(directory.resolve(owner + LOCK_SUFFIX));
      lock.close();
      owners.remove(owner);
    } catch (IOException e) {
      log.atWarn()
          .addKeyValue("owner", owner)
          .setCause(e)
          .log("failed to release the temporary file lock");
    } finally {
      ownersLock.unlock();
    }
  }
}
