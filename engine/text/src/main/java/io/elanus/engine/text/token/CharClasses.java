package io.elanus.engine.text.token;

import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/// Character class predicates on code points.
///
/// Thread-safe.
public final class CharClasses {
  private CharClasses() {}

  static boolean isAsciiWhitespace(int c) {
    return c == ' ' || c == '\t' || c == '\n' || c == '\r' || c == '\f';
  }

  static boolean isNumeric(int c) {
    int type = Character.getType(c);
    return type == Character.DECIMAL_DIGIT_NUMBER
        || type == Character.LETTER_NUMBER
        || type == Character.OTHER_NUMBER;
  }

  private static boolean isAsciiLetter(int c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
  }

  private static boolean isAsciiDigit(int c) {
    return c >= '0' && c <= '9';
  }

  private static boolean isAsciiPunctuation(int c) {
    return c > ' ' && c < 127 && !isAsciiLetter(c) && !isAsciiDigit(c);
  }

  /// Returns whether `c` has the Unicode White_Space property.
  public static boolean isWhitespace(int c) {
    // Tab to carriage return, and NEL, are control characters that isSpaceChar does not cover.
    return (c >= 9 && c <= 13) || c == 0x85 || Character.isSpaceChar(c);
  }

  /// Returns whether `c` is in the Unicode general category P.
  public static boolean isPunctuation(int c) {
    return switch (Character.getType(c)) {
      case Character.CONNECTOR_PUNCTUATION,
          Character.DASH_PUNCTUATION,
          Character.START_PUNCTUATION,
          Character.END_PUNCTUATION,
          Character.INITIAL_QUOTE_PUNCTUATION,
          Character.FINAL_QUOTE_PUNCTUATION,
          Character.OTHER_PUNCTUATION ->
          true;
      default -> false;
    };
  }

  private static boolean isSymbol(int c) {
    return switch (Character.getType(c)) {
      case Character.MATH_SYMBOL,
          Character.CURRENCY_SYMBOL,
          Character.MODIFIER_SYMBOL,
          Character.OTHER_SYMBOL ->
          true;
      default -> false;
    };
  }

  public static boolean isHan(int c) {
    // No Han character is below U+2E80, which saves the script lookup for most other text.
    return c >= 0x2E80 && Character.UnicodeScript.of(c) == Character.UnicodeScript.HAN;
  }

  public static boolean isAsciiAlphanumeric(int c) {
    return isAsciiLetter(c) || isAsciiDigit(c);
  }

  /// Returns the class for a `char_group` delimiter name, or null if the name is unknown.
  public static @Nullable IntPredicate ofName(String name) {
    return switch (name) {
      case "whitespace" -> CharClasses::isWhitespace;
      case "letter" -> Character::isAlphabetic;
      // In Milvus, "digit" also matches only 0 to 9.
      case "digit", "ascii_digit" -> CharClasses::isAsciiDigit;
      case "punctuation" -> CharClasses::isPunctuation;
      case "symbol" -> CharClasses::isSymbol;
      case "ascii_whitespace" -> CharClasses::isAsciiWhitespace;
      case "ascii_letter" -> CharClasses::isAsciiLetter;
      case "ascii_punctuation" -> CharClasses::isAsciiPunctuation;
      default -> null;
    };
  }
}
