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

      int[] checksums = sink.endFile();
      sink.flush();

      ByteBuffer file = ByteBuffer.wrap(out.toByteArray()).order(ByteOrder.LITTLE_ENDIAN);
      assertThat(file.getInt(start)).isEqualTo(0x01020304);
      assertThat(file.getLong(start + 4)).isEqualTo(0x05060708090A0B0CL);
      for (int block = 0; block < checksums.length; block++) {
        int from = block * SegmentFormat.BLOCK_BYTES;
        CRC32C crc = new CRC32C();
        crc.update(file.slice(from, Math.min(SegmentFormat.BLOCK_BYTES, file.limit() - from)));
        assertThat(checksums[block]).as("block %d", block).isEqualTo((int) crc.getValue());
      }
    }
  }

  @Test
  void restartsPositionsAndBlocksWithEachFile() throws IOException {
    BlockSink sink = new BlockSink(Channels.newChannel(new ByteArrayOutputStream()));
    byte[] block = new byte[SegmentFormat.BLOCK_BYTES];
    CRC32C crc = new CRC32C();
    crc.update(block);
    sink.i32(7);
    assertThat(sink.endFile()).hasSize(1);

    sink.bytes(block, 0, block.length);

    assertThat(sink.position()).isEqualTo(block.length);
    assertThat(sink.endFile()).containsExactly((int) crc.getValue());
  }
}
