package io.elanus.engine.storage.meta.embedded;

import java.io.IOException;
import java.io.InputStream;
import java.net.JarURLConnection;
import java.net.URL;
import java.net.URLConnection;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.jar.JarEntry;
import org.jspecify.annotations.Nullable;
import org.rocksdb.RocksDB;
import org.rocksdb.util.Environment;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Loads RocksDB's native library from a cached copy in the store's directory. By default RocksDB
/// extracts the library on every start, which dominates the time to open a store. That default is
/// the fallback if the cache is unusable.
///
/// Thread-safe.
final class RocksLibrary {
  private static final Logger log = LoggerFactory.getLogger(RocksLibrary.class);
  private static boolean loaded;

  private RocksLibrary() {}

  /// Loads the library once per process. Must be called before any RocksDB object is created.
  static synchronized void load(Path cache) {
    if (loaded) {
      return;
    }
    Path directory = ensureUnpacked(cache);
    if (directory != null) {
      try {
        RocksDB.loadLibrary(List.of(directory.toAbsolutePath().toString()));
        loaded = true;
        return;
      } catch (UnsatisfiedLinkError e) {
        // For example, the file system is mounted noexec.
        log.atDebug().setCause(e).log("cannot load the cached native library");
      }
    }
    RocksDB.loadLibrary();
    loaded = true;
  }

  /// Extracts the library unless this exact build is cached. Returns its directory, or null on
  /// failure.
  private static @Nullable Path ensureUnpacked(Path cache) {
    String resource = Environment.getJniLibraryFileName("rocksdb");
    URL url = RocksDB.class.getClassLoader().getResource(resource);
    if (url == null) {
      return null;
    }
    try {
      URLConnection connection = url.openConnection();
      if (!(connection instanceof JarURLConnection jar)) {
        return null;
      }
      JarEntry entry = jar.getJarEntry();
      if (entry == null || entry.getSize() <= 0) {
        return null;
      }
      Path directory = cache.resolve(Long.toHexString(entry.getCrc()));
      // RocksDB.loadLibrary(paths) expects this file name.
      Path library = directory.resolve(Environment.getJniLibraryFileName("rocksdbjni"));
      if (!Files.isRegularFile(library) || Files.size(library) != entry.getSize()) {
        unpack(connection, library);
      }
      return directory;
    } catch (IOException e) {
      log.atDebug().setCause(e).log("cannot cache the native library");
      return null;
    }
  }

  private static void unpack(URLConnection connection, Path library) throws IOException {
    Path directory = library.resolveSibling("");
    Files.createDirectories(directory);
    Path temp = directory.resolve("unpacking");
    try {
      try (InputStream in = connection.getInputStream()) {
        Files.copy(in, temp, StandardCopyOption.REPLACE_EXISTING);
      }
      try (FileChannel file = FileChannel.open(temp, StandardOpenOption.WRITE)) {
        file.force(true);
      }
      Files.move(temp, library, StandardCopyOption.ATOMIC_MOVE);
    } finally {
      Files.deleteIfExists(temp); // Do not leave a partial file on a full disk.
    }
  }
}
