package io.elanus.role.data.bulkimport;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStore;
import java.io.InputStream;
import java.util.OptionalLong;

/// Reads import files from the object store. Only keys under `import/` are allowed, so that clients
/// cannot read the server's own objects.
///
/// Thread-safe.
public final class ObjectStoreImportFiles implements ImportFiles {
  private static final String PREFIX = "import/";
  static final int BUFFER_BYTES = 2 << 20;

  private final ObjectStore store;

  public ObjectStoreImportFiles(ObjectStore store) {
    this.store = store;
  }

  private static String key(String path) {
    if (!path.startsWith(PREFIX)) {
      throw DbException.withMessagePrefix(
          ErrorCode.IMPORT_FAILED,
          "import files must be under " + PREFIX + " in the object store, got " + path);
    }
    try {
      return ObjectKeys.validate(path);
    } catch (DbException e) {
      throw DbException.withMessagePrefix(ErrorCode.IMPORT_FAILED, String.valueOf(e.getMessage()))
          .causedBy(e);
    }
  }

  @Override
  public long sizeBytes(String path) {
    OptionalLong size = store.size(key(path));
    if (size.isEmpty()) {
      throw DbException.withMessagePrefix(
          ErrorCode.IMPORT_FAILED, "file " + path + " does not exist");
    }
    return size.getAsLong();
  }

  @Override
  public InputStream open(String path) {
    return new ObjectInput(key(path), sizeBytes(path));
  }

  @Override
  public byte[] range(String path, long offset, int length) {
    return store.getRange(key(path), offset, length);
  }

  /// Streams an object through ranged reads.
  private final class ObjectInput extends InputStream {
    private final String key;
    private final long size;
    private long nextOffset;
    private byte[] buffer = new byte[0];
    private int position;

    ObjectInput(String key, long size) {
      this.key = key;
      this.size = size;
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
