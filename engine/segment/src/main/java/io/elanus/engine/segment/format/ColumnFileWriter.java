package io.elanus.engine.segment.format;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.List;

/// Writes the rows of several columns of one type as the sections of a column file.
///
/// Not thread-safe.
final class ColumnFileWriter {
  private final DataType type;
  private final List<Column> columns;
  private final int rows;
  private final RowOrder order;

  /// The bytes of variable-width values, or the rows, that the current section has covered.
  private long position;

  ColumnFileWriter(DataType type, List<Column> columns, int rows, RowOrder order) {
    this.type = type;
    this.columns = columns;
    this.rows = rows;
    this.order = order;
  }

  /// Writes all sections.
  ///
  /// @param isSortKey whether the rows are ordered by this column
  void write(SectionSink out, boolean isSortKey) throws IOException {
    out.begin(SegmentManifest.DATA);
    order.forEachRun(columns, (column, from, to) -> writeValues(column, from, to, out.sink()));
    out.end(SegmentManifest.DATA);
    if (type.isVariableWidth()) {
      out.begin(SegmentManifest.OFFSETS);
      writeOffsets(out.sink());
      out.end(SegmentManifest.OFFSETS);
    }
    writeValidity(out);
    if (ZoneMap.supports(type)) {
      out.begin(SegmentManifest.ZONES);
      new ZoneMap.Builder(type, isSortKey).write(columns, order, out.sink());
      out.end(SegmentManifest.ZONES);
    }
  }

  private void writeValues(Column column, int from, int to, BlockSink sink) throws IOException {
    long start = column.dataOffsetAt(from);
    sink.bytes(column.data(), start, column.dataOffsetAt(to) - start);
  }

  /// Writes `rows + 1` int32 offsets, rebased to the written data.
  private void writeOffsets(BlockSink sink) throws IOException {
    position = 0;
    order.forEachRun(
        columns,
        (column, from, to) -> {
          long base = position - column.offsetAt(from);
          position = base + column.offsetAt(to);
          if (position > Integer.MAX_VALUE) {
            throw DbException.withMessageSuffix(
                ErrorCode.SERVICE_INTERNAL, "a segment's column holds 2 GiB or more");
          }
          for (int i = from; i < to; i++) {
            sink.i32((int) (base + column.offsetAt(i)));
          }
        });
    sink.i32((int) position);
  }

  /// Writes one bit per row, set unless the row is null. Omits the section if there are no nulls.
  private void writeValidity(SectionSink out) throws IOException {
    boolean anyNull = false;
    for (Column column : columns) {
      anyNull |= column.hasNulls();
    }
    if (!anyNull) {
      return;
    }
    byte[] bits = new byte[(rows + 7) / 8];
    position = 0;
    order.forEachRun(
        columns,
        (column, from, to) -> {
          for (int i = from; i < to; i++, position++) {
            if (!column.isNull(i)) {
              bits[(int) (position >> 3)] |= (byte) (1 << (position & 7));
            }
          }
        });
    out.begin(SegmentManifest.VALIDITY);
    out.sink().bytes(MemorySegment.ofArray(bits), 0, bits.length);
    out.end(SegmentManifest.VALIDITY);
  }
}
