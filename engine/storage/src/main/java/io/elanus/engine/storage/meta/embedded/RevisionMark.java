package io.elanus.engine.storage.meta.embedded;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.zip.CRC32C;

/// The file `revision.mark`, which records the minimum revision of the database so that a truncated
/// RocksDB WAL is detected.
///
/// Two slots, at offsets 0 and 4096, are written alternately after each group commit, without
/// fsync. The valid slot with the higher generation wins. Each slot is little-endian:
///
/// | Bytes | Content |
/// | --- | --- |
/// | 0..7 | `ELANREVM` |
/// | 8..15 | generation |
/// | 16..23 | revision |
/// | 24..27 | CRC32C of bytes 0..23 |
///
/// Confined to the commit thread.
final class RevisionMark implements AutoCloseable {
  static final String NAME = "revision.mark";

  /// `ELANREVM` as a little-endian long.
  private static final long MAGIC = 0x4D5645524E414C45L;

  private static final int SLOT_BYTES = 28;
  private static final int SLOT_DISTANCE = 4096;

  private final FileChannel file;
  private final ByteBuffer slot =
      ByteBuffer.allocateDirect(SLOT_BYTES).order(ByteOrder.LITTLE_ENDIAN);
  private final CRC32C crc = new CRC32C();
  private long generation;
  private long revision;

  RevisionMark(Path directory) throws IOException {
    file =
        FileChannel.open(
            directory.resolve(NAME),
            StandardOpenOption.CREATE,
            StandardOpenOption.READ,
            StandardOpenOption.WRITE);
    try {
      readSlot(0);
      readSlot(SLOT_DISTANCE);
    } catch (IOException e) {
      file.close();
      throw e;
    }
  }

  private void readSlot(long offset) throws IOException {
    slot.clear();
    while (slot.hasRemaining()) {
      if (file.read(slot, offset + slot.position()) < 0) {
        return;
      }
    }
    crc.reset();
    crc.update(slot.duplicate().position(0).limit(SLOT_BYTES - 4));
    boolean intact = slot.getLong(0) == MAGIC && slot.getInt(24) == (int) crc.getValue();
    if (intact && slot.getLong(8) > generation) {
      generation = slot.getLong(8);
      revision = slot.getLong(16);
    }
  }

  /// Returns the last revision known to be durable, or 0 if no slot is valid.
  long revision() {
    return revision;
  }

  void write(long newRevision) throws IOException {
    generation++;
    revision = newRevision;
    slot.clear().putLong(MAGIC).putLong(generation).putLong(newRevision);
    crc.reset();
    crc.update(slot.duplicate().flip());
    slot.putInt((int) crc.getValue()).flip();
    long offset = generation % 2 == 0 ? 0 : SLOT_DISTANCE;
    while (slot.hasRemaining()) {
      file.write(slot, offset + slot.position());
    }
  }

  @Override
  public void close() throws IOException {
    try {
      file.force(false);
    } finally {
      file.close();
    }
  }
}
