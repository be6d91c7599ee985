package io.elanus.engine.log.embedded;

import io.elanus.base.fs.FileHandle;
import java.io.IOException;
import java.nio.ByteBuffer;

/// Thread-safe: stateless.
final class FileReads {
  /// The JDK reads into a heap buffer through a direct one of the same size, which the thread
  /// keeps.
  private static final int MAX_READ_BYTES = 256 << 10;

  private FileReads() {}

  /// Fills `target` as far as the file goes; answers the count.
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
