package io.elanus.role.proxy.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import io.elanus.base.work.WorkScope;
import io.elanus.common.ingest.ExactJson;
import io.elanus.common.ingest.JsonText;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// Projects and merges the JSON objects of the dynamic field. A value that is not an object throws
/// DATA_INTEGRITY.
public final class DynamicKeys {
  private static final byte[] EMPTY = "{}".getBytes(StandardCharsets.UTF_8);

  private DynamicKeys() {}

  /// Returns the column with only `keys` in each object, or unchanged if `keys` is empty. Missing
  /// keys stay absent.
  public static Column trim(Column column, Set<String> keys) {
    if (keys.isEmpty()) {
      return column;
    }
    ColumnBuilder builder = new ColumnBuilder(DataType.JSON, /* dim= */ 0, column.rows());
    for (int i = 0; i < column.rows(); i++) {
      if (column.isNull(i)) {
        builder.addBytes(EMPTY);
        continue;
      }
      WorkScope.checkCancelled();
      ObjectNode row = object(column.bytesAt(i), ExactJson.DOUBLE);
      ObjectNode kept = JsonText.mapper().createObjectNode();
      // Iterates over the smaller of the two key sets.
      for (String key : keys.size() <= row.size() ? keys : new TreeSet<>(row.propertyNames())) {
        JsonNode value = row.get(key);
        if (value != null && keys.contains(key)) {
          kept.set(key, value);
        }
      }
      builder.addBytes(JsonText.mapper().writeValueAsBytes(kept));
    }
    return builder.build();
  }

  /// Returns `stored` with the top-level keys of `update` added or replaced, sorted by key. Numbers
  /// keep their digits.
  public static byte[] merge(byte[] stored, byte[] update) {
    Map<String, JsonNode> merged = new TreeMap<>();
    object(stored, ExactJson.VERBATIM).forEachEntry(merged::put);
    object(update, ExactJson.VERBATIM).forEachEntry(merged::put);
    return JsonText.mapper().writeValueAsBytes(merged);
  }

  private static ObjectNode object(byte[] json, ExactJson numbers) {
    try (JsonParser parser = JsonText.mapper().createParser(json)) {
      if (parser.nextToken() != null && numbers.read(parser) instanceof ObjectNode object) {
        return object;
      }
    } catch (JacksonException e) {
      throw DbException.withMessageSuffix(
              ErrorCode.DATA_INTEGRITY, "dynamic field value is not valid JSON")
          .causedBy(e);
    }
    throw DbException.withMessageSuffix(
        ErrorCode.DATA_INTEGRITY, "dynamic field value is not a JSON object");
  }
}
