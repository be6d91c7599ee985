package io.elanus.engine.segment.memory;

import static io.elanus.base.bytes.LittleEndian.INT;

import io.elanus.base.column.Column;
import io.elanus.base.column.Columns;
import io.elanus.base.column.VectorOrdinals;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.index.ChunkScanner;
import io.elanus.engine.index.vector.dense.NormWriter;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import org.jspecify.annotations.Nullable;

/// An appendable off-heap column in the layout of [Column]. It does not allocate: its owner gives
/// it a region with [#moveTo], so that many columns can share one allocation.
///
/// Thread-safe: one writer moves and appends, and readers access only rows that were published
/// afterwards. The owner must keep a previous region valid for the readers that still use it.
public final class GrowingColumn {
  private static final int VECTOR_ALIGNMENT = 64;
  private static final Region UNALLOCATED = new Region(MemorySegment.NULL, 0, 0, 0, false);

  private final DataType type;
  private final int dim;

  /// The bytes per value, or 0 for a variable-width type.
  private final int width;

  private volatile Region region = UNALLOCATED;

  /// The bytes of all values so far. Used only by the writer.
  private long dataBytes;

  /// The room in a column: a number of rows, and the bytes for their values.
  public record Capacity(int rows, long dataBytes) {}

  /// The column's buffers, which lie in `memory` from `start` on. They are sliced on demand, since
  /// the heap objects of a slice can be larger than a column of a few rows.
  ///
  /// | buffer | content |
  /// | --- | --- |
  /// | data | `dataBytes` bytes of values |
  /// | validity | a bit per row; maintained only if `hasNulls` |
  /// | index | `rows + 1` int32 offsets of variable-width values, or the rank table of dense vectors |
  /// | norms | one float32 inverse norm per stored vector, if the type supports COSINE |
  private record Region(
      MemorySegment memory, long start, int rows, long dataBytes, boolean hasNulls) {
    MemorySegment data() {
      return memory.asSlice(start, dataBytes);
    }

    MemorySegment validity() {
      return memory.asSlice(start + padded(dataBytes), validityBytes(rows));
    }

    long indexStart() {
      return start + padded(dataBytes) + validityBytes(rows);
    }
  }

  /// Creates a column without room for rows.
  public GrowingColumn(FieldSchema field) {
    this.type = field.type();
    this.dim = field.dim();
    this.width = type.isVariableWidth() ? 0 : type.widthBytes(dim);
  }

  private static long padded(long bytes) {
    return (bytes + 7) & -8;
  }

  private static long validityBytes(int rows) {
    return padded((rows + 7L) / 8);
  }

  /// Returns whether null values take no space; see [VectorOrdinals].
  private boolean isDenseVector() {
    return width > 0 && type.isVector();
  }

  private long indexBytes(int rows) {
    if (width == 0) {
      return 4 * (rows + 1L);
    }
    return isDenseVector() ? 4L * (rows / 64 + 1) : 0;
  }

  private long normBytes(int rows) {
    return NormWriter.isNeeded(type) ? 4L * rows : 0;
  }

  private MemorySegment index(Region of) {
    return of.memory.asSlice(of.indexStart(), indexBytes(of.rows));
  }

  private MemorySegment norms(Region of) {
    return of.memory.asSlice(of.indexStart() + indexBytes(of.rows), normBytes(of.rows));
  }

  /// Returns the bytes of all values so far. Only the writer may call this.
  public long dataBytes() {
    return dataBytes;
  }

  /// Returns the size of the column's current region.
  public long sizeBytes() {
    Region current = region;
    return sizeBytes(new Capacity(current.rows, current.dataBytes));
  }

  /// Returns the size of the region that [#moveTo] needs for `capacity`; a multiple of 8.
  public long sizeBytes(Capacity capacity) {
    return (type.isVector() ? VECTOR_ALIGNMENT - 8 : 0)
        + padded(capacity.dataBytes)
        + validityBytes(capacity.rows)
        + padded(indexBytes(capacity.rows) + normBytes(capacity.rows));
  }

  /// Returns the capacity that the column needs to append the rows `[from, from + count)` of
  /// `source` at `targetRow`.
  public Capacity required(Column source, int from, int count, int targetRow) {
    long bytes = dataBytes + Columns.dataBytes(source, from, from + count);
    if (width == 0 && bytes > Integer.MAX_VALUE) {
      throw new IllegalStateException("a chunk's column holds 2 GiB or more");
    }
    return new Capacity(targetRow + count, bytes);
  }

  public boolean hasRoomFor(Capacity required) {
    Region current = region;
    return required.rows <= current.rows && required.dataBytes <= current.dataBytes;
  }

  /// Returns a capacity of `rows` rows that includes `required`.
  ///
  /// @param bytesPerRow the expected size of a value in the additional rows
  public Capacity extend(Capacity required, int rows, long bytesPerRow) {
    if (rows == required.rows) {
      return required;
    }
    // The lower bound keeps the growth geometric even if the values keep getting longer.
    long spare = Math.max((rows - required.rows) * bytesPerRow * 17 / 16, required.dataBytes / 16);
    long limit = width == 0 ? Integer.MAX_VALUE : (long) width * rows;
    return new Capacity(rows, Math.min(limit, required.dataBytes + spare));
  }

