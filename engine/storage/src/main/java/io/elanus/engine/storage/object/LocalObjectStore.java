package io.elanus.engine.storage.object;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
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
import java.util.OptionalLong;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.jspecify.annotations.Nullable;

/// Objects as files below a folder. A put writes a temporary file in `.tmp` ([TempFiles]), syncs
/// it, moves it into place and syncs the directory. `putIfAbsent` links the temporary file, which
/// fails when the name exists, so the file system has to support hard links. Empty folders are
/// removed with their last object.
///
/// Several processes may use a folder. Thread-safe: the file system arbitrates between objects, a
/// lock between this process's puts and the removal of their folders; a folder that another process
/// removes is made again.
public final class LocalObjectStore implements ObjectStore {
  private static final int CHUNK_BYTES = 256 << 10;

  /// Of placing an object in a new folder that other processes keep removing.
  private static final int MAX_ATTEMPTS = 10;

  /// Makes the names in a folder durable.
  @FunctionalInterface
  interface DirectorySync {
    void force(Path directory) throws IOException;
  }

  private final Path root;
  private final TempFiles temp;
  private final DirectorySync sync;
  private final ReadWriteLock directoryLock = new ReentrantReadWriteLock();

  /// Opens or creates the store in `root`.
  public LocalObjectStore(Path root) {
    this(root, LocalObjectStore::syncDirectory);
  }

  LocalObjectStore(Path root, DirectorySync sync) {
    this.sync = sync;
    this.root = root;
    Path directory = root.resolve(ObjectKeys.TEMP_DIRECTORY);
    try {
      createDirectories(directory);
      this.temp = TempFiles.open(directory);
    } catch (IOException e) {
      throw ioFailed("can't open object store in " + root, e);
    }
  }

  private static DbException ioFailed(String operation, IOException cause) {
    return DbException.described(ErrorCode.IO_FAILED, operation + ": " + cause).causedBy(cause);
  }

  private Path pathOf(String key) {
    try {
      return root.resolve(ObjectKeys.validate(key));
    } catch (InvalidPathException e) {
      throw DbException.invalid("object key can't be a file name here: " + e.getReason());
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

  /// Large heap buffers are written in pieces: each write copies into a temporary off-heap buffer
  /// of its size, which the JDK keeps for the thread.
  private static void writeChunks(java.nio.channels.WritableByteChannel out, ByteBuffer content)
      throws IOException {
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
    Path file = temp.next();
    try (FileChannel out =
        FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
      writer.writeTo(new CloseShieldChannel(out));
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

  /// Puts a file at its name and makes the name durable; false when the name was taken.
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

  /// False when the folder is missing, or holds nothing: then a process may have made it and been
  /// killed before its name was durable. No delete removes it meanwhile.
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
      return false; // Another process removed the folder.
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

  private void createParent(String key, Path directory) throws IOException {
    try {
      createDirectories(directory);
    } catch (FileAlreadyExistsException e) {
      throw ObjectKeys.directoryConflict(key).causedBy(e);
    }
  }

  private static Path parentOf(Path path) {
    Path parent = path.getParent();
    return parent == null ? Path.of(".") : parent;
  }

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

  /// Creates what is missing of `directory` and makes each new name durable in its parent, also
  /// that of the last folder that was there: a process may have been killed before it did. Under
  /// the write lock, or an object could be acknowledged in a folder whose own name is not durable
  /// yet.
  private void createDirectories(Path directory) throws IOException {
    Path parent = directory.toAbsolutePath().getParent();
    if (Files.isDirectory(directory)) {
      // In a parent that can't be read it was made by somebody else.
      if (parent != null && Files.isReadable(parent)) {
        sync.force(parent);
      }
      return;
    }
    if (parent != null) {
      createDirectories(parent);
    }
    try {
      Files.createDirectory(directory);
    } catch (FileAlreadyExistsException e) {
      if (!Files.isDirectory(directory)) {
        throw e;
      }
      // Another process was faster.
    }
    if (parent != null) {
      sync.force(parent);
    }
  }

  private static void syncDirectory(Path directory) throws IOException {
    try (FileChannel channel = FileChannel.open(directory, StandardOpenOption.READ)) {
      channel.force(true);
    }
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
            throw DbException.invalid("object " + key + " of " + size + " bytes exceeds an array");
          }
          byte[] bytes = new byte[(int) size];
          readFully(key, channel, 0, MemorySegment.ofArray(bytes));
          return bytes;
        });
  }

  @Override
  public byte[] getRange(String key, long offset, int length) {
    byte[] bytes = new byte[length];
    readInto(key, offset, MemorySegment.ofArray(bytes));
    return bytes;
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
  public boolean mapsInPlace() {
    return true;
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
    try {
      Files.walkFileTree(start, new Lister(prefix, found));
    } catch (IOException e) {
      throw ioFailed("listing objects under " + prefix, e);
    }
    found.sort(Comparator.comparing(ObjectStat::key));
    return found;
  }

  /// Collects the files below a folder whose key starts with the prefix.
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
      boolean mayMatch = prefix.startsWith(key) || key.startsWith(prefix) || directory.equals(root);
      return mayMatch && !key.equals(ObjectKeys.TEMP_DIRECTORY + "/")
          ? FileVisitResult.CONTINUE
          : FileVisitResult.SKIP_SUBTREE;
    }

    @Override
    public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
      String key = keyOf(file);
      if (key.startsWith(prefix)) {
        found.add(new ObjectStat(key, attributes.size()));
      }
      return FileVisitResult.CONTINUE;
    }

    @Override
    public FileVisitResult visitFileFailed(Path file, IOException e) throws IOException {
      if (e instanceof NoSuchFileException) {
        return FileVisitResult.CONTINUE; // Deleted while we walked.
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
      // Another delete removed it meanwhile and has made that durable further up.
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
  public void close() {
    temp.close();
  }
}
