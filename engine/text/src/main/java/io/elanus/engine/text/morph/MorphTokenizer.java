package io.elanus.engine.text.morph;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.token.Token;
import io.elanus.engine.text.token.Tokenizer;
import java.io.IOException;
import java.io.StringReader;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.apache.lucene.analysis.TokenStream;
import org.apache.lucene.analysis.ja.JapaneseTokenizer;
import org.apache.lucene.analysis.ko.KoreanTokenizer;
import org.apache.lucene.analysis.tokenattributes.CharTermAttribute;
import org.apache.lucene.analysis.tokenattributes.OffsetAttribute;

/// A dictionary-based tokenizer for Japanese and Korean. Punctuation is emitted as tokens, and
/// positions are assigned before filtering.
///
/// Immutable. Each call creates its own Lucene tokenizer.
public final class MorphTokenizer implements Tokenizer {
  /// The languages with a bundled dictionary.
  public enum Language {
    JAPANESE,
    KOREAN
  }

  /// The heap size of a morpheme, including its token, term and tag.
  private static final long WORD_BYTES = 176;

  /// The number of morphemes from which a batch ends at the next one that separates compounds.
  private static final int BATCH_WORDS = 1024;

  private final Language language;
  private final List<MorphemeFilter> filters;

  public MorphTokenizer(Language language, List<MorphemeFilter> filters) {
    this.language = language;
    this.filters = List.copyOf(filters);
  }

  @Override
  public void tokenize(String text, Consumer<Token> out) {
    List<Morpheme> batch = new ArrayList<>();
    segment(
        text,
        word -> {
          WorkScope.reserve(WORD_BYTES);
          batch.add(word);
          // A word that is neither removed nor joined with a copy of itself is part of no compound.
          if (word.token().end() - batch.getFirst().token().start() > MAX_PIECE_CHARS
              || (batch.size() >= BATCH_WORDS && filter(List.of(word, word)).size() == 2)) {
            drain(batch, out);
          }
        });
    drain(batch, out);
  }

  private void drain(List<Morpheme> batch, Consumer<Token> out) {
    filter(batch).forEach(word -> out.accept(word.token()));
    WorkScope.release(WORD_BYTES * batch.size());
    batch.clear();
  }

  private List<Morpheme> filter(List<Morpheme> words) {
    List<Morpheme> filtered = words;
    for (MorphemeFilter filter : filters) {
      WorkScope.checkCancelled();
      filtered = filter.apply(filtered);
    }
    return filtered;
  }

  private org.apache.lucene.analysis.Tokenizer open() {
    return switch (language) {
      case JAPANESE ->
          new JapaneseTokenizer(
              /* userDictionary= */ null,
              /* discardPunctuation= */ false,
              JapaneseTokenizer.Mode.NORMAL);
      case KOREAN ->
          new KoreanTokenizer(
              TokenStream.DEFAULT_TOKEN_ATTRIBUTE_FACTORY,
              /* userDictionary= */ null,
              KoreanTokenizer.DecompoundMode.NONE,
              /* outputUnknownUnigrams= */ false,
              /* discardPunctuation= */ false);
    };
  }

  private void segment(String text, Consumer<Morpheme> out) {
    try (var stream = open()) {
      stream.setReader(new StringReader(text));
      var term = stream.getAttribute(CharTermAttribute.class);
      var offsets = stream.getAttribute(OffsetAttribute.class);
      stream.reset();
      for (int position = 0; stream.incrementToken(); position++) {
        Token token =
            new Token(
                term.toString(),
                offsets.startOffset(),
                offsets.endOffset(),
                position,
                /* positionLength= */ 1);
        out.accept(new Morpheme(token, tag(stream)));
      }
      stream.end();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /// Returns the part of speech of the current token, in the notation of [Morpheme].
  private String tag(TokenStream stream) {
    return switch (language) {
      case JAPANESE -> {
        String tag =
            stream
                .getAttribute(
                    org.apache.lucene.analysis.ja.tokenattributes.PartOfSpeechAttribute.class)
                .getPartOfSpeech();
        yield tag == null ? "" : tag.replace('-', ',');
      }
      case KOREAN -> {
        var part =
            stream.getAttribute(
                org.apache.lucene.analysis.ko.tokenattributes.PartOfSpeechAttribute.class);
        var parts = part.getMorphemes();
        yield part.getPOSType() != org.apache.lucene.analysis.ko.POS.Type.INFLECT || parts == null
            ? part.getLeftPOS().name()
            : Arrays.stream(parts).map(p -> p.posTag().name()).collect(Collectors.joining("+"));
      }
    };
  }
}
