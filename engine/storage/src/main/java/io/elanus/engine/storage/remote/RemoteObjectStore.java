package io.elanus.engine.storage.remote;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.fs.DiskBudget;
import io.elanus.engine.storage.object.CloseShieldChannel;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectWriter;
import io.elanus.engine.storage.object.TempFiles;
import io.elanus.engine.storage.remote.BucketException.Reason;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// An [ObjectStore] under the root path of a [Bucket].
///
/// Streamed content is staged in a temporary file. [#map] downloads the object to a file that is
/// unlinked once it is mapped. Unlike the local store, this one does not reject a key that is both
/// an object and a directory.
///
/// It needs no permission outside the root path, except to create a missing bucket.
///
/// Thread-safe.
public final class RemoteObjectStore implements ObjectStore {
  private static final int CHUNK_BYTES = 64 << 10;

  static {
    // The JDK keeps only five idle connections per server, and parallel range reads need more.
    System.getProperties().putIfAbsent("http.maxConnections", "256");
  }

  private final Shared shared;
  private final Bucket client;
  private final String root;
  private final boolean isForFlushes;

  /// The state that a store shares with its views.
  private record Shared(TempFiles temp, Bucket client, DiskBudget disk, AtomicLong failures) {}

  private RemoteObjectStore(Shared shared, String root, boolean isForFlushes) {
    this.shared = shared;
    this.client = shared.client;
    this.root = root;
    this.isForFlushes = isForFlushes;
  }

  /// Opens the store.
  ///
  /// @param directory a local directory reserved for temporary files; created if necessary
  /// @param create whether to create a missing bucket
  /// @throws DbException IO_FAILED if the service is unreachable or denies access, or the bucket is
  ///   missing
  public static RemoteObjectStore open(
      BucketConfig config, Function<BucketConfig, Bucket> adapter, Path directory, boolean create) {
    Bucket client = adapter.apply(config);
    Shared shared = new Shared(openTemp(directory), client, new DiskBudget(), new AtomicLong());
    String root = config.rootPath().isEmpty() ? "" : config.rootPath() + "/";
    RemoteObjectStore store = new RemoteObjectStore(shared, root, /* isForFlushes= */ false);
    try {
      store.ensureBucket(create);
      return store;
    } catch (DbException e) {
      store.close();
      throw e;
    }
  }

  /// The local disk holds nothing durable, so an operator may have emptied it.
  private Path nextTempFile() {
    Path file = shared.temp.next();
    file.toFile().getParentFile().mkdirs(); // Creating the file reports a failure.
    return file;
  }

  private static TempFiles openTemp(Path directory) {
    try {
      Files.createDirectories(directory);
      return TempFiles.open(directory);
    } catch (IOException e) {
      throw DbException.withMessageSuffix(
              ErrorCode.IO_FAILED, "temporary directory " + directory + " cannot be opened: " + e)
          .causedBy(e);
    }
  }

  private void ensureBucket(boolean create) {
    try {
      client.checkAccess(root);
      return;
    } catch (BucketException e) {
      if (!create || e.reason() != Reason.NO_BUCKET) {
        throw ioFailed(describeOpenFailure(e), e);
      }
    }
    try {
      client.create();
    } catch (BucketException e) {
      throw ioFailed(
          "the bucket does not exist and cannot be created; create it, or correct its name", e);
    }
  }

  private String describeOpenFailure(BucketException e) {
    return switch (e.reason()) {
      case WRONG_CREDENTIALS -> "the credentials are wrong or have expired";
      case DENIED ->
          "the location is wrong, or the credentials lack %s for the prefix '%s'"
              .formatted(client.listPermission(), root);
      default -> "opening";
    };
  }

  /// Asks for an object that exists, because a missing one can cost a listing.
  @Override
  public void probe() {
    size(ObjectKeys.IDENTITY);
  }

  @Override
  public long failedRequests() {
    return shared.failures.get();
  }

  @Override
  public Map<String, ? extends Number> requestCounts() {
    return client.requestCounts();
  }

  /// Counts a failure, and returns an IO_FAILED error that is retriable if it is transient.
  private DbException ioFailed(String operation, BucketException e) {
    shared.failures.incrementAndGet();
    String reason =
        e.reason() == Reason.NO_BUCKET ? "the bucket is missing" : String.valueOf(e.getMessage());
    DbException error =
        DbException.withMessageSuffix(
                ErrorCode.IO_FAILED,
                client.location() + "/" + root + ": " + operation + ": " + reason)
            .causedBy(e);
    return e.reason() == Reason.TRANSIENT ? error.asRetriable() : error;
  }

  private String nameOf(String key) {
    return root + ObjectKeys.validate(key);
  }

  @Override
  public void put(String key, ByteBuffer content) {
    try {
      client.put(nameOf(key), content);
    } catch (BucketException e) {
      throw ioFailed("storing object " + key, e);
    }
  }

  @Override
  public void put(String key, ObjectWriter writer) {
    String name = nameOf(key);
    Path file = nextTempFile();
    try {
      try (FileChannel out =
          FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
        DiskBudget disk = shared.disk;
        writer.writeTo(
            new CloseShieldChannel(out, isForFlushes ? disk.forFlush() : disk.forTask()));
      }
      client.put(name, file);
    } catch (BucketException e) {
      throw ioFailed("storing object " + key, e);
    } catch (IOException e) {
      throw DbException.withMessageSuffix(ErrorCode.IO_FAILED, "writing object " + key + ": " + e)
          .causedBy(e);
    } finally {
      shared.disk.release(file.toFile().length());
      TempFiles.discard(file);
    }
  }

