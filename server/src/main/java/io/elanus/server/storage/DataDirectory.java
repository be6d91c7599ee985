package io.elanus.server.storage;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.FormatErrors;
import io.elanus.base.fs.LocalDirectory;
import io.elanus.common.upgrade.Conversion;
import io.elanus.server.config.StartupException;
import io.elanus.wire.meta.ClusterVersion;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The exclusively locked data directory of a standalone server. It contains `meta/`, `wal/`,
/// `objects/`, the `LOCK` file and `FORMAT`, its [ClusterVersion]. See
/// docs/internals/format/data-directory.md.
///
/// Thread-safe.
public final class DataDirectory implements AutoCloseable {

  /// The directory in the root of an ext4 volume, which only the superuser can read.
  public static final String LOST_AND_FOUND = "lost+found";

  /// The file that holds disk space in reserve. It contains no data.
  public static final String BALLAST = "ballast.tmp";

  /// The default directory of installed models.
  public static final String MODELS = "models";

  /// Files that a new volume or an interrupted first start can have before `FORMAT` is written.
  private static final List<String> OWN_FILES =
      List.of("LOCK", "FORMAT.tmp", "logs", LOST_AND_FOUND);

  /// The locks of this process, guarded by the class. A second attempt must not even open the file,
  /// because on POSIX systems, closing any descriptor of it releases the lock.
  private static final Map<Path, FileLock> locks = new HashMap<>();

  private final Path root;
  private final FileChannel channel;
  private final FileLock lock;
  private int format;

  private DataDirectory(Path root, FileChannel channel, FileLock lock, int format) {
    this.format = format;
    this.root = root;
    this.channel = channel;
    this.lock = lock;
  }

