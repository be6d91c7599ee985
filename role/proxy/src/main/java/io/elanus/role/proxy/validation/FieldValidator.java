package io.elanus.role.proxy.validation;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.schema.TypeParamKeys;
import io.elanus.common.ingest.StringEncodedTypes;
import io.elanus.wire.meta.WarmupPolicy;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Validates a single field: its name, data type, type parameters and default value.
///
/// Immutable.
final class FieldValidator {
  private static final int MAX_UNPARSED_DEFAULT_BYTES = 65_535;

  private final SchemaValidator.Limits limits;

  FieldValidator(SchemaValidator.Limits limits) {
    this.limits = limits;
  }

  static void checkType(FieldSchema field) {
    if (field.type() == DataType.STRING) {
      throw DbException.invalid(
          "string data type not supported yet, please use VarChar type instead");
    }
    if (field.type() == DataType.ARRAY) {
      DataType element = field.elementType();
      if (element == null) {
        throw DbException.invalid("element data type None is not valid");
      }
      boolean valid =
          element == DataType.BOOL
              || element.isInteger()
              || element.isFloating()
              || element == DataType.VARCHAR;
      if (!valid) {
        throw DbException.invalid("element type " + element.wireName() + " is not supported");
      }
    }
  }

  /// Checks the name and the type parameters of a field.
  void checkField(FieldSchema field, String collection) {
    NameValidator.checkField(field.name());
    if (field.type() == DataType.ARRAY_OF_VECTOR) {
      throw DbException.invalid(
          "array of vector can only be in the struct array field, field name: " + field.name());
    }
    if (field.type().isVector()) {
      checkDimension(field);
    }
    boolean holdsStrings =
        field.type() == DataType.VARCHAR
            || (field.type() == DataType.ARRAY && field.elementType() == DataType.VARCHAR);
    if (holdsStrings) {
      checkMaxLength(field, collection);
    }
    if (field.type() == DataType.ARRAY) {
      checkMaxCapacity(field, collection);
    }
  }

  void checkDimension(FieldSchema field) {
    String text = field.typeParams().get(TypeParamKeys.DIM);
    if (field.type() == DataType.SPARSE_FLOAT_VECTOR) {
      if (text != null) {
        throw DbException.invalid(
            "dim should not be specified for sparse vector field " + field.name() + "(0)");
      }
      return;
    }
    if (text == null) {
      throw DbException.invalid(
          "dimension is not defined in field type params of field "
              + field.name()
              + ", check type param `dim` for vector field");
    }
    long dim = parseLong(text, TypeParamKeys.DIM, field);
    int max = limits.maxDimension();
    if (dim <= 1) {
      throw DbException.invalid("invalid dimension: " + dim + ". should be in range 2 ~ " + max);
    }
    String prefix = "invalid dimension: " + dim + " of field " + field.name() + ". ";
    if (field.type() == DataType.BINARY_VECTOR) {
      if (dim % 8 != 0) {
        throw DbException.invalid(prefix + "binary vector dimension should be multiple of 8. ");
      }
      // A binary dimension is one bit, and the limit applies to the number of bytes.
      if (dim > 8L * max) {
        throw DbException.invalid(
            prefix + "binary vector dimension should be in range 2 ~ " + 8L * max);
      }
    } else if (dim > max) {
      throw DbException.invalid(prefix + "float vector dimension should be in range 2 ~ " + max);
    }
  }

  void checkMaxLength(FieldSchema field, String collection) {
    String text = field.typeParams().get(TypeParamKeys.MAX_LENGTH);
    if (text == null) {
      throw DbException.missing(
          "type param(max_length) should be specified for the field("
              + field.name()
              + ") of collection "
              + collection);
    }
    long length = parseLong(text, TypeParamKeys.MAX_LENGTH, field);
    checkMaxLength(field.name(), length);
  }

  /// Checks the range of `max_length`.
  void checkMaxLength(String field, long length) {
    if (length <= 0 || length > limits.maxVarCharLength()) {
      throw DbException.invalid(
          "the maximum length specified for the field("
              + field
              + ") should be in (0, "
              + limits.maxVarCharLength()
              + "], but got "
              + length
              + " instead");
    }
  }

  private static void checkMaxCapacity(FieldSchema field, String collection) {
    String text = field.typeParams().get(TypeParamKeys.MAX_CAPACITY);
    if (text == null) {
      throw DbException.missing(
          "type param(max_capacity) should be specified for array field "
              + field.name()
              + " of collection "
              + collection);
    }
    checkCapacity(field, text);
  }

