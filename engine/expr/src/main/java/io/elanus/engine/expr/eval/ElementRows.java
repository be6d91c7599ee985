package io.elanus.engine.expr.eval;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.column.Column;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The elements of the structs in a frame's rows, as rows of their own: those of the first row,
/// then those of the second. Numbers are read in place, as arrays lie one after another.
///
/// Confined to the caller.
final class ElementRows implements ColumnSource {
  private static final ValueLayout.OfInt INT =
      ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  private final Frame frame;
  private final Map<FieldId, Column> columns = new TreeMap<>();

  /// Where the elements of each row of the frame start, and behind the last where they end.
  private final int[] starts;

  /// `slots` are the frame's of `members`, the fields of one element.
  ElementRows(Frame frame, int[] slots, List<FieldSchema> members) {
    this.frame = frame;
    this.starts = countElements(slots[0], members.getFirst().type());
    for (int i = 0; i < slots.length; i++) {
      FieldSchema member = members.get(i);
      columns.put(
          member.id(),
          member.type() == DataType.VARCHAR ? texts(slots[i]) : numbers(slots[i], member.type()));
    }
  }

  private int[] countElements(int slot, DataType type) {
    TextReader arrays = frame.texts(slot);
    int[] counted = new int[frame.rows() + 1];
    for (int row = 0; row < frame.rows(); row++) {
      int bytes = arrays.length(row);
      int at = type == DataType.VARCHAR && bytes > 0 ? arrays.locate(row) : 0;
      counted[row + 1] = counted[row] + ArrayRows.length(type, arrays.window(), at, at + bytes);
    }
    return counted;
  }

  private Column numbers(int slot, DataType type) {
    int bytes = rows() * type.widthBytes(0);
    return Column.fixed(type, 0, rows(), frame.dataOf(slot, bytes), null);
  }

  private Column texts(int slot) {
    TextReader arrays = frame.texts(slot);
    WorkScope.reserve(4L * rows());
    MemorySegment ends = MemorySegment.ofArray(new int[rows() + 1]);
    byte[] text = new byte[1024];
    int size = 0;
    for (int row = 0; row < frame.rows(); row++) {
      int count = starts[row + 1] - starts[row];
      if (count == 0) {
        continue;
      }
      int at = arrays.locate(row);
      int first = ArrayRows.textStart(arrays.window(), at, 0);
      int length = ArrayRows.textStart(arrays.window(), at, count) - first;
      if (size + length > text.length) {
        WorkScope.reserve(Math.max(size + length, 2L * text.length));
        text = Arrays.copyOf(text, Math.max(size + length, 2 * text.length));
      }
      System.arraycopy(arrays.window(), first, text, size, length);
      for (int i = 1; i <= count; i++) {
        int end = size + ArrayRows.textStart(arrays.window(), at, i) - first;
        ends.set(INT, 4L * (starts[row] + i), end);
      }
      size += length;
    }
    return Column.variable(DataType.VARCHAR, 0, rows(), MemorySegment.ofArray(text), ends, null);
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
