package io.elanus.common.ingest;

import static io.elanus.base.bytes.LittleEndian.INT;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import java.lang.foreign.MemorySegment;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// Validates the values of a column against its field. Violations fail with `PARAMETER_INVALID` and
/// Milvus's messages. [RowAssembler] checks row counts and nullability.
public final class ColumnValidator {
  private static final int MAX_JSON_BYTES = 65536;

  /// The exponent bits of a float32, which are all set in NaN and infinity.
  private static final int FLOAT_EXPONENT = 0x7f800000;

  private ColumnValidator() {}

  /// Checks lengths, capacities, JSON syntax and that numbers are finite. The column must already
  /// have the field's type.
  public static void check(FieldSchema field, Column column, CollectionSchema schema) {
    switch (field.type()) {
      case FLOAT -> checkFinite(column.data());
      case FLOAT_VECTOR,
          FLOAT16_VECTOR,
          BFLOAT16_VECTOR,
          INT8_VECTOR,
          BINARY_VECTOR,
          SPARSE_FLOAT_VECTOR ->
          VectorValues.check(column);
      case DOUBLE -> checkFiniteDoubles(column);
      case VARCHAR, TEXT -> {
        // Auto ids are exempt from max_length.
        if (!field.isAutoId()) {
          checkStringLengths(field, column);
        }
      }
      case JSON -> checkJson(field, column, schema);
      case ARRAY -> ArrayValues.check(field, column);
      case ARRAY_OF_VECTOR -> {
        VectorValues.check(column.elements(field.arrayElement()));
        ArrayValues.checkLengths(field, column);
      }
      default -> {}
    }
  }

  static void checkFinite(MemorySegment floats) {
    long bytes = floats.byteSize();
    for (long offset = 0; offset < bytes; offset += 4) {
      if ((floats.get(INT, offset) & FLOAT_EXPONENT) == FLOAT_EXPONENT) {
        throw notFinite(Float.intBitsToFloat(floats.get(INT, offset)));
      }
    }
  }

  private static void checkFiniteDoubles(Column column) {
    for (int i = 0; i < column.rows(); i++) {
      double value = column.doubleAt(i);
      if (Double.isNaN(value) || Double.isInfinite(value)) {
        throw notFinite(value);
      }
    }
  }

  private static DbException notFinite(double value) {
    String text = Double.isNaN(value) ? "NaN" : value > 0 ? "+Inf" : "-Inf";
    return DbException.invalid("value '" + text + "' is not a number or infinity");
  }

  private static void checkStringLengths(FieldSchema field, Column column) {
    int max = field.maxLengthBytes();
    for (int i = 0; i < column.rows(); i++) {
      int length = column.lengthBytesAt(i);
      if (length > max) {
        throw DbException.invalid(
            "length of "
                + field.type().wireName().toLowerCase(Locale.ROOT)
                + " field "
                + field.name()
                + " exceeds max length, row number: "
                + i
                + ", length: "
                + length
                + ", max length: "
                + max);
      }
    }
  }

  static void checkJsonLengths(FieldSchema field, Column column) {
    for (int i = 0; i < column.rows(); i++) {
      if (column.isNull(i)) {
        continue;
      }
      int length = column.lengthBytesAt(i);
      if (length > MAX_JSON_BYTES) {
        throw field.isDynamic()
            ? DbException.invalid(
                "the length (" + length + ") of dynamic field exceeds max length (65536)",
                "valid length dynamic field",
                "length exceeds max length")
            : DbException.invalid(
                "the length ("
                    + length
                    + ") of json field ("
                    + field.name()
                    + ") exceeds max length (65536)",
                "valid length json string",
                "length exceeds max length");
      }
    }
  }

  private static void checkJson(FieldSchema field, Column column, CollectionSchema schema) {
    checkJsonLengths(field, column);
    for (int i = 0; i < column.rows(); i++) {
      if (column.isNull(i)) {
        continue;
      }
      byte[] json = column.bytesAt(i);
      String error =
          field.isDynamic()
              ? JsonText.findDynamicFieldError(json, schema)
              : JsonText.findValueError(json);
      if (error != null) {
        throw DbException.invalid(
            field.isDynamic()
                ? error
                : "json field '" + field.name() + "' is illegal, row number: " + i + ", " + error);
      }
    }
  }

  /// Rejects a value that overflows `type` if that is INT8 or INT16. `row` is used in the message.
  public static void checkIntegerRange(DataType type, long value, int row) {
    boolean narrow = type == DataType.INT8 || type == DataType.INT16;
    if (narrow && (value < type.minValue() || value > type.maxValue())) {
      String range = "[" + type.minValue() + ", " + type.maxValue() + "]";
      throw DbException.invalid(
          "the " + row + "th element (" + value + ") out of range: " + range,
          "integer doesn't overflow",
          "out of range");
    }
  }

  /// Returns the error for a column whose type does not match its field.
  ///
  /// @param actual the supplied column, or null if it has no data
  public static DbException typeMismatch(FieldSchema field, @Nullable Column actual) {
    String kind =
        switch (field.type()) {
          case BOOL -> "bool array";
          case INT8, INT16, INT32 -> "int array";
          case INT64 -> "long int array";
          case FLOAT -> "float32 array";
          case DOUBLE -> "float64(double) array";
          case VARCHAR, STRING, TEXT -> "string array";
          case JSON -> "json array";
          case FLOAT_VECTOR -> "float vector";
          case FLOAT16_VECTOR -> "float16 vector";
          case BFLOAT16_VECTOR -> "bfloat16 vector";
          case INT8_VECTOR -> "int8 vector";
          case BINARY_VECTOR -> "binary vector";
          case SPARSE_FLOAT_VECTOR -> "sparse float vector";
          case ARRAY -> field.arrayElement().wireName() + " array";
          case GEOMETRY -> "geometry array";
          default -> field.type().wireName();
        };
    String prefix =
        switch (field.type()) {
          case VARCHAR -> "varchar field";
          case JSON -> "json field";
          case GEOMETRY -> "geometry field";
          case ARRAY -> "array field";
          case FLOAT_VECTOR,
              FLOAT16_VECTOR,
              BFLOAT16_VECTOR,
              INT8_VECTOR,
              BINARY_VECTOR,
              SPARSE_FLOAT_VECTOR ->
              kind + " field";
          default -> "field";
        };
    return DbException.invalid(
        prefix + " '" + field.name() + "' is illegal, array type mismatch",
        "need " + kind,
        "got " + (actual == null ? "nil" : actual.type().wireName()));
  }
}
