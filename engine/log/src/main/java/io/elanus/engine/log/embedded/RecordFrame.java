package io.elanus.engine.log.embedded;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;

/// Encodes and verifies the framing of a record in a segment file. Version 1, little-endian:
///
/// | Bytes | Content |
/// | --- | --- |
/// | 0..3 | payload length n |
/// | 4..7 | CRC32C of header and payload, computed with the segment's salt in this field |
/// | 8..15 | sequence, which is the message id |
/// | 16..19 | index g of the record within its fsync group |
/// | 20..23 | low 32 bits of the file offset of byte 0 |
/// | 24..23+n | payload |
///
/// A group is written only after the previous group is durable, so a valid record proves that every
/// sequence below `sequence - g` was durable.
///
/// A row can contain any bytes, including a frame, and a search for the next record after damage
/// passes through them. The salt rules out a frame that was made up or copied from another file,
/// and the offset one that was copied from this file.
final class RecordFrame {
  static final int HEADER_BYTES = 24;

  private RecordFrame() {}

  static long bytesOf(ByteBuffer payload) {
    return HEADER_BYTES + (long) payload.remaining();
  }

  /// Appends the header for `payload` to `target` without changing the payload's position.
  ///
  /// @param origin the file offset at which the first byte of `target` will be written
  static void putHeader(
      ByteBuffer target,
      long origin,
      int salt,
      long sequence,
      int groupIndex,
      ByteBuffer payload,
      CRC32C crc) {
    int offset = target.position();
    target.putInt(payload.remaining()).putInt(salt).putLong(sequence);
    target.putInt(groupIndex).putInt((int) (origin + offset));
    crc.reset();
    crc.update(target.duplicate().flip().position(offset));
    crc.update(payload.duplicate());
    target.putInt(offset + 4, (int) crc.getValue());
  }

  static ByteBuffer littleEndian(byte[] bytes) {
    return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
  }

  static int length(ByteBuffer in, int offset) {
    return in.getInt(offset);
  }

  static long sequence(ByteBuffer in, int offset) {
    return in.getLong(offset + 8);
  }

  /// Returns the first sequence of the fsync group that contains the frame at `offset`.
  static long groupStart(ByteBuffer in, int offset) {
    return in.getLong(offset + 8) - Integer.toUnsignedLong(in.getInt(offset + 16));
  }

  /// Returns whether the frame at `offset` was written where it is, if `in` has the file from the
  /// offset `origin`.
  static boolean isInPlace(ByteBuffer in, long origin, int offset) {
    return in.getInt(offset + 20) == (int) (origin + offset);
  }

  /// Returns whether the frame at `offset`, which must be fully contained in `bytes`, has a valid
  /// checksum.
  static boolean isIntact(byte[] bytes, int offset, int salt, CRC32C crc) {
    ByteBuffer in = littleEndian(bytes);
    int length = in.getInt(offset);
    int stored = in.getInt(offset + 4);
    crc.reset();
    crc.update(bytes, offset, 4);
    // The salt stands in for the checksum field. Each call consumes only the lowest byte.
    crc.update(salt);
    crc.update(salt >>> 8);
    crc.update(salt >>> 16);
    crc.update(salt >>> 24);
    crc.update(bytes, offset + 8, HEADER_BYTES - 8 + length);
    return (int) crc.getValue() == stored;
  }
}
