package io.elanus.common.ingest;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import java.util.Locale;

/// Coerces and validates the values of ARRAY and ARRAY_OF_VECTOR fields. Invalid values fail with
/// `PARAMETER_INVALID` and Milvus's wording.
final class ArrayValues {
  private ArrayValues() {}

  /// Converts an ARRAY column to the field's element type. gRPC clients send INT8 and INT16
  /// elements as INT32.
  static Column coerceElements(FieldSchema field, NamedColumn input) {
    DataType expected = field.arrayElement();
    DataType actual = input.elementType();
    if (actual == null || actual == expected) {
      return input.column();
    }
    if (actual != DataType.INT32 || !expected.isInteger() || expected == DataType.INT64) {
      throw DbException.invalid(
          "insert data does not match", typeName(expected) + " array", typeName(actual) + " array");
    }
    return narrow(expected, input.column());
  }

  /// Converts an ARRAY_OF_VECTOR column to the field's vector type.
  static Column coerceEmbeddingLists(FieldSchema field, NamedColumn input) {
    if (input.column().data().byteSize() == 0) {
      return emptyLists(field, input.column()); // Empty lists carry no type or dimension.
    }
    DataType expected = field.arrayElement();
    DataType actual = input.elementType();
    if (actual == null || actual == expected) {
      return input.column();
    }
    if (actual == DataType.FLOAT_VECTOR && VectorValues.isHalfPrecision(expected)) {
      return VectorValues.listsToHalfPrecision(input.column(), expected);
    }
    throw DbException.invalid(
        "insert data does not match",
        "array of " + expected.wireName(),
        "array of " + actual.wireName());
  }

  private static Column emptyLists(FieldSchema field, Column column) {
    ColumnBuilder out = new ColumnBuilder(DataType.ARRAY_OF_VECTOR, field.dim(), column.rows());
    for (int row = 0; row < column.rows(); row++) {
      if (column.isNull(row)) {
        out.addNull();
      } else {
        out.addBytes(new byte[0]);
      }
    }
    return out.build();
  }

  /// Converts INT32 elements to INT8 or INT16, rejecting those that overflow.
  private static Column narrow(DataType expected, Column column) {
    ColumnBuilder out = new ColumnBuilder(DataType.ARRAY, /* dim= */ 0, column.rows());
    ArrayRows.Writer writer = new ArrayRows.Writer(expected);
    for (int row = 0; row < column.rows(); row++) {
      if (column.isNull(row)) {
        out.addNull();
        continue;
      }
      byte[] array = column.bytesAt(row);
      int length = ArrayRows.length(DataType.INT32, array, 0, array.length);
      for (int i = 0; i < length; i++) {
        long value = ArrayRows.integerAt(DataType.INT32, array, 0, i);
        ColumnValidator.checkIntegerRange(expected, value, i);
        writer.addInteger(value);
      }
      out.addBytes(writer.finish());
    }
    return out.build();
  }

  private static String typeName(DataType element) {
    if (element == DataType.VARCHAR) {
      return "string";
    }
    boolean small = element.isInteger() && element != DataType.INT64;
    return small ? "int" : element.wireName().toLowerCase(Locale.ROOT);
  }

  /// Checks `max_capacity` and `max_length`. The elements must already have the field's type.
  static void check(FieldSchema field, Column column) {
    DataType element = field.arrayElement();
    int capacity = field.maxCapacity();
    for (int row = 0; row < column.rows(); row++) {
      if (column.isNull(row)) {
        continue;
      }
      byte[] array = column.bytesAt(row);
      int length = ArrayRows.length(element, array, 0, array.length);
      checkLength(length, capacity, row);
      if (element == DataType.VARCHAR) {
        checkStringLengths(field, array, length, row);
      }
    }
  }

  private static void checkLength(int length, int capacity, int row) {
    if (length > capacity) {
      throw DbException.invalid(
          "the length (%d) of %dth array exceeds max capacity (%d)"
              .formatted(length, row, capacity),
          "valid length array",
          "array length exceeds max capacity");
    }
  }

  /// Checks `max_capacity` for an ARRAY_OF_VECTOR field.
  static void checkLengths(FieldSchema field, Column column) {
    for (int row = 0; row < column.rows(); row++) {
      checkLength(StructRows.length(field, column, row), field.maxCapacity(), row);
    }
  }

  private static void checkStringLengths(FieldSchema field, byte[] array, int length, int row) {
    int max = field.maxLengthBytes();
    for (int i = 0; i < length; i++) {
      int bytes = ArrayRows.stringOffset(array, 0, i + 1) - ArrayRows.stringOffset(array, 0, i);
      if (bytes > max) {
        throw DbException.invalid(
            ("length of Array array field \"%s\" exceeds max length, row number: %d, array index:"
                    + " %d, length: %d, max length: %d")
                .formatted(field.name(), row, i, bytes, max));
      }
    }
  }
}
