package io.elanus.engine.text.token;

import io.elanus.base.work.WorkScope;
import java.util.function.Consumer;

/// A tokenizer whose working memory grows with its input, and whose positions count code points. It
/// gets a long text in pieces. A piece ends between a separator and a letter, which does not change
/// the tokens, unless there is no such place.
public abstract class PiecewiseTokenizer implements Tokenizer {
  private static final String SEPARATORS = " \t\n,，、。！？";

  /// Like [#tokenize], for at most [#MAX_PIECE_CHARS] characters.
  protected abstract void tokenizePiece(String text, Consumer<Token> out);

  @Override
  public final void tokenize(String text, Consumer<Token> out) {
    if (text.length() <= MAX_PIECE_CHARS) {
      tokenizePiece(text, out);
      return;
    }
    for (int from = 0, to, position = 0; from < text.length(); from = to) {
      WorkScope.checkCancelled();
      to = endOfPiece(text, from);
      tokenizePiece(text.substring(from, to), shifted(from, position, out));
      position += text.codePointCount(from, to);
    }
  }

  static Consumer<Token> shifted(int offset, int position, Consumer<Token> out) {
    return t ->
        out.accept(
            new Token(
                t.term(),
                offset + t.start(),
                offset + t.end(),
                position + t.position(),
                t.positionLength()));
  }

  private static int endOfPiece(String text, int from) {
    int limit = from + MAX_PIECE_CHARS;
    if (limit >= text.length()) {
      return text.length();
    }
    for (int end = limit; end > from; end--) {
      if (Character.isLetter(text.charAt(end)) && SEPARATORS.indexOf(text.charAt(end - 1)) >= 0) {
        return end;
      }
    }
    return Character.isLowSurrogate(text.charAt(limit)) ? limit - 1 : limit;
  }
}
