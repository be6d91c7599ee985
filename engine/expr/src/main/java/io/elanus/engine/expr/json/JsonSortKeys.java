package io.elanus.engine.expr.json;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import java.util.List;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/// Builds the sort keys for ordering rows by a JSON path. The order is false, true, numbers,
/// strings. Any other value, and a missing one, has a null key.
///
/// The static method is thread-safe.
public final class JsonSortKeys {
  /// The type rank: 0 for false, 1 for true, 2 for a number and 3 for a string.
  private final ColumnBuilder kinds;

  private final ColumnBuilder numbers;
  private final ColumnBuilder strings;

  private JsonSortKeys(int rows) {
    kinds = new ColumnBuilder(DataType.INT8, /* dim= */ 0, rows);
    numbers = new ColumnBuilder(DataType.DOUBLE, /* dim= */ 0, rows);
    strings = new ColumnBuilder(DataType.VARCHAR, /* dim= */ 0, rows);
  }

  /// Returns three columns to compare in order: type rank, numeric value and string value. Each has
  /// one row per row of the JSON column `documents`.
  public static List<Column> of(Column documents, List<String> path) {
    JsonSortKeys keys = new JsonSortKeys(documents.rows());
    JsonPathReader.ValuePredicate appender = keys.new KeyAppender();
    for (int row = 0; row < documents.rows(); row++) {
      byte[] json = documents.isNull(row) ? new byte[0] : documents.bytesAt(row);
      boolean _ = JsonPathReader.evaluate(json, 0, json.length, path, appender);
    }
    return List.of(keys.kinds.build(), keys.numbers.build(), keys.strings.build());
  }

  /// Appends one row to the three columns. It is a predicate only to reuse the path lookup; its
  /// result is ignored.
  private final class KeyAppender implements JsonPathReader.ValuePredicate {
    @Override
    public boolean whenMissing() {
      kinds.addNull();
      numbers.addNull();
      strings.addNull();
      return false;
    }

    @Override
    public boolean test(JsonParser parser, JsonToken token) {
      boolean isText = token == JsonToken.VALUE_STRING;
      if (!isText && !token.isNumeric() && !JsonPredicates.isBool(token)) {
        return whenMissing();
      }
      kinds.addInteger(isText ? 3 : token.isNumeric() ? 2 : token == JsonToken.VALUE_TRUE ? 1 : 0);
      if (token.isNumeric()) {
        numbers.addDouble(parser.getDoubleValue());
      } else {
        numbers.addNull();
      }
      if (isText) {
        strings.addString(parser.getString());
      } else {
        strings.addNull();
      }
      return true;
    }
  }
}
