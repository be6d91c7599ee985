package io.elanus.role.data.bulkimport;

import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.concurrent.atomic.AtomicLong;

/// Counts the bytes that one task reads, as a measure of its progress in any file format.
///
/// Thread-safe.
final class CountingImportFiles implements ImportFiles {
  private final ImportFiles files;
  private final long totalBytes;
  private final AtomicLong readBytes = new AtomicLong();

  CountingImportFiles(ImportFiles files, long totalBytes) {
    this.files = files;
    this.totalBytes = totalBytes;
  }

  /// Returns the share of the bytes that have been read, from 0 to 1.
  double fraction() {
    return Math.min(1, (double) readBytes.get() / Math.max(1, totalBytes));
  }

  @Override
  public long sizeBytes(String path) {
    return files.sizeBytes(path);
  }

  @Override
  public InputStream open(String path) {
    return new FilterInputStream(files.open(path)) {
      @Override
      public int read() throws IOException {
        int value = in.read();
        readBytes.addAndGet(value < 0 ? 0 : 1);
        return value;
      }

      @Override
      public int read(byte[] target, int offset, int length) throws IOException {
        int count = in.read(target, offset, length);
        readBytes.addAndGet(Math.max(0, count));
        return count;
      }
    };
  }

  @Override
  public byte[] range(String path, long offset, int length) {
    readBytes.addAndGet(length);
    return files.range(path, offset, length);
  }
}
