package io.elanus.base.column;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.DataType;
import java.lang.foreign.MemorySegment;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The binary encoding of [ColumnBatch] and [PrimaryKeys] in WAL records and internal calls.
///
/// A batch starts with the row count and the column count as varints. Each column follows as:
///
/// | part | encoding |
/// | --- | --- |
/// | field id | varint |
/// | type number | u8 |
/// | dimension | varint |
/// | flags | u8: 1 = has offsets, 2 = has validity |
/// | data length | varint, then padding to a multiple of 8 |
/// | data, offsets, validity | the buffers of [Column]; the row count implies the last two lengths |
///
/// Decoded columns are views of the input array, which must not be modified afterwards. Truncated
/// or inconsistent input fails with `DATA_INTEGRITY`.
public final class ColumnCodec {
  private static final int HAS_OFFSETS = 1;
  private static final int HAS_VALIDITY = 2;

  /// Upper bound on the bytes of the counts that precede the columns or keys.
  private static final int MAX_PREFIX_BYTES = 10;

  /// Upper bound on the bytes of a column's header, including the padding.
  private static final int MAX_COLUMN_HEADER_BYTES = 32;

  private static final FieldId SINGLE_COLUMN_ID = new FieldId(0);

  private ColumnCodec() {}

  /// Writes a batch. Alignment is relative to the start of `out`.
  public static void write(ColumnBatch batch, ByteWriter out) {
    out.varint(batch.rows()).varint(batch.columns().size());
    batch.columns().forEach((id, column) -> write(id, column, out));
  }

  /// Returns an upper bound on the encoded size of a batch.
  public static long maxEncodedBytes(ColumnBatch batch) {
    long bytes = MAX_PREFIX_BYTES;
    for (Column column : batch.columns().values()) {
      bytes += maxEncodedBytes(column);
    }
    return bytes;
  }

  /// Returns an upper bound on the encoded size of a single column.
  public static long maxEncodedBytes(Column column) {
    return MAX_PREFIX_BYTES + MAX_COLUMN_HEADER_BYTES + column.sizeBytes();
  }

  /// Returns an upper bound on the encoded size of keys.
  public static long maxEncodedBytes(PrimaryKeys keys) {
    long bytes = MAX_PREFIX_BYTES;
    if (!(keys instanceof PrimaryKeys.Strings(String[] values))) {
      return bytes + (long) Long.BYTES * keys.size();
    }
    for (String key : values) {
      bytes += ByteWriter.maxStringBytes(key);
    }
    return bytes;
  }

  /// Writes a single column as a batch with field id 0.
  public static void write(Column column, ByteWriter out) {
    write(new ColumnBatch(column.rows(), Map.of(SINGLE_COLUMN_ID, column)), out);
  }

  /// Reads a column that [#write(Column, ByteWriter)] wrote at a multiple of 8 in the array.
  public static Column readColumn(ByteReader in) {
    Column column = readBatch(in, /* origin= */ 0).column(SINGLE_COLUMN_ID);
    if (column == null) {
      throw DbException.withMessageSuffix(
          ErrorCode.DATA_INTEGRITY, "expected a single column, found a batch");
    }
    return column;
  }

  private static void write(FieldId id, Column column, ByteWriter out) {
    MemorySegment offsets = column.offsets();
    MemorySegment validity = column.validity();
    out.varint(id.value()).u8(column.type().number()).varint(column.dim());
    out.u8((offsets == null ? 0 : HAS_OFFSETS) | (validity == null ? 0 : HAS_VALIDITY));
    // The first offset need not be 0, so the offsets are rebased below.
    int from = offsets == null ? 0 : column.offsetAt(0);
    int to = offsets == null ? (int) column.data().byteSize() : column.offsetAt(column.rows());
    out.varint(to - from).align(8).raw(column.data(), from, to - from);
    if (offsets != null) {
      for (int i = 0; i <= column.rows(); i++) {
        out.i32(column.offsetAt(i) - from);
      }
    }
    if (validity != null) {
      out.raw(validity, 0, (column.rows() + 7) / 8);
    }
  }

