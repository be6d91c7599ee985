package io.elanus.engine.text.filter;

import io.elanus.engine.text.token.CharClasses;
import java.nio.charset.StandardCharsets;
import java.text.Normalizer;
import java.util.Locale;
import java.util.function.IntUnaryOperator;
import java.util.regex.Pattern;
import org.apache.lucene.analysis.miscellaneous.ASCIIFoldingFilter;

/// The predicates and transformations behind the simple token filters.
///
/// Thread-safe.
public final class TermOps {
  /// Greek capitals have no accents. Hebrew points, and in Russian the stress and the dots of `ё`,
  /// are written mostly for learners.
  private static final Pattern OPTIONAL_MARKS =
      Pattern.compile(
          "(?<=[\\p{IsGreek}\\p{IsHebrew}])\\p{Mn}++|(?<=\\p{IsCyrillic})\\u0301|(?<=е)\\u0308");

  private static final int REMOVED = -1;

  private TermOps() {}

  /// Lowercases each code point independently, so a final sigma gets no special treatment.
  public static String lowerCase(String term) {
    for (int i = 0; i < term.length(); i++) {
      char c = term.charAt(i);
      if (c >= 128 || (c >= 'A' && c <= 'Z')) {
        return lowered(term, i);
      }
    }
    return term;
  }

  /// Lowercases from index `from`, before which `term` is ASCII. `İ` is special because its
  /// lowercase form has two code points.
  private static String lowered(String term, int from) {
    StringBuilder out = new StringBuilder(term.length()).append(term, 0, from);
    term.codePoints()
        .skip(from)
        .forEach(c -> {
          if (c == 'İ') {
            out.append("i̇");
          } else {
            out.appendCodePoint(Character.toLowerCase(c));
          }
        });
    return out.toString();
  }

  /// Unifies the spellings of a word in any script: letter case, including `ß` and the final sigma,
  /// compatibility forms such as full-width letters and ligatures, digits, Arabic variants, and the
  /// marks that Greek, Cyrillic and Hebrew often omit.
  public static String fold(String term) {
    String lower = lowerCase(term);
    if (lower.chars().allMatch(c -> c < 128)) {
      return lower;
    }
    // Variation selectors and joiners only choose a glyph, and a soft hyphen allows a line break.
    String plain =
        mapCodePoints(
            Normalizer.normalize(
                lower.replace("\u00ad", "").replace("\u200d", ""), Normalizer.Form.NFKC),
            c -> ((c >= 0xfe00 && c <= 0xfe0f) || (c >= 0xe0100 && c <= 0xe01ef)) ? REMOVED : c);
    String folded = lowerCase(plain.toUpperCase(Locale.ROOT)).replace("i\u0307", "i");
    return normalizeArabic(foldDigits(withoutOptionalMarks(folded)));
  }

  private static String withoutOptionalMarks(String term) {
    // The blocks from Greek to Hebrew.
    if (term.chars().noneMatch(c -> c >= 0x370 && c < 0x600)) {
      return term;
    }
    String decomposed = Normalizer.normalize(term, Normalizer.Form.NFD);
    return Normalizer.normalize(
        OPTIONAL_MARKS.matcher(decomposed).replaceAll(""), Normalizer.Form.NFC);
  }

  /// Replaces characters with their ASCII equivalents where they exist.
  public static String foldToAscii(String term) {
    if (term.chars().allMatch(c -> c < 128)) {
      return term;
    }
    char[] from = term.toCharArray();
    // Lucene folds a character to at most four.
    char[] to = new char[4 * from.length];
    int length = ASCIIFoldingFilter.foldToASCII(from, 0, to, 0, from.length);
    return new String(to, 0, length);
  }

  /// Replaces the decimal digits of any script with 0 to 9.
  public static String foldDigits(String term) {
    return mapCodePoints(term, c -> Character.isDigit(c) ? '0' + Character.digit(c, 10) : c);
  }

  /// Applies Lucene's Arabic normalization, which unifies variants of letters and removes the
  /// tatweel and vowel marks. Like Milvus, it also removes the marks U+0653 to U+065F.
  public static String normalizeArabic(String term) {
    return mapCodePoints(
        term,
        c ->
            switch (c) {
              case 0x622, 0x623, 0x625 -> 0x627; // An alef loses its madda or hamza.
              case 0x629 -> 0x647; // Teh marbuta becomes heh.
              case 0x649 -> 0x64a; // Alef maksura becomes yeh.
              default -> (c == 0x640 || (c >= 0x64b && c <= 0x65f)) ? REMOVED : c;
            });
  }

  private static String mapCodePoints(String term, IntUnaryOperator mapper) {
    StringBuilder out = new StringBuilder(term.length());
    term.codePoints().map(mapper).filter(c -> c != REMOVED).forEach(out::appendCodePoint);
    return out.toString();
  }

  public static boolean isAsciiAlphanumeric(String term) {
    return term.codePoints().allMatch(CharClasses::isAsciiAlphanumeric);
  }

  public static boolean hasHan(String term) {
    return term.codePoints().anyMatch(CharClasses::isHan);
  }

  /// Returns whether the term contains a Han character or an ASCII letter or digit.
  public static boolean hasHanOrAlphanumeric(String term) {
    return term.codePoints()
        .anyMatch(c -> CharClasses.isAsciiAlphanumeric(c) || CharClasses.isHan(c));
  }

  /// Returns whether the term contains neither punctuation nor whitespace.
  public static boolean hasNoPunctuation(String term) {
    return term.codePoints()
        .noneMatch(c -> CharClasses.isPunctuation(c) || CharClasses.isWhitespace(c));
  }

  /// Returns the term's length in UTF-8.
  public static int lengthBytes(String term) {
    return term.getBytes(StandardCharsets.UTF_8).length;
  }
}
