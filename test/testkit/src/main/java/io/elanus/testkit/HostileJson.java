package io.elanus.testkit;

import io.elanus.base.random.Rng;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Generates JSON documents with mixed types, extreme numbers, duplicate and escaped keys and deep
/// nesting, and filters that draw on the same keys and values, so that they often match.
///
/// Not thread-safe.
public final class HostileJson {
  private static final String LONG_KEY = "k".repeat(300);
  private static final String URL = "https://example.com/a/rather/long/path/to/the/documents/";

  /// Numbers that are valid in documents and in filters.
  private static final String[] NUMBERS =
      ("0 -0 0.0 -0.0 1 1.0 -1 2 1e0 1E2 100 0.5 -2.5 255 256 65536 1e-320 1e308 9007199254740992"
              + " 9007199254740993 9007199254740992.0 9223372036854775807 -9223372036854775807"
              + " 9.223372036854775808e18 -9.223372036854775808e18")
          .split(" ");

  private static final String[] STRINGS = {
    "", "a", "ab", "abc", "b", "1", "true", "?", "%", "é", "日本", "～", "😀", "a\\\"b", "a\\\\b"
  };

  /// Values that only documents have.
  private static final String[] ODD_VALUES =
      ("null null {} [] [null] [[],{}] {\"a\":null} {\"a\":null,\"a\":1} 9223372036854775808"
              + " -9223372036854775808 123456789012345678901234567890 \"\\u0061\" \"\\ud800\""
              + " \"\\ud83d\\ude00\" \"a\\u0000\"")
          .split(" ");

  private static final String[] KEYS = {
    "a", "a", "b", "b", "c", "0", "1", "64", "é", "?", "Aa", "BB"
  };
  private static final String[] COMPARISONS = {"==", "==", "!=", "<", "<=", ">", ">="};

  private final Rng rng;

  public HostileJson(Rng rng) {
    this.rng = rng;
  }

  /// Returns a document whose root is usually an object.
  public String document() {
    return Seeds.oneIn(rng, 20) ? value(2) : object();
  }

  /// Returns a document whose root is an object.
  public String object() {
    return "{%s\"n\":%s,\"s\":%s,\"tags\":%s}"
        .formatted(
            Seeds.oneIn(rng, 5) ? "" : join(1 + rng.nextInt(4), () -> member(2)) + ",",
            Seeds.oneIn(rng, 10) ? value(0) : number(),
            Seeds.oneIn(rng, 10) ? value(0) : quote(longString()),
            "[" + join(rng.nextInt(Seeds.oneIn(rng, 50) ? 80 : 5), this::scalar) + "]");
  }

  private String member(int depth) {
    String key = Seeds.oneIn(rng, 30) ? pick("\\u0061", "\\ud83d\\ude00", "", "01") : key();
    return quote(key) + pick(":", ":", " : ") + value(depth);
  }

  private String key() {
    return switch (rng.nextInt(40)) {
      case 0 -> LONG_KEY;
      case 1, 2, 3 -> "rare" + rng.nextInt(200);
      default -> pick(KEYS);
    };
  }

  private String value(int depth) {
    if (Seeds.oneIn(rng, 500)) {
      int levels = 1 + rng.nextInt(140);
      return "{\"a\":".repeat(levels) + scalar() + "}".repeat(levels);
    }
    return switch (rng.nextInt(depth == 0 ? 6 : 10)) {
      case 0 -> pick(ODD_VALUES);
      case 6, 7 -> "{" + join(rng.nextInt(4), () -> member(depth - 1)) + "}";
      case 8, 9 -> "[" + join(rng.nextInt(4), () -> value(depth - 1)) + "]";
      default -> scalar();
    };
  }

  private String scalar() {
    return switch (rng.nextInt(8)) {
      case 0 -> pick("true", "false");
      case 1, 2, 3 -> number();
      default -> quote(string());
    };
  }

  private String number() {
    return switch (rng.nextInt(4)) {
      case 0 -> Integer.toString(rng.nextInt(600) - 100);
      case 1 -> Double.toString((rng.nextInt(600) - 100) / 4.0);
      default -> pick(NUMBERS);
    };
  }

  private String string() {
    return switch (rng.nextInt(12)) {
      case 0 -> longString();
      case 1, 2, 3 -> Seeds.word(rng, 5);
      default -> pick(STRINGS);
    };
  }