  /// Reads a batch at the reader's position.
  ///
  /// @param origin the array offset of the first byte of the enclosing record, to which alignment
  ///   is relative
  public static ColumnBatch readBatch(ByteReader in, int origin) {
    int rows = in.count();
    int count = in.count();
    MemorySegment buffer = MemorySegment.ofArray(in.array()).asReadOnly();
    Map<FieldId, Column> columns = new TreeMap<>();
    for (int i = 0; i < count; i++) {
      FieldId id = new FieldId(in.varint());
      DataType type = DataType.ofNumber(in.u8());
      int dim = in.count();
      int flags = in.u8();
      int length = in.count();
      in.align(8, origin);
      MemorySegment data = buffer.asSlice(in.skip(length), length);
      @Nullable MemorySegment offsets = null;
      if ((flags & HAS_OFFSETS) != 0) {
        int bytes = (int) Math.min(Integer.MAX_VALUE, 4 * (rows + 1L));
        offsets = buffer.asSlice(in.skip(bytes), bytes);
      }
      @Nullable MemorySegment validity = null;
      if ((flags & HAS_VALIDITY) != 0) {
        int bytes = Math.ceilDiv(rows, 8);
        validity = buffer.asSlice(in.skip(bytes), bytes);
      }
      columns.put(id, column(type, dim, rows, data, offsets, validity));
    }
    return new ColumnBatch(rows, columns);
  }

  private static Column column(
      DataType type,
      int dim,
      int rows,
      MemorySegment data,
      @Nullable MemorySegment offsets,
      @Nullable MemorySegment validity) {
    if (type.isVariableWidth() != (offsets != null)) {
      throw DbException.withMessageSuffix(
          ErrorCode.DATA_INTEGRITY, "column of " + type + " has a wrong layout");
    }
    if (offsets != null) {
      return checkOffsets(Column.variable(type, dim, rows, data, offsets, validity));
    }
    Column column = Column.fixed(type, dim, rows, data, validity);
    if (data.byteSize() != (long) column.ordinalAt(rows) * type.widthBytes(dim)) {
      throw DbException.withMessageSuffix(
          ErrorCode.DATA_INTEGRITY,
          "column of " + rows + " " + type + " has " + data.byteSize() + " bytes");
    }
    return column;
  }

  /// Readers allocate by the difference of two offsets, so these must lie within the data.
  private static Column checkOffsets(Column column) {
    int previous = 0;
    for (int row = 0; row <= column.rows(); row++) {
      int offset = column.offsetAt(row);
      if (offset < previous || offset > column.data().byteSize()) {
        throw DbException.withMessageSuffix(
            ErrorCode.DATA_INTEGRITY, "column of " + column.type() + " has invalid offsets");
      }
      previous = offset;
    }
    return column;
  }

  /// Writes a u8 tag (0 = INT64, 1 = VARCHAR), a varint count and the keys as i64 or strings.
  public static void write(PrimaryKeys keys, ByteWriter out) {
    switch (keys) {
      case PrimaryKeys.Longs longs -> {
        out.u8(0).varint(longs.size());
        for (long key : longs.values()) {
          out.i64(key);
        }
      }
      case PrimaryKeys.Strings strings -> {
        out.u8(1).varint(strings.size());
        for (String key : strings.values()) {
          out.string(key);
        }
      }
    }
  }

  /// Reads keys written by [#write(PrimaryKeys, ByteWriter)].
  public static PrimaryKeys readKeys(ByteReader in) {
    boolean isString = in.u8() == 1;
    int size = in.count();
    if (size > in.remaining() / (isString ? 1 : Long.BYTES)) {
      throw DbException.withMessageSuffix(
          ErrorCode.DATA_INTEGRITY, size + " keys do not fit the record");
    }
    if (isString) {
      String[] keys = new String[size];
      for (int i = 0; i < size; i++) {
        keys[i] = in.string();
      }
      return new PrimaryKeys.Strings(keys);
    }
    long[] keys = new long[size];
    for (int i = 0; i < size; i++) {
      keys[i] = in.i64();
    }
    return new PrimaryKeys.Longs(keys);
  }
}
