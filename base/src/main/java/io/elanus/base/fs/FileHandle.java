package io.elanus.base.fs;

import java.io.IOException;
import java.nio.ByteBuffer;

/// An open file of a [FileDirectory], accessed by byte offset.
///
/// Thread-safe for one writer and any number of concurrent readers.
public interface FileHandle extends AutoCloseable {
  /// Returns the file size in bytes, including unsynced writes.
  long size() throws IOException;

  /// Reads into `target`, starting at byte offset `position`.
  ///
  /// @return the number of bytes read, which may be fewer than requested, or -1 at end of file
  int read(ByteBuffer target, long position) throws IOException;

  /// Writes all remaining bytes of `source` at byte offset `position`. A failed call may have
  /// written a prefix.
  void write(ByteBuffer source, long position) throws IOException;

  /// Blocks until all previous writes and the file size are durable.
  void force() throws IOException;

  /// Shortens the file to `size` bytes. The change is durable after [#force].
  void truncate(long size) throws IOException;

  @Override
  void close() throws IOException;
}