  /// Returns a string from a set that is too large to be stored in full. Its members share prefixes
  /// of all lengths, and some have equal hash codes.
  private String longString() {
    String start = URL.substring(0, Seeds.oneIn(rng, 2) ? URL.length() : rng.nextInt(URL.length()));
    return Seeds.oneIn(rng, 8)
        ? start
        : start + Seeds.word(rng, 3) + "é".repeat(200) + pick("Aa", "BB");
  }

  /// Returns a filter on the JSON field `field`. The parser rejects a few of them.
  public String filter(String field) {
    return switch (rng.nextInt(10)) {
      case 0 -> "not (" + filter(field) + ")";
      case 1 -> "(" + filter(field) + ") and (" + filter(field) + ")";
      case 2 -> "(" + filter(field) + ") or (" + filter(field) + ")";
      case 3 -> stringCondition(field + "[\"s\"]", () -> quote(longString()));
      case 4 -> arrayCondition(field + "[\"tags\"]");
      default -> condition(path(field));
    };
  }

  private String path(String field) {
    return field
        + switch (rng.nextInt(20)) {
          case 0 -> "";
          case 1 -> "[\"a\"]".repeat(1 + rng.nextInt(140));
          case 2, 3 -> "[\"tags\"][" + pick("0", "1", "3", "63", "64", "70") + "]";
          case 4, 5, 6 -> "[\"n\"]";
          case 7, 8, 9, 10 -> step() + step();
          case 11 -> step() + step() + step();
          default -> step();
        };
  }

  private String step() {
    return "[" + (Seeds.oneIn(rng, 8) ? pick("0", "1") : quote(key())) + "]";
  }

  private String condition(String path) {
    return switch (rng.nextInt(12)) {
      case 0 -> pick("exists " + path, path + " is null", path + " is not null");
      case 1 -> String.join(" ", number(), pick("<", "<="), path, pick("<", "<="), number());
      case 2 ->
          String.join(
              " ",
              path,
              pick("+", "-", "*", "/", "%", "&"),
              pick("1", "2", "-3", "0.5", "9223372036854775807"),
              pick(COMPARISONS),
              number());
      case 3, 4 -> path + pick(" in ", " not in ") + list(this::constant);
      case 5, 6 -> arrayCondition(path);
      case 7, 8 -> stringCondition(path, () -> quote(string()));
      default -> path + " " + pick(COMPARISONS) + " " + constant();
    };
  }

  private String stringCondition(String path, Supplier<String> constant) {
    String text = constant.get();
    String start =
        text.matches("\"[^\\\\😀]+\"")
            ? text.substring(1, 1 + rng.nextInt(text.length() - 1))
            : "a";
    return switch (rng.nextInt(8)) {
      case 0, 1 -> path + " like " + quote(start + pick("%", "%", "_%", "%a", ""));
      case 2 -> path + " like " + quote(pick("%b%", "%Aa", "_", "%", ""));
      case 3 -> path + pick(" =~ ", " !~ ") + quote(pick("^a", "b+$", "BB", "."));
      case 4 -> path + " in " + list(constant);
      case 5 -> text + " <= " + path + " < " + constant.get();
      default -> path + " " + pick(COMPARISONS) + " " + text;
    };
  }

  private String arrayCondition(String path) {
    return switch (rng.nextInt(5)) {
      case 0 -> "array_length(%s) %s %s".formatted(path, pick(COMPARISONS), pick("0", "2", "70"));
      case 1 -> "json_contains_any(%s, %s)".formatted(path, list(this::constant));
      case 2 -> "json_contains_all(%s, %s)".formatted(path, list(() -> quote(pick(STRINGS))));
      default -> "json_contains(%s, %s)".formatted(path, constant());
    };
  }

  private String constant() {
    return Seeds.oneIn(rng, 12) ? "[" + join(rng.nextInt(3), this::scalar) + "]" : scalar();
  }

  private String list(Supplier<String> element) {
    return "[" + join(rng.nextInt(Seeds.oneIn(rng, 5) ? 200 : 4), element) + "]";
  }

  private static String join(int count, Supplier<String> element) {
    return Stream.generate(element).limit(count).collect(Collectors.joining(","));
  }

  private static String quote(String text) {
    return '"' + text + '"';
  }

  private String pick(String... choices) {
    return choices[rng.nextInt(choices.length)];
  }
}