  /// Copies the column into a new region, which later reads and appends use.
  ///
  /// @param memory zeroed native memory with `sizeBytes(capacity)` bytes at `offset`, whose address
  ///   is a multiple of 8
  /// @param rows the current number of rows
  public void moveTo(MemorySegment memory, long offset, Capacity capacity, int rows) {
    long padding =
        type.isVector() ? -(NativeMemory.addressOf(memory) + offset) & (VECTOR_ALIGNMENT - 1) : 0;
    Region from = region;
    Region to =
        new Region(memory, offset + padding, capacity.rows, capacity.dataBytes, from.hasNulls);
    if (rows > 0) {
      MemorySegment.copy(from.data(), 0, to.data(), 0, dataBytes);
      MemorySegment.copy(from.validity(), 0, to.validity(), 0, validityBytes(rows));
      MemorySegment.copy(index(from), 0, index(to), 0, indexBytes(rows));
      MemorySegment.copy(norms(from), 0, norms(to), 0, normBytes(rows));
    }
    region = to;
  }

  /// Appends the rows `[from, from + count)` of `source`, for which the column must have room.
  ///
  /// @param targetRow the current number of rows in this column
  public void append(Column source, int from, int count, int targetRow) {
    Region target = region;
    long bytes = Columns.dataBytes(source, from, from + count);
    long sourceStart = source.dataOffsetAt(from);
    MemorySegment.copy(source.data(), sourceStart, target.data(), dataBytes, bytes);
    if (width == 0) {
      MemorySegment ends = index(target);
      int shift = (int) dataBytes - source.offsetAt(from);
      for (int i = 1; i <= count; i++) {
        ends.set(INT, 4L * (targetRow + i), source.offsetAt(from + i) + shift);
      }
    } else if (isDenseVector()) {
      appendRanks(index(target), source, from, count, targetRow);
      appendNorms(target, (int) (dataBytes / width), (int) (bytes / width));
    }
    if (target.hasNulls || hasNull(source, from, count)) {
      appendValidity(target, source, from, count, targetRow);
    }
    dataBytes += bytes;
  }

  /// Records the number of non-null vectors before every 64th row; see [VectorOrdinals].
  private void appendRanks(MemorySegment ranks, Column source, int from, int count, int targetRow) {
    int shift = (int) (dataBytes / width) - source.ordinalAt(from);
    // Visits the multiples of 64 within the appended rows, including their end.
    for (int row = (targetRow + 63) & -64; row <= targetRow + count; row += 64) {
      ranks.set(INT, 4L * (row >> 6), source.ordinalAt(from + row - targetRow) + shift);
    }
  }

  private void appendNorms(Region target, int firstOrdinal, int count) {
    if (!NormWriter.isNeeded(type)) {
      return;
    }
    RowMatrix vectors =
        new RowMatrix(NativeMemory.addressOf(target.data()), width, dim, firstOrdinal + count);
    try (Arena scratch = Arena.ofConfined()) {
      long wideRow =
          type == DataType.FLOAT_VECTOR
              ? 0
              : NativeMemory.addressOf(scratch.allocate(4L * dim, 64));
      new NormWriter(type, wideRow)
          .write(
              vectors,
              firstOrdinal,
              count,
              NativeMemory.addressOf(norms(target)) + 4L * firstOrdinal);
    }
  }

  private static boolean hasNull(Column source, int from, int count) {
    for (int i = 0; source.hasNulls() && i < count; i++) {
      if (source.isNull(from + i)) {
        return true;
      }
    }
    return false;
  }

  private void appendValidity(Region target, Column source, int from, int count, int targetRow) {
    MemorySegment bits = target.validity();
    for (int i = 0; i < count; i++) {
      if (!source.isNull(from + i)) {
        set(bits, targetRow + i);
      }
    }
    if (!target.hasNulls) {
      for (int row = 0; row < targetRow; row++) {
        set(bits, row);
      }
      region =
          new Region(
              target.memory, target.start, target.rows, target.dataBytes, /* hasNulls= */ true);
    }
  }

  private static void set(MemorySegment bits, int row) {
    long byteIndex = row >> 3;
    byte old = bits.get(ValueLayout.JAVA_BYTE, byteIndex);
    bits.set(ValueLayout.JAVA_BYTE, byteIndex, (byte) (old | 1 << (row & 7)));
  }

  /// Returns a zero-copy view of the first `rows` rows in the current region.
  public Column view(int rows) {
    return view(region, rows);
  }

  private Column view(Region of, int rows) {
    @Nullable MemorySegment bits = of.hasNulls ? of.validity() : null;
    if (width == 0) {
      return Column.variable(type, dim, rows, of.data(), index(of), bits);
    }
    return bits == null || !isDenseVector()
        ? Column.fixed(type, dim, rows, of.data(), bits)
        : Column.nullableVectors(
            type, dim, rows, of.data(), bits, VectorOrdinals.of(bits, index(of), rows));
  }

  /// Returns the first `rows` vectors and their norms as a chunk that starts at segment row
  /// `firstRow`.
  public ChunkScanner.Chunk forScan(int rows, int firstRow) {
    Region current = region;
    return new ChunkScanner.Chunk(
        view(current, rows), NormWriter.isNeeded(type) ? norms(current) : null, firstRow);
  }
}
