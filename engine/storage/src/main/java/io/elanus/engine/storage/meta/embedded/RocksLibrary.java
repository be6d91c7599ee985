package io.elanus.engine.storage.meta.embedded;

import io.elanus.base.error.DbException;
import io.elanus.base.fs.LocalDirectory;
import io.elanus.base.fs.NativeLibraries;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.rocksdb.RocksDB;
import org.rocksdb.util.Environment;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Loads RocksDB's native library, which always comes from the installation and never from data.
///
/// Extracting the library from its jar dominates the time to open a store, so the launcher may name
/// a directory with a copy. Otherwise a temporary copy is deleted as soon as it is loaded, unlike
/// that of RocksDB's own loader, which a killed process leaves behind.
///
/// Thread-safe.
public final class RocksLibrary {
  private static final Logger log = LoggerFactory.getLogger(RocksLibrary.class);
  private static final String DIRECTORY_PROPERTY = "elanus.native";

  /// The name that `RocksDB.loadLibrary(paths)` expects.
  private static final String FILE = Environment.getJniLibraryFileName("rocksdbjni");

  private static boolean loaded;

  /// After a linker error, RocksDB considers the library as still loading, and a retry would wait.
  private static @Nullable DbException failure;

  private RocksLibrary() {}

  /// Durably extracts the library into the directory in the system property `elanus.native`, if
  /// that is set. Running processes keep the copy that they have loaded.
  public static void install() throws IOException {
    String directory = System.getProperty(DIRECTORY_PROPERTY);
    if (directory != null && extractTo(Files.createDirectories(Path.of(directory)))) {
      try (FileChannel file =
          FileChannel.open(Path.of(directory, FILE), StandardOpenOption.WRITE)) {
        file.force(true);
      }
    }
  }

  /// Loads the library once per process. Must be called before any RocksDB object is created.
  ///
  /// @throws DbException UNEXPECTED if the library is missing or cannot be loaded
  @SuppressWarnings("StaticAssignmentOfThrowable") // The first attempt has the useful cause.
  static synchronized void load() {
    if (loaded) {
      return;
    }
    if (failure != null) {
      throw failure;
    }
    String installed = System.getProperty(DIRECTORY_PROPERTY);
    if (installed == null || !tryLoad(Path.of(installed))) {
      loadTemporaryCopy();
    }
    try {
      RocksDB.loadLibrary(); // Has no effect if one of the copies was loaded.
    } catch (LinkageError | RuntimeException e) {
      failure = explain(e);
      throw failure;
    }
    loaded = true;
  }

  private static DbException explain(Throwable cause) {
    String name = Environment.getJniLibraryFileName("rocksdb");
    if (RocksDB.class.getResource("/" + name) != null) {
      return NativeLibraries.loadFailure("RocksDB", cause);
    }
    String advice = name.contains("musl") ? "; use a Linux distribution with glibc" : "";
    return DbException.unexpected(
        "this build lacks RocksDB's native library for this platform, " + name + advice, cause);
  }

  private static void loadTemporaryCopy() {
    try {
      Path directory = Files.createTempDirectory("elanus-rocksdb");
      try {
        if (extractTo(directory)) {
          tryLoad(directory);
        }
      } finally {
        LocalDirectory.deleteTree(directory);
      }
    } catch (IOException e) {
      log.atDebug().setCause(e).log("cannot extract or delete the native library");
    }
  }

  private static boolean tryLoad(Path directory) {
    try {
      RocksDB.loadLibrary(List.of(directory.toAbsolutePath().toString()));
      return true;
    } catch (UnsatisfiedLinkError e) {
      log.atDebug().setCause(e).log("cannot load the native library from {}", directory);
      return false;
    }
  }

  /// Returns false if the jar has no library for this platform.
  private static boolean extractTo(Path directory) throws IOException {
    try (InputStream in =
        RocksDB.class.getResourceAsStream("/" + Environment.getJniLibraryFileName("rocksdb"))) {
      if (in != null) {
        Files.copy(in, directory.resolve(FILE), StandardCopyOption.REPLACE_EXISTING);
      }
      return in != null;
    }
  }
}
