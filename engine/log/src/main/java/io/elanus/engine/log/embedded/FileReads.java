package io.elanus.engine.log.embedded;

import io.elanus.base.fs.FileHandle;
import java.io.IOException;
import java.nio.ByteBuffer;

/// Positional reads that continue after a short read.
final class FileReads {
  /// Bounds the direct buffer that the JDK allocates, and caches per thread, to read into a heap
  /// buffer.
  private static final int MAX_READ_BYTES = 256 << 10;

  private FileReads() {}

  /// Reads until `target` is full or the file ends, and returns the number of bytes read.
  static int readFully(FileHandle file, ByteBuffer target, long position) throws IOException {
    int start = target.position();
    int limit = target.limit();
    while (target.hasRemaining()) {
      target.limit(target.position() + Math.min(target.remaining(), MAX_READ_BYTES));
      int count = file.read(target, position + target.position() - start);
      target.limit(limit);
      if (count < 0) {
        break;
      }
    }
    return target.position() - start;
  }
}
