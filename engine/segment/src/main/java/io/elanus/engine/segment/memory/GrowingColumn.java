package io.elanus.engine.segment.memory;

import io.elanus.base.column.Column;
import io.elanus.base.column.VectorOrdinals;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.index.ChunkScanner;
import io.elanus.engine.index.vector.dense.NormWriter;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SegmentAllocator;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/// An appendable off-heap column with a fixed row capacity, in the layout of [Column].
///
/// Thread-safe: one writer appends, and readers access only rows that were published afterwards. A
/// buffer that is replaced by a larger one stays readable until the arena is closed.
public final class GrowingColumn {
  private static final ValueLayout.OfInt INT =
      ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
  private static final int ALIGNMENT = 64;

  /// The bytes per row that are initially allocated for a variable-width type.
  private static final int VARIABLE_HINT_BYTES = 32;

  private final SegmentAllocator arena;
  private final DataType type;
  private final int dim;

  /// The bytes per value, or 0 for a variable-width type.
  private final int width;

  private final int capacity;

  /// The `capacity + 1` int32 offsets into `data`; null for a fixed-width type.
  private final @Nullable MemorySegment offsets;

  private final @Nullable NormWriter normWriter;

  /// The number of non-null vectors before every 64th row; null unless the field is a nullable
  /// dense vector.
  private final @Nullable MemorySegment vectorsBefore;

  /// One float32 inverse norm per stored vector; null unless the type supports COSINE.
  private volatile @Nullable MemorySegment norms;

  private volatile MemorySegment data;
  private @Nullable MemorySegment validity;

  /// The number of non-null vectors; maintained only with `vectorsBefore`.
  private int vectorCount;

  private int allocatedRows;
  private long sizeBytes;

