package io.elanus.role.data.bulkimport;

import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.parquet.LeafType;
import io.elanus.common.ingest.parquet.SchemaNode;
import java.util.Locale;
import java.util.UUID;

/// Decides which columns of a Parquet file a field accepts. Ranges and the elements of lists are
/// checked value by value.
///
/// Thread-safe.
final class ParquetTypes {
  private ParquetTypes() {}

  /// Throws [MalformedFileException] if `field` cannot hold the values of `column`.
  static void check(FieldSchema field, SchemaNode column) {
    LeafType type = column.type();
    boolean sparse = field.type() == DataType.SPARSE_FLOAT_VECTOR;
    if (field.type() == DataType.JSON && !field.isDynamic() && (column.isList() || type == null)) {
      return;
    } else if (column.isList()) {
      require(
          field.type() == DataType.ARRAY || (field.type().isVector() && !sparse), field, "list");
    } else if (type == null) {
      require(sparse || field.isDynamic(), field, "struct");
    } else {
      boolean plain =
          type.logical() == LeafType.Logical.NONE || type.logical() == LeafType.Logical.STRING;
      require(
          accepts(field, type),
          field,
          plain ? type.physical().name() : type.logical() + " " + type.physical());
    }
  }

  private static void require(boolean accepted, FieldSchema field, String actual) {
    if (!accepted) {
      throw new MalformedFileException(
          "expect '%s' type for field '%s', but got '%s' type"
              .formatted(field.type().wireName(), field.name(), actual.toLowerCase(Locale.ROOT)));
    }
  }

  private static boolean accepts(FieldSchema field, LeafType column) {
    DataType type = field.type();
    boolean numeric = type.isInteger() || type.isFloating();
    return switch (column.logical()) {
      case NULL -> field.isNullable() || field.isDynamic() || field.defaultValue() != null;
      case UNSIGNED, DECIMAL -> numeric;
      case FLOAT16 -> type.isFloating();
      case TIMESTAMP, LOCAL_TIMESTAMP -> type == DataType.TIMESTAMPTZ;
      case UUID, DATE, TIME -> type.isString();
      case UNSUPPORTED -> false;
      case NONE, STRING ->
          switch (column.physical()) {
            case BOOLEAN -> type == DataType.BOOL;
            case INT32, INT64 -> numeric;
            case FLOAT, DOUBLE -> type.isFloating();
            case INT96, BYTE_ARRAY, FIXED_LEN_BYTE_ARRAY -> acceptsBytes(type);
          };
    };
  }

  private static boolean acceptsBytes(DataType type) {
    return switch (type.clientType()) {
      case VARCHAR, JSON, SPARSE_FLOAT_VECTOR -> true;
      case BINARY_VECTOR, FLOAT16_VECTOR, BFLOAT16_VECTOR, INT8_VECTOR -> true;
      default -> false;
    };
  }
}
