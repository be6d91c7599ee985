package io.elanus.base.fs;

import io.elanus.base.time.SystemClock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;

/// A [FileDirectory] on the local file system.
///
/// Thread-safe.
public final class LocalDirectory implements FileDirectory {
  /// A whole block, because some file systems keep a smaller file in its inode.
  private static final int PROBE_BYTES = 4096;

  private final Path root;
  private final StoreHealth health;

  private LocalDirectory(Path root, StoreHealth health) {
    this.root = root;
    this.health = health;
  }

  /// Opens `root`, creating it and its ancestors if necessary. The directory is durable on return.
  public static LocalDirectory openOrCreate(Path root) throws IOException {
    return openOrCreate(root, new StoreHealth(root.toString(), SystemClock.INSTANCE));
  }

  /// Like [#openOrCreate(Path)], and reports the I/O in and below the directory to `health`.
  public static LocalDirectory openOrCreate(Path root, StoreHealth health) throws IOException {
    createDirectories(root, LocalDirectory::force);
    return new LocalDirectory(root, health);
  }

  /// Deletes `directory` with its content, if it exists. Symbolic links are not followed.
  public static void deleteTree(Path directory) throws IOException {
    if (Files.exists(directory)) {
      try (Stream<Path> paths = Files.walk(directory)) {
        for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
          Files.delete(path);
        }
      }
    }
  }

  /// Checks that a file can be created, written and synced in `directory`, and leaves none behind.
  /// Blocks while the disk is stalled.
  public static void probe(Path directory) throws IOException {
    try (FileChannel file =
        FileChannel.open(
            directory.resolve(".probe"),
            StandardOpenOption.CREATE,
            StandardOpenOption.WRITE,
            StandardOpenOption.DELETE_ON_CLOSE)) {
      file.write(ByteBuffer.allocate(PROBE_BYTES));
      file.force(false);
    }
  }

  /// Creates a directory and its missing ancestors, and makes their entries durable. The entry of
  /// an existing one is synced too, in case a killed process created it without doing so.
  public static void createDirectories(Path directory, DirectorySync sync) throws IOException {
    Path parent = directory.toAbsolutePath().getParent();
    boolean exists = Files.isDirectory(directory);
    if (!exists && parent != null) {
      createDirectories(parent, sync);
      Files.createDirectories(directory); // Tolerates a concurrent creation.
    }
    // An unreadable parent means that another user created the directory.
    if (parent != null && (!exists || Files.isReadable(parent))) {
      sync.force(parent);
    }
  }

  /// Makes the entries of a directory durable.
  @FunctionalInterface
  public interface DirectorySync {
    void force(Path directory) throws IOException;
  }

  /// Makes the entries of `directory` durable. Does nothing on Windows, where Java cannot open a
  /// directory.
  public static void force(Path directory) throws IOException {
    force(directory, System.getProperty("os.name"));
  }

  static void force(Path directory, String osName) throws IOException {
    if (osName.startsWith("Windows")) {
      return;
    }
    try (FileChannel channel = FileChannel.open(directory, StandardOpenOption.READ)) {
      channel.force(true);
    }
  }

  @Override
  public FileDirectory subdirectory(String name) throws IOException {
    return openOrCreate(root.resolve(name), health);
  }

  @Override
  public String pathOf(String name) {
    return root.resolve(name).toString();
  }

  @Override
  public List<String> listFiles() throws IOException {
    return list(Files::isRegularFile);
  }

  @Override
  public List<String> listDirectories() throws IOException {
    return list(Files::isDirectory);
  }

  private List<String> list(Predicate<Path> filter) throws IOException {
    List<String> names = new ArrayList<>();
    try (Stream<Path> files = Files.list(root)) {
      files.filter(filter).forEach(file -> names.add(file.getFileName().toString()));
    }
    return names;
  }

  @Override
  public FileHandle create(String name) throws IOException {
    return new LocalFile(
        FileChannel.open(
            root.resolve(name),
            StandardOpenOption.CREATE_NEW,
            StandardOpenOption.READ,
            StandardOpenOption.WRITE),
        health);
  }

  @Override
  public FileHandle open(String name) throws IOException {
    return new LocalFile(
        FileChannel.open(root.resolve(name), StandardOpenOption.READ, StandardOpenOption.WRITE),
        health);
  }

  @Override
  public void delete(String name) throws IOException {
    Files.deleteIfExists(root.resolve(name));
  }

  @Override
  public void sync() throws IOException {
    health.observe(() -> force(root));
  }

  private record LocalFile(FileChannel channel, StoreHealth health) implements FileHandle {
    @Override
    public long size() throws IOException {
      return channel.size();
    }

    @Override
    public int read(ByteBuffer target, long position) throws IOException {
      int[] count = new int[1];
      health.observe(() -> count[0] = channel.read(target, position));
      return count[0];
    }

    @Override
    public void write(ByteBuffer source, long position) throws IOException {
      health.observe(() -> {
        long offset = position;
        while (source.hasRemaining()) {
          offset += channel.write(source, offset);
        }
      });
    }

    @Override
    public void force() throws IOException {
      health.observe(() -> channel.force(false));
    }

    @Override
    public void truncate(long size) throws IOException {
      health.observe(() -> channel.truncate(size));
    }

    @Override
    public void close() throws IOException {
      channel.close();
    }
  }
}
