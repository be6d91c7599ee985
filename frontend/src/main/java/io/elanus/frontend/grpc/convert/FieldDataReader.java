package io.elanus.frontend.grpc.convert;

import static io.elanus.base.bytes.ByteArrayViews.INT;

import com.google.protobuf.ByteString;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.common.ingest.VectorValues;
import io.elanus.wire.proto.schema.FieldData;
import io.elanus.wire.proto.schema.FloatArray;
import io.elanus.wire.proto.schema.ScalarField;
import io.elanus.wire.proto.schema.VectorField;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/// Converts protobuf `FieldData` to columns without allocating an object per row. A nullable column
/// usually arrives compact, with only its non-null values and `valid_data`; scalars are expanded to
/// one slot per row, as [Column] requires.
///
/// Thread-safe.
final class FieldDataReader {
  private FieldDataReader() {}

  /// Returns one column per field, or per sub-field for a struct array.
  ///
  /// @param floats the extracted vectors, as in [BulkRequest]; may be shorter than `fields`
  /// @throws DbException PARAMETER_INVALID if a payload is malformed or of an unsupported type
  static List<NamedColumn> read(List<FieldData> fields, List<@Nullable MemorySegment> floats) {
    List<NamedColumn> columns = new ArrayList<>(fields.size());
    for (int i = 0; i < fields.size(); i++) {
      FieldData field = fields.get(i);
      if (field.hasStructArrays()) {
        columns.addAll(StructFieldConverter.read(field));
        continue;
      }
      MemorySegment packedFloats = i < floats.size() ? floats.get(i) : null;
      DataType type = packedFloats == null ? typeOf(field) : DataType.FLOAT_VECTOR;
      columns.add(
          type == DataType.ARRAY
              ? ArrayFieldConverter.read(field)
              : new NamedColumn(
                  field.getFieldName(),
                  field.getIsDynamic(),
                  readColumn(field, type, packedFloats)));
    }
    return columns;
  }

  /// Returns the type of the payload. Clients may omit or misstate `FieldData.type`, because the
  /// schema decides; the write compares the payload with the schema.
  private static DataType typeOf(FieldData field) {
    int declared = field.getTypeValue();
    return switch (field.getScalars().getDataCase()) {
      case BOOL_DATA -> DataType.BOOL;
      case INT_DATA ->
          declared == DataType.INT8.number() || declared == DataType.INT16.number()
              ? DataType.ofNumber(declared)
              : DataType.INT32;
      case LONG_DATA -> DataType.INT64;
      case FLOAT_DATA -> DataType.FLOAT;
      case DOUBLE_DATA -> DataType.DOUBLE;
      case STRING_DATA, GEOMETRY_WKT_DATA -> DataType.VARCHAR;
      case JSON_DATA -> DataType.JSON;
      case ARRAY_DATA -> DataType.ARRAY;
      case BYTES_DATA, GEOMETRY_DATA, TIMESTAMPTZ_DATA -> {
        if (isAllNull(field)) {
          yield DataType.VARCHAR;
        }
        throw DbException.invalid(
            "the data of field " + field.getFieldName() + " does not match its type",
            DataType.ofNumber(declared).wireName(),
            field.getScalars().getDataCase());
      }
      case DATA_NOT_SET -> vectorTypeOf(field);
    };
  }

  private static DataType vectorTypeOf(FieldData field) {
    if (field.getVectors().getDim() == 0 && isAllNull(field)) {
      return DataType.BOOL; // Arbitrary: the write path retypes all-null columns.
    }
    DataType type = VectorFieldConverter.typeOf(field.getVectors());
    return type == null ? DataType.ofNumber(field.getTypeValue()) : type;
  }

  private static boolean isAllNull(FieldData field) {
    return field.getValidDataCount() > 0 && !field.getValidDataList().contains(true);
  }

  private static Column readColumn(
      FieldData field, DataType type, @Nullable MemorySegment packedFloats) {
    return switch (type.kind()) {
      case BOOLEAN, INTEGER, FLOAT, DOUBLE, STRING, JSON, ARRAY ->
          readScalars(field, type.clientType());
      case FLOAT_VECTOR -> readFloatVectors(field, packedFloats);
      case BYTE_VECTOR, SPARSE_VECTOR -> VectorFieldConverter.read(field, type);
      case VECTOR_ARRAY, STRUCT_ARRAY ->
          throw DbException.invalid(
              "field "
                  + field.getFieldName()
                  + ": data of type "
                  + type.wireName()
                  + " is not supported yet");
    };
  }

  private static Column readScalars(FieldData field, DataType type) {
    ScalarField scalars = field.getScalars();
    int size = sizeOf(scalars);
    int rows = Math.max(size, field.getValidDataCount());
    // The serialized size bounds the variable-width values, so their buffer never has to grow.
    ColumnBuilder out =
        type.isVariableWidth()
            ? new ColumnBuilder(type, /* dim= */ 0, rows, scalars.getSerializedSize())
            : new ColumnBuilder(type, /* dim= */ 0, rows);
    expand(field, size, out, adder(field, type, out));
    return out.build();
  }

  /// Appends every row of `field` to `out`, with nulls as `valid_data` specifies.
  ///
  /// @param size the number of values in the payload
  /// @param add appends the payload value at the given index
  static void expand(FieldData field, int size, ColumnBuilder out, IntConsumer add) {
    if (field.getValidDataCount() == 0) {
      for (int i = 0; i < size; i++) {
        add.accept(i);
      }
      return;
    }
    boolean compact = isCompact(field, size);
    int next = 0;
    for (int i = 0; i < field.getValidDataCount(); i++) {
      if (field.getValidData(i)) {
        add.accept(compact ? next++ : i);
      } else {
        out.addNull();
      }
    }
  }

