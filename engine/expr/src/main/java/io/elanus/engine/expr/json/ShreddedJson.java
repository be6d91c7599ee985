package io.elanus.engine.expr.json;

import io.elanus.base.memory.PagedMemory;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/// The documents of consecutive rows, split by path into subcolumns, which filters read instead of
/// parsing. [JsonShredder] builds it and [ShreddedScan] reads it.
///
/// Rows are divided into blocks. In each block, a frequent path has a [Subcolumn]. The rows in
/// which any other path occurs are in the block's *overflow list*, and have to be parsed for that
/// path and those below it. A path that is in neither does not occur.
///
/// Thread-safe.
///
/// @param firstRow the row of the column at which the first block starts, a multiple of 64
/// @param depth the length of the path whose values were shredded; 0 for whole documents
/// @param directory pairs of an int64 key and an int64 offset in `data`, sorted by key. A key has
///   the hash of a path in its high half and a block number in its low half. A last pair holds the
///   number of rows per block and the size of `data`.
/// @param data the subcolumns and overflow lists, each after the length and the characters of its
///   path's name as uint16 values
public record ShreddedJson(
    int firstRow, int rows, int depth, PagedMemory directory, PagedMemory data) {
  /// The most rows in a block. Their number is a power of two, and at least 64.
  public static final int MAX_BLOCK_ROWS = 4096;

  static final int ENTRY_BYTES = 16;

  public long sizeBytes() {
    return directory.unverified().byteSize() + data.unverified().byteSize();
  }

  static long keyOf(ShreddedPath path, int block) {
    return (long) path.hash() << 32 | block;
  }

  /// Loads and returns the directory.
  ByteBuffer entries() {
    return bufferOf(directory.verifyAll());
  }

  /// Small reads from a buffer stay fast for any mix of heap and mapped memory.
  private static ByteBuffer bufferOf(MemorySegment bytes) {
    return bytes.asByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
  }

  static int blockRows(ByteBuffer entries) {
    return (int) entries.getLong(entries.limit() - ENTRY_BYTES);
  }

  /// Loads and returns what a block stores for a path, or returns null if it stores nothing.
  @Nullable ByteBuffer find(ByteBuffer entries, ShreddedPath path, int block) {
    int count = entries.limit() / ENTRY_BYTES - 1;
    long key = keyOf(path, block);
    int first = Subcolumn.search(0, count, i -> entries.getLong(ENTRY_BYTES * i) >= key);
    // Several paths can have the same hash.
    for (int i = first; i < count && entries.getLong(ENTRY_BYTES * i) == key; i++) {
      long from = entries.getLong(ENTRY_BYTES * i + Long.BYTES);
      long length = entries.getLong(ENTRY_BYTES * (i + 1) + Long.BYTES) - from;
      data.load(from, length);
      ByteBuffer stored = bufferOf(data.unverified().asSlice(from, length));
      if (skipName(stored, path.name())) {
        return stored.slice().order(ByteOrder.LITTLE_ENDIAN);
      }
    }
    return null;
  }

  private static boolean skipName(ByteBuffer stored, String name) {
    boolean isEqual = stored.getChar() == name.length();
    for (int i = 0; isEqual && i < name.length(); i++) {
      isEqual = stored.getChar() == name.charAt(i);
    }
    return isEqual;
  }
}
