package io.elanus.engine.log.embedded;

import io.elanus.base.error.FormatErrors;
import io.elanus.base.fs.FileHandle;
import io.elanus.base.memory.Crc32c;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/// The header of a segment file. Version 1, little-endian:
///
/// | Bytes | Content |
/// | --- | --- |
/// | 0..7 | `ELANUSWL` |
/// | 8..11 | version, 1 |
/// | 12..15 | header length h |
/// | 16..23 | base: the sequence of the first record |
/// | 24..31 | base of the previous segment, or -1 |
/// | 32..39 | file size of the previous segment, or 0 |
/// | 40..43 | salt for record checksums |
/// | 44..47 | length of the PChannel name in bytes |
/// | 48..h-5 | PChannel name in UTF-8 |
/// | h-4..h-1 | CRC32C of the preceding bytes |
///
/// Bytes 0..15 and the trailing checksum are the same in every version, so a newer format can be
/// distinguished from corruption.
record LogSegmentHeader(
    long base, long previousBase, long previousBytes, int salt, String pchannel) {
  static final int VERSION = 1;

  /// `ELANUSWL` as a little-endian long.
  private static final long MAGIC = 0x4C5753554E414C45L;

  private static final int FIXED_BYTES = 48;
  private static final int MAX_BYTES = 4096;

  int bytes() {
    return FIXED_BYTES + pchannel.getBytes(StandardCharsets.UTF_8).length + 4;
  }

  ByteBuffer encode() {
    byte[] name = pchannel.getBytes(StandardCharsets.UTF_8);
    int length = FIXED_BYTES + name.length + 4;
    ByteBuffer out = ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
    out.putLong(MAGIC).putInt(VERSION).putInt(length).putLong(base).putLong(previousBase);
    out.putLong(previousBytes).putInt(salt).putInt(name.length).put(name);
    return out.putInt(Crc32c.of(out.array(), 0, length - 4)).flip();
  }

  /// Reads the header of `file`, or returns null if it is incomplete or corrupt. Throws
  /// OPERATION_UNSUPPORTED, citing `name`, if a newer version wrote it.
  static @Nullable LogSegmentHeader read(FileHandle file, String name) throws IOException {
    byte[] bytes = new byte[(int) Math.min(MAX_BYTES, file.size())];
    return parse(bytes, FileReads.readFully(file, ByteBuffer.wrap(bytes), 0), name);
  }

  /// Guesses the header of a file that starts with a corrupt one. The checksums of its records show
  /// whether the salt has survived.
  static LogSegmentHeader guess(byte[] file, long base, String pchannel) {
    int salt = file.length < FIXED_BYTES ? 0 : RecordFrame.littleEndian(file).getInt(40);
    return new LogSegmentHeader(
        base, /* previousBase= */ -1, /* previousBytes= */ 0, salt, pchannel);
  }

  /// Returns whether the salt is one repeated byte, as in a bad or erased sector. A client can
  /// predict that salt, and put frames with it into its rows.
  boolean isSaltErased() {
    return salt == Integer.rotateLeft(salt, Byte.SIZE);
  }

  /// Like [#read], for the first `bytesRead` bytes of a file.
  static @Nullable LogSegmentHeader parse(byte[] bytes, int bytesRead, String name) {
    ByteBuffer in = RecordFrame.littleEndian(bytes);
    if (bytesRead < FIXED_BYTES + 4 || in.getLong(0) != MAGIC) {
      return null;
    }
    int length = in.getInt(12);
    if (length < FIXED_BYTES + 4 || length > bytesRead) {
      return null;
    }
    if (Crc32c.of(bytes, 0, length - 4) != in.getInt(length - 4)) {
      return null;
    }
    int version = in.getInt(8);
    if (version > VERSION) {
      throw FormatErrors.versionTooNew("log file " + name, version, VERSION);
    }
    int nameBytes = in.getInt(44);
    if (version != VERSION || nameBytes != length - FIXED_BYTES - 4) {
      return null;
    }
    String pchannel = new String(bytes, FIXED_BYTES, nameBytes, StandardCharsets.UTF_8);
    return new LogSegmentHeader(
        in.getLong(16), in.getLong(24), in.getLong(32), in.getInt(40), pchannel);
  }
}
