package io.elanus.engine.documents;

import java.text.Normalizer;
import java.util.Locale;
import java.util.regex.Pattern;

/// A line of an [ExtractedText].
///
/// Not thread-safe.
final class Line {
  static final int TEXT = 0;
  static final int ROW = -1;
  static final int MAX_LEVEL = 9;

  private static final Pattern NOT_IN_KEY = Pattern.compile("[^\\p{L}\\p{N}]+");
  private static final Pattern SPACE = Pattern.compile("[\\h\\v\\p{Cntrl}]+");

  /// [#TEXT], [#ROW] or the level of a heading.
  final int kind;

  String text;

  /// The other spelling of the last word, if [BrokenWords] could not decide.
  String spelling = "";

  /// Whether the line is outside the flow of the text, like a page number or an annotation.
  boolean isMarginal;

  Line(int kind, String text) {
    this.kind = kind;
    this.text = kind > TEXT ? onOneLine(text) : text;
  }

  static String onOneLine(String text) {
    return SPACE.matcher(text).replaceAll(" ").strip();
  }

  /// Returns the letters and digits of `text` in lower case, for comparisons that ignore layout.
  static String keyOf(String text) {
    String plain = Normalizer.normalize(text, Normalizer.Form.NFKC).toLowerCase(Locale.ROOT);
    return NOT_IN_KEY.matcher(plain).replaceAll("");
  }
}
