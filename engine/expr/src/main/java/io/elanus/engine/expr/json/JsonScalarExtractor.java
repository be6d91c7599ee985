package io.elanus.engine.expr.json;

import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.work.WorkScope;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/// Extracts the value at a path from JSON documents into a typed column.
///
/// Not thread-safe.
public final class JsonScalarExtractor implements JsonPathReader.ValuePredicate {
  private final @Nullable DataType type;
  private final ColumnBuilder out;

  /// Creates an extractor that appends to `out`.
  ///
  /// @param type BOOL, VARCHAR or an integer type; null extracts the canonical JSON text of any
  ///   value
  public JsonScalarExtractor(@Nullable DataType type, ColumnBuilder out) {
    this.type = type;
    this.out = out;
  }

  /// Returns the UTF-8 bytes of the string at `path`, or null if there is no string.
  public static byte @Nullable [] stringAt(byte[] json, List<String> path) {
    try (var _ = WorkScope.temporary()) {
      ColumnBuilder out = new ColumnBuilder(DataType.VARCHAR, /* dim= */ 0, /* expectedRows= */ 1);
      return new JsonScalarExtractor(DataType.VARCHAR, out).extract(json, path)
          ? out.build().bytesAt(0)
          : null;
    }
  }

  /// Appends the value at `path`. Returns false and appends nothing if the value is missing, null
  /// or of another type.
  public boolean extract(byte[] json, List<String> path) {

    return JsonPathReader.evaluate(json, 0, json.length, path, this);
  }

  @Override
  public boolean whenMissing() {
    return false;
  }

  /// Appends the current value if it has the requested type, and returns whether it did.
  @Override
  public boolean test(JsonParser parser, JsonToken token) {
    if (token == JsonToken.VALUE_NULL) {
      return false;
    }
    if (type == null) {
      return addText(CanonicalJson.of(parser, token));
    }
    if (type == DataType.BOOL) {
      return JsonPredicates.isBool(token) && addBool(token == JsonToken.VALUE_TRUE);
    }
    if (type == DataType.VARCHAR) {
      return token == JsonToken.VALUE_STRING && addText(parser.getString());
    }
    return token == JsonToken.VALUE_NUMBER_INT
        && JsonPredicates.isLong(parser, token)
        && addInteger(parser.getLongValue());
  }

  private boolean addBool(boolean value) {
    out.addBool(value);
    return true;
  }

  private boolean addText(String value) {
    out.addString(value);
    return true;
  }

  /// Appends an integer, or returns false if it overflows the target type.
  private boolean addInteger(long value) {
    // The value fits if sign-extending its low bits leaves it unchanged.
    int unusedBits = type == null ? 0 : 64 - 8 * type.widthBytes(/* dim= */ 0);
    if (value << unusedBits >> unusedBits != value) {
      return false;
    }
    out.addInteger(value);
    return true;
  }
}
