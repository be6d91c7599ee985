package io.elanus.frontend.grpc.convert;

import static io.elanus.base.bytes.LittleEndian.FLOAT;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import com.google.protobuf.UnsafeByteOperations;
import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.wire.proto.schema.BoolArray;
import io.elanus.wire.proto.schema.DoubleArray;
import io.elanus.wire.proto.schema.FieldData;
import io.elanus.wire.proto.schema.FloatArray;
import io.elanus.wire.proto.schema.GeometryWktArray;
import io.elanus.wire.proto.schema.IDs;
import io.elanus.wire.proto.schema.IntArray;
import io.elanus.wire.proto.schema.JSONArray;
import io.elanus.wire.proto.schema.LongArray;
import io.elanus.wire.proto.schema.ScalarField;
import io.elanus.wire.proto.schema.StringArray;
import io.elanus.wire.proto.schema.VectorField;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/// Converts result columns to protobuf `FieldData`. Scalars have one value per row, vectors omit
/// null rows, and `valid_data` is set only if the column contains a null.
///
/// Thread-safe.
final class FieldDataWriter {
  private static final int ZERO_COPY_THRESHOLD_BYTES = 16 * 1024;

  private FieldDataWriter() {}

  /// Converts one column. The message may share memory with it.
  static FieldData write(NamedColumn named) {
    Column column = named.column();
    FieldData.Builder out =
        FieldData.newBuilder()
            .setTypeValue(named.type().number())
            .setFieldName(named.name())
            .setIsDynamic(named.dynamic());
    if (column.type() == DataType.ARRAY_OF_VECTOR) {
      out.setVectors(
          StructFieldConverter.writeVectorArrays(
              column, Objects.requireNonNull(named.elementType())));
    } else if (column.type().isVector()) {
      out.setVectors(writeVectors(column));
    } else {
      out.setScalars(writeScalars(named));
    }
    if (column.hasNulls()) {
      for (int i = 0; i < column.rows(); i++) {
        out.addValidData(!column.isNull(i));
      }
    }
    return out.build();
  }

  /// Returns whether the message refers to the column's bytes instead of copying them.
  static boolean isZeroCopy(Column column) {
    MemorySegment data = column.data();
    // Of the heap segments, only those backed by a byte[] have alignment 1 and a ByteBuffer view.
    boolean inByteArray = !data.isNative() && data.maxByteAlignment() == 1;
    return column.type() == DataType.FLOAT_VECTOR
        && inByteArray
        && data.byteSize() > ZERO_COPY_THRESHOLD_BYTES;
  }

  static VectorField writeVectors(Column column) {
    return switch (column.type().kind()) {
      case FLOAT_VECTOR -> {
        FloatArray.Builder data = FloatArray.newBuilder();
        // The ordinal after the last row is the number of non-null vectors.
        long values = (long) column.ordinalAt(column.rows()) * column.dim();
        if (isZeroCopy(column)) {
          // Packed floats have the column's layout. An unknown field is the only way to pass them
          // to protobuf without a copy.
          ByteString packed =
              UnsafeByteOperations.unsafeWrap(
                  column.data().asSlice(0, Float.BYTES * values).asByteBuffer());
          data.setUnknownFields(
              UnknownFieldSet.newBuilder()
                  .addField(
                      FloatArray.DATA_FIELD_NUMBER,
                      UnknownFieldSet.Field.newBuilder().addLengthDelimited(packed).build())
                  .build());
        } else {
          for (long i = 0; i < values; i++) {
            data.addData(column.data().get(FLOAT, Float.BYTES * i));
          }
        }
        yield VectorField.newBuilder().setDim(column.dim()).setFloatVector(data).build();
      }
      case BYTE_VECTOR, SPARSE_VECTOR -> VectorFieldConverter.write(column);
      case BOOLEAN, INTEGER, FLOAT, DOUBLE, STRING, JSON, ARRAY, VECTOR_ARRAY, STRUCT_ARRAY ->
          throw new IllegalStateException(column.type() + " is not a vector type");
    };
  }

