package io.elanus.testkit;

import io.elanus.base.fs.FileDirectory;
import io.elanus.base.fs.FileHandle;
import io.elanus.base.random.Rng;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// An in-memory [FileDirectory] that simulates a full disk, failed syncs, lost or torn writes and
/// bit flips. Subdirectories share the simulated disk of their root.
///
/// Thread-safe: guarded by the disk's monitor.
public final class FaultyDirectory implements FileDirectory {
  /// The effect of a crash on unsynced data.
  public enum Crash {
    /// A process crash, which preserves all writes.
    PROCESS,
    /// A power failure that loses all unsynced changes.
    LOSE_UNSYNCED,
    /// A power failure during writeback, which preserves a random subset of the unsynced sectors.
    TEAR_UNSYNCED
  }

  private static final int SECTOR_BYTES = 512;

  private final Disk disk;
  private final String path;

  public FaultyDirectory() {
    this(new Disk(), "");
  }

  private FaultyDirectory(Disk disk, String path) {
    this.disk = disk;
    this.path = path;
  }

  /// An unsynced write, or a truncation to `position` if `bytes` is null.
  private record Change(long position, byte @Nullable [] bytes) {}

  /// A file: the `content` that reads see, the `synced` content that survives a power failure, and
  /// the `pending` changes between the two.
  private static final class Inode {
    byte[] content = new byte[0];
    byte[] synced = new byte[0];
    final List<Change> pending = new ArrayList<>();

    void apply(Change change) {
      content = applied(content, change.position(), change.bytes());
      pending.add(change);
    }

    void force() {
      synced = content.clone();
      pending.clear();
    }
  }

  /// Returns `content` with a [Change] applied. May modify it in place.
  private static byte[] applied(byte[] content, long position, byte @Nullable [] bytes) {
    if (bytes == null) {
      return Arrays.copyOf(content, (int) Math.min(position, content.length));
    }
    int end = (int) position + bytes.length;
    byte[] result = end > content.length ? Arrays.copyOf(content, end) : content;
    System.arraycopy(bytes, 0, result, (int) position, bytes.length);
    return result;
  }

  private static final class Disk {
    final TreeMap<String, Inode> names = new TreeMap<>();
    final TreeMap<String, Inode> syncedNames = new TreeMap<>();
    long freeBytes = Long.MAX_VALUE;
    int failForces;
    int failTruncates;
    int failCreates;
    int failDeletes;
    int forces;
    long generation;
    Runnable beforeChange = () -> {};
  }

  /// Runs `hook` before every modification or sync. If it throws, the operation is aborted with
  /// that exception.
  public void beforeChange(Runnable hook) {
    synchronized (disk) {
      disk.beforeChange = hook;
    }
  }

  /// Simulates a crash, which invalidates all open handles and discards data according to `mode`.
  public void crash(Crash mode, Rng rng) {
    synchronized (disk) {
      disk.generation++;
      disk.failForces = 0;
      disk.failTruncates = 0;
      disk.failCreates = 0;
      disk.failDeletes = 0;
      if (mode == Crash.PROCESS) {
        return;
      }
      boolean tear = mode == Crash.TEAR_UNSYNCED;
      Map<String, Inode> after = survivingNames(tear, rng);
      disk.names.clear();
      disk.names.putAll(after);
      disk.syncedNames.clear();
      disk.syncedNames.putAll(after);
      for (Inode node : after.values()) {
        node.content = tear ? torn(node, rng) : node.synced;
        node.synced = node.content.clone();
        node.pending.clear();
      }
    }
  }

  /// Returns the directory entries after a power failure. With `tear`, each unsynced creation and
  /// deletion survives at random.
  private Map<String, Inode> survivingNames(boolean tear, Rng rng) {
    TreeMap<String, Inode> after = new TreeMap<>(disk.syncedNames);
    if (!tear) {
      return after;
    }
    for (var name : disk.names.entrySet()) {
      if (!after.containsKey(name.getKey()) && rng.nextInt(2) == 0) {
        after.put(name.getKey(), name.getValue());
      }
    }
    for (String name : disk.syncedNames.keySet()) {
      if (!disk.names.containsKey(name) && rng.nextInt(2) == 0) {
        after.remove(name);
      }
    }
    return after;
  }

