package io.elanus.engine.text.filter;

import io.elanus.engine.text.token.CharClasses;
import java.nio.charset.StandardCharsets;
import org.apache.lucene.analysis.miscellaneous.ASCIIFoldingFilter;

/// The predicates and transformations behind the simple token filters.
///
/// Thread-safe.
public final class TermOps {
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
