package io.elanus.engine.segment.format;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.WritableByteChannel;
import java.util.Arrays;
import java.util.zip.CRC32C;

/// Writes a file sequentially through a one-block buffer and computes the CRC32C of each block.
///
/// Not thread-safe.
final class BlockSink {
  private static final VarHandle INT =
      MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);
  private static final VarHandle LONG =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

  private final WritableByteChannel out;
  private final byte[] block = new byte[SegmentFormat.BLOCK_BYTES];
  private final byte[] scratch = new byte[8];
  private final CRC32C crc = new CRC32C();
  private int used;
  private long flushed;
  private int[] checksums = new int[4];
  private int blocks;

  BlockSink(WritableByteChannel out) {
    this.out = out;
  }

  /// Returns the number of bytes written so far.
  long position() {
    return flushed + used;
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
      if (used == block.length) {
        flush();
      }
      int count = (int) Math.min(block.length - used, length - done);
      MemorySegment.copy(from, ValueLayout.JAVA_BYTE, offset + done, block, used, count);
      used += count;
      done += count;
    }
  }

  /// Pads with zeros up to the next section boundary.
  void align() throws IOException {
    int rest = used % SegmentFormat.ALIGNMENT;
    if (rest != 0) {
      int pad = SegmentFormat.ALIGNMENT - rest;
      Arrays.fill(block, used, used + pad, (byte) 0);
      used += pad;
    }
  }

  private void flush() throws IOException {
    if (used == 0) {
      return;
    }
    crc.reset();
    crc.update(block, 0, used);
    if (blocks == checksums.length) {
      checksums = Arrays.copyOf(checksums, 2 * blocks);
    }
    checksums[blocks++] = (int) crc.getValue();
    ByteBuffer buffer = ByteBuffer.wrap(block, 0, used);
    while (buffer.hasRemaining()) {
      out.write(buffer);
    }
    flushed += used;
    used = 0;
  }

  /// Flushes the last block and returns the checksums of all blocks.
  int[] finish() throws IOException {
    flush();
    return Arrays.copyOf(checksums, blocks);
  }
}
