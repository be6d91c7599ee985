package io.elanus.role.data.bulkimport;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.io.EOFException;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/// Reads import files from a configured local directory. Paths that escape it through `..` or a
/// symbolic link are rejected.
///
/// Thread-safe.
public final class LocalImportFiles implements ImportFiles {
  private final Path rootDirectory;

  public LocalImportFiles(Path directory) {
    this.rootDirectory = directory;
  }

  private Path resolve(String path) {
    try {
      Path root = rootDirectory.toRealPath();
      Path file = root.resolve(path).normalize();
      if (!file.startsWith(root) || !file.toRealPath().startsWith(root)) {
        throw DbException.withMessagePrefix(
            ErrorCode.IMPORT_FAILED, "file " + path + " is outside the import directory");
      }
      if (!Files.isRegularFile(file)) {
        throw DbException.withMessagePrefix(
            ErrorCode.IMPORT_FAILED, "file " + path + " is not a regular file");
      }
      return file;
    } catch (NoSuchFileException | InvalidPathException e) {
      throw DbException.withMessagePrefix(
              ErrorCode.IMPORT_FAILED, "file " + path + " does not exist")
          .causedBy(e);
    } catch (IOException e) {
      throw readError(path, e);
    }
  }

  private static DbException readError(String path, IOException cause) {
    return DbException.withMessageSuffix(
            ErrorCode.IO_FAILED, "file " + path + " cannot be read: " + cause.getMessage())
        .causedBy(cause);
  }

  @Override
  public long sizeBytes(String path) {
    try {
      return Files.size(resolve(path));
    } catch (IOException e) {
      throw readError(path, e);
    }
  }

  @Override
  public InputStream open(String path) {
    try {
      return new FileInput(path, Files.newInputStream(resolve(path)));
    } catch (IOException e) {
      throw readError(path, e);
    }
  }

  @Override
  public byte[] range(String path, long offset, int length) {
    ByteBuffer bytes = ByteBuffer.allocate(length);
    try (FileChannel file = FileChannel.open(resolve(path))) {
      while (bytes.hasRemaining()) {
        if (file.read(bytes, offset + bytes.position()) < 0) {
          throw new EOFException("unexpected end of file");
        }
      }
    } catch (IOException e) {
      throw readError(path, e);
    }
    return bytes.array();
  }

  /// Converts `IOException` to IO_FAILED, so that a disk error is not reported as a malformed file.
  private static final class FileInput extends FilterInputStream {
    private final String path;

    FileInput(String path, InputStream in) {
      super(in);
      this.path = path;
    }

    @Override
    public int read() {
      try {
        return in.read();
      } catch (IOException e) {
        throw readError(path, e);
      }
    }

    @Override
    public int read(byte[] target, int offset, int length) {
      try {
        return in.read(target, offset, length);
      } catch (IOException e) {
        throw readError(path, e);
      }
    }
  }
}
