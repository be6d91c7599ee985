package io.elanus.engine.text.filter;

import io.elanus.engine.text.token.CharClasses;
import java.nio.charset.StandardCharsets;
import org.apache.lucene.analysis.miscellaneous.ASCIIFoldingFilter;

/// Tests and changes of single terms.
///
/// Thread-safe: stateless.
public final class TermOps {
  private TermOps() {}

  /// Lower case character by character: a sigma at the end of a word is like any other.
  public static String lowerCase(String term) {
    for (int i = 0; i < term.length(); i++) {
      char c = term.charAt(i);
      if (c >= 128 || (c >= 'A' && c <= 'Z')) {
        return lowered(term, i);
      }
    }
    return term;
  }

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

  /// Letters with marks become plain ones where ASCII has them.
  public static String foldToAscii(String term) {
    if (term.chars().allMatch(c -> c < 128)) {
      return term;
    }
    char[] from = term.toCharArray();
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

  /// Whether there is something of a Chinese or English word, or a digit.
  public static boolean hasHanOrAlphanumeric(String term) {
    return term.codePoints()
        .anyMatch(c -> CharClasses.isAsciiAlphanumeric(c) || CharClasses.isHan(c));
  }

  public static boolean hasNoPunctuation(String term) {
    return term.codePoints()
        .noneMatch(c -> CharClasses.isPunctuation(c) || CharClasses.isWhitespace(c));
  }

  public static int lengthBytes(String term) {
    return term.getBytes(StandardCharsets.UTF_8).length;
  }
}
