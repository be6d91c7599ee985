package io.elanus.engine.storage.object;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.fs.DiskBudget;
import io.elanus.base.fs.LocalDirectory;
import io.elanus.base.fs.LocalDirectory.DirectorySync;
import java.io.File;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.WritableByteChannel;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/// An [ObjectStore] that keeps each object as a file under a root directory.
///
/// A put writes and syncs a file in `.tmp` (see [TempFiles]), renames it and syncs the target
/// directory. `putIfAbsent` creates a hard link instead, which fails if the name exists, so the
/// file system must support hard links. A directory is removed with its last object.
///
/// Thread-safe, and several processes may share the root. A lock keeps this process from removing a
/// directory during a put; if another process removes it, the put recreates it.
public final class LocalObjectStore implements ObjectStore {
  private static final int CHUNK_BYTES = 256 << 10;

  /// A large object is synced in parts, so that a sync of the WAL does not wait for gigabytes.
  private static final long SYNC_BYTES = 512 << 20;

  /// The maximum number of attempts to publish an object whose directory other processes keep
  /// removing.
  private static final int MAX_ATTEMPTS = 10;

  private final Path root;

  /// Null if the store is read-only.
  private final @Nullable TempFiles temp;

  private final DiskBudget disk;
  private final boolean isForFlushes;
  private final DirectorySync sync;
  private final ReadWriteLock directoryLock;

  /// Opens the store in `root`, creating the directory if necessary. Throws IO_FAILED on failure.
  public LocalObjectStore(Path root) {
    this(root, LocalDirectory::force);
  }

  LocalObjectStore(Path root, DirectorySync sync) {
    this(root, sync, /* isReadOnly= */ false);
  }

  private LocalObjectStore(Path root, DirectorySync sync, boolean isReadOnly) {
    this.sync = sync;
    this.disk = new DiskBudget();
    this.isForFlushes = false;
    this.directoryLock = new ReentrantReadWriteLock();
    this.root = root;
    Path directory = root.resolve(ObjectKeys.TEMP_DIRECTORY);
    try {
      if (!isReadOnly) {
        LocalDirectory.createDirectories(directory, sync);
      }
      this.temp = isReadOnly ? null : TempFiles.open(directory);
    } catch (IOException e) {
      throw ioFailed("cannot open object store in " + root, e);
    }
  }

  private LocalObjectStore(LocalObjectStore store) {
    this.root = store.root;
    this.temp = store.temp;
    this.sync = store.sync;
    this.disk = store.disk;
    this.directoryLock = store.directoryLock;
    this.isForFlushes = true;
  }

  /// Opens a store that must not be written to, so that it can be on a read-only file system.
  public static ObjectStore openReadOnly(Path root) {
    return new LocalObjectStore(root, LocalDirectory::force, /* isReadOnly= */ true);
  }

  @Override
  public ObjectStore forFlushes() {
    return new LocalObjectStore(this);
  }

  @Override
  public DiskBudget stagingDisk() {
    return disk;
  }

  private static DbException ioFailed(String operation, IOException cause) {
    return DbException.withMessageSuffix(ErrorCode.IO_FAILED, operation + ": " + cause)
        .causedBy(cause);
  }

  private Path pathOf(String key) {
    try {
      return root.resolve(ObjectKeys.validate(key));
    } catch (InvalidPathException e) {
      throw DbException.invalid("object key is not a valid file name: " + e.getReason());
    }
  }

  @Override
  public void put(String key, ByteBuffer content) {
    put(key, out -> writeChunks(out, content));
  }

  @Override
  public void put(String key, ObjectWriter writer) {
    Path target = pathOf(key);
    Path source = writeTemp(key, writer);
    try {
      publish(key, target, to -> Files.move(source, to, StandardCopyOption.ATOMIC_MOVE));
    } finally {
      TempFiles.discard(source);
    }
  }

