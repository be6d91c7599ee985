package io.elanus.engine.expr.json;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import java.util.List;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/// What rows are ordered by when it is a place in their JSON documents: columns to be compared one
/// after the other. False comes before true, then numbers, then texts; whatever else is there, and
/// nothing at all, is null in the first column.
///
/// Confined to the caller.
public final class JsonSortKeys {
  private final ColumnBuilder kinds;
  private final ColumnBuilder numbers;
  private final ColumnBuilder strings;

  private JsonSortKeys(int rows) {
    kinds = new ColumnBuilder(DataType.INT8, 0, rows);
    numbers = new ColumnBuilder(DataType.DOUBLE, 0, rows);
    strings = new ColumnBuilder(DataType.VARCHAR, 0, rows);
  }

  /// The keys of all rows of `documents`, a JSON column.
  public static List<Column> of(Column documents, List<String> path) {
    JsonSortKeys keys = new JsonSortKeys(documents.rows());
    JsonPathReader.ValuePredicate appender = keys.new KeyAppender();
    for (int row = 0; row < documents.rows(); row++) {
      byte[] json = documents.isNull(row) ? new byte[0] : documents.bytesAt(row);
      boolean _ = JsonPathReader.evaluate(json, 0, json.length, path, appender);
    }
    return List.of(keys.kinds.build(), keys.numbers.build(), keys.strings.build());
  }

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
