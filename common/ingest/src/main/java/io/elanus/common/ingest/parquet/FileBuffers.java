package io.elanus.common.ingest.parquet;

import io.elanus.base.memory.Workspace;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;

/// Reads ranges of a file into reusable off-heap buffers. The buffers spill to disk when the memory
/// budget is exhausted; fixed limits bound that disk space and the time to decompress one page.
///
/// Not thread-safe.
final class FileBuffers implements AutoCloseable {
  private static final long MAX_BUFFER_BYTES = 512L << 20;
  private static final long MAX_TOTAL_BYTES = 2L << 30;

  /// The largest range that is on the heap at a time.
  static final int READ_BYTES = 2 << 20;

  private final ParquetReader.Source source;
  private final long fileBytes;
  private final Workspace workspace;
  private final List<Buffer> buffers = new ArrayList<>();
  private long totalBytes;

  FileBuffers(ParquetReader.Source source, long fileBytes, Workspace workspace) {
    this.source = source;
    this.fileBytes = fileBytes;
    this.workspace = workspace;
  }

  Buffer newBuffer() {
    buffers.add(new Buffer());
    return buffers.getLast();
  }

  @Override
  public void close() {
    buffers.forEach(buffer -> buffer.owner.close());
  }

  /// A growable buffer. Each call invalidates the memory that the previous one returned.
  final class Buffer {
    /// Holds only the current allocation, so that it can be freed when the buffer grows.
    private Workspace owner = workspace.phase();

    private MemorySegment memory = MemorySegment.NULL;

    /// Returns `length` bytes of undefined content.
    MemorySegment resize(long length) {
      if (length > memory.byteSize()) {
        // The spare quarter avoids reallocating for each slightly larger page.
        long capacity = length + length / 4;
        totalBytes += capacity - memory.byteSize();
        if (length > MAX_BUFFER_BYTES || totalBytes > MAX_TOTAL_BYTES) {
          throw new ParquetException(
              "a page has %d bytes; the limits are %d MB a page and %d MB for all columns; write smaller pages"
                  .formatted(length, MAX_BUFFER_BYTES >> 20, MAX_TOTAL_BYTES >> 20));
        }
        owner.close();
        owner = workspace.phase();
        memory = owner.allocate(capacity);
      }
      return memory.asSlice(0, length);
    }

    MemorySegment read(long offset, long length) {
      ParquetException.check(
          offset >= 0 && length >= 0 && length <= fileBytes - offset,
          "an offset is outside of the file");
      MemorySegment target = resize(length);
      for (long done = 0; done < length; done += READ_BYTES) {
        workspace.checkCancelled();
        byte[] part = source.read(offset + done, (int) Math.min(READ_BYTES, length - done));
        target.asSlice(done).copyFrom(MemorySegment.ofArray(part));
      }
      return target;
    }
  }
}
