package io.elanus.engine.segment;

import io.elanus.base.column.Column;
import io.elanus.base.column.VectorOrdinals;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.index.vector.NormWriter;
import io.elanus.engine.index.vector.PartialScan;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SegmentAllocator;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/// One field of one chunk, off-heap, in the layout of [io.elanus.base.column.Column] with room
/// behind the last row.
///
/// Thread-safe: one writer appends; readers use rows that were published after their append. Where
/// a buffer is replaced by a larger one, the old one stays readable until the arena is closed.
final class GrowingColumn {
  private static final ValueLayout.OfInt INT =
      ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
  private static final int ALIGNMENT = 64;
  private static final int VARIABLE_HINT_BYTES = 32;

  private final SegmentAllocator arena;
  private final DataType type;
  private final int dim;
  private final int width;
  private final int capacity;
  private final @Nullable MemorySegment offsets;
  private final @Nullable NormWriter normWriter;
  private final @Nullable MemorySegment vectorsBefore;
  private volatile @Nullable MemorySegment norms;
  private volatile MemorySegment data;
  private @Nullable MemorySegment validity;
  private int places;
  private int room;
  private long bytesHeld;

  /// Creates an empty column.
  ///
  /// @param expectFull whether to allocate all vectors at once, instead of as they arrive
  GrowingColumn(FieldSchema field, int capacity, boolean expectFull, SegmentAllocator arena) {
    this.arena = arena;
    this.type = field.type();
    this.dim = field.dim();
    this.capacity = capacity;
    this.width = type.isVariableWidth() ? 0 : type.widthBytes(dim);
    boolean hasGaps = type.isVector() && width > 0 && field.isNullable();
    this.vectorsBefore = hasGaps ? allocate(4L * (capacity / 64 + 1)) : null;
    this.room = hasGaps || (type.isVector() && !expectFull) ? 1 : capacity;
    long bytes = width == 0 ? (long) VARIABLE_HINT_BYTES * capacity : (long) width * room;
    this.data = allocate(bytes);
    this.offsets = width == 0 ? allocate(4L * (capacity + 1)) : null;
    if (NormWriter.isNeeded(type)) {
      this.norms = allocate(4L * room);
      this.normWriter = new NormWriter(type, allocate(4L * dim).address());
    } else {
      this.norms = null;
      this.normWriter = null;
    }
    if (field.isNullable()) {
      this.validity = allocate((capacity + 7) / 8);
    }
  }

  private MemorySegment allocate(long bytes) {
    long size = Math.max(8, bytes);
    bytesHeld += size;
    return arena.allocate(size, ALIGNMENT);
  }

  long bytesHeld() {
    return bytesHeld;
  }

  /// Copies rows `from .. from + count` of `source` behind the `at` rows that are here.
  void append(Column source, int from, int count, int at) {
    if (vectorsBefore != null) {
      int first = source.placeAt(from);
      int vectors = source.placeAt(from + count) - first;
      makeRoom(places + vectors);
      appendFixed(source, first, vectors, places);
      places += vectors;
    } else if (offsets == null) {
      makeRoom(at + count);
      appendFixed(source, from, count, at);
    } else {
      appendVariable(offsets, source, from, count, at);
    }
    if (validity != null || source.hasNulls()) {
      appendValidity(source, from, count, at);
    }
    if (vectorsBefore != null) {
      countVectors(vectorsBefore, source, from, count, at);
    }
  }

  private void appendFixed(Column source, int from, int count, int at) {
    long w = width;
    MemorySegment.copy(source.data(), w * from, data, w * at, w * count);
    if (norms != null && normWriter != null) {
      RowMatrix rows = new RowMatrix(data.address(), width, dim, at + count);
      normWriter.write(rows, at, count, norms.address() + 4L * at);
    }
  }

  private void makeRoom(int vectors) {
    if (vectors <= room) {
      return;
    }
    room = Math.min(capacity, Math.max(vectors, 2 * room));
    MemorySegment old = data;
    data = allocate((long) width * room).copyFrom(old);
    MemorySegment known = norms;
    if (known != null) {
      norms = allocate(4L * room).copyFrom(known);
    }
  }

  /// Keeps how many vectors lie before every 64th row, see [io.elanus.base.column.VectorOrdinals].
  private void countVectors(MemorySegment before, Column source, int from, int count, int at) {
    int start = places - (source.placeAt(from + count) - source.placeAt(from));
    for (int row = (at + 63) & -64; row <= at + count; row += 64) {
      int more = source.placeAt(from + row - at) - source.placeAt(from);
      before.set(INT, 4L * (row >> 6), start + more);
    }
  }

  private void appendVariable(MemorySegment ends, Column source, int from, int count, int at) {
    int start = source.offsetAt(from);
    int bytes = source.offsetAt(from + count) - start;
    int base = ends.get(INT, 4L * at);
    long need = (long) base + bytes;
    if (need > Integer.MAX_VALUE) {
      throw new IllegalStateException("a chunk's column of 2 GiB or more");
    }
    if (need > data.byteSize()) {
      MemorySegment larger =
          allocate(Math.min(Integer.MAX_VALUE, Math.max(need, 2 * data.byteSize())));
      MemorySegment.copy(data, 0, larger, 0, base);
      data = larger;
    }
    MemorySegment.copy(source.data(), start, data, base, bytes);
    for (int i = 1; i <= count; i++) {
      ends.set(INT, 4L * (at + i), base + source.offsetAt(from + i) - start);
    }
  }

  private void appendValidity(Column source, int from, int count, int at) {
    MemorySegment bits = validity;
    if (bits == null) {
      bits = allocate((capacity + 7) / 8);
      for (int i = 0; i < at; i++) {
        set(bits, i);
      }
      validity = bits;
    }
    for (int i = 0; i < count; i++) {
      if (!source.isNull(from + i)) {
        set(bits, at + i);
      }
    }
  }

  private static void set(MemorySegment bits, int row) {
    long at = row >> 3;
    byte old = bits.get(ValueLayout.JAVA_BYTE, at);
    bits.set(ValueLayout.JAVA_BYTE, at, (byte) (old | 1 << (row & 7)));
  }

  /// The first `rows` rows as a column, in place.
  Column view(int rows) {
    MemorySegment bits = validity;
    MemorySegment ends = offsets;
    if (ends != null) {
      return Column.variable(type, dim, rows, data, ends, bits);
    }
    return vectorsBefore == null || bits == null
        ? Column.fixed(type, dim, rows, data, bits)
        : Column.withGaps(
            type, dim, rows, data, bits, VectorOrdinals.of(bits, vectorsBefore, rows));
  }

  /// The first `rows` rows of a vector column, for a scan; they are those from `firstRow` on of the
  /// segment.
  PartialScan.Rows forScan(int rows, int firstRow) {
    return new PartialScan.Rows(view(rows), norms, firstRow);
  }
}