  private static DbException unsupported(Column column) {
    return DbException.withMessageSuffix(
        ErrorCode.UNIMPLEMENTED, "results of type " + column.type().wireName());
  }

  private static ScalarField writeScalars(NamedColumn named) {
    Column column = named.column();
    if (column.type().isStringEncoded()) {
      throw new IllegalStateException(column.type() + " must be converted to strings first");
    }
    ScalarField.Builder out = ScalarField.newBuilder();
    int rows = column.rows();
    switch (column.type().kind()) {
      case BOOLEAN -> {
        BoolArray.Builder data = BoolArray.newBuilder();
        for (int i = 0; i < rows; i++) {
          data.addData(column.boolAt(i));
        }
        out.setBoolData(data);
      }
      case INTEGER -> writeIntegers(column, out);
      case FLOAT -> {
        FloatArray.Builder data = FloatArray.newBuilder();
        for (int i = 0; i < rows; i++) {
          data.addData(column.floatAt(i));
        }
        out.setFloatData(data);
      }
      case DOUBLE -> {
        DoubleArray.Builder data = DoubleArray.newBuilder();
        for (int i = 0; i < rows; i++) {
          data.addData(column.doubleAt(i));
        }
        out.setDoubleData(data);
      }
      case STRING -> writeStrings(named, out);
      case JSON -> {
        JSONArray.Builder data = JSONArray.newBuilder();
        for (int i = 0; i < rows; i++) {
          data.addData(bytes(column, i));
        }
        out.setJsonData(data);
      }
      case ARRAY ->
          out.setArrayData(
              ArrayFieldConverter.write(column, Objects.requireNonNull(named.elementType())));
      case STRUCT_ARRAY -> throw unsupported(column);
      case FLOAT_VECTOR, BYTE_VECTOR, SPARSE_VECTOR, VECTOR_ARRAY ->
          throw new IllegalStateException(column.type() + " is not a scalar type");
    }
    return out.build();
  }

  private static void writeIntegers(Column column, ScalarField.Builder out) {
    if (column.type() == DataType.INT64) {
      LongArray.Builder data = LongArray.newBuilder();
      for (int i = 0; i < column.rows(); i++) {
        data.addData(column.longAt(i));
      }
      out.setLongData(data);
    } else {
      IntArray.Builder data = IntArray.newBuilder();
      for (int i = 0; i < column.rows(); i++) {
        data.addData((int) column.integerAt(i));
      }
      out.setIntData(data);
    }
  }

  private static void writeStrings(NamedColumn named, ScalarField.Builder out) {
    List<ByteString> strings = new ArrayList<>(named.column().rows());
    for (int i = 0; i < named.column().rows(); i++) {
      strings.add(bytes(named.column(), i));
    }
    if (named.type() == DataType.GEOMETRY) {
      GeometryWktArray.Builder data = GeometryWktArray.newBuilder();
      strings.forEach(data::addDataBytes);
      out.setGeometryWktData(data);
    } else {
      StringArray.Builder data = StringArray.newBuilder();
      strings.forEach(data::addDataBytes);
      out.setStringData(data);
    }
  }

  private static ByteString bytes(Column column, int row) {
    return UnsafeByteOperations.unsafeWrap(column.bytesAt(row));
  }

  /// Converts primary keys, preserving their order.
  static IDs writeIds(PrimaryKeys keys) {
    IDs.Builder out = IDs.newBuilder();
    switch (keys) {
      case PrimaryKeys.Longs longs -> {
        LongArray.Builder data = LongArray.newBuilder();
        for (long key : longs.values()) {
          data.addData(key);
        }
        out.setIntId(data);
      }
      case PrimaryKeys.Strings strings ->
          out.setStrId(StringArray.newBuilder().addAllData(List.of(strings.values())));
    }
    return out.build();
  }
}