  /// Creates an empty column.
  ///
  /// @param capacity the maximum number of rows
  /// @param expectFull whether to allocate all vectors up front rather than on demand
  public GrowingColumn(
      FieldSchema field, int capacity, boolean expectFull, SegmentAllocator arena) {
    this.arena = arena;
    this.type = field.type();
    this.dim = field.dim();
    this.capacity = capacity;
    this.width = type.isVariableWidth() ? 0 : type.widthBytes(dim);
    boolean omitsNulls = type.isVector() && width > 0 && field.isNullable();
    this.vectorsBefore = omitsNulls ? allocate(4L * (capacity / 64 + 1)) : null;
    this.allocatedRows = omitsNulls || (type.isVector() && !expectFull) ? 1 : capacity;
    long bytes = width == 0 ? (long) VARIABLE_HINT_BYTES * capacity : (long) width * allocatedRows;
    this.data = allocate(bytes);
    this.offsets = width == 0 ? allocate(4L * (capacity + 1)) : null;
    if (NormWriter.isNeeded(type)) {
      this.norms = allocate(4L * allocatedRows);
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
    sizeBytes += size;
    return arena.allocate(size, ALIGNMENT);
  }

  public long sizeBytes() {
    return sizeBytes;
  }

  /// Appends the rows `[from, from + count)` of `source`.
  ///
  /// @param targetRow the current number of rows in this column
  public void append(Column source, int from, int count, int targetRow) {
    if (vectorsBefore != null) {
      int first = source.ordinalAt(from);
      int vectors = source.ordinalAt(from + count) - first;
      ensureCapacity(vectorCount + vectors);
      appendFixed(source, first, vectors, vectorCount);
      vectorCount += vectors;
    } else if (offsets == null) {
      ensureCapacity(targetRow + count);
      appendFixed(source, from, count, targetRow);
    } else {
      appendVariable(offsets, source, from, count, targetRow);
    }
    if (validity != null || source.hasNulls()) {
      appendValidity(source, from, count, targetRow);
    }
    if (vectorsBefore != null) {
      updateRankTable(vectorsBefore, source, from, count, targetRow);
    }
  }

  private void appendFixed(Column source, int from, int count, int targetOrdinal) {
    long w = width;
    MemorySegment.copy(source.data(), w * from, data, w * targetOrdinal, w * count);
    if (norms != null && normWriter != null) {
      RowMatrix rows = new RowMatrix(data.address(), width, dim, targetOrdinal + count);
      normWriter.write(rows, targetOrdinal, count, norms.address() + 4L * targetOrdinal);
    }
  }

  private void ensureCapacity(int vectors) {
    if (vectors <= allocatedRows) {
      return;
    }
    allocatedRows = Math.min(capacity, Math.max(vectors, 2 * allocatedRows));
    MemorySegment old = data;
    data = allocate((long) width * allocatedRows).copyFrom(old);
    MemorySegment oldNorms = norms;
    if (oldNorms != null) {
      norms = allocate(4L * allocatedRows).copyFrom(oldNorms);
    }
  }

  /// Records the number of non-null vectors before every 64th row; see [VectorOrdinals].
  private void updateRankTable(
      MemorySegment before, Column source, int from, int count, int targetRow) {
    int start = vectorCount - (source.ordinalAt(from + count) - source.ordinalAt(from));
    // Visits the multiples of 64 within the appended rows, including their end.
    for (int row = (targetRow + 63) & -64; row <= targetRow + count; row += 64) {
      int added = source.ordinalAt(from + row - targetRow) - source.ordinalAt(from);
      before.set(INT, 4L * (row >> 6), start + added);
    }
  }

  private void appendVariable(
      MemorySegment ends, Column source, int from, int count, int targetRow) {
    int start = source.offsetAt(from);
    int bytes = source.offsetAt(from + count) - start;
    int base = ends.get(INT, 4L * targetRow);
    long requiredBytes = (long) base + bytes;
    if (requiredBytes > Integer.MAX_VALUE) {
      throw new IllegalStateException("a chunk's column holds 2 GiB or more");
    }
    if (requiredBytes > data.byteSize()) {
      MemorySegment larger =
          allocate(Math.min(Integer.MAX_VALUE, Math.max(requiredBytes, 2 * data.byteSize())));
      MemorySegment.copy(data, 0, larger, 0, base);
      data = larger;
    }
    MemorySegment.copy(source.data(), start, data, base, bytes);
    for (int i = 1; i <= count; i++) {
      ends.set(INT, 4L * (targetRow + i), base + source.offsetAt(from + i) - start);
    }
  }

  private void appendValidity(Column source, int from, int count, int targetRow) {
    MemorySegment bits = validity;
    if (bits == null) {
      bits = allocate((capacity + 7) / 8);
      for (int i = 0; i < targetRow; i++) {
        set(bits, i);
      }
      validity = bits;
    }
    for (int i = 0; i < count; i++) {
      if (!source.isNull(from + i)) {
        set(bits, targetRow + i);
      }
    }
  }

  private static void set(MemorySegment bits, int row) {
    long byteIndex = row >> 3;
    byte old = bits.get(ValueLayout.JAVA_BYTE, byteIndex);
    bits.set(ValueLayout.JAVA_BYTE, byteIndex, (byte) (old | 1 << (row & 7)));
  }

  /// Returns a zero-copy view of the first `rows` rows.
  public Column view(int rows) {
    MemorySegment bits = validity;
    MemorySegment ends = offsets;
    if (ends != null) {
      return Column.variable(type, dim, rows, data, ends, bits);
    }
    return vectorsBefore == null || bits == null
        ? Column.fixed(type, dim, rows, data, bits)
        : Column.nullableVectors(
            type, dim, rows, data, bits, VectorOrdinals.of(bits, vectorsBefore, rows));
  }

  /// Returns the first `rows` vectors and their norms as a chunk that starts at segment row
  /// `firstRow`.
  public ChunkScanner.Chunk forScan(int rows, int firstRow) {
    return new ChunkScanner.Chunk(view(rows), norms, firstRow);
  }
}