  /// Returns whether the payload omits null rows. Some clients send a value for every row.
  private static boolean isCompact(FieldData field, int size) {
    int present = 0;
    for (int i = 0; i < field.getValidDataCount(); i++) {
      if (field.getValidData(i)) {
        present++;
      }
    }
    if (size == present) {
      return true;
    }
    if (size == field.getValidDataCount()) {
      return false;
    }
    throw DbException.invalid(
        "the length of valid_data of field(" + field.getFieldName() + ") is wrong", present, size);
  }

  private static int sizeOf(ScalarField scalars) {
    return switch (scalars.getDataCase()) {
      case BOOL_DATA -> scalars.getBoolData().getDataCount();
      case INT_DATA -> scalars.getIntData().getDataCount();
      case LONG_DATA -> scalars.getLongData().getDataCount();
      case FLOAT_DATA -> scalars.getFloatData().getDataCount();
      case DOUBLE_DATA -> scalars.getDoubleData().getDataCount();
      case STRING_DATA -> scalars.getStringData().getDataCount();
      case BYTES_DATA -> scalars.getBytesData().getDataCount();
      case JSON_DATA -> scalars.getJsonData().getDataCount();
      case GEOMETRY_WKT_DATA -> scalars.getGeometryWktData().getDataCount();
      case ARRAY_DATA, GEOMETRY_DATA, TIMESTAMPTZ_DATA, DATA_NOT_SET -> 0;
    };
  }

  /// Returns a callback that appends the payload value at a given index to `out`.
  private static IntConsumer adder(FieldData field, DataType type, ColumnBuilder out) {
    ScalarField scalars = field.getScalars();
    return switch (type.kind()) {
      case BOOLEAN -> i -> out.addBool(scalars.getBoolData().getData(i));
      case INTEGER ->
          type == DataType.INT64
              ? i -> out.addInteger(scalars.getLongData().getData(i))
              : i -> out.addInteger(checkedIntAt(scalars, i, type.minValue(), type.maxValue()));
      case FLOAT -> i -> out.addFloat(scalars.getFloatData().getData(i));
      case DOUBLE -> i -> out.addDouble(scalars.getDoubleData().getData(i));
      case STRING -> i -> out.addBytes(stringAt(scalars, i).toByteArray());
      case JSON -> i -> out.addBytes(scalars.getJsonData().getData(i).toByteArray());
      case ARRAY, FLOAT_VECTOR, BYTE_VECTOR, SPARSE_VECTOR, VECTOR_ARRAY, STRUCT_ARRAY ->
          throw new IllegalStateException(type + " is not a scalar type");
    };
  }

  private static ByteString stringAt(ScalarField scalars, int index) {
    return scalars.hasGeometryWktData()
        ? scalars.getGeometryWktData().getDataBytes(index)
        : scalars.getStringData().getDataBytes(index);
  }

  private static int checkedIntAt(ScalarField scalars, int index, long min, long max) {
    int value = scalars.getIntData().getData(index);
    if (value < min || value > max) {
      throw DbException.invalid(
          "the %dth element (%d) out of range: [%d, %d]".formatted(index, value, min, max));
    }
    return value;
  }

  private static Column readFloatVectors(FieldData field, @Nullable MemorySegment packedFloats) {
    VectorField vectors = field.getVectors();
    long dim = vectors.getDim();
    FloatArray data = vectors.getFloatVector();
    int size =
        packedFloats == null ? data.getDataCount() : (int) (packedFloats.byteSize() / Float.BYTES);
    if (dim <= 0
        || dim > Integer.MAX_VALUE
        || size % dim != 0
        || (packedFloats != null && packedFloats.byteSize() % Float.BYTES != 0)) {
      throw VectorValues.lengthMismatch(DataType.FLOAT_VECTOR, (long) size * Float.BYTES, dim);
    }
    MemorySegment values =
        packedFloats == null ? MemorySegment.ofArray(bytesOf(data)).asReadOnly() : packedFloats;
    int rows = (int) (size / dim);
    return withNulls(
        field, Column.fixed(DataType.FLOAT_VECTOR, (int) dim, rows, values, /* validity= */ null));
  }

  /// Returns `vectors` with a null row wherever `valid_data` is false.
  static Column withNulls(FieldData field, Column vectors) {
    int rows = field.getValidDataCount();
    boolean isComplete = rows == 0 || !field.getValidDataList().contains(false);
    if (isComplete && (rows == 0 || rows == vectors.rows())) {
      return vectors;
    }
    if (vectors.offsets() != null || !isCompact(field, vectors.rows())) {
      ColumnBuilder out = new ColumnBuilder(vectors.type(), vectors.dim(), rows);
      expand(field, vectors.rows(), out, i -> out.addFrom(vectors, i));
      return out.build();
    }
    // A dense vector column omits null rows, as the compact payload does, so only a bitmap is
    // added: bit i, least significant first, is set if row i is not null.
    byte[] validity = new byte[(rows + 7) / 8];
    for (int i = 0; i < rows; i++) {
      if (field.getValidData(i)) {
        validity[i >> 3] |= (byte) (1 << (i & 7));
      }
    }
    MemorySegment bits = MemorySegment.ofArray(validity).asReadOnly();
    return Column.fixed(vectors.type(), vectors.dim(), rows, vectors.data(), bits);
  }

  static byte[] bytesOf(FloatArray data) {
    byte[] bytes = new byte[Math.multiplyExact(Float.BYTES, data.getDataCount())];
    for (int i = 0; i < data.getDataCount(); i++) {
      INT.set(bytes, Float.BYTES * i, Float.floatToRawIntBits(data.getData(i)));
    }
    return bytes;
  }
}
