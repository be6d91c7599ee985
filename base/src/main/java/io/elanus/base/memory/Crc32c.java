package io.elanus.base.memory;

import java.lang.foreign.MemorySegment;
import java.util.zip.CRC32C;

/// Computes the checksum that the stored formats use.
public final class Crc32c {
  /// Large memory is summed in chunks, because a buffer holds less than 2 GiB.
  private static final int CHUNK_BYTES = 1 << 20;

  private Crc32c() {}

  public static int of(byte[] bytes, int offset, int length) {
    CRC32C crc = new CRC32C();
    crc.update(bytes, offset, length);
    return (int) crc.getValue();
  }

  /// Returns the checksum of memory of any size. Faults as [BlockChecksums#update] does.
  public static int of(MemorySegment bytes) {
    CRC32C crc = new CRC32C();
    for (long offset = 0; offset < bytes.byteSize(); offset += CHUNK_BYTES) {
      BlockChecksums.update(
          crc, bytes.asSlice(offset, Math.min(CHUNK_BYTES, bytes.byteSize() - offset)));
    }
    return (int) crc.getValue();
  }
}
