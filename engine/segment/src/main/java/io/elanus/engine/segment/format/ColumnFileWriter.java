package io.elanus.engine.segment.format;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.List;

/// Writes the concatenation of several columns of one type as the sections of a column file.
///
/// Not thread-safe.
final class ColumnFileWriter {
  private final DataType type;
  private final List<Column> columns;
  private final int rows;

  ColumnFileWriter(DataType type, List<Column> columns, int rows) {
    this.type = type;
    this.columns = columns;
    this.rows = rows;
  }

  void write(SectionSink out) throws IOException {
    out.begin(SegmentManifest.DATA);
    if (type.isVariableWidth()) {
      for (Column column : columns) {
        long from = column.offsetAt(0);
        out.sink().bytes(column.data(), from, column.offsetAt(column.rows()) - from);
      }
      out.end(SegmentManifest.DATA);
      out.begin(SegmentManifest.OFFSETS);
      writeOffsets(out.sink());
      out.end(SegmentManifest.OFFSETS);
    } else {
      for (Column column : columns) {
        long width = type.widthBytes(column.dim());
        // ordinalAt(rows) is the number of stored values; null vectors take no space.
        out.sink().bytes(column.data(), 0, width * column.ordinalAt(column.rows()));
      }
      out.end(SegmentManifest.DATA);
    }
    writeValidity(out);
    if (ZoneMap.supports(type)) {
      out.begin(SegmentManifest.ZONES);
      new ZoneMap.Builder(type).write(columns, out.sink());
      out.end(SegmentManifest.ZONES);
    }
  }

  /// Writes `rows + 1` int32 offsets, rebased to the concatenated data.
  private void writeOffsets(BlockSink sink) throws IOException {
    long base = 0;
    for (Column column : columns) {
      int from = column.offsetAt(0);
      if (base + column.offsetAt(column.rows()) - from > Integer.MAX_VALUE) {
        throw DbException.withMessageSuffix(
            ErrorCode.SERVICE_INTERNAL, "a segment's column holds 2 GiB or more");
      }
      for (int i = 0; i < column.rows(); i++) {
        sink.i32((int) (base + column.offsetAt(i) - from));
      }
      base += column.offsetAt(column.rows()) - from;
    }
    sink.i32((int) base);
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
    int position = 0;
    for (Column column : columns) {
      for (int i = 0; i < column.rows(); i++, position++) {
        if (!column.isNull(i)) {
          bits[position >> 3] |= (byte) (1 << (position & 7));
        }
      }
    }
    out.begin(SegmentManifest.VALIDITY);
    out.sink().bytes(MemorySegment.ofArray(bits), 0, bits.length);
    out.end(SegmentManifest.VALIDITY);
  }
}
