package io.elanus.common.ingest;

import static io.elanus.base.bytes.LittleEndian.FLOAT;
import static io.elanus.base.bytes.LittleEndian.INT;
import static io.elanus.base.bytes.LittleEndian.SHORT;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/// Validates and converts the vectors of writes, imports and searches. Invalid vectors fail with
/// `PARAMETER_INVALID` and Milvus's wording.
public final class VectorValues {
  private static final int FLOAT16_EXPONENT_MASK = 0x7C00;
  private static final int BFLOAT16_EXPONENT_MASK = 0x7F80;

  /// The size of a sparse entry: a uint32 index and a float32 value.
  private static final int ENTRY_BYTES = 8;

  private VectorValues() {}

  /// Checks that all components are finite. Sparse vectors must also have non-negative values and
  /// strictly ascending indices below `2^32 - 1`.
  public static void check(Column column) {
    check(column, "unsorted or same indices in sparse float vector");
  }

  /// Like [#check], with Milvus's error message for the query vectors of a search.
  public static void checkQueries(Column column) {
    check(column, "Invalid sparse row: id should be strict ascending");
  }

  private static void check(Column column, String unsortedMessage) {
    switch (column.type()) {
      case FLOAT_VECTOR -> ColumnValidator.checkFinite(column.data());
      case FLOAT16_VECTOR -> checkFinite(column.data(), FLOAT16_EXPONENT_MASK, "float16");
      case BFLOAT16_VECTOR -> checkFinite(column.data(), BFLOAT16_EXPONENT_MASK, "bfloat16");
      case SPARSE_FLOAT_VECTOR -> {
        for (int row = 0; row < column.rows(); row++) {
          checkSparse(
              column.data(), column.offsetAt(row), column.offsetAt(row + 1), unsortedMessage);
        }
      }
      default -> {}
    }
  }

  /// Rejects 16-bit floats that have all bits of the `exponent` mask set: NaN and infinity.
  private static void checkFinite(MemorySegment halves, int exponent, String name) {
    for (long offset = 0; offset < halves.byteSize(); offset += 2) {
      if ((halves.get(SHORT, offset) & exponent) == exponent) {
        throw DbException.invalid(name + " vector contain nan or infinity value.");
      }
    }
  }

  private static void checkSparse(MemorySegment data, int from, int to, String unsortedMessage) {
    if ((to - from) % ENTRY_BYTES != 0) {
      throw DbException.invalid("invalid data length in sparse float vector: " + (to - from));
    }
    long previous = -1;
    for (int offset = from; offset < to; offset += ENTRY_BYTES) {
      long index = Integer.toUnsignedLong(data.get(INT, offset));
      if (index == 0xFFFFFFFFL) {
        throw DbException.invalid("invalid index in sparse float vector: must be less than 2^32-1");
      }
      if (index <= previous) {
        throw DbException.invalid(unsortedMessage);
      }
      previous = index;
      float value = data.get(FLOAT, offset + 4);
      ColumnValidator.checkFinite(data.asSlice(offset + 4, 4));
      if (value < 0) {
        throw DbException.invalid("negative value in sparse float vector");
      }
    }
  }

  /// Returns the error for data whose size is not a multiple of the vector size.
  public static DbException lengthMismatch(DataType type, long sizeBytes, long dim) {
    return DbException.invalid(
        switch (type) {
          case BINARY_VECTOR ->
              "the num(%d) of all bits should divide the dim(%d)".formatted(8 * sizeBytes, dim);
          case FLOAT16_VECTOR ->
              "the length(%d) of float16 data should divide the row width(%d)"
                  .formatted(sizeBytes, 2 * dim);
          case BFLOAT16_VECTOR ->
              "the length(%d) of bfloat data should divide the row width(%d)"
                  .formatted(sizeBytes, 2 * dim);
          case INT8_VECTOR ->
              "the length(%d) of int8 data should divide the dim(%d)".formatted(sizeBytes, dim);
          default ->
              "the length(%d) of float data should divide the dim(%d)"
                  .formatted(sizeBytes / Float.BYTES, dim);
        });
  }

  /// Returns whether `type` has 16-bit components. Such fields also accept float32 input.
  public static boolean isHalfPrecision(DataType type) {
    return type == DataType.FLOAT16_VECTOR || type == DataType.BFLOAT16_VECTOR;
  }

  /// Rounds float32 vectors to the half-precision `type`, rejecting components that overflow.
  public static Column toHalfPrecision(Column floats, DataType type) {
    ColumnBuilder out =
        new ColumnBuilder(type, floats.dim(), floats.rows(), floats.data().byteSize() / 2);
    for (int row = 0; row < floats.rows(); row++) {
      if (floats.isNull(row)) {
        out.addNull();
      } else {
        out.addFloatVector(floats.floatVectorAt(row), 0);
      }
    }
    Column rounded = out.build();
    check(rounded);
    return rounded;
  }

  /// Applies [#toHalfPrecision] to every vector of an ARRAY_OF_VECTOR column.
  public static Column listsToHalfPrecision(Column lists, DataType type) {
    ColumnBuilder out = new ColumnBuilder(DataType.ARRAY_OF_VECTOR, lists.dim(), lists.rows());
    for (int row = 0; row < lists.rows(); row++) {
      if (lists.isNull(row)) {
        out.addNull();
      } else {
        Column vectors = lists.elements(DataType.FLOAT_VECTOR, row, row + 1);
        out.addBytes(toHalfPrecision(vectors, type).data().toArray(ValueLayout.JAVA_BYTE));
      }
    }
    return out.build();
  }
}
