package io.elanus.engine.expr.parse;

import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;

/// Decodes numeric and string literals. Range errors name Go's `strconv` functions, as those of
/// Milvus do.
///
/// Thread-safe.
final class Literals {
  private Literals() {}

  /// Parses a decimal, octal, hexadecimal or binary integer. Values outside int64 are rejected.
  static long integer(String text, boolean negative) {
    int radix = 10;
    int skip = 0;
    if (text.length() > 1 && text.charAt(0) == '0') {
      char marker = Character.toLowerCase(text.charAt(1));
      radix = marker == 'x' ? 16 : marker == 'b' ? 2 : 8;
      skip = radix == 8 ? 1 : 2;
    }
    try {
      String digits = text.substring(skip);
      return Long.parseLong(negative ? "-" + digits : digits, radix);
    } catch (NumberFormatException e) {
      throw rangeFailure("strconv.ParseInt", text);
    }
  }

  /// Parses a decimal or hexadecimal floating-point number. Values that overflow a double are
  /// rejected.
  static double floating(String text) {
    double value = Double.parseDouble(text);
    if (Double.isInfinite(value)) {
      throw rangeFailure("strconv.ParseFloat", text);
    }
    return value;
  }

  private static ParseFailure rangeFailure(String function, String text) {
    return ParseFailure.planError(function + ": parsing \"" + text + "\": value out of range");
  }

  /// Strips the prefix and quotes of a string literal and resolves its escape sequences.
  static String string(String literal) {
    int open = quoteAt(literal);
    int end = literal.length() - 1;
    if (isRaw(literal, open) || literal.indexOf('\\') < 0) {
      return literal.substring(open + 1, end);
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream(literal.length());
    int i = open + 1;
    while (i < end) {
      char c = literal.charAt(i);
      if (c == '\\') {
        i = escape(literal, i + 1, end, out);
      } else {
        int codePoint = literal.codePointAt(i);
        put(out, codePoint);
        i += Character.charCount(codePoint);
      }
    }
    return out.toString(StandardCharsets.UTF_8);
  }

  /// Decodes a string literal used as a regular expression. Only escaped quotes and backslashes are
  /// resolved; other escapes are left to the regex parser.
  static String regex(String literal) {
    int open = quoteAt(literal);
    char quote = literal.charAt(open);
    String inner = literal.substring(open + 1, literal.length() - 1);
    if (isRaw(literal, open)) {
      return inner;
    }
    StringBuilder out = new StringBuilder(inner.length());
    for (int i = 0; i < inner.length(); i++) {
      char c = inner.charAt(i);
      if (c == '\\' && i + 1 < inner.length()) {
        char next = inner.charAt(++i);
        if (next != quote && next != '\\') {
          out.append(c);
        }
        out.append(next);
      } else {
        out.append(c);
      }
    }
    return out.toString();
  }

  private static int quoteAt(String literal) {
    int open = 0;
    while (literal.charAt(open) != '"' && literal.charAt(open) != '\'') {
      open++;
    }
    return open;
  }

  /// Returns whether the literal has the prefix `r` or `R`.
  private static boolean isRaw(String literal, int open) {
    return open == 1 && (literal.charAt(0) | 0x20) == 'r';
  }

  private static void put(ByteArrayOutputStream out, int codePoint) {
    if (codePoint < 128) {
      out.write(codePoint);
    } else {
      out.writeBytes(Character.toString(codePoint).getBytes(StandardCharsets.UTF_8));
    }
  }

  /// Decodes the escape sequence whose backslash precedes `i` and returns its end offset.
  private static int escape(String s, int i, int end, ByteArrayOutputStream out) {
    char c = s.charAt(i);
    int simple = simpleEscape(c);
    if (simple >= 0) {
      out.write(simple);
      return i + 1;
    }
    if (c >= '0' && c <= '7') {
      int value = 0;
      int j = i;
      while (j < end && j < i + 3 && s.charAt(j) >= '0' && s.charAt(j) <= '7') {
        value = value * 8 + s.charAt(j++) - '0';
      }
      out.write(value);
      return j;
    }
    // The escape x gives one byte, and u and U give a code point. Unknown or malformed escapes keep
    // their backslash.
    int digits = c == 'x' ? 2 : c == 'u' ? 4 : c == 'U' ? 8 : 0;
    int value = digits == 0 ? -1 : hex(s, i + 1, Math.min(end, i + 1 + digits), digits);
    if (value < 0) {
      out.write('\\');
      return i;
    }
    if (digits == 2) {
      out.write(value);
      return i + 3;
    }
    int after = i + 1 + digits;
    // Combines a surrogate pair. The second escape has six characters.
    if (Character.isHighSurrogate((char) value) && s.startsWith("\\u", after)) {
      int low = hex(s, after + 2, Math.min(end, after + 6), 4);
      if (low >= 0 && Character.isLowSurrogate((char) low)) {
        put(out, Character.toCodePoint((char) value, (char) low));
        return after + 6;
      }
    }
    put(out, value);
    return after;
  }

  /// Returns the ASCII code of a single-character C escape sequence, or -1 if `c` is not one.
  private static int simpleEscape(char c) {
    return switch (c) {
      case 'a' -> 7;
      case 'b' -> 8;
      case 'f' -> 12;
      case 'n' -> 10;
      case 'r' -> 13;
      case 't' -> 9;
      case 'v' -> 11;
      case '\\', '\'', '"', '?' -> c;
      default -> -1;
    };
  }

  /// Parses exactly `digits` hex digits. Returns -1 if they are malformed or not a valid code
  /// point.
  private static int hex(String s, int from, int to, int digits) {
    if (to - from != digits) {
      return -1;
    }
    int value = 0;
    for (int i = from; i < to; i++) {
      int digit = Character.digit(s.charAt(i), 16);
      if (digit < 0 || value > 0x10ffff) {
        return -1;
      }
      value = value * 16 + digit;
    }
    return Character.isValidCodePoint(value) ? value : -1;
  }
}
