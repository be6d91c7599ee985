package io.elanus.base.bytes;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.zip.CRC32C;

/// Stored bytes that are read in ranges. Unlike with a memory mapping, an unreadable sector causes
/// an exception instead of a signal.
public interface ByteSource {
  /// The size of the reads with which a whole source is scanned.
  int CHUNK_BYTES = 4 << 20;

  long sizeBytes();

  /// Returns exactly `length` bytes, which must be within the source. May block.
  byte[] read(long offset, int length);

  /// Returns the CRC32C of a range, which need not fit in memory.
  default int checksum(long offset, long length) {
    CRC32C crc = new CRC32C();
    for (long done = 0; done < length; done += CHUNK_BYTES) {
      crc.update(read(offset + done, (int) Math.min(CHUNK_BYTES, length - done)));
    }
    return (int) crc.getValue();
  }

  /// Returns a source whose reads copy from `bytes`.
  static ByteSource of(MemorySegment bytes) {
    return new ByteSource() {
      @Override
      public long sizeBytes() {
        return bytes.byteSize();
      }

      @Override
      public byte[] read(long offset, int length) {
        return bytes.asSlice(offset, length).toArray(ValueLayout.JAVA_BYTE);
      }
    };
  }
}
