package io.elanus.engine.expr.json;

import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.work.WorkScope;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/// Copies single values out of JSON documents into a column of their type.
///
/// Confined to the caller.
public final class JsonScalarExtractor implements JsonPathReader.ValuePredicate {
  private final @Nullable DataType type;
  private final ColumnBuilder out;
  private byte[] document = {};

  /// `type` is BOOL, an integer or VARCHAR; null takes the JSON text of whatever is there.
  public JsonScalarExtractor(@Nullable DataType type, ColumnBuilder out) {
    this.type = type;
    this.out = out;
  }

  /// The UTF-8 bytes of the text at `path`; null when there is none.
  public static byte @Nullable [] stringAt(byte[] json, List<String> path) {
    try (var _ = WorkScope.temporary()) {
      ColumnBuilder out = new ColumnBuilder(DataType.VARCHAR, 0, 1);
      return new JsonScalarExtractor(DataType.VARCHAR, out).extract(json, path)
          ? out.build().bytesAt(0)
          : null;
    }
  }

  /// Adds the value at `path`; false when there is none of the type, and then nothing was added.
  public boolean extract(byte[] json, List<String> path) {
    document = json;
    return JsonPathReader.evaluate(json, 0, json.length, path, this);
  }

  @Override
  public boolean whenMissing() {
    return false;
  }

  @Override
  public boolean test(JsonParser parser, JsonToken token) {
    if (token == JsonToken.VALUE_NULL) {
      return false;
    }
    if (type == null) {
      out.addBytes(rawJson(parser, token));
      return true;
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

  private byte[] rawJson(JsonParser parser, JsonToken token) {
    int from = (int) parser.currentTokenLocation().getByteOffset();
    if (token.isNumeric()) {
      return parser.getString().getBytes(StandardCharsets.US_ASCII);
    }
    if (token == JsonToken.VALUE_STRING) {
      int _ = parser.getStringLength(); // The parser is behind the text once it was read.
    } else {
      parser.skipChildren();
    }
    return Arrays.copyOfRange(document, from, (int) parser.currentLocation().getByteOffset());
  }

  private boolean addBool(boolean value) {
    out.addBool(value);
    return true;
  }

  private boolean addText(String value) {
    out.addString(value);
    return true;
  }

  /// A number that the type can't hold is no value of it.
  private boolean addInteger(long value) {
    int unusedBits = type == null ? 0 : 64 - 8 * type.widthBytes(0);
    if (value << unusedBits >> unusedBits != value) {
      return false;
    }
    out.addInteger(value);
    return true;
  }
}
