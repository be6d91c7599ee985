package io.elanus.role.proxy.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import io.elanus.base.work.WorkScope;
import io.elanus.common.ingest.ExactJson;
import io.elanus.common.ingest.JsonText;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// Projects and merges the JSON objects of the dynamic field. A value that is not an object throws
/// DATA_INTEGRITY.
public final class DynamicKeys {
  private static final byte[] EMPTY = "{}".getBytes(StandardCharsets.UTF_8);

  private DynamicKeys() {}

  /// Returns the column with only `keys` in each object, or unchanged if `keys` is empty. Missing
  /// keys stay absent, and the others keep their order and their text.
  public static Column trim(Column column, Set<String> keys) {
    return keys.isEmpty() ? column : retain(column, keys::contains);
  }

  /// Returns the column without `keys` in any object.
  public static Column without(Column column, Set<String> keys) {
    return keys.isEmpty() ? column : retain(column, key -> !keys.contains(key));
  }

  private static Column retain(Column column, Predicate<String> keys) {
    ColumnBuilder builder = new ColumnBuilder(DataType.JSON, /* dim= */ 0, column.rows());
    for (int i = 0; i < column.rows(); i++) {
      if (column.isNull(i)) {
        builder.addBytes(EMPTY);
        continue;
      }
      WorkScope.checkCancelled();
      builder.addBytes(trim(column.bytesAt(i), keys));
    }
    return builder.build();
  }

  /// Copies the text of the wanted members, so that no value is decoded or encoded.
  private static byte[] trim(byte[] json, Predicate<String> keys) {
    ByteArrayOutputStream kept = new ByteArrayOutputStream(json.length);
    kept.write('{');
    try (JsonParser parser = JsonText.mapper().createParser(json)) {
      if (parser.nextToken() != JsonToken.START_OBJECT) {
        throw notAnObject();
      }
      String name = parser.nextName();
      while (name != null) {
        boolean isWanted = keys.test(name);
        int start = tokenOffset(parser);
        parser.nextToken();
        parser.skipChildren();
        name = parser.nextName();
        if (isWanted) {
          if (kept.size() > 1) {
            kept.write(',');
          }
          kept.write(json, start, endOfValue(json, tokenOffset(parser)) - start);
        }
      }
    } catch (JacksonException e) {
      throw invalidJson(e);
    }
    kept.write('}');
    return kept.toByteArray();
  }

  private static int tokenOffset(JsonParser parser) {
    return (int) parser.currentTokenLocation().getByteOffset();
  }

  /// Returns the offset after the value that precedes the token at `next`.
  private static int endOfValue(byte[] json, int next) {
    int end = next;
    // No value ends with a comma or with whitespace.
    while (json[end - 1] == ',' || Character.isWhitespace(json[end - 1])) {
      end--;
    }
    return end;
  }

  /// Returns `stored` with the top-level keys of `update` added or replaced, sorted by key. Numbers
  /// keep their digits.
  public static byte[] merge(byte[] stored, byte[] update) {
    Map<String, JsonNode> merged = new TreeMap<>();
    object(stored).forEachEntry(merged::put);
    object(update).forEachEntry(merged::put);
    return JsonText.mapper().writeValueAsBytes(merged);
  }

  private static ObjectNode object(byte[] json) {
    try (JsonParser parser = JsonText.mapper().createParser(json)) {
      if (parser.nextToken() != null
          && ExactJson.VERBATIM.read(parser) instanceof ObjectNode object) {
        return object;
      }
    } catch (JacksonException e) {
      throw invalidJson(e);
    }
    throw notAnObject();
  }

  private static DbException invalidJson(JacksonException cause) {
    return DbException.withMessageSuffix(
            ErrorCode.DATA_INTEGRITY, "dynamic field value is not valid JSON")
        .causedBy(cause);
  }

  private static DbException notAnObject() {
    return DbException.withMessageSuffix(
        ErrorCode.DATA_INTEGRITY, "dynamic field value is not a JSON object");
  }
}
