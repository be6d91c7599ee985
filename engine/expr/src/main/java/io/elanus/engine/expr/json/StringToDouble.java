package io.elanus.engine.expr.json;

import io.elanus.engine.expr.tree.Value;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/// Applies a predicate on numbers to the strings that start with a number too.
///
/// Immutable.
public final class StringToDouble implements JsonPathReader.ValuePredicate {
  /// The prefix that C's `strtod` accepts, as Milvus does, except NaN.
  private static final Pattern NUMBER =
      Pattern.compile(
          "\\s*+(?<number>[+-]?(?:"
              + "0x(?<hex>\\p{XDigit}++\\.?\\p{XDigit}*+|\\.\\p{XDigit}++)(?<power>p[+-]?\\d++)?"
              + "|(?<decimal>\\d++\\.?\\d*+|\\.\\d++)(?:e[+-]?\\d++)?"
              + "|inf))",
          Pattern.CASE_INSENSITIVE);

  final JsonPredicates.Numeric predicate;

  public StringToDouble(JsonPredicates.Numeric predicate) {
    this.predicate = predicate;
  }

  /// Returns the number at the start of `text`, or null if there is none or it is outside the range
  /// of normal doubles. Index files depend on the result.
  static @Nullable Value parse(String text) {
    Matcher matcher = NUMBER.matcher(text);
    if (!matcher.lookingAt()) {
      return null;
    }
    String number = matcher.group("number");
    String hex = matcher.group("hex");
    String digits = hex == null ? matcher.group("decimal") : hex;
    if (digits == null) {
      return Value.of(number.startsWith("-") ? Double.NEGATIVE_INFINITY : Double.POSITIVE_INFINITY);
    }
    double real =
        Double.parseDouble(
            (hex != null && matcher.group("power") == null) ? number + "p0" : number);
    double magnitude = Math.abs(real);
    if (Double.isInfinite(real)
        || (magnitude < Double.MIN_NORMAL && digits.chars().anyMatch(c -> c > '0'))) {
      return null;
    }
    // Large integers, such as ids, must equal the same constant although a double rounds them.
    boolean isInteger = matcher.end("decimal") == matcher.end() && digits.indexOf('.') < 0;
    return (isInteger && magnitude < 0x1p63) ? Value.of(Long.parseLong(number)) : Value.of(real);
  }

  @Override
  public boolean test(JsonParser parser, JsonToken token) {
    return token == JsonToken.VALUE_STRING
        ? test(parser.getString())
        : predicate.test(parser, token);
  }

  boolean test(String text) {
    if (predicate instanceof JsonPredicates.In in && in.set.contains(text)) {
      return true;
    }
    Value number = parse(text);
    return number == null ? whenMissing() : predicate.testNumber(number);
  }

  @Override
  public boolean whenMissing() {
    return predicate.whenMissing();
  }

  @Override
  public @Nullable List<JsonIndexKeys.TypedRange> indexRanges() {
    List<JsonIndexKeys.TypedRange> plain = predicate.indexRanges();
    if (plain == null) {
      return null;
    }
    List<JsonIndexKeys.TypedRange> ranges = new ArrayList<>(plain);
    for (JsonIndexKeys.TypedRange range : plain) {
      if (range.type() == JsonIndexKeys.NUMBER) {
        ranges.add(
            new JsonIndexKeys.TypedRange(JsonIndexKeys.CAST_TEXT, range.range(), range.isExact()));
      }
    }
    return ranges;
  }
}
