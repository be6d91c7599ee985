package io.elanus.engine.expr.eval;

import static io.elanus.base.bytes.LittleEndian.INT;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.column.Column;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.source.ChunkCursor;
import io.elanus.engine.expr.source.ColumnSource;
import io.elanus.engine.expr.source.VariableWidthReader;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Flattens the struct arrays of a chunk into a source with one row per element. Fixed-width
/// members are not copied, because their arrays are stored contiguously.
///
/// Not thread-safe.
final class ElementRows implements ColumnSource {
  private final ChunkCursor chunk;
  private final Map<FieldId, Column> columns = new TreeMap<>();

  /// The ordinal of the first element of each row, followed by the total number of elements.
  private final int[] starts;

  /// Flattens the current chunk. The arrays of `members.get(i)` are in slot `slots[i]`.
  ElementRows(ChunkCursor chunk, int[] slots, List<FieldSchema> members) {
    this.chunk = chunk;
    this.starts = countElements(slots[0], members.getFirst().type());
    for (int i = 0; i < slots.length; i++) {
      FieldSchema member = members.get(i);
      columns.put(
          member.id(),
          member.type() == DataType.VARCHAR
              ? stringColumn(slots[i])
              : fixedWidthColumn(slots[i], member.type()));
    }
  }

  private int[] countElements(int slot, DataType type) {
    VariableWidthReader arrays = chunk.reader(slot);
    int[] rowStarts = new int[chunk.rows() + 1];
    for (int row = 0; row < chunk.rows(); row++) {
      int bytes = arrays.length(row);
      // Only a string array stores its length. For other types it follows from the size in bytes.
      int offset = type == DataType.VARCHAR && bytes > 0 ? arrays.loadValue(row) : 0;
      rowStarts[row + 1] =
          rowStarts[row] + ArrayRows.length(type, arrays.window(), offset, offset + bytes);
    }
    return rowStarts;
  }

  private Column fixedWidthColumn(int slot, DataType type) {
    int bytes = rows() * type.widthBytes(/* dim= */ 0);
    return Column.fixed(
        type, /* dim= */ 0, rows(), chunk.dataOf(slot, bytes), /* validity= */ null);
  }

  /// Copies the strings of all arrays into one column, with a 4-byte offset per element.
  private Column stringColumn(int slot) {
    VariableWidthReader arrays = chunk.reader(slot);
    WorkScope.reserve(4L * rows());
    MemorySegment ends = MemorySegment.ofArray(new int[rows() + 1]);
    byte[] text = new byte[1024];
    int size = 0;
    for (int row = 0; row < chunk.rows(); row++) {
      int count = starts[row + 1] - starts[row];
      if (count == 0) {
        continue;
      }
      int offset = arrays.loadValue(row);
      int first = ArrayRows.stringOffset(arrays.window(), offset, 0);
      int length = ArrayRows.stringOffset(arrays.window(), offset, count) - first;
      if (size + length > text.length) {
        WorkScope.reserve(Math.max(size + length, 2L * text.length));
        text = Arrays.copyOf(text, Math.max(size + length, 2 * text.length));
      }
      System.arraycopy(arrays.window(), first, text, size, length);
      for (int i = 1; i <= count; i++) {
        int end = size + ArrayRows.stringOffset(arrays.window(), offset, i) - first;
        ends.set(INT, 4L * (starts[row] + i), end);
      }
      size += length;
    }
    return Column.variable(
        DataType.VARCHAR,
        /* dim= */ 0,
        rows(),
        MemorySegment.ofArray(text),
        ends,
        /* validity= */ null);
  }

  @Override
  public int rows() {
    return starts[starts.length - 1];
  }

  @Override
  public @Nullable Column column(FieldId id) {
    return columns.get(id);
  }

  int start(int row) {
    return starts[row];
  }
}
