package io.elanus.role.data.bulkimport;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.VectorValues;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;

/// Converts the values of Parquet columns whose meaning depends on their field.
///
/// Not thread-safe.
record ParquetValues(CollectionSchema schema, BatchMemory memory) {
  private static final JsonNodeFactory NODES = JsonNodeFactory.instance;

  /// Returns `value` in the form that row validation expects. A column without a field is an array
  /// of structs.
  JsonNode convert(String column, JsonNode value) {
    FieldSchema field = schema.field(column);
    if (value.isString()) {
      return CellParser.reserveAndParse(column, field, value.stringValue(), memory);
    }
    if (field == null) {
      return value;
    }
    if (field.type().isVector() && field.type() != DataType.SPARSE_FLOAT_VECTOR) {
      checkHalfFloatBytes(field, value);
      return value;
    }
    // Some writers store strings as byte arrays without an annotation.
    if (value.isBinary()) {
      return convert(column, string(column, value));
    }
    if (value instanceof ArrayNode array && field.elementType() == DataType.VARCHAR) {
      for (int i = 0; i < array.size(); i++) {
        if (array.get(i).isBinary()) {
          array.set(i, string(column, array.get(i)));
        }
      }
    }
    return value;
  }

  private static JsonNode string(String column, JsonNode value) {
    return NODES.stringNode(CellParser.decode(column, value.binaryValue()));
  }

  /// Checks the length of an integer list that holds the bytes of 16-bit floats. A list of half
  /// that length would otherwise be mistaken for the vector's components.
  private static void checkHalfFloatBytes(FieldSchema field, JsonNode value) {
    if (VectorValues.isHalfPrecision(field.type())
        && value.path(0).isIntegralNumber()
        && value.size() != 2 * field.dim()) {
      throw new MalformedFileException(
          "column '%s': expected %d bytes for dim %d, got %d"
              .formatted(field.name(), 2 * field.dim(), field.dim(), value.size()));
    }
  }
}
