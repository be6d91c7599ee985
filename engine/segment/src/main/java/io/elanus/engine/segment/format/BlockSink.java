package io.elanus.engine.segment.format;

import static io.elanus.base.bytes.ByteArrayViews.INT;
import static io.elanus.base.bytes.ByteArrayViews.LONG;

import io.elanus.base.memory.Crc32c;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.WritableByteChannel;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;

/// Writes files one after another through a buffer, and ends each with the CRC32C of its blocks.
///
/// Not thread-safe.
final class BlockSink {
  private static final int BUFFER_BYTES = 64 << 10;
  private static final byte[] PADDING = new byte[SegmentFormat.ALIGNMENT];

  private final WritableByteChannel out;
  private final byte[] buffer = new byte[BUFFER_BYTES];
  private final byte[] scratch = new byte[8];
  private final CRC32C crc = new CRC32C();
  private int used;

  /// The end of the part of `buffer` that the checksums cover.
  private int checksummed;

  /// The number of bytes of the object that the checksums cover.
  private long objectBytes;

  /// The offset of the current file in the object.
  private long fileStart;

  private IntStream.Builder checksums = IntStream.builder();

  BlockSink(WritableByteChannel out) {
    this.out = out;
  }

  /// Returns the number of bytes written to the current file.
  long position() {
    return objectBytes + used - checksummed - fileStart;
  }

  void i32(int value) throws IOException {
    INT.set(scratch, 0, value);
    bytes(scratch, 0, 4);
  }

  void i64(long value) throws IOException {
    LONG.set(scratch, 0, value);
    bytes(scratch, 0, 8);
  }

  void bytes(byte[] from, int offset, int length) throws IOException {
    bytes(MemorySegment.ofArray(from), offset, length);
  }

  void bytes(MemorySegment from, long offset, long length) throws IOException {
    long done = 0;
    while (done < length) {
      if (used == buffer.length) {
        flush();
      }
      int count = (int) Math.min(buffer.length - used, length - done);
      MemorySegment.copy(from, ValueLayout.JAVA_BYTE, offset + done, buffer, used, count);
      used += count;
      done += count;
    }
  }

  /// Pads with zeros up to the next section boundary.
  void align() throws IOException {
    bytes(PADDING, 0, Math.floorMod(-position(), SegmentFormat.ALIGNMENT));
  }

  /// Appends the checksum table of the current file, and returns the checksum of that table.
  int writeChecksumTable() throws IOException {
    updateChecksums();
    if (objectBytes % SegmentFormat.BLOCK_BYTES != 0) {
      endBlock();
    }
    int[] all = checksums.build().toArray();
    checksums = IntStream.builder();
    // The padding keeps the sections of the next file aligned.
    byte[] table = new byte[Math.ceilDiv(4 * all.length, PADDING.length) * PADDING.length];
    ByteBuffer.wrap(table).order(ByteOrder.LITTLE_ENDIAN).asIntBuffer().put(all);
    bytes(table, 0, table.length);
    return Crc32c.of(table, 0, table.length);
  }

  /// Starts a file at the current position.
  void beginFile() {
    updateChecksums();
    crc.reset();
    checksums = IntStream.builder();
    fileStart = objectBytes;
  }

  /// Writes the buffered bytes to the channel.
  void flush() throws IOException {
    updateChecksums();
    ByteBuffer pending = ByteBuffer.wrap(buffer, 0, used);
    while (pending.hasRemaining()) {
      out.write(pending);
    }
    used = 0;
    checksummed = 0;
  }

  private void updateChecksums() {
    while (checksummed < used) {
      int leftInBlock = SegmentFormat.BLOCK_BYTES - (int) (objectBytes % SegmentFormat.BLOCK_BYTES);
      int count = Math.min(used - checksummed, leftInBlock);
      crc.update(buffer, checksummed, count);
      checksummed += count;
      objectBytes += count;
      if (count == leftInBlock) {
        endBlock();
      }
    }
  }

  private void endBlock() {
    checksums.add((int) crc.getValue());
    crc.reset();
  }
}
