package io.elanus.engine.text.jieba;

import io.elanus.engine.text.token.PiecewiseTokenizer;
import io.elanus.engine.text.token.Token;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// The `jieba` tokenizer for Chinese. Whitespace and punctuation are emitted as tokens, and
/// positions count code points.
///
/// Thread-safe. Dictionaries are loaded on first use.
public final class JiebaTokenizer extends PiecewiseTokenizer {
  private final Dictionaries dictionaries;
  private final boolean searchMode;
  private final boolean useHmm;
  private volatile @Nullable Loaded loaded;

  /// The vocabulary: optionally the standard dictionary, plus user-defined words.
  public record Dictionaries(boolean standard, List<String> userWords) {
    public static final Dictionaries STANDARD = new Dictionaries(/* standard= */ true, List.of());

    public Dictionaries {
      userWords = List.copyOf(userWords);
    }

    private JiebaDictionary load() {
      JiebaDictionary base = standard ? JiebaDictionary.standard() : JiebaDictionary.empty();
      return userWords.isEmpty() ? base : base.withWords(userWords);
    }
  }

  private record Loaded(JiebaDictionary dictionary, DictionarySegmenter segmenter) {}

  /// Creates a tokenizer.
  ///
  /// @param searchMode whether to also emit the two- and three-character words within longer words
  /// @param useHmm whether to detect out-of-vocabulary words with the hidden Markov model
  public JiebaTokenizer(Dictionaries dictionaries, boolean searchMode, boolean useHmm) {
    this.dictionaries = dictionaries;
    this.searchMode = searchMode;
    this.useHmm = useHmm;
  }

  /// Returns a tokenizer extended by a dictionary file.
  ///
  /// @param lines entries of the form `word [frequency]`; further columns are ignored
  /// @throws io.elanus.base.error.DbException `PARAMETER_INVALID` if a frequency is not an integer
  public JiebaTokenizer withEntries(List<String> lines) {
    JiebaTokenizer extended = new JiebaTokenizer(dictionaries, searchMode, useHmm);
    extended.loaded = load(loaded().dictionary().withEntries(lines));
    return extended;
  }

  private Loaded loaded() {
    Loaded current = loaded;
    if (current == null) {
      current = load(dictionaries.load());
      loaded = current;
    }
    return current;
  }

  private Loaded load(JiebaDictionary dictionary) {
    return new Loaded(
        dictionary, new DictionarySegmenter(dictionary, useHmm ? HmmSegmenter.model() : null));
  }

  @Override
  protected void tokenizePiece(String text, Consumer<Token> out) {
    int[] characters = text.codePoints().toArray();
    int[] offsets = new int[characters.length + 1];
    for (int i = 0; i < characters.length; i++) {
      offsets[i + 1] = offsets[i] + Character.charCount(characters[i]);
    }
    JiebaDictionary dictionary = loaded().dictionary();
    int from = 0;
    for (int to : loaded().segmenter().wordEnds(characters)) {
      for (int length = 2; searchMode && length <= 3 && length < to - from; length++) {
        for (int offset = from; offset + length <= to; offset++) {
          if (dictionary.frequency(characters, offset, offset + length) > 0) {
            out.accept(token(text, offsets, offset, offset + length));
          }
        }
      }
      out.accept(token(text, offsets, from, to));
      from = to;
    }
  }

  /// Creates the token for the code points `[from, to)`. `offsets` maps them to UTF-16 offsets in
  /// `text`.
  private static Token token(String text, int[] offsets, int from, int to) {
    String term = text.substring(offsets[from], offsets[to]);
    return new Token(term, offsets[from], offsets[to], from, to - from);
  }
}
