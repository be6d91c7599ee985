package io.elanus.role.data.bulkimport;

import io.elanus.base.config.Booleans;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.wire.rows.JsonText;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;

/// Values that files hold as text: numbers and booleans as such, everything that has parts as JSON.
///
/// Thread-safe: stateless.
final class TextCell {
  private static final JsonNodeFactory NODES = JsonNodeFactory.instance;

  private TextCell() {}

  /// The text as a row's value of `field`; null for the elements of a struct. What the type doesn't
  /// take stays a text, which the checks of the row refuse.
  static JsonNode of(String column, @Nullable FieldSchema field, String text) {
    DataType type = field == null ? DataType.ARRAY_OF_STRUCT : field.type();
    return switch (type) {
      case BOOL -> bool(text);
      case INT8, INT16, INT32, INT64, FLOAT, DOUBLE -> NODES.stringNode(text);
      case VARCHAR, STRING, TEXT, GEOMETRY, TIMESTAMPTZ -> NODES.stringNode(text);
      case JSON,
          ARRAY,
          FLOAT_VECTOR,
          BINARY_VECTOR,
          FLOAT16_VECTOR,
          BFLOAT16_VECTOR,
          INT8_VECTOR,
          SPARSE_FLOAT_VECTOR,
          ARRAY_OF_VECTOR,
          ARRAY_OF_STRUCT ->
          json(column, text);
    };
  }

  private static JsonNode bool(String text) {
    Boolean value = Booleans.parse(text);
    return value == null ? NODES.stringNode(text) : NODES.booleanNode(value);
  }

  private static JsonNode json(String column, String text) {
    try {
      return JsonText.mapper().readTree(text);
    } catch (JacksonException e) {
      MalformedFile malformed =
          new MalformedFile("column '" + column + "' holds no JSON: " + e.getOriginalMessage());
      malformed.initCause(e);
      throw malformed;
    }
  }
}
