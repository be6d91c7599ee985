package io.elanus.role.data.bulkimport;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStore;
import java.io.InputStream;
import java.util.List;
import java.util.Locale;
import java.util.OptionalLong;
import java.util.regex.Pattern;

/// Reads import files from the object store, except for the server's own objects and exported
/// snapshots.
///
/// Milvus's bulk writers upload to `PREFIX/UUID/N.parquet`, relative to the bucket and not to
/// `minio.rootPath`. Such a path is therefore also looked up in the whole bucket. Other paths are
/// not, because they could belong to another cluster.
///
/// Thread-safe.
public final class ObjectStoreImportFiles implements ImportFiles {
  private static final String IMPORT_DIRECTORY = "import/";
  private static final Pattern BULK_WRITER_PATH =
      Pattern.compile("bulk_data/.*|(.*/)?\\p{XDigit}{8}(-\\p{XDigit}{4}){3}-\\p{XDigit}{12}/.*");
  static final int BUFFER_BYTES = 2 << 20;

  private final ObjectStore store;

  public ObjectStoreImportFiles(ObjectStore store) {
    this.store = store;
  }

  private record Location(ObjectStore store, String key, long sizeBytes) {}

  private Location locate(String path) {
    String key = key(path);
    ObjectStore source = store;
    OptionalLong size = store.size(key);
    if (size.isEmpty() && BULK_WRITER_PATH.matcher(key).matches()) {
      source = store.bucket();
      size = sizeInBucket(source, key);
    }
    if (size.isEmpty()) {
      throw DbException.withMessagePrefix(
          ErrorCode.IMPORT_FAILED, "file " + path + " does not exist");
    }
    return new Location(source, key, size.getAsLong());
  }

  /// The credentials may be limited to the root path, which no retry would change.
  private static OptionalLong sizeInBucket(ObjectStore bucket, String key) {
    try {
      return bucket.size(key);
    } catch (DbException e) {
      if (e.isRetriable()) {
        throw e;
      }
      throw DbException.withMessagePrefix(
              ErrorCode.IMPORT_FAILED,
              "file %s does not exist below minio.rootPath, and cannot be read outside of it (%s)"
                  .formatted(key, e.getMessage()))
          .causedBy(e);
    }
  }

  private static String key(String path) {
    String key = path.startsWith("/") ? path.substring(1) : path;
    // In lower case, because some file systems ignore it.
    List<String> names = List.of(key.toLowerCase(Locale.ROOT).split("/", -1));
    if (!key.startsWith(IMPORT_DIRECTORY)
        && (names.getLast().equals(ObjectKeys.SNAPSHOT_MANIFEST)
            || names.stream().anyMatch(ObjectKeys.SERVER_DIRECTORIES::contains))) {
      throw DbException.withMessagePrefix(
          ErrorCode.IMPORT_FAILED,
          "file "
              + path
              + " has a path that is reserved for the server; put it under "
              + IMPORT_DIRECTORY);
    }
    try {
      return ObjectKeys.validate(key);
    } catch (DbException e) {
      throw DbException.withMessagePrefix(ErrorCode.IMPORT_FAILED, String.valueOf(e.getMessage()))
          .causedBy(e);
    }
  }

  @Override
  public long sizeBytes(String path) {
    return locate(path).sizeBytes();
  }

  @Override
  public InputStream open(String path) {
    return new ObjectInput(locate(path));
  }

  @Override
  public byte[] range(String path, long offset, int length) {
    String key = key(path);
    ObjectStore source = BULK_WRITER_PATH.matcher(key).matches() ? locate(path).store() : store;
    return source.getRange(key, offset, length);
  }

  /// Streams an object through ranged reads.
  private static final class ObjectInput extends InputStream {
    private final ObjectStore store;
    private final String key;
    private final long size;
    private long nextOffset;
    private byte[] buffer = new byte[0];
    private int position;

    ObjectInput(Location location) {
      this.store = location.store();
      this.key = location.key();
      this.size = location.sizeBytes();
    }

    /// Refills the buffer if it is used up, and returns whether no bytes remain.
    private boolean isAtEnd() {
      if (position == buffer.length && nextOffset < size) {
        buffer = store.getRange(key, nextOffset, (int) Math.min(BUFFER_BYTES, size - nextOffset));
        nextOffset += buffer.length;
        position = 0;
      }
      return position == buffer.length;
    }

    @Override
    public int read() {
      return isAtEnd() ? -1 : buffer[position++] & 0xff;
    }

    @Override
    public int read(byte[] target, int offset, int length) {
      if (length == 0) {
        return 0;
      }
      if (isAtEnd()) {
        return -1;
      }
      int count = Math.min(length, buffer.length - position);
      System.arraycopy(buffer, position, target, offset, count);
      position += count;
      return count;
    }
  }
}
