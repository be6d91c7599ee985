package io.elanus.engine.segment.growing;

import com.dynatrace.hash4j.hashing.ByteAccess;
import com.dynatrace.hash4j.hashing.Hasher64;
import com.dynatrace.hash4j.hashing.Hashing;
import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.DataType;
import io.elanus.engine.segment.memory.ReadEpochs;
import io.elanus.engine.segment.memory.SegmentArena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/// Finds the rows of a growing segment by primary key. INT64 keys are their own hash; VARCHAR keys
/// are hashed and then compared with the key column.
///
/// Thread-safe: there is one writer at a time. A lookup may return rows that are not yet published.
final class GrowingKeyIndex {
  private final KeyHashTable table;
  private final GrowingChunks chunks;
  private final FieldId keyField;

  GrowingKeyIndex(FieldId keyField, GrowingChunks chunks, SegmentArena arena, ReadEpochs epochs) {
    this.keyField = keyField;
    this.chunks = chunks;
    this.table = new KeyHashTable(arena, epochs);
  }

  /// Adds the keys of consecutive rows that are already written to the chunks.
  void add(Column keys, int firstRow) {
    boolean isString = keys.type() != DataType.INT64;
    table.reserve(firstRow, keys.rows());
    for (int i = 0; i < keys.rows(); i++) {
      table.add(isString ? StringHash.of(keys, i) : keys.longAt(i), firstRow + i);
    }
  }

  /// Starts a lookup of the key at `index` of `keys`.
  Lookup lookup(PrimaryKeys keys, int index) {
    return new Lookup(keys, index);
  }

  long sizeBytes() {
    return table.sizeBytes();
  }

  /// Hashes UTF-8 keys. A nested class, so that the library is loaded only for VARCHAR keys.
  private static final class StringHash {
    private static final Hasher64 HASHER = Hashing.komihash5_0();
    private static final ByteAccess<MemorySegment> BYTES =
        (memory, offset) -> memory.get(ValueLayout.JAVA_BYTE, offset);

    private StringHash() {}

    static long of(Column keys, int row) {
      return HASHER.hashBytesToLong(
          keys.data(), keys.offsetAt(row), keys.lengthBytesAt(row), BYTES);
    }

    static long of(byte[] key) {
      return HASHER.hashBytesToLong(key);
    }
  }

  /// Iterates over the rows of one key, newest first.
  final class Lookup {
    private final byte @Nullable [] utf8;
    private int row;

    Lookup(PrimaryKeys keys, int index) {
      switch (keys) {
        case PrimaryKeys.Longs(long[] values) -> {
          utf8 = null;
          row = table.newest(values[index]);
        }
        case PrimaryKeys.Strings(String[] values) -> {
          utf8 = values[index].getBytes(StandardCharsets.UTF_8);
          row = table.newest(StringHash.of(utf8));
        }
      }
    }

    /// Returns the next row, or -1 at the end.
    int next() {
      while (row >= 0) {
        int found = row;
        row = table.olderThan(found);
        if (utf8 == null || hasKey(found, utf8)) {
          return found;
        }
      }
      return -1;
    }

    private boolean hasKey(int found, byte[] expected) {
      GrowingChunk chunk = chunks.chunkOf(found);
      int index = found - chunk.firstRow;
      Column column = chunk.column(chunk.columnIndexOf(keyField)).view(index + 1);
      long from = column.offsetAt(index);
      return column.lengthBytesAt(index) == expected.length
          && MemorySegment.mismatch(
                  column.data(),
                  from,
                  from + expected.length,
                  MemorySegment.ofArray(expected),
                  0,
                  expected.length)
              < 0;
    }
  }
}