  /// Checks the `max_capacity` of an ARRAY field.
  static void checkCapacity(FieldSchema field, String text) {
    long capacity = parseLong(text, TypeParamKeys.MAX_CAPACITY, field);
    if (capacity <= 0 || capacity > 4096) {
      throw DbException.invalid(
          "the maximum capacity specified for a Array should be in (0, 4096]");
    }
  }

  private static long parseLong(String text, String key, FieldSchema field) {
    try {
      return Long.parseLong(text.strip());
    } catch (NumberFormatException e) {
      throw DbException.invalid(
              "the value for %s of field %s must be an integer: parsing \"%s\": invalid syntax"
                  .formatted(key, field.name(), text))
          .causedBy(e);
    }
  }

  static void checkWarmup(String name, Map<String, String> params) {
    String warmup = params.get(PropertyKeys.WARMUP);
    if (warmup != null) {
      WarmupPolicy.check(warmup, "invalid warmup policy for field " + name);
    }
  }

  static void checkDefault(FieldSchema field) {
    FieldSchema.@Nullable DefaultValue value = field.defaultValue();
    if (field.isPrimaryKey() && field.isNullable()) {
      throw DbException.invalid("primary field not support null");
    }
    if (value == null) {
      return;
    }
    if (field.isPrimaryKey()) {
      throw DbException.invalid("primary field not support default_value");
    }
    DataType type = field.type();
    if (type.isVector()
        || type == DataType.ARRAY
        || type == DataType.JSON
        || type == DataType.TEXT) {
      throw DbException.invalid(
          "type not support default_value, type:" + type.wireName() + ", name:" + field.name());
    }
    boolean valid =
        switch (value) {
          case FieldSchema.DefaultValue.Bool v -> type == DataType.BOOL;
          case FieldSchema.DefaultValue.Integral v -> type.isInteger();
          case FieldSchema.DefaultValue.Real v -> type.isFloating();
          case FieldSchema.DefaultValue.Text v -> type.clientType() == DataType.VARCHAR;
        };
    if (!valid) {
      throw DbException.invalid(
          "type ("
              + type.wireName()
              + ") of field ("
              + field.name()
              + ") is not equal to the type("
              + wireNameOf(value)
              + ") of default_value");
    }
    if (value instanceof FieldSchema.DefaultValue.Integral(long number)) {
      // Only the range matters, not the integer width: pymilvus sends a plain int as 64 bits.
      if (number > type.maxValue() || number < type.minValue()) {
        throw DbException.outOfRange(
            "default_value is overflow", number, type.minValue(), type.maxValue());
      }
    }
    if (value instanceof FieldSchema.DefaultValue.Text(String text) && type == DataType.VARCHAR) {
      checkLength(text, field.maxLengthBytes());
    }
    if (value instanceof FieldSchema.DefaultValue.Text(String text)
        && StringEncodedTypes.hasUnparsedDefault(type)) {
      checkLength(text, MAX_UNPARSED_DEFAULT_BYTES);
      StringEncodedTypes.checkDefault(type, text);
    }
  }

  /// Returns the type of a default value as Milvus's error messages name it.
  private static String wireNameOf(FieldSchema.DefaultValue value) {
    return switch (value) {
      case FieldSchema.DefaultValue.Bool v -> "DataType_Bool";
      case FieldSchema.DefaultValue.Integral v -> "DataType_Int64";
      case FieldSchema.DefaultValue.Real v -> "DataType_Double";
      case FieldSchema.DefaultValue.Text v -> "DataType_VarChar";
    };
  }

  private static void checkLength(String text, int maxBytes) {
    int bytes = text.getBytes(StandardCharsets.UTF_8).length;
    if (bytes > maxBytes) {
      throw DbException.invalid(
          "the length (%d) of string exceeds max length (%d)".formatted(bytes, maxBytes),
          "valid length string",
          "string length exceeds max length");
    }
  }

  /// Rejects the data types that Elanus does not support as top-level fields, and invalid
  /// analyzers.
  static void checkSupported(FieldSchema field) {
    switch (field.type()) {
      case STRING, ARRAY_OF_VECTOR, ARRAY_OF_STRUCT ->
          throw unsupported("data type " + field.type().wireName(), field);
      default -> {}
    }
    AnalyzerValidator.check(field);
  }

  private static DbException unsupported(String subject, FieldSchema field) {
    return DbException.invalid(subject + " of field " + field.name() + " is not supported yet");
  }
}
