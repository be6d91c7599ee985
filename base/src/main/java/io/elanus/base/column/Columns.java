package io.elanus.base.column;

import static io.elanus.base.bytes.LittleEndian.INT;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.SegmentAllocator;
import java.lang.foreign.ValueLayout;
import java.util.List;
import java.util.stream.IntStream;

/// Slices and concatenates columns in bulk, without decoding values.
public final class Columns {
  /// Approximate heap size of the objects that describe one column of a batch.
  public static final int OVERHEAD_BYTES = 200;

  /// An allocator of zeroed segments on the heap.
  public static final SegmentAllocator HEAP =
      (bytes, _) -> MemorySegment.ofArray(new byte[Math.toIntExact(bytes)]);

  private Columns() {}

  /// Returns the size of the values of rows `[from, to)`, without offsets and validity.
  public static long dataBytes(Column column, int from, int to) {
    return column.dataOffsetAt(to) - column.dataOffsetAt(from);
  }

  /// Returns the total size of the buffers of `columns`.
  public static long sizeBytes(List<Column> columns) {
    return columns.stream().mapToLong(Column::sizeBytes).sum();
  }

  /// Returns whether two columns of one type have the same nulls and bytes in all rows.
  public static boolean isSame(Column a, Column b) {
    return a.rows() == b.rows()
        && a.data().mismatch(b.data()) < 0
        && IntStream.range(0, a.rows())
            .allMatch(
                row -> a.isNull(row) == b.isNull(row) && a.dataBytesAt(row) == b.dataBytesAt(row));
  }

  /// Returns rows `[from, to)`, sharing their values with `column`.
  public static Column slice(Column column, int from, int to) {
    int rows = to - from;
    MemorySegment data = column.data(column.dataOffsetAt(from), dataBytes(column, from, to));
    MemorySegment validity = column.hasNulls() ? HEAP.allocate((rows + 7) / 8) : null;
    if (validity != null) {
      copyValidity(column, from, to, validity, 0);
    }
    if (column.offsets() == null) {
      return Column.fixed(column.type(), column.dim(), rows, data, validity);
    }
    MemorySegment offsets = HEAP.allocate(4L * (rows + 1));
    copyOffsets(column, from, to, offsets, 0);
    return Column.variable(column.type(), column.dim(), rows, data, offsets, validity);
  }

  /// Copies one or more columns of the same type into one.
  ///
  /// @param allocator must return zeroed memory
  public static Column concat(List<Column> parts, SegmentAllocator allocator) {
    Column first = parts.getFirst();
    int rows = parts.stream().mapToInt(Column::rows).sum();
    MemorySegment data =
        allocator.allocate(parts.stream().mapToLong(part -> dataBytes(part, 0, part.rows())).sum());
    MemorySegment offsets = first.offsets() == null ? null : allocator.allocate(4L * (rows + 1));
    MemorySegment validity =
        parts.stream().anyMatch(Column::hasNulls) ? allocator.allocate((rows + 7) / 8) : null;
    int row = 0;
    long position = 0;
    for (Column part : parts) {
      long bytes = dataBytes(part, 0, part.rows());
      MemorySegment.copy(part.data(), part.dataOffsetAt(0), data, position, bytes);
      if (offsets != null) {
        copyOffsets(part, 0, part.rows(), offsets, row);
      }
      if (validity != null) {
        copyValidity(part, 0, part.rows(), validity, row);
      }
      position += bytes;
      row += part.rows();
    }
    return offsets == null
        ? Column.fixed(first.type(), first.dim(), rows, data, validity)
        : Column.variable(first.type(), first.dim(), rows, data, offsets, validity);
  }

  /// Copies the end offsets of rows `[from, to)`, rebased to the start offset of `targetRow`.
  private static void copyOffsets(
      Column source, int from, int to, MemorySegment target, int targetRow) {
    int shift = target.get(INT, 4L * targetRow) - source.offsetAt(from);
    for (int i = 1; i <= to - from; i++) {
      target.set(INT, 4L * (targetRow + i), Math.addExact(source.offsetAt(from + i), shift));
    }
  }

  private static void copyValidity(
      Column source, int from, int to, MemorySegment target, int targetRow) {
    for (int row = from; row < to; row++) {
      if (!source.isNull(row)) {
        int bit = targetRow + row - from;
        byte old = target.get(ValueLayout.JAVA_BYTE, bit >> 3);
        target.set(ValueLayout.JAVA_BYTE, bit >> 3, (byte) (old | 1 << (bit & 7)));
      }
    }
  }
}
