package io.elanus.base.memory;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/// Maps temporary files. They are unlinked when opened, so a killed process leaves no data behind.
final class SpillFiles {
  /// Disk space that spilling leaves to the WAL and the metadata store.
  private static final long MIN_FREE_BYTES = 256 << 20;

  private static final ByteBuffer ZEROS = ByteBuffer.allocateDirect(1 << 16).asReadOnlyBuffer();

  private SpillFiles() {}

  /// Returns `sizeBytes` of zeroed, writable memory that is valid until `lifetime` is closed.
  static MemorySegment map(
      Path directory, long sizeBytes, Arena lifetime, String purpose, Cancellation cancellation) {
    try {
      Files.createDirectories(directory);
      if (sizeBytes > directory.toFile().getUsableSpace() - MIN_FREE_BYTES) {
        throw DbException.withMessageSuffix(
            ErrorCode.DISK_LIMIT_EXCEEDED,
            "%s needs %d MB more, which fit neither in memory nor on disk; free disk space or raise %s"
                .formatted(purpose, Math.ceilDiv(sizeBytes, 1 << 20), MemoryBudget.SETTING));
      }
      try (FileChannel file =
          FileChannel.open(
              Files.createTempFile(directory, "elanus-", ".spill"),
              StandardOpenOption.READ,
              StandardOpenOption.WRITE,
              StandardOpenOption.DELETE_ON_CLOSE)) {
        // Writing allocates the blocks now. In a sparse file a full disk would raise SIGBUS later.
        ByteBuffer zeros = ZEROS.duplicate();
        long left = sizeBytes;
        while (left > 0) {
          cancellation.check();
          left -= file.write(zeros.clear().limit((int) Math.min(left, zeros.capacity())));
        }
        return file.map(FileChannel.MapMode.READ_WRITE, 0, sizeBytes, lifetime);
      }
    } catch (IOException e) {
      throw DbException.withMessageSuffix(
              ErrorCode.IO_FAILED, purpose + " cannot spill to disk: " + e.getMessage())
          .causedBy(e);
    }
  }
}
