package io.elanus.cli.source;

import io.elanus.common.ingest.ExactJson;
import java.math.BigDecimal;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;

/// The two ways to write a number: `1,299.50` and `1.299,50`. In both, a space or an apostrophe can
/// also group the thousands.
public enum DecimalMark {
  POINT('.', "\\.\\d*+", ","),
  COMMA(',', "(?<=\\d),\\d++", ".");

  /// A `double` has no more digits, and longer texts are slow to convert.
  private static final int MAX_CHARS = 400;

  final char symbol;
  private final Pattern pattern;

  DecimalMark(char symbol, String fraction, String grouping) {
    this.symbol = symbol;
    this.pattern =
        Pattern.compile(
            "[-−]?(?=\\.?\\d)(?:0|[1-9]\\d*+|[1-9]\\d{0,2}([%s'’ \u00a0\u202f])\\d{3}(?:\\1\\d{3})*+)?(%s(?:[eE][-+]?\\d{1,3})?|[eE][-+]\\d{1,3})?"
                .formatted(grouping, fraction));
  }

  /// Returns the number with all its digits, or null if `text` is none. Neither are codes such as
  /// `007`, `+49` and `12E3`, nor integers beyond 64 bits.
  @Nullable JsonNode read(String text) {
    Matcher number = pattern.matcher(text);
    if (text.length() > MAX_CHARS || !number.matches()) {
      return null;
    }
    String digits = number.group(1) == null ? text : text.replace(number.group(1), "");
    BigDecimal value = new BigDecimal(digits.replace(symbol, '.').replace('−', '-'));
    if (number.group(2) != null) {
      return ExactJson.lossless(value);
    }
    return value.unscaledValue().bitLength() < Long.SIZE
        ? JsonNodeFactory.instance.numberNode(value.longValue())
        : null;
  }
}