  @Override
  public boolean putIfAbsent(String key, ByteBuffer content) {
    Path target = pathOf(key);
    if (Files.isRegularFile(target)) {
      return false;
    }
    Path source = writeTemp(key, out -> writeChunks(out, content));
    try {
      return publish(key, target, to -> Files.createLink(to, source));
    } finally {
      TempFiles.discard(source);
    }
  }

  /// Writes in chunks to bound the direct buffer that the JDK allocates, and caches per thread, to
  /// write a heap buffer.
  private static void writeChunks(WritableByteChannel out, ByteBuffer content) throws IOException {
    ByteBuffer rest = content.duplicate();
    int end = rest.limit();
    while (rest.position() < end) {
      rest.limit(Math.min(end, rest.position() + CHUNK_BYTES));
      while (rest.hasRemaining()) {
        out.write(rest);
      }
    }
  }

  private Path writeTemp(String key, ObjectWriter writer) {
    Path file = Objects.requireNonNull(temp, "the store is read-only").next();
    try (FileChannel out =
        FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
      // Space cannot be freed without these objects.
      boolean isExempt = key.equals(ObjectKeys.IDENTITY) || key.startsWith("deltas/");
      DiskBudget budget = isExempt ? DiskBudget.UNLIMITED : disk;
      DiskBudget.FileClaim claim = isForFlushes ? budget.forFlush() : budget.forTask();
      AtomicLong unsyncedBytes = new AtomicLong();
      writer.writeTo(
          new CloseShieldChannel(
              out,
              bytes -> {
                claim.grow(bytes);
                if (unsyncedBytes.addAndGet(bytes) > SYNC_BYTES) {
                  unsyncedBytes.set(0);
                  out.force(false);
                }
              }));
      out.force(true);
      return file;
    } catch (IOException e) {
      TempFiles.discard(file);
      throw ioFailed("writing object " + key, e);
    } catch (RuntimeException e) {
      TempFiles.discard(file);
      throw e;
    }
  }

  private interface Publisher {
    void publishTo(Path target) throws IOException;
  }

  /// Gives a file its final name and syncs the directory. Returns false if the name exists and
  /// `publisher` does not overwrite.
  private boolean publish(String key, Path target, Publisher publisher) {
    Path directory = parentOf(target);
    try {
      if (!tryPublishInExistingDirectory(directory, target, publisher)) {
        publishInNewDirectory(key, directory, target, publisher);
      }
      syncIfExists(directory);
      return true;
    } catch (IOException e) {
      if (Files.isDirectory(target)) {
        throw ObjectKeys.directoryConflict(key).causedBy(e);
      }
      if (e instanceof FileAlreadyExistsException) {
        return false;
      }
      throw ioFailed("storing object " + key, e);
    }
  }

  /// Publishes the file, or returns false if the directory is missing or empty. An empty directory
  /// may have been created by a process that was killed before syncing its parent.
  private boolean tryPublishInExistingDirectory(Path directory, Path target, Publisher publisher)
      throws IOException {
    directoryLock.readLock().lock();
    try {
      if (isEmpty(directory)) {
        return false;
      }
      publisher.publishTo(target);
      return true;
    } catch (NoSuchFileException e) {
      return false; // Another process removed the directory.
    } finally {
      directoryLock.readLock().unlock();
    }
  }

