package io.elanus.role.data.compaction;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.DefaultColumns;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.PageAdvice;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.IntToLongFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Copies selected rows of segments to native memory, because a compaction may exceed the heap.
/// Each input is read sequentially, regardless of the output order.
///
/// Not thread-safe.
final class RowGatherer {
  private static final ValueLayout.OfInt INT =
      ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  private static final ValueLayout.OfLong LONG =
      ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  /// A buffer of this size has a spill file, and thus a mapping, of its own.
  private static final long MIN_ADVISED_BYTES = 32 << 20;

  private final Workspace workspace;

  /// Creates a gatherer whose columns are valid until `workspace` is closed.
  RowGatherer(Workspace workspace) {
    this.workspace = workspace;
  }

  /// Returns the rows of one segment in their original order. A whole segment is not copied, so it
  /// must stay open.
  ColumnBatch take(CollectionSchema schema, LiveRows source) {
    int[] positions = IntStream.range(0, source.rows().length).toArray();
    if (positions.length != source.segment().rows()) {
      return take(schema, List.of(source), positions);
    }
    source.segment().updateSchema(schema);
    return withSourceTimes(source.segment().columns(), List.of(source), positions);
  }

  /// Copies row `i` of the concatenated `sources` to output position `positions[i]`.
  ColumnBatch take(CollectionSchema schema, List<LiveRows> sources, int[] positions) {
    return withSourceTimes(takeValues(schema, sources, positions), sources, positions);
  }

  private ColumnBatch withSourceTimes(ColumnBatch values, List<LiveRows> sources, int[] positions) {
    if (positions.length == 0
        || sources.stream().allMatch(source -> source.segment().sourceTimes() == null)) {
      return values;
    }
    MemorySegment data = workspace.allocate((long) Long.BYTES * positions.length);
    int i = 0;
    for (LiveRows source : sources) {
      IntToLongFunction times = source.segment().sourceTimes();
      for (int row : source.rows()) {
        data.setAtIndex(LONG, positions[i++], times == null ? 0 : times.applyAsLong(row));
      }
    }
    Map<FieldId, Column> all = new TreeMap<>(values.columns());
    all.put(
        CollectionSchema.SOURCE_TIME.id(),
        Column.fixed(DataType.INT64, /* dim= */ 0, positions.length, data, /* validity= */ null));
    return new ColumnBatch(positions.length, all);
  }

  /// Like `take`, but omits the rows' source times.
  private ColumnBatch takeValues(CollectionSchema schema, List<LiveRows> sources, int[] positions) {
    sources.forEach(rows -> rows.segment().updateSchema(schema));
    Map<FieldId, Column> gathered = new TreeMap<>();
    for (FieldSchema field : schema.fields()) {
      List<Column> columns = new ArrayList<>();
      for (LiveRows rows : sources) {
        columns.add(columnOf(field, rows));
      }
      gathered.put(field.id(), gather(columns, sources, positions));
    }
    return new ColumnBatch(positions.length, gathered);
  }

  /// Maps a segment row to its index in a column returned by [#columnOf]: the row itself, or 0 in a
  /// single-row column of defaults.
  static int rowIn(Column column, int row) {
    return Math.min(row, column.rows() - 1);
  }

  /// Returns the field's column, or a single row with its default if the segment predates the
  /// field.
  static Column columnOf(FieldSchema field, LiveRows rows) {
    Column column = rows.segment().column(field.id());
    return column == null ? DefaultColumns.column(field, /* rows= */ 1) : column;
  }

  /// Builds one output column from the matching column of each source. A column *has gaps* if it
  /// stores no value for its null rows.
  private Column gather(List<Column> columns, List<LiveRows> sources, int[] positions) {
    Column first = columns.getFirst();
    boolean isVariable = first.offsets() != null;
    boolean hasNulls = columns.stream().anyMatch(Column::hasNulls);
    boolean hasGaps = columns.stream().anyMatch(column -> column.ordinals() != null);
    // Offsets count bytes in variable-width columns and values in fixed-width ones.
    long unit = isVariable ? 1 : first.type().widthBytes(first.dim());
    int[] starts = isVariable || hasGaps ? starts(columns, sources, positions) : null;
    int units = starts == null ? positions.length : starts[positions.length];
    MemorySegment data = workspace.allocate(Math.max(1, unit * units));
    if (data.byteSize() >= MIN_ADVISED_BYTES) {
      PageAdvice.adviseReadOnce(data); // If it has spilled, it must not displace searched pages.
    }
    byte[] validityBits = new byte[(positions.length + 7) / 8];
    int i = 0;
    for (int source = 0; source < columns.size(); source++) {
      Column column = columns.get(source);
      for (int segmentRow : sources.get(source).rows()) {
        int row = rowIn(column, segmentRow);
        workspace.checkCancelled();
        int position = positions[i++];
        boolean isPresent = !column.isNull(row);
        if (isPresent) {
          validityBits[position >> 3] |= (byte) (1 << (position & 7));
        }
        if (isPresent || !hasGaps) {
          long sourceOffset = isVariable ? column.offsetAt(row) : unit * column.ordinalAt(row);
          long length = isVariable ? column.lengthBytesAt(row) : unit;
          long targetOffset = unit * (starts == null ? position : starts[position]);
          MemorySegment.copy(column.data(sourceOffset, length), 0, data, targetOffset, length);
        }
      }
    }
    data = data.asSlice(0, unit * units);
    MemorySegment validity = hasNulls ? copy(validityBits) : null;
    return isVariable
        ? Column.variable(
            first.type(), first.dim(), positions.length, data, offsets(starts), validity)
        : Column.fixed(first.type(), first.dim(), positions.length, data, validity);
  }

  /// Returns the start offset of each output row, followed by the end offset of the last.
  private static int[] starts(List<Column> columns, List<LiveRows> sources, int[] positions) {
    int[] starts = new int[positions.length + 1];
    int i = 0;
    for (int source = 0; source < columns.size(); source++) {
      Column column = columns.get(source);
      boolean isVariable = column.offsets() != null;
      for (int segmentRow : sources.get(source).rows()) {
        int row = rowIn(column, segmentRow);
        starts[positions[i++] + 1] =
            isVariable ? column.lengthBytesAt(row) : column.isNull(row) ? 0 : 1;
      }
    }
    long end = 0;
    for (int position = 1; position < starts.length; position++) {
      end += starts[position];
      if (end > Integer.MAX_VALUE) {
        throw DbException.withMessageSuffix(
            ErrorCode.SERVICE_INTERNAL, "a column of the compacted rows holds 2 GiB or more");
      }
      starts[position] = (int) end;
    }
    return starts;
  }

  private MemorySegment offsets(int @Nullable [] starts) {
    int[] values = Objects.requireNonNull(starts);
    MemorySegment offsets = workspace.allocate(4L * values.length);
    MemorySegment.copy(values, 0, offsets, INT, 0, values.length);
    return offsets;
  }

  private MemorySegment copy(byte[] bytes) {
    MemorySegment copy = workspace.allocate(Math.max(1, bytes.length));
    MemorySegment.copy(bytes, 0, copy, ValueLayout.JAVA_BYTE, 0, bytes.length);
    return copy.asSlice(0, bytes.length);
  }
}
