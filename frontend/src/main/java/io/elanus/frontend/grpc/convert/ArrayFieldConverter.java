package io.elanus.frontend.grpc.convert;

import com.google.protobuf.UnsafeByteOperations;
import io.elanus.base.column.ArrayRows;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.api.ArrayOp;
import io.elanus.wire.proto.schema.ArrayArray;
import io.elanus.wire.proto.schema.BoolArray;
import io.elanus.wire.proto.schema.DoubleArray;
import io.elanus.wire.proto.schema.FieldData;
import io.elanus.wire.proto.schema.FieldPartialUpdateOp;
import io.elanus.wire.proto.schema.FloatArray;
import io.elanus.wire.proto.schema.IntArray;
import io.elanus.wire.proto.schema.LongArray;
import io.elanus.wire.proto.schema.ScalarField;
import io.elanus.wire.proto.schema.StringArray;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Converts ARRAY columns between protobuf, which has one message per row, and [Column].
///
/// Thread-safe.
final class ArrayFieldConverter {
  private ArrayFieldConverter() {}

  /// Reads a column and infers the element type from the payload. Integers of up to 32 bits are
  /// read as INT32; the write path narrows them to the field's type.
  ///
  /// @throws DbException PARAMETER_INVALID if a row is untyped or the rows differ in element type
  static NamedColumn read(FieldData field) {
    List<ScalarField> arrays = field.getScalars().getArrayData().getDataList();
    DataType element = null;
    for (ScalarField array : arrays) {
      element = element == null ? elementOf(array) : element;
    }
    DataType expected = element;
    // INT32 is arbitrary: without a typed row, the writer is never used.
    ArrayRows.Writer writer = new ArrayRows.Writer(expected == null ? DataType.INT32 : expected);
    ColumnBuilder out = new ColumnBuilder(DataType.ARRAY, /* dim= */ 0, arrays.size());
    FieldDataReader.expand(
        field,
        arrays.size(),
        out,
        i -> {
          DataType actual = elementOf(arrays.get(i));
          if (actual == null || actual != expected) {
            throw DbException.invalid(
                "insert data does not match",
                (expected == null ? "typed" : expected.wireName()) + " array",
                (actual == null ? "nil" : actual.wireName()) + " array");
          }
          addElements(arrays.get(i), writer);
          out.addBytes(writer.finish());
        });
    return new NamedColumn(
        field.getFieldName(), field.getIsDynamic(), DataType.ARRAY, out.build(), expected);
  }

  /// Returns the array operations of a partial upsert, keyed by field name.
  static Map<String, ArrayOp> readOps(List<FieldPartialUpdateOp> ops) {
    return ArrayOp.byField(
        ops.stream().map(op -> Map.entry(op.getFieldName(), nameOf(op))).toList());
  }

  private static String nameOf(FieldPartialUpdateOp op) {
    return op.getOp() == FieldPartialUpdateOp.OpType.UNRECOGNIZED
        ? Integer.toString(op.getOpValue())
        : op.getOp().name();
  }

  private static @Nullable DataType elementOf(ScalarField array) {
    return switch (array.getDataCase()) {
      case BOOL_DATA -> DataType.BOOL;
      case INT_DATA -> DataType.INT32;
      case LONG_DATA -> DataType.INT64;
      case FLOAT_DATA -> DataType.FLOAT;
      case DOUBLE_DATA -> DataType.DOUBLE;
      case STRING_DATA -> DataType.VARCHAR;
      case DATA_NOT_SET -> null;
      case BYTES_DATA, ARRAY_DATA, JSON_DATA, GEOMETRY_DATA, TIMESTAMPTZ_DATA, GEOMETRY_WKT_DATA ->
          throw DbException.invalid("unsupported array element type: " + array.getDataCase());
    };
  }

  /// Appends the elements of one row. The payload is a oneof, so at most one of the lists is
  /// non-empty.
  private static void addElements(ScalarField array, ArrayRows.Writer out) {
    array.getBoolData().getDataList().forEach(out::addBool);
    array.getIntData().getDataList().forEach(out::addInteger);
    array.getLongData().getDataList().forEach(out::addInteger);
    array.getFloatData().getDataList().forEach(out::addReal);
    array.getDoubleData().getDataList().forEach(out::addReal);
    array.getStringData().getDataList().forEach(out::addString);
  }

  /// Writes a column of arrays. A null row becomes an empty array; the caller sets `valid_data`.
  static ArrayArray write(Column column, DataType element) {
    ArrayArray.Builder out = ArrayArray.newBuilder().setElementTypeValue(element.number());
    for (int row = 0; row < column.rows(); row++) {
      out.addData(writeArray(element, column.bytesAt(row)));
    }
    return out.build();
  }

  /// Converts one row, which is encoded as in [ArrayRows] and starts at offset 0 of `bytes`.
  private static ScalarField writeArray(DataType element, byte[] bytes) {
    ScalarField.Builder out = ScalarField.newBuilder();
    int length = ArrayRows.length(element, bytes, 0, bytes.length);
    switch (element) {
      case BOOL -> {
        BoolArray.Builder data = BoolArray.newBuilder();
        for (int i = 0; i < length; i++) {
          data.addData(ArrayRows.integerAt(element, bytes, 0, i) != 0);
        }
        out.setBoolData(data);
      }
      case INT8, INT16, INT32 -> {
        IntArray.Builder data = IntArray.newBuilder();
        for (int i = 0; i < length; i++) {
          data.addData((int) ArrayRows.integerAt(element, bytes, 0, i));
        }
        out.setIntData(data);
      }
      case INT64 -> {
        LongArray.Builder data = LongArray.newBuilder();
        for (int i = 0; i < length; i++) {
          data.addData(ArrayRows.integerAt(element, bytes, 0, i));
        }
        out.setLongData(data);
      }
      case FLOAT -> {
        FloatArray.Builder data = FloatArray.newBuilder();
        for (int i = 0; i < length; i++) {
          data.addData((float) ArrayRows.realAt(element, bytes, 0, i));
        }
        out.setFloatData(data);
      }
      case DOUBLE -> {
        DoubleArray.Builder data = DoubleArray.newBuilder();
        for (int i = 0; i < length; i++) {
          data.addData(ArrayRows.realAt(element, bytes, 0, i));
        }
        out.setDoubleData(data);
      }
      case VARCHAR -> {
        StringArray.Builder data = StringArray.newBuilder();
        for (int i = 0; i < length; i++) {
          int from = ArrayRows.stringOffset(bytes, 0, i);
          int to = ArrayRows.stringOffset(bytes, 0, i + 1);
          data.addDataBytes(UnsafeByteOperations.unsafeWrap(bytes, from, to - from));
        }
        out.setStringData(data);
      }
      default -> throw new IllegalStateException("unsupported array element type: " + element);
    }
    return out.build();
  }
}
