package io.elanus.frontend.grpc.convert;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import io.elanus.common.ingest.VectorValues;
import io.elanus.wire.proto.schema.FieldData;
import io.elanus.wire.proto.schema.SparseFloatArray;
import io.elanus.wire.proto.schema.VectorField;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/// Converts binary, 16-bit float, INT8 and sparse vectors between protobuf and [Column]. Both use
/// the same byte layout.
///
/// Thread-safe.
final class VectorFieldConverter {
  private static final ValueLayout.OfInt INT =
      ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  private VectorFieldConverter() {}

  /// Reads a column of the vector type `type`, including its null rows.
  static Column read(FieldData field, DataType type) {
    return FieldDataReader.withNulls(field, readVectors(field, type));
  }

  private static Column readVectors(FieldData field, DataType type) {
    VectorField vectors = field.getVectors();
    // A column in which every row is null may have no payload.
    boolean mayBeAllNull =
        vectors.getDataCase() == VectorField.DataCase.DATA_NOT_SET && field.getValidDataCount() > 0;
    if (typeOf(vectors) != type && !mayBeAllNull) {
      throw DbException.invalid(
          "the data of field " + field.getFieldName() + " does not match its type",
          type.wireName(),
          vectors.getDataCase());
    }
    return type == DataType.SPARSE_FLOAT_VECTOR
        ? sparse(vectors.getSparseFloatVector())
        : readDense(field, type, denseBytes(vectors));
  }

  /// Returns the type of the payload, or null if there is none or it consists of arrays.
  static @Nullable DataType typeOf(VectorField vectors) {
    return switch (vectors.getDataCase()) {
      case FLOAT_VECTOR -> DataType.FLOAT_VECTOR;
      case BINARY_VECTOR -> DataType.BINARY_VECTOR;
      case FLOAT16_VECTOR -> DataType.FLOAT16_VECTOR;
      case BFLOAT16_VECTOR -> DataType.BFLOAT16_VECTOR;
      case INT8_VECTOR -> DataType.INT8_VECTOR;
      case SPARSE_FLOAT_VECTOR -> DataType.SPARSE_FLOAT_VECTOR;
      case VECTOR_ARRAY, DATA_NOT_SET -> null;
    };
  }

  /// Returns a payload of dense vectors in column layout. Any other payload has no such bytes.
  static byte[] denseBytes(VectorField vectors) {
    return switch (vectors.getDataCase()) {
      case FLOAT_VECTOR -> FieldDataReader.bytesOf(vectors.getFloatVector());
      case BINARY_VECTOR -> vectors.getBinaryVector().toByteArray();
      case FLOAT16_VECTOR -> vectors.getFloat16Vector().toByteArray();
      case BFLOAT16_VECTOR -> vectors.getBfloat16Vector().toByteArray();
      case INT8_VECTOR -> vectors.getInt8Vector().toByteArray();
      case SPARSE_FLOAT_VECTOR, VECTOR_ARRAY, DATA_NOT_SET -> new byte[0];
    };
  }

  private static Column readDense(FieldData field, DataType type, byte[] bytes) {
    long dim = field.getVectors().getDim();
    // The bound keeps the row width in bytes from overflowing an int.
    boolean validDim = dim > 0 && dim <= Integer.MAX_VALUE / 4;
    int width = validDim ? type.widthBytes((int) dim) : 0;
    if (width == 0 || bytes.length % width != 0) {
      throw VectorValues.lengthMismatch(type, bytes.length, dim);
    }
    MemorySegment data = MemorySegment.ofArray(bytes).asReadOnly();
    return Column.fixed(type, (int) dim, bytes.length / width, data, /* validity= */ null);
  }

  private static Column sparse(SparseFloatArray data) {
    ColumnBuilder out =
        new ColumnBuilder(DataType.SPARSE_FLOAT_VECTOR, /* dim= */ 0, data.getContentsCount());
    for (ByteString row : data.getContentsList()) {
      out.addBytes(row.toByteArray());
    }
    return out.build();
  }

  /// Writes the non-null vectors of a column.
  static VectorField write(Column column) {
    VectorField.Builder out = VectorField.newBuilder().setDim(column.dim());
    if (column.type() == DataType.SPARSE_FLOAT_VECTOR) {
      return out.setSparseFloatVector(sparse(column)).setDim(sparseDim(column)).build();
    }
    ByteString bytes =
        UnsafeByteOperations.unsafeWrap(column.data().toArray(ValueLayout.JAVA_BYTE));
    switch (column.type()) {
      case BINARY_VECTOR -> out.setBinaryVector(bytes);
      case FLOAT16_VECTOR -> out.setFloat16Vector(bytes);
      case BFLOAT16_VECTOR -> out.setBfloat16Vector(bytes);
      case INT8_VECTOR -> out.setInt8Vector(bytes);
      default ->
          throw new IllegalStateException(column.type() + " is not a byte-encoded vector type");
    }
    return out.build();
  }

  private static SparseFloatArray sparse(Column column) {
    SparseFloatArray.Builder rows = SparseFloatArray.newBuilder().setDim(sparseDim(column));
    for (int row = 0; row < column.rows(); row++) {
      if (!column.isNull(row)) {
        rows.addContents(UnsafeByteOperations.unsafeWrap(column.bytesAt(row)));
      }
    }
    return rows.build();
  }

  /// Returns the largest dimension index in any row, plus one. A row consists of (uint32 index,
  /// float32 value) pairs in ascending order, so its largest index is in its last eight bytes.
  private static long sparseDim(Column column) {
    long dim = 0;
    for (int row = 0; row < column.rows(); row++) {
      if (column.lengthBytesAt(row) > 0) {
        int last = column.data().get(INT, column.offsetAt(row + 1) - 8L);
        dim = Math.max(dim, Integer.toUnsignedLong(last) + 1);
      }
    }
    return dim;
  }
}
