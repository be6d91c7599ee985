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

  private final Language language;
  private final List<MorphemeFilter> filters;

  public MorphTokenizer(Language language, List<MorphemeFilter> filters) {
    this.language = language;
    this.filters = List.copyOf(filters);
  }

  @Override
  public void tokenize(String text, Consumer<Token> out) {
    List<Morpheme> words = words(text);
    long reservedBytes = WORD_BYTES * words.size();
    for (MorphemeFilter filter : filters) {
      WorkScope.checkCancelled();
      words = filter.apply(words);
    }
    for (Morpheme word : words) {
      out.accept(word.token());
    }
    WorkScope.release(reservedBytes);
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

  /// Segments `text`, reserving [#WORD_BYTES] per morpheme for the caller to release.
  private List<Morpheme> words(String text) {
    List<Morpheme> words = new ArrayList<>();
    try (var stream = open()) {
      stream.setReader(new StringReader(text));
      var term = stream.getAttribute(CharTermAttribute.class);
      var offsets = stream.getAttribute(OffsetAttribute.class);
      stream.reset();
      while (stream.incrementToken()) {
        WorkScope.reserve(WORD_BYTES);
        Token token =
            new Token(
                term.toString(),
                offsets.startOffset(),
                offsets.endOffset(),
                words.size(),
                /* positionLength= */ 1);
        words.add(new Morpheme(token, tag(stream)));
      }
      stream.end();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return words;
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