  @Override
  public boolean putIfAbsent(String key, ByteBuffer content) {
    try {
      return client.putIfAbsent(nameOf(key), content);
    } catch (BucketException e) {
      throw ioFailed("storing object " + key, e);
    }
  }

  @Override
  public byte[] get(String key) {
    return download(key, /* range= */ null, InputStream::readAllBytes);
  }

  private <T> T download(String key, @Nullable String range, Bucket.BodyReader<T> reader) {
    try {
      return client.get(nameOf(key), range, reader);
    } catch (BucketException e) {
      throw e.reason() == Reason.NO_OBJECT
          ? ObjectKeys.notFound(key).causedBy(e)
          : ioFailed("reading object " + key, e);
    }
  }

  @Override
  public void readInto(String key, long offset, MemorySegment target) {
    long length = target.byteSize();
    // An HTTP range can express neither case, so only the bounds are checked.
    if (length == 0 || offset < 0) {
      long size = size(key).orElseThrow(() -> ObjectKeys.notFound(key));
      if (offset < 0 || offset > size) {
        throw ObjectKeys.beyondEnd(key, offset, length, size);
      }
      return;
    }
    String range = "bytes=" + offset + "-" + (offset + length - 1);
    long done;
    try {
      done = download(key, range, body -> copy(body, target));
    } catch (DbException e) {
      if (e.getCause() instanceof BucketException cause && cause.reason() == Reason.OUT_OF_RANGE) {
        throw ObjectKeys.beyondEnd(key, offset, length, size(key).orElse(0)).causedBy(e);
      }
      throw e;
    }
    if (done < length) {
      throw ObjectKeys.beyondEnd(key, offset, length, offset + done);
    }
  }

  /// Fills `target` as far as the stream goes, and returns the number of bytes.
  private static long copy(InputStream in, MemorySegment target) throws IOException {
    byte[] chunk = new byte[(int) Math.min(CHUNK_BYTES, target.byteSize())];
    long done = 0;
    int count;
    do {
      count = in.readNBytes(chunk, 0, (int) Math.min(chunk.length, target.byteSize() - done));
      MemorySegment.copy(MemorySegment.ofArray(chunk), 0, target, done, count);
      done += count;
    } while (count > 0);
    return done;
  }

  @Override
  public MemorySegment map(String key, Arena arena) {
    Path file = nextTempFile();
    try {
      try (FileChannel channel =
          FileChannel.open(
              file,
              StandardOpenOption.CREATE_NEW,
              StandardOpenOption.READ,
              StandardOpenOption.WRITE)) {
        OutputStream out = Channels.newOutputStream(new CloseShieldChannel(channel));
        download(
            key,
            /* range= */ null,
            body -> {
              channel.truncate(0);
              return body.transferTo(out);
            });
        return channel.map(FileChannel.MapMode.READ_ONLY, 0, channel.size(), arena);
      }
    } catch (IOException e) {
      throw DbException.withMessageSuffix(ErrorCode.IO_FAILED, "copying object " + key + ": " + e)
          .causedBy(e)
          .asRetriable();
    } finally {
      TempFiles.discard(file);
    }
  }

  @Override
  public ObjectStore bucket() {
    return new RemoteObjectStore(shared, /* root= */ "", isForFlushes);
  }

  @Override
  public ObjectStore forFlushes() {
    return new RemoteObjectStore(shared, root, /* isForFlushes= */ true);
  }

  @Override
  public DiskBudget stagingDisk() {
    return shared.disk;
  }

  @Override
  public List<ObjectStat> list(String prefix) {
    List<ObjectStat> found = new ArrayList<>();
    try {
      for (ObjectStat object : client.list(root + ObjectKeys.validatePrefix(prefix))) {
        if (!object.key().endsWith("/")) {
          found.add(new ObjectStat(object.key().substring(root.length()), object.sizeBytes()));
        }
      }
    } catch (BucketException e) {
      throw ioFailed("listing objects under " + prefix, e);
    }
    found.sort(Comparator.comparing(ObjectStat::key));
    return found;
  }

  @Override
  public boolean delete(String key) {
    // S3 does not report whether the object existed, and no service does in a repeated request.
    boolean exists = exists(key);
    if (exists) {
      deleteListed(key);
    }
    return exists;
  }

  @Override
  public void deleteListed(String key) {
    try {
      client.delete(nameOf(key));
    } catch (BucketException e) {
      if (e.reason() != Reason.NO_OBJECT) {
        throw ioFailed("deleting object " + key, e);
      }
    }
  }

  @Override
  public OptionalLong size(String key) {
    try {
      return OptionalLong.of(client.size(nameOf(key)));
    } catch (BucketException e) {
      if (e.reason() == Reason.NO_OBJECT) {
        return OptionalLong.empty();
      }
      throw ioFailed("reading size of object " + key, e);
    }
  }

  @Override
  public void close() {
    client.close();
    shared.temp.close();
  }
}
