package io.elanus.role.data.bulkimport;

import io.elanus.base.config.Booleans;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.ExactJson;
import io.elanus.common.ingest.JsonHeapEstimator;
import io.elanus.common.ingest.JsonText;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;

/// Parses values that a file holds as strings. Vectors, arrays and structs are encoded as JSON.
///
/// Thread-safe.
final class CellParser {
  private static final JsonNodeFactory NODES = JsonNodeFactory.instance;

  private CellParser() {}

  /// Parses a cell. Numbers and invalid booleans stay strings, for row validation to convert or
  /// reject.
  ///
  /// @param field the target field, or null for an array of structs
  static JsonNode parse(String column, @Nullable FieldSchema field, String text) {
    DataType type = field == null ? DataType.ARRAY_OF_STRUCT : field.type();
    return switch (type.kind()) {
      case BOOLEAN -> bool(text);
      case INTEGER, FLOAT, DOUBLE, STRING -> NODES.stringNode(text);
      case JSON -> document(column, text);
      case ARRAY, FLOAT_VECTOR, BYTE_VECTOR, SPARSE_VECTOR, VECTOR_ARRAY, STRUCT_ARRAY ->
          json(column, field == null ? ExactJson.DOUBLE : ExactJson.of(field), text);
    };
  }

  private static JsonNode bool(String text) {
    Boolean value = Booleans.parse(text);
    return value == null ? NODES.stringNode(text) : NODES.booleanNode(value);
  }

  /// A JSON document stays a string, so that it is stored byte for byte.
  private static JsonNode document(String column, String text) {
    String error = JsonText.findValueError(text.getBytes(StandardCharsets.UTF_8));
    if (error != null) {
      throw new MalformedFileException("column '" + column + "' is not valid JSON: " + error);
    }
    return NODES.stringNode(text);
  }

  private static JsonNode json(String column, ExactJson parser, String text) {
    try {
      return parser.read(text);
    } catch (JacksonException e) {
      throw new MalformedFileException(
          "column '" + column + "' is not valid JSON: " + e.getOriginalMessage(), e);
    }
  }

  /// Like [#parse], but first reserves the parsed size. Readers of binary formats have reserved
  /// only the string itself.
  static JsonNode reserveAndParse(
      String column, @Nullable FieldSchema field, String text, BatchMemory memory) {
    if (field == null || field.type().isVector()) {
      // The parsed tree of a struct array or a vector lives as long as the batch.
      memory.add(parsedBytes(text));
    } else if (field.isDynamic()) {
      // Dynamic fields are parsed later, one row at a time.
      memory.addScratch(parsedBytes(text));
    }
    return parse(column, field, text);
  }

  private static long parsedBytes(String json) {
    byte[] bytes = json.getBytes(StandardCharsets.UTF_8);
    return JsonHeapEstimator.estimateBytes(bytes, 0, bytes.length);
  }

  /// Decodes UTF-8 without replacing invalid bytes.
  static String decode(String column, byte[] utf8) {
    try {
      return StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(utf8)).toString();
    } catch (CharacterCodingException e) {
      throw new MalformedFileException("column '" + column + "': a string is not valid UTF-8", e);
    }
  }
}