  /// Creates the directory if necessary, locks it and checks its format version.
  ///
  /// @throws StartupException if it is locked, unwritable, of a newer format, contains unrelated
  ///   files or fails the [LinkCheck]
  public static synchronized DataDirectory open(Path root) throws StartupException {
    try {
      PrivateDirectory.create(root);
    } catch (FileAlreadyExistsException e) {
      throw new StartupException(
          root + " is a file, not a directory; choose another directory with --data", e);
    } catch (IOException e) {
      throw unwritable(root, e);
    }
    Path lockFile;
    FileChannel channel;
    try {
      rejectForeignDirectory(root); // Before the lock file is left in it.
      rejectLinks(root);
      lockFile = root.toRealPath().resolve("LOCK");
      locks.values().removeIf(held -> !held.isValid());
      if (locks.containsKey(lockFile) && Files.exists(lockFile)) {
        throw inUse(root);
      }
      channel = FileChannel.open(lockFile, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    } catch (IOException e) {
      throw unwritable(root, e);
    }
    try {
      FileLock lock = lock(root, channel);
      locks.put(lockFile, lock);
      return new DataDirectory(root, channel, lock, checkFormat(root));
    } catch (StartupException e) {
      closeQuietly(channel, e);
      throw e;
    }
  }

  /// Like [#open], but rejects a directory that no server has used, or that a server must convert.
  public static DataDirectory openExisting(Path root) throws StartupException {
    if (!Files.exists(root.resolve("FORMAT"))) {
      throw new StartupException(root + " is not a data directory: it has no file FORMAT", null);
    }
    try {
      if (readFormat(root) < ClusterVersion.MINIMUM
          || Files.exists(root.resolve("objects").resolve(Conversion.PLAN))) {
        DbException error = FormatErrors.tooOld("data directory " + root, "start the server on it");
        throw new StartupException(String.valueOf(error.getMessage()), error);
      }
    } catch (IOException e) {
      throw unwritable(root, e);
    }
    return open(root);
  }

  private static void rejectLinks(Path root) throws StartupException {
    try {
      LinkCheck.run(root, name -> !name.equals(LOST_AND_FOUND));
    } catch (IOException e) {
      throw new StartupException(String.valueOf(e.getMessage()), e);
    }
  }

  private static FileLock lock(Path root, FileChannel channel) throws StartupException {
    @Nullable FileLock lock;
    try {
      lock = channel.tryLock();
    } catch (OverlappingFileLockException e) {
      lock = null;
    } catch (IOException e) {
      throw unwritable(root, e);
    }
    if (lock == null) {
      throw inUse(root);
    }
    return lock;
  }

  private static StartupException inUse(Path root) {
    return new StartupException(
        "data directory "
            + root
            + " is in use by another server; stop that server or choose another directory with --data. Without --data, verify and repair act on the running server",
        null);
  }

  /// Returns whether the directory needs a [DirectoryConversion].
  synchronized boolean hasOldFormat() {
    return format < ClusterVersion.MINIMUM;
  }

  /// Makes the builds that do not support `version` refuse the directory. Throws IO_FAILED on
  /// failure.
  synchronized void raiseFormat(int version) {
    if (version > format) {
      try {
        writeFormat(root, version);
      } catch (IOException e) {
        throw DbException.withMessageSuffix(
                ErrorCode.IO_FAILED, "writing " + root.resolve("FORMAT") + ": " + e)
            .causedBy(e);
      }
      format = version;
    }
  }

  private static void writeFormat(Path root, int version) throws IOException {
    Path temporary = root.resolve("FORMAT.tmp");
    // Without the sync, a power failure could leave an empty file that prevents startup.
    Files.writeString(
        temporary,
        version + "\n",
        StandardOpenOption.CREATE,
        StandardOpenOption.TRUNCATE_EXISTING,
        StandardOpenOption.WRITE,
        StandardOpenOption.SYNC);
    Files.move(temporary, root.resolve("FORMAT"), StandardCopyOption.ATOMIC_MOVE);
    LocalDirectory.force(root);
  }

  private static int checkFormat(Path root) throws StartupException {
    try {
      if (!Files.exists(root.resolve("FORMAT"))) {
        writeFormat(root, ClusterVersion.MINIMUM);
      }
      return readFormat(root);
    } catch (IOException e) {
      throw unwritable(root, e);
    }
  }

  private static int readFormat(Path root) throws IOException, StartupException {
    Path file = root.resolve("FORMAT");
    try {
      // Latin-1 decodes any bytes, so that damage is not reported as an I/O error.
      int format = Integer.parseInt(Files.readString(file, StandardCharsets.ISO_8859_1).strip());
      // The identity in the metadata decides whether a server supports the version of tests.
      if (format > ClusterVersion.LATEST && format != ClusterVersion.TESTING) {
        throw new StartupException(
            "data directory %s has format %d, this version reads up to %d; start it with the newer version that wrote it"
                .formatted(root, format, ClusterVersion.LATEST),
            null);
      }
      return format;
    } catch (NumberFormatException e) {
      throw new StartupException(
          file + " is corrupt: expected a number; restore it from a backup", e);
    }
  }

  private static void rejectForeignDirectory(Path root) throws IOException, StartupException {
    // In this order, because a concurrent first start writes FORMAT before any other file.
    if (containsForeignFiles(root) && !Files.exists(root.resolve("FORMAT"))) {
      boolean hasStores =
          Files.isDirectory(root.resolve("meta")) && Files.isDirectory(root.resolve("wal"));
      throw new StartupException(
          root
              + (hasStores
                  ? " has data but lacks the file FORMAT; restore that from a copy"
                  : " is not empty and was not created by Elanus; choose an empty directory with --data"),
          null);
    }
  }

  private static boolean containsForeignFiles(Path root) throws IOException {
    try (Stream<Path> files = Files.list(root)) {
      return files
          .map(path -> String.valueOf(path.getFileName()))
          .anyMatch(name -> !OWN_FILES.contains(name));
    }
  }

  private static StartupException unwritable(Path root, IOException cause) {
    return new StartupException(
        "data directory "
            + root
            + " can't be written ("
            + cause.getMessage()
            + "); grant the server write access or choose another directory with --data",
        cause);
  }

  private static void closeQuietly(FileChannel channel, Exception primary) {
    try {
      channel.close();
    } catch (IOException e) {
      primary.addSuppressed(e);
    }
  }

  /// Returns the directory of the metadata store.
  public Path meta() {
    return root.resolve("meta");
  }

  /// Returns the directory of the embedded WAL.
  public Path wal() {
    return root.resolve("wal");
  }

  /// Returns the directory of the object store.
  public Path objects() {
    return root.resolve("objects");
  }

  /// Returns the directory for buffers that exceed the memory budget.
  public Path spill() {
    return root.resolve("spill");
  }

  public Path root() {
    return root;
  }

  /// Releases the lock.
  @Override
  public void close() throws IOException {
    if (lock.isValid()) {
      lock.release();
    }
    channel.close();
  }
}