  /// Returns a file's synced content with a random subset of its unsynced sectors and truncations
  /// applied.
  private static byte[] torn(Inode node, Rng rng) {
    byte[] content = node.synced.clone();
    for (Change change : node.pending) {
      byte[] bytes = change.bytes();
      if (bytes == null) {
        if (rng.nextInt(2) == 0) {
          content = applied(content, change.position(), null);
        }
        continue;
      }
      for (int offset = 0; offset < bytes.length; ) {
        long start = change.position() + offset;
        int length = (int) Math.min(bytes.length - offset, SECTOR_BYTES - start % SECTOR_BYTES);
        if (rng.nextInt(3) > 0) {
          content = applied(content, start, Arrays.copyOfRange(bytes, offset, offset + length));
        }
        offset += length;
      }
    }
    return content;
  }

  /// Limits further file growth to `bytes`. A write that exceeds the limit is applied partially and
  /// fails.
  public void limitFreeSpace(long bytes) {
    synchronized (disk) {
      disk.freeBytes = bytes;
    }
  }

  /// Removes the limit set by [#limitFreeSpace].
  public void clearSpaceLimit() {
    limitFreeSpace(Long.MAX_VALUE);
  }

  /// Fails the next `count` file syncs.
  public void failForces(int count) {
    synchronized (disk) {
      disk.failForces = count;
    }
  }

  /// Fails the next `count` file truncations.
  public void failTruncates(int count) {
    synchronized (disk) {
      disk.failTruncates = count;
    }
  }

  /// Fails the next `count` file creations.
  public void failCreates(int count) {
    synchronized (disk) {
      disk.failCreates = count;
    }
  }

  /// Fails the next `count` file deletions.
  public void failDeletes(int count) {
    synchronized (disk) {
      disk.failDeletes = count;
    }
  }

  /// Returns the number of successful file syncs.
  public int forceCount() {
    synchronized (disk) {
      return disk.forces;
    }
  }

  /// Returns the sorted paths of all files, such as `directory/name`.
  public List<String> paths() {
    synchronized (disk) {
      return List.copyOf(disk.names.keySet());
    }
  }

  /// Returns a copy of a file's content, including unsynced writes.
  public byte[] content(String filePath) {
    synchronized (disk) {
      return node(filePath).content.clone();
    }
  }

  /// Durably replaces the content of a file.
  public void setContent(String filePath, byte[] content) {
    synchronized (disk) {
      Inode node = node(filePath);
      node.content = content.clone();
      node.force();
    }
  }

  /// Durably inverts bit `bit` (0 to 7) of the byte at `offset`.
  public void flipBit(String filePath, int offset, int bit) {
    byte[] content = content(filePath);
    content[offset] ^= (byte) (1 << bit);
    setContent(filePath, content);
  }

  /// Durably shortens a file to `size` bytes.
  public void truncate(String filePath, int size) {
    setContent(filePath, Arrays.copyOf(content(filePath), size));
  }

  /// Durably deletes a file.
  public void remove(String filePath) {
    synchronized (disk) {
      disk.names.remove(filePath);
      disk.syncedNames.remove(filePath);
    }
  }

  private Inode node(String filePath) {
    Inode node = disk.names.get(filePath);
    if (node == null) {
      throw new IllegalArgumentException("no file " + filePath + " among " + disk.names.keySet());
    }
    return node;
  }

  @Override
  public FileDirectory subdirectory(String name) {
    return new FaultyDirectory(disk, path + name + "/");
  }

  @Override
  public String pathOf(String name) {
    return path + name;
  }

  @Override
  public List<String> listFiles() {
    synchronized (disk) {
      List<String> names = new ArrayList<>();
      for (String name : disk.names.keySet()) {
        if (name.startsWith(path) && name.indexOf('/', path.length()) < 0) {
          names.add(name.substring(path.length()));
        }
      }
      return names;
    }
  }

