package io.elanus.engine.text.token;

import com.ibm.icu.text.BreakIterator;
import com.ibm.icu.util.ULocale;
import java.util.function.Consumer;

/// The `icu` tokenizer: Unicode word segmentation (UAX #29), with dictionaries for scripts written
/// without spaces. Whitespace and punctuation are emitted as tokens, and positions count code
/// points.
///
/// Thread-safe. The rules are loaded on first use, and each call clones the iterator.
public final class IcuTokenizer extends PiecewiseTokenizer {
  private static final class Rules {
    static final BreakIterator WORDS = BreakIterator.getWordInstance(ULocale.ROOT);
  }

  @Override
  protected void tokenizePiece(String text, Consumer<Token> out) {
    BreakIterator breaks = Rules.WORDS.clone();
    breaks.setText(text);
    int position = 0;
    int start = breaks.first();
    for (int end = breaks.next(); end != BreakIterator.DONE; end = breaks.next()) {
      int length = text.codePointCount(start, end);
      out.accept(new Token(text.substring(start, end), start, end, position, length));
      position += length;
      start = end;
    }
  }
}
