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
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Temporary files in a folder that several processes may share. Each opener is an owner with a
/// name of its own: it holds a file lock on `<owner>.lock`, and its files are `<owner>.<number>`.
/// Whoever opens the folder next removes the files of owners that hold no lock any more, which a
/// killed process leaves.
///
/// Thread-safe.
public final class TempFiles implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(TempFiles.class);
  private static final String LOCK_SUFFIX = ".lock";

  private static final ReentrantLock ownersLock = new ReentrantLock();

  /// Owners in this process. Their locks must not even be tried: closing any channel of a file
  /// frees the process's lock on it.
  @GuardedBy("owning")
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

  /// Becomes an owner in `directory`, which exists and holds nothing but temporary files.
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
        // Another process took the new file for a left-over.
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

  /// Null when another process has the lock, or the file is gone.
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

  @GuardedBy("owning")
  private static void deleteOrphans(Path directory) throws IOException {
    Map<String, List<Path>> byOwner;
    try (Stream<Path> files = Files.list(directory)) {
      byOwner =
          files.collect(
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

  /// A name that no file has.
  public Path next() {
    return directory.resolve(owner + "." + counter.incrementAndGet());
  }

  /// Removes a file that may not be there.
  public static void discard(Path file) {
    try {
      Files.deleteIfExists(file);
    } catch (IOException e) {
      // Nothing depends on it: it is removed when the folder is opened after this process's end.
      log.atWarn().addKeyValue("file", file).setCause(e).log("temporary file not deleted");
    }
  }

  /// Gives the name up; files that are still there are nobody's then.
  @Override
  public void close() {
    ownersLock.lock();
    try {
      discard(directory.resolve(owner + LOCK_SUFFIX));
      lock.close();
      owners.remove(owner);
    } catch (IOException e) {
      log.atWarn().addKeyValue("owner", owner).setCause(e).log("lock of temporary files not freed");
    } finally {
      ownersLock.unlock();
    }
  }
}
