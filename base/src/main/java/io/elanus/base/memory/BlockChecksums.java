package io.elanus.base.memory;

import io.elanus.base.error.DbException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.function.IntFunction;
import java.util.function.IntUnaryOperator;
import java.util.zip.CRC32C;

/// Verifies the blocks of an immutable file against their CRC32C, and remembers which ones matched.
///
/// Thread-safe and lock-free. Bits are only ever set, so a stale read merely repeats a
/// verification.
public final class BlockChecksums {
  private static final int CHUNK_BYTES = 1024;
  private static final VarHandle WORDS = MethodHandles.arrayElementVarHandle(long[].class);

  private final MemorySegment bytes;
  private final int blockShift;
  private final int skewBytes;
  private final IntUnaryOperator expected;
  private final IntFunction<DbException> mismatch;
  private final long[] verified;

  /// Creates the state of a file in which nothing is verified.
  ///
  /// @param blockBytes a power of two
  /// @param skewBytes how much shorter the first block is, so that the others can start at pages
  /// @param expected returns the checksum of a block
  /// @param mismatch returns the error for a corrupt block
  public BlockChecksums(
      MemorySegment bytes,
      int blockBytes,
      int skewBytes,
      IntUnaryOperator expected,
      IntFunction<DbException> mismatch) {
    this.bytes = bytes;
    this.blockShift = Integer.numberOfTrailingZeros(blockBytes);
    this.skewBytes = skewBytes;
    this.expected = expected;
    this.mismatch = mismatch;
    this.verified = new long[Math.ceilDiv(blocks(), Long.SIZE)];
  }

  /// Adds `bytes` to a checksum. Mapped bytes are copied first: if their file has been truncated or
  /// cannot be read, a copy throws an [InternalError], whereas the JVM's CRC routine crashes it.
  public static void update(CRC32C crc, MemorySegment bytes) {
    if (!bytes.isMapped()) {
      crc.update(bytes.asByteBuffer());
      return;
    }
    byte[] chunk = new byte[(int) Math.min(CHUNK_BYTES, bytes.byteSize())];
    for (long done = 0; done < bytes.byteSize(); done += chunk.length) {
      int length = (int) Math.min(chunk.length, bytes.byteSize() - done);
      MemorySegment.copy(bytes, ValueLayout.JAVA_BYTE, done, chunk, 0, length);
      crc.update(chunk, 0, length);
    }
  }

  /// Returns the number of blocks.
  public int blocks() {
    return blockOf(bytes.byteSize() - 1) + 1;
  }

  MemorySegment bytes() {
    return bytes;
  }

  /// Returns the start of the first block of a range that starts at `from`.
  long roundDown(long from) {
    return startOf(blockOf(from));
  }

  /// Returns the end of the last block of a range that ends at `to`.
  long roundUp(long to) {
    return startOf(blockOf(to - 1) + 1);
  }

  /// Returns whether all blocks of the range `[from, to)` are verified.
  boolean isVerified(long from, long to) {
    if (from >= to) {
      return true;
    }
    int first = blockOf(from);
    int last = blockOf(to - 1);
    // From the end, which is where a scan has not been yet.
    long mask = -1L >>> ~last;
    for (int word = last >> 6; word > first >> 6; word--, mask = -1L) {
      if ((~verified[word] & mask) != 0) {
        return false;
      }
    }
    return (~verified[first >> 6] & mask & (-1L << first)) == 0;
  }

  /// Verifies the remaining blocks of the range `[from, to)`.
  public void verify(long from, long to) {
    int corrupt = findMismatch(from, to);
    if (corrupt >= 0) {
      throw mismatch.apply(corrupt);
    }
  }

  /// Like [#verify], but returns false for a corrupt block.
  boolean matches(long from, long to) {
    return findMismatch(from, to) < 0;
  }

  private int findMismatch(long from, long to) {
    for (int block = blockOf(from); from < to && block <= blockOf(to - 1); block++) {
      if ((verified[block >> 6] & (1L << block)) == 0) {
        if (!matches(block)) {
          return block;
        }
        long _ = (long) WORDS.getAndBitwiseOr(verified, block >> 6, 1L << block);
      }
    }
    return -1;
  }

  /// Verifies again the blocks that have matched before, because a mapped file can change under its
  /// readers.
  public void reverify() {
    reverify(0, bytes.byteSize());
  }

  /// Like [#reverify()], for the range `[from, to)`.
  public void reverify(long from, long to) {
    for (int block = blockOf(from); from < to && block <= blockOf(to - 1); block++) {
      if ((verified[block >> 6] & (1L << block)) != 0 && !matches(block)) {
        throw mismatch.apply(block);
      }
    }
  }

  private boolean matches(int block) {
    long start = startOf(block);
    return Crc32c.of(bytes.asSlice(start, startOf(block + 1) - start))
        == expected.applyAsInt(block);
  }

  private int blockOf(long offset) {
    return (int) ((offset + skewBytes) >> blockShift);
  }

  private long startOf(int block) {
    return Math.clamp(((long) block << blockShift) - skewBytes, 0, bytes.byteSize());
  }
}
