package io.elanus.common.ingest;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import java.math.BigDecimal;
import java.math.MathContext;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.exc.StreamReadException;
import tools.jackson.core.io.NumberInput;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.databind.util.RawValue;

/// Parses JSON so that a number is rounded at most once, to the type in which it is stored.
///
/// Thread-safe: stateless. The parser's limit on nesting bounds the recursion.
public enum ExactJson {
  /// Preserves the digits of numbers. The resulting tree is only suitable for serialization.
  VERBATIM,
  FLOAT,
  DOUBLE,

  /// Like [#DOUBLE], but see [#lossless]. For speed, that does not apply to the rest of a long list
  /// of numbers, which is a vector.
  LOSSLESS;

  private static final int LOSSLESS_ELEMENTS = 16;

  /// A `double` keeps any number of this many digits.
  private static final int SAFE_DIGITS = 15;

  private static final JsonNodeFactory NODES = JsonNodeFactory.instance;

  /// Returns the parser for the member `name` of a row.
  public static ExactJson of(CollectionSchema schema, String name) {
    FieldSchema field = schema.field(name);
    if (field == null) {
      return schema.struct(name) == null ? VERBATIM : DOUBLE;
    }
    return of(field);
  }

  /// Returns the parser for the values of `field`.
  public static ExactJson of(FieldSchema field) {
    DataType type = field.type() == DataType.ARRAY ? field.arrayElement() : field.type();
    if (type == DataType.JSON) {
      return VERBATIM;
    }
    return type == DataType.FLOAT || type.isVector() ? FLOAT : DOUBLE;
  }

  /// Parses a string; throws a `JacksonException` unless it is exactly one JSON value.
  public JsonNode read(String json) {
    try (JsonParser parser = JsonText.mapper().createParser(json)) {
      parser.nextToken();
      JsonNode value = read(parser);
      if (parser.nextToken() != null) {
        throw new StreamReadException(parser, "expected a single JSON value");
      }
      return value;
    }
  }

  /// Reads the value that starts at the current token, and stops at its last token.
  public JsonNode read(JsonParser parser) {
    return switch (parser.currentToken()) {
      case START_OBJECT -> {
        ObjectNode object = NODES.objectNode();
        while (parser.nextToken() != JsonToken.END_OBJECT) {
          String name = parser.currentName();
          parser.nextToken();
          object.set(name, read(parser));
        }
        yield object;
      }
      case START_ARRAY -> {
        ArrayNode array = NODES.arrayNode();
        while (parser.nextToken() != JsonToken.END_ARRAY) {
          boolean rounds =
              this == LOSSLESS
                  && array.size() >= LOSSLESS_ELEMENTS
                  && parser.hasToken(JsonToken.VALUE_NUMBER_FLOAT);
          array.add((rounds ? DOUBLE : this).read(parser));
        }
        yield array;
      }
      case VALUE_STRING -> NODES.stringNode(parser.getString());
      case VALUE_NUMBER_INT ->
          parser.getNumberType() == JsonParser.NumberType.BIG_INTEGER
              ? NODES.numberNode(parser.getBigIntegerValue())
              : NODES.numberNode(parser.getLongValue());
      case VALUE_NUMBER_FLOAT -> real(parser.getString());
      case VALUE_TRUE, VALUE_FALSE -> NODES.booleanNode(parser.getBooleanValue());
      case VALUE_NULL -> NODES.nullNode();
      case null, default -> throw new StreamReadException(parser, "expected a JSON value");
    };
  }

  private JsonNode real(String digits) {
    return switch (this) {
      case VERBATIM -> NODES.rawValueNode(new RawValue(digits));
      case FLOAT -> NODES.numberNode(NumberInput.parseFloat(digits, /* useFastParser= */ true));
      case DOUBLE -> NODES.numberNode(NumberInput.parseDouble(digits, /* useFastParser= */ true));
      case LOSSLESS -> {
        JsonNode rounded = DOUBLE.real(digits);
        double value = rounded.doubleValue();
        yield digits.length() <= SAFE_DIGITS || value == 0 || Double.isInfinite(value)
            ? rounded
            : lossless(new BigDecimal(digits));
      }
    };
  }

  /// Returns a `double` if printing that with as many digits gives `number` again, and otherwise a
  /// decimal.
  public static JsonNode lossless(BigDecimal number) {
    double rounded = number.doubleValue();
    boolean isKept =
        Double.isFinite(rounded)
            && ((number.precision() <= SAFE_DIGITS && Math.abs(rounded) >= Double.MIN_NORMAL)
                || BigDecimal.valueOf(rounded).compareTo(number) == 0
                || new BigDecimal(rounded)
                        .round(new MathContext(number.precision()))
                        .compareTo(number)
                    == 0);
    return isKept ? NODES.numberNode(rounded) : NODES.numberNode(number);
  }
}
