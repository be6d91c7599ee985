package io.elanus.engine.segment.format;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.Channels;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;

/// Tests the output and the checksums of [BlockSink] at block boundaries.
class BlockSinkTest {
  @Test
  void writesIntegersAcrossBlockBoundary() throws IOException {
    for (int before = 1; before < 8; before++) {
      ByteArrayOutputStream out = new ByteArrayOutputStream();
      BlockSink sink = new BlockSink(Channels.newChannel(out));
      int start = SegmentFormat.BLOCK_BYTES - before;
      sink.bytes(new byte[start], 0, start);
      sink.i32(0x01020304);
      sink.i64(0x05060708090A0B0CL);
      sink.bytes(new byte[SegmentFormat.BLOCK_BYTES], 0, SegmentFormat.BLOCK_BYTES);

      int end = (int) sink.position();
      sink.writeChecksumTable();
      sink.flush();

      ByteBuffer file = ByteBuffer.wrap(out.toByteArray()).order(ByteOrder.LITTLE_ENDIAN);
      assertThat(file.getInt(start)).isEqualTo(0x01020304);
      assertThat(file.getLong(start + 4)).isEqualTo(0x05060708090A0B0CL);
      for (int block = 0; block < 3; block++) {
        int from = block * SegmentFormat.BLOCK_BYTES;
        CRC32C crc = new CRC32C();
        crc.update(file.slice(from, Math.min(SegmentFormat.BLOCK_BYTES, end - from)));
        assertThat(file.getInt(end + 4 * block))
            .as("block %d", block)
            .isEqualTo((int) crc.getValue());
      }
    }
  }

  @Test
  void restartsPositionsWithEachFileAndAlignsBlocksToTheObject() throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    BlockSink sink = new BlockSink(Channels.newChannel(out));
    byte[] block = new byte[SegmentFormat.BLOCK_BYTES];
    sink.i32(7);
    sink.align();
    sink.writeChecksumTable();
    assertThat(sink.position()).isEqualTo(128);

    sink.beginFile();
    sink.bytes(block, 0, block.length);
    assertThat(sink.position()).isEqualTo(block.length);
    int tableChecksum = sink.writeChecksumTable();
    sink.flush();

    ByteBuffer object = ByteBuffer.wrap(out.toByteArray()).order(ByteOrder.LITTLE_ENDIAN);
    int table = 128 + block.length;
    assertThat(object.getInt(table)).isEqualTo(checksum(object.slice(128, block.length - 128)));
    assertThat(object.getInt(table + 4)).isEqualTo(checksum(object.slice(block.length, 128)));
    assertThat(tableChecksum).isEqualTo(checksum(object.position(table)));
  }

  private static int checksum(ByteBuffer bytes) {
    CRC32C crc = new CRC32C();
    crc.update(bytes);
    return (int) crc.getValue();
  }
}