  private static boolean isEmpty(Path directory) throws IOException {
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory)) {
      return !entries.iterator().hasNext();
    } catch (NoSuchFileException | NotDirectoryException e) {
      return true;
    }
  }

  private void publishInNewDirectory(String key, Path directory, Path target, Publisher publisher)
      throws IOException {
    directoryLock.writeLock().lock();
    try {
      for (int attempt = 1; ; attempt++) {
        try {
          createParent(key, directory);
          publisher.publishTo(target);
          return;
        } catch (NoSuchFileException e) {
          if (attempt == MAX_ATTEMPTS) {
            throw e;
          }
        }
      }
    } finally {
      directoryLock.writeLock().unlock();
    }
  }

  /// Needs the write lock, so that no object is acknowledged in a directory that is not durable.
  private void createParent(String key, Path directory) throws IOException {
    try {
      LocalDirectory.createDirectories(directory, sync);
    } catch (FileAlreadyExistsException e) {
      throw ObjectKeys.directoryConflict(key).causedBy(e);
    }
  }

  private static Path parentOf(Path path) {
    Path parent = path.getParent();
    return parent == null ? Path.of(".") : parent;
  }

  /// Returns whether `directory` or one of its ancestors below the root is a file, in which case no
  /// object can exist in it.
  private boolean hasFileAncestor(Path directory) {
    for (Path current = directory;
        current != null && !current.equals(root);
        current = current.getParent()) {
      if (Files.isRegularFile(current)) {
        return true;
      }
    }
    return false;
  }

  private FileChannel openRead(String key, Path file) throws IOException {
    if (Files.isDirectory(file)) {
      throw ObjectKeys.notFound(key);
    }
    return FileChannel.open(file, StandardOpenOption.READ);
  }

  private interface ChannelReader<T> {
    T read(FileChannel channel) throws IOException;
  }

  private <T> T read(String key, ChannelReader<T> reader) {
    Path file = pathOf(key);
    try (FileChannel channel = openRead(key, file)) {
      return reader.read(channel);
    } catch (NoSuchFileException | NotDirectoryException e) {
      throw ObjectKeys.notFound(key).causedBy(e);
    } catch (IOException e) {
      if (hasFileAncestor(parentOf(file))) {
        throw ObjectKeys.notFound(key).causedBy(e);
      }
      throw ioFailed("reading object " + key, e);
    }
  }

  @Override
  public byte[] get(String key) {
    return read(
        key,
        channel -> {
          long size = channel.size();
          if (size > Integer.MAX_VALUE - 8) {
            throw DbException.invalid(
                "object " + key + " of " + size + " bytes is too large for an array");
          }
          byte[] bytes = new byte[(int) size];
          readFully(key, channel, 0, MemorySegment.ofArray(bytes));
          return bytes;
        });
  }

  @Override
  public void readInto(String key, long offset, MemorySegment target) {
    read(
        key,
        channel -> {
          readFully(key, channel, offset, target);
          return true;
        });
  }

  private static void readFully(String key, FileChannel channel, long offset, MemorySegment target)
      throws IOException {
    long length = target.byteSize();
    long size = channel.size();
    if (offset < 0 || offset > size - length) {
      throw ObjectKeys.beyondEnd(key, offset, length, size);
    }
    for (long done = 0; done < length; ) {
      long chunk = Math.min(CHUNK_BYTES, length - done);
      ByteBuffer piece = target.asSlice(done, chunk).asByteBuffer();
      int count = channel.read(piece, offset + done);
      if (count < 0) {
        throw ObjectKeys.beyondEnd(key, offset, length, size);
      }
      done += count;
    }
  }

  @Override
  public MemorySegment map(String key, Arena arena) {
    return read(
        key, channel -> channel.map(FileChannel.MapMode.READ_ONLY, 0, channel.size(), arena));
  }

  @Override
  public BooleanSupplier watch(String key) {
    File file = pathOf(key).toFile();
    AtomicLong known = new AtomicLong(file.lastModified());
    return () -> {
      long current = file.lastModified();
      return current != 0 && known.getAndSet(current) != current; // Mappings survive a deletion.
    };
  }

  @Override
  public List<ObjectStat> list(String prefix) {
    ObjectKeys.validatePrefix(prefix);
    int lastSlash = prefix.lastIndexOf('/');
    Path start = lastSlash < 0 ? root : pathOf(prefix.substring(0, lastSlash));
    List<ObjectStat> found = new ArrayList<>();
    if (!Files.isDirectory(start)) {
      return found;
    }
    // The walk follows no links, not even if it starts at one.
    boolean mayBeLink = start.equals(root) || Files.exists(start.resolve(ObjectKeys.LINK_CONSENT));
    try {
      Files.walkFileTree(mayBeLink ? start.resolve(".") : start, new Lister(prefix, found));
    } catch (IOException e) {
      throw ioFailed("listing objects under " + prefix, e);
    }
    found.sort(Comparator.comparing(ObjectStat::key));
    return found;
  }

  /// Collects the files whose keys start with a prefix.
  private final class Lister extends SimpleFileVisitor<Path> {
    private final String prefix;
    private final List<ObjectStat> found;

    Lister(String prefix, List<ObjectStat> found) {
      this.prefix = prefix;
      this.found = found;
    }

    private String keyOf(Path path) {
      return root.relativize(path).toString().replace('\\', '/');
    }

    @Override
    public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes) {
      String key = keyOf(directory) + "/";
      boolean mayMatch = prefix.startsWith(key) || key.startsWith(prefix) || key.equals("/");
      return mayMatch && !key.equals(ObjectKeys.TEMP_DIRECTORY + "/")
          ? FileVisitResult.CONTINUE
          : FileVisitResult.SKIP_SUBTREE;
    }

    @Override
    public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
      String key = keyOf(file);
      if (key.startsWith(prefix) && !file.endsWith(ObjectKeys.LINK_CONSENT)) {
        found.add(new ObjectStat(key, attributes.size()));
      }
      return FileVisitResult.CONTINUE;
    }

    @Override
    public FileVisitResult visitFileFailed(Path file, IOException e) throws IOException {
      if (e instanceof NoSuchFileException) {
        return FileVisitResult.CONTINUE; // Deleted during the traversal.
      }
      throw e;
    }

    @Override
    public FileVisitResult postVisitDirectory(Path directory, @Nullable IOException e)
        throws IOException {
      if (e != null && !(e instanceof NoSuchFileException)) {
        throw e;
      }
      return FileVisitResult.CONTINUE;
    }
  }

  @Override
  public boolean delete(String key) {
    Path file = pathOf(key);
    if (Files.isDirectory(file)) {
      return false;
    }
    try {
      boolean deleted = Files.deleteIfExists(file);
      if (deleted) {
        pruneEmptyDirectories(parentOf(file));
      }
      return deleted;
    } catch (IOException e) {
      if (hasFileAncestor(parentOf(file))) {
        return false;
      }
      throw ioFailed("deleting object " + key, e);
    }
  }

  private void pruneEmptyDirectories(Path directory) throws IOException {
    Path current = directory;
    directoryLock.writeLock().lock();
    try {
      while (!current.equals(root) && deleteIfEmpty(current)) {
        current = parentOf(current);
      }
    } finally {
      directoryLock.writeLock().unlock();
    }
    syncIfExists(current);
  }

  private static boolean deleteIfEmpty(Path directory) throws IOException {
    if (Files.isSymbolicLink(directory)) {
      return false; // Its deletion would succeed whatever its target holds.
    }
    try {
      Files.deleteIfExists(directory);
      return true;
    } catch (DirectoryNotEmptyException e) {
      return false;
    }
  }

  private void syncIfExists(Path directory) throws IOException {
    try {
      sync.force(directory);
    } catch (NoSuchFileException e) {
      // A concurrent delete removed the directory and syncs its ancestor instead.
      return;
    }
  }

  @Override
  public OptionalLong size(String key) {
    Path file = pathOf(key);
    try {
      BasicFileAttributes attributes = Files.readAttributes(file, BasicFileAttributes.class);
      return attributes.isRegularFile() ? OptionalLong.of(attributes.size()) : OptionalLong.empty();
    } catch (NoSuchFileException e) {
      return OptionalLong.empty();
    } catch (IOException e) {
      if (hasFileAncestor(parentOf(file))) {
        return OptionalLong.empty();
      }
      throw ioFailed("reading size of object " + key, e);
    }
  }

  @Override
  public DiskBudget disk() {
    return disk;
  }

  @Override
  public void probe() {
    try {
      LocalDirectory.probe(root.resolve(ObjectKeys.TEMP_DIRECTORY));
    } catch (IOException e) {
      throw ioFailed("writing in " + root, e);
    }
  }

  @Override
  public void close() {
    if (temp != null) {
      temp.close();
    }
  }
}
