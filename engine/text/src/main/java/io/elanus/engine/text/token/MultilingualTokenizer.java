package io.elanus.engine.text.token;

import java.lang.Character.UnicodeScript;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Splits a text in any mixture of scripts. Words of letters, digits and combining marks are
/// tokens. Scripts that do not separate their words yield bigrams, as in Lucene's `CJKAnalyzer`:
/// each pair of adjacent characters, also across the end of a line. Unlike a dictionary's words,
/// these do not depend on the context or the language, so a word is found wherever it occurs.
///
/// A stored text also yields the single characters that can be words. A query yields only those
/// that stand alone, so that it does not match every text that shares a character with it.
///
/// A word or a character takes one position.
///
/// Thread-safe.
public final class MultilingualTokenizer implements Tokenizer {
  /// Longer words are truncated, because normalization is quadratic in the number of marks.
  private static final int MAX_WORD_CHARS = 255;

  /// After so few characters, as in `km²`, a superscript is an exponent and belongs to the word.
  private static final int MAX_UNIT_CHARS = 2;

  private enum Kind {
    SEPARATOR,
    WORD,
    /// Chinese, Japanese, and Korean, which attaches particles to its words.
    CJK,
    /// Thai, Lao, Khmer and Burmese.
    SOUTHEAST_ASIAN
  }

  private final @Nullable Tokenizer dictionary;
  private final boolean isQuery;

  /// Creates a tokenizer.
  ///
  /// @param dictionary segments Thai, Lao, Khmer and Burmese, whose bigrams are less selective than
  ///   those of ideographs; null for bigrams
  public MultilingualTokenizer(@Nullable Tokenizer dictionary) {
    this(dictionary, /* isQuery= */ false);
  }

  private MultilingualTokenizer(@Nullable Tokenizer dictionary, boolean isQuery) {
    this.dictionary = dictionary;
    this.isQuery = isQuery;
  }

  @Override
  public Tokenizer forQueries() {
    return isQuery ? this : new MultilingualTokenizer(dictionary, /* isQuery= */ true);
  }

  @Override
  public void tokenize(String text, Consumer<Token> out) {
    int position = 0;
    int start = 0;
    boolean continuesRun = false;
    boolean startsWord = true;
    while (start < text.length()) {
      Kind kind = kindAt(text, start);
      if (kind == Kind.SEPARATOR) {
        start += Character.charCount(text.codePointAt(start));
      } else if (kind == Kind.WORD) {
        int end = endOfRun(text, start, Integer.MAX_VALUE);
        out.accept(new Token(term(text, start, end), start, end, position++, 1));
        start = end;
      } else if (kind == Kind.SOUTHEAST_ASIAN && dictionary != null) {
        int end = endOfRun(text, start, MAX_PIECE_CHARS);
        dictionary.tokenize(
            text.substring(start, end), PiecewiseTokenizer.shifted(start, position, out));
        position += text.codePointCount(start, end);
        start = end;
      } else {
        int end = endOfCharacter(text, start);
        int next = afterLineBreak(text, end);
        boolean hasNext = kindAt(text, next) == kind;
        String character = term(text, start, end);
        if ((!continuesRun && !hasNext)
            || (!isQuery && canBeWord(character, startsWord, hasNext))) {
          out.accept(new Token(character, start, end, position, 1));
        }
        if (hasNext) {
          int last = endOfCharacter(text, next);
          out.accept(new Token(character + term(text, next, last), start, last, position, 2));
        }
        continuesRun = hasNext;
        startsWord = !hasNext || next > end;
        position++;
        start = next;
      }
    }
  }

  /// Accepts an ideograph, and the first syllable of a Korean word, whose rest may be a particle.
  /// The first and last kana of a run stand alone in a query such as `Pythonの`.
  private static boolean canBeWord(String character, boolean startsWord, boolean hasNext) {
    return switch (UnicodeScript.of(character.codePointAt(0))) {
      case HAN -> true;
      case HANGUL -> startsWord;
      case HIRAGANA, KATAKANA -> startsWord || !hasNext;
      default -> false;
    };
  }

  private static Kind kindAt(String text, int offset) {
    int c = offset < text.length() ? text.codePointAt(offset) : ' ';
    // The scripts without spaces begin with Thai. PDF files may have radicals for ideographs.
    if (c >= 0xe00 && (Character.isLetter(c) || CharClasses.isHan(c))) {
      return switch (UnicodeScript.of(c)) {
        case HAN, HIRAGANA, KATAKANA, HANGUL -> Kind.CJK;
        case THAI, LAO, KHMER, MYANMAR -> Kind.SOUTHEAST_ASIAN;
        // The mark of a long vowel in kana belongs to no script.
        default -> (c == 'ー' || c == 'ｰ') ? Kind.CJK : Kind.WORD;
      };
    }
    // Circled numbers start the items of a list, without a space.
    boolean isBullet = c >= '①' && c <= '㊿' && Character.getType(c) == Character.OTHER_NUMBER;
    return (CharTokenizer.isLetterOrDigit(c) && !isBullet) ? Kind.WORD : Kind.SEPARATOR;
  }

  private static int endOfRun(String text, int start, int maxChars) {
    Kind kind = kindAt(text, start);
    int end = start;
    while (end - start < maxChars
        && kindAt(text, end) == kind
        && !bordersFootnoteMark(text, start, end)) {
      end = endOfCharacter(text, end);
    }
    return end;
  }

  /// Whether superscript digits before or after the word at `start` end or begin at `offset`.
  private static boolean bordersFootnoteMark(String text, int start, int offset) {
    return isSuperscript(text.charAt(start))
        ? !isSuperscript(text.charAt(offset))
        : (offset - start > MAX_UNIT_CHARS && isSuperscript(text.charAt(offset)));
  }

  private static boolean isSuperscript(char c) {
    return c == '¹' || c == '²' || c == '³' || c == '⁰' || (c >= '⁴' && c <= '⁹');
  }

  private static int endOfCharacter(String text, int start) {
    int end = start;
    do {
      end += Character.charCount(text.codePointAt(end));
    } while (end < text.length() && isMark(text.codePointAt(end)));
    return end;
  }

  /// Includes the parts of a decomposed Korean syllable, the voicing marks of half-width kana, the
  /// soft hyphen and the zero-width joiner. The non-joiner separates the affixes of Persian words.
  private static boolean isMark(int c) {
    if (c < 0x300) {
      return c == 0xad;
    }
    int type = Character.getType(c);
    return type == Character.NON_SPACING_MARK
        || type == Character.COMBINING_SPACING_MARK
        || (c >= 0x1160 && c <= 0x11ff)
        || c == 0x200d
        || c == 0xff9e
        || c == 0xff9f;
  }

  /// Skips one line break with the next line's indentation, if there is one at `offset`.
  private static int afterLineBreak(String text, int offset) {
    int end = text.startsWith("\r\n", offset) ? offset + 1 : offset;
    if (!text.startsWith("\n", end)) {
      return offset;
    }
    do {
      end++;
    } while (text.startsWith(" ", end));
    return end;
  }

  private static String term(String text, int start, int end) {
    int cut = Math.min(end, start + MAX_WORD_CHARS);
    return text.substring(
        start, (cut < end && Character.isLowSurrogate(text.charAt(cut))) ? cut - 1 : cut);
  }
}