  @Override
  public List<String> listDirectories() {
    synchronized (disk) {
      return disk.names.keySet().stream()
          .filter(name -> name.startsWith(path) && name.indexOf('/', path.length()) >= 0)
          .map(name -> name.substring(path.length(), name.indexOf('/', path.length())))
          .distinct()
          .toList();
    }
  }

  @Override
  public FileHandle create(String name) throws IOException {
    synchronized (disk) {
      disk.beforeChange.run();
      if (disk.failCreates > 0) {
        disk.failCreates--;
        throw new IOException("injected: cannot create " + name);
      }
      if (disk.names.containsKey(path + name)) {
        throw new FileAlreadyExistsException(path + name);
      }
      Inode node = new Inode();
      disk.names.put(path + name, node);
      return new Handle(disk, node);
    }
  }

  @Override
  public FileHandle open(String name) throws IOException {
    synchronized (disk) {
      Inode node = disk.names.get(path + name);
      if (node == null) {
        throw new NoSuchFileException(path + name);
      }
      return new Handle(disk, node);
    }
  }

  @Override
  public void delete(String name) throws IOException {
    synchronized (disk) {
      disk.beforeChange.run();
      if (disk.failDeletes > 0) {
        disk.failDeletes--;
        throw new IOException("injected: cannot delete " + name);
      }
      disk.names.remove(path + name);
    }
  }

  @Override
  public void sync() {
    synchronized (disk) {
      disk.beforeChange.run();
      disk.syncedNames
          .keySet()
          .removeIf(name -> isDirectChild(name) && !disk.names.containsKey(name));
      disk.names.forEach((name, node) -> {
        if (isDirectChild(name)) {
          disk.syncedNames.put(name, node);
        }
      });
    }
  }

  private boolean isDirectChild(String name) {
    return name.startsWith(path) && name.indexOf('/', path.length()) < 0;
  }

  private static final class Handle implements FileHandle {
    private final Disk disk;
    private final Inode node;

    /// The disk's crash count when this handle was opened. A later crash invalidates the handle.
    private final long generation;

    private boolean closed;

    Handle(Disk disk, Inode node) {
      this.disk = disk;
      this.node = node;
      this.generation = disk.generation;
    }

    private void ensureOpen() throws IOException {
      if (closed || generation != disk.generation) {
        throw new IOException("handle is closed or predates a crash");
      }
    }

    @Override
    public long size() throws IOException {
      synchronized (disk) {
        ensureOpen();
        return node.content.length;
      }
    }

    @Override
    public int read(ByteBuffer target, long position) throws IOException {
      synchronized (disk) {
        ensureOpen();
        if (position >= node.content.length) {
          return -1;
        }
        int count = (int) Math.min(target.remaining(), node.content.length - position);
        target.put(node.content, (int) position, count);
        return count;
      }
    }

    @Override
    public void write(ByteBuffer source, long position) throws IOException {
      synchronized (disk) {
        ensureOpen();
        disk.beforeChange.run();
        long growth = Math.max(0, position + source.remaining() - node.content.length);
        int fits = (int) Math.max(0, source.remaining() - Math.max(0, growth - disk.freeBytes));
        byte[] bytes = new byte[fits];
        source.get(bytes);
        if (disk.freeBytes != Long.MAX_VALUE) {
          disk.freeBytes -= Math.min(growth, disk.freeBytes);
        }
        node.apply(new Change(position, bytes));
        if (source.hasRemaining()) {
          throw new IOException("No space left on device");
        }
      }
    }

    @Override
    public void force() throws IOException {
      synchronized (disk) {
        ensureOpen();
        disk.beforeChange.run();
        if (disk.failForces > 0) {
          disk.failForces--;
          throw new IOException("injected: sync failed");
        }
        disk.forces++;
        node.force();
      }
    }

    @Override
    public void truncate(long size) throws IOException {
      synchronized (disk) {
        ensureOpen();
        disk.beforeChange.run();
        if (disk.failTruncates > 0) {
          disk.failTruncates--;
          throw new IOException("injected: truncation failed");
        }
        if (size < node.content.length) {
          node.apply(new Change(size, null));
        }
      }
    }

    @Override
    public void close() {
      closed = true;
    }
  }
}
