package io.elanus.engine.text.token;

import java.util.function.Consumer;
import java.util.function.IntPredicate;

/// Emits each maximal run of token characters as one token, like Lucene's class of the same name.
///
/// Immutable.
public final class CharTokenizer implements Tokenizer {
  /// The `standard` tokenizer, whose tokens consist of letters and digits of any script.
  public static final Tokenizer STANDARD = new CharTokenizer(CharTokenizer::isLetterOrDigit);

  /// The `whitespace` tokenizer, which splits at ASCII whitespace.
  public static final Tokenizer WHITESPACE =
      new CharTokenizer(c -> !CharClasses.isAsciiWhitespace(c));

  private final IntPredicate isTokenChar;

  public CharTokenizer(IntPredicate isTokenChar) {
    this.isTokenChar = isTokenChar;
  }

  static boolean isLetterOrDigit(int c) {
    if (c < 128) {
      return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
    }
    return Character.isAlphabetic(c) || CharClasses.isNumeric(c);
  }

  @Override
  public void tokenize(String text, Consumer<Token> out) {
    int position = 0;
    int start = -1;
    int offset = 0;
    while (offset < text.length()) {
      int c = text.codePointAt(offset);
      if (isTokenChar.test(c)) {
        start = start < 0 ? offset : start;
      } else if (start >= 0) {
        out.accept(token(text, start, offset, position++));
        start = -1;
      }
      offset += Character.charCount(c);
    }
    if (start >= 0) {
      out.accept(token(text, start, offset, position));
    }
  }

  /// Copies no more of a long term than the analyzer needs to truncate it.
  private static Token token(String text, int start, int end, int position) {
    String term = text.substring(start, Math.min(end, start + MAX_PIECE_CHARS + 1));
    return new Token(term, start, end, position, /* positionLength= */ 1);
  }
}
