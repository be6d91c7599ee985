package io.elanus.engine.expr.json;

import io.elanus.base.work.WorkScope;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.io.JsonStringEncoder;

/// Writes JSON values so that equal ones have the same text: without whitespace or needless
/// escapes, with integral numbers as integers, and with the members of objects sorted by name.
///
/// Thread-safe.
final class CanonicalJson {
  /// The heap of an element or member of an open container, without its characters.
  private static final int ITEM_BYTES = 128;

  private CanonicalJson() {}

  /// An array or object whose end has not been read yet.
  private static final class Container {
    final List<String> elements = new ArrayList<>(0);
    final Map<String, String> members = new TreeMap<>();

    /// The name of the member being read, or null in an array.
    @Nullable String name;

    void add(String value) {
      if (name == null) {
        elements.add(value);
      } else {
        members.putIfAbsent(name, value); // The first of duplicate keys wins, as in filters.
      }
    }

    String toText(JsonToken end) {
      return end == JsonToken.END_ARRAY
          ? "[" + String.join(",", elements) + "]"
          : members.entrySet().stream()
              .map(member -> quote(member.getKey()) + ":" + member.getValue())
              .collect(Collectors.joining(",", "{", "}"));
    }
  }

  /// Returns the text of the value that starts at the parser's current token, `first`.
  static String of(JsonParser parser, JsonToken first) {
    if (!first.isStructStart()) {
      return scalar(parser, first);
    }
    try (var _ = WorkScope.temporary()) {
      // The depth of documents is not limited, so this must not recurse.
      Deque<Container> open = new ArrayDeque<>();
      for (JsonToken token = first; ; token = parser.nextToken()) {
        WorkScope.checkCancelled();
        WorkScope.reserve(ITEM_BYTES);
        if (token.isStructStart()) {
          open.push(new Container());
        } else if (token == JsonToken.PROPERTY_NAME) {
          open.getFirst().name = parser.currentName();
        } else {
          String value = token.isStructEnd() ? open.pop().toText(token) : scalar(parser, token);
          if (open.isEmpty()) {
            return value;
          }
          open.getFirst().add(value);
        }
      }
    }
  }

  private static String scalar(JsonParser parser, JsonToken token) {
    if (token == JsonToken.VALUE_STRING) {
      return quote(parser.getString());
    }
    if (JsonPredicates.isLong(parser, token)) {
      return Long.toString(parser.getLongValue());
    }
    if (token == JsonToken.VALUE_NUMBER_INT && roundingError(parser).signum() != 0) {
      return parser.getBigIntegerValue().toString();
    }
    return token.isNumeric() ? number(parser.getDoubleValue()) : parser.getString();
  }

  /// Returns by how much the current integer exceeds the nearest double, or 0 if that is infinite.
  static BigInteger roundingError(JsonParser parser) {
    BigInteger integer = parser.getBigIntegerValue();
    double nearest = integer.doubleValue();
    return Double.isFinite(nearest)
        ? integer.subtract(new BigDecimal(nearest).toBigInteger())
        : BigInteger.ZERO;
  }

  /// Returns a string literal. It escapes unpaired surrogates, which UTF-8 cannot encode.
  static String quote(String text) {
    StringBuilder escaped = new StringBuilder(text.length());
    JsonStringEncoder.getInstance().quoteAsString(text, escaped);
    StringBuilder out = new StringBuilder(escaped.length() + 2).append('"');
    for (int i = 0; i < escaped.length(); ) {
      int c = escaped.codePointAt(i);
      if (Character.getType(c) == Character.SURROGATE) {
        out.append("\\u").append(Integer.toHexString(c));
      } else {
        out.appendCodePoint(c);
      }
      i += Character.charCount(c);
    }
    return out.append('"').toString();
  }

  static String number(double value) {
    if (Double.isInfinite(value)) {
      return value > 0 ? "1e999" : "-1e999"; // JSON has no other way to spell it.
    }
    return isLong(value) ? Long.toString((long) value) : Double.toString(value);
  }

  private static boolean isLong(double value) {
    return value == Math.rint(value) && value >= -0x1p63 && value < 0x1p63;
  }
}
