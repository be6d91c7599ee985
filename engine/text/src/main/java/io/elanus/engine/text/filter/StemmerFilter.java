package io.elanus.engine.text.filter;

import io.elanus.engine.text.token.Token;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.tartarus.snowball.SnowballStemmer;
import org.tartarus.snowball.ext.ArabicStemmer;
import org.tartarus.snowball.ext.DanishStemmer;
import org.tartarus.snowball.ext.DutchStemmer;
import org.tartarus.snowball.ext.EnglishStemmer;
import org.tartarus.snowball.ext.FinnishStemmer;
import org.tartarus.snowball.ext.FrenchStemmer;
import org.tartarus.snowball.ext.GermanStemmer;
import org.tartarus.snowball.ext.GreekStemmer;
import org.tartarus.snowball.ext.HungarianStemmer;
import org.tartarus.snowball.ext.ItalianStemmer;
import org.tartarus.snowball.ext.NorwegianStemmer;
import org.tartarus.snowball.ext.PortugueseStemmer;
import org.tartarus.snowball.ext.RomanianStemmer;
import org.tartarus.snowball.ext.RussianStemmer;
import org.tartarus.snowball.ext.SpanishStemmer;
import org.tartarus.snowball.ext.SwedishStemmer;
import org.tartarus.snowball.ext.TamilStemmer;
import org.tartarus.snowball.ext.TurkishStemmer;

/// Stems terms with a Snowball stemmer.
///
/// Immutable. Snowball stemmers are stateful, so each token stream gets a new one.
public final class StemmerFilter implements TokenFilter {
  private final Supplier<SnowballStemmer> stemmers;

  private StemmerFilter(Supplier<SnowballStemmer> stemmers) {
    this.stemmers = stemmers;
  }

  /// Returns the filter for a lowercase English language name, or null if it is not supported.
  public static @Nullable StemmerFilter of(String language) {
    Supplier<SnowballStemmer> stemmers =
        switch (language) {
          case "arabic", "arabig" -> ArabicStemmer::new; // Milvus accepts the misspelling.
          case "danish" -> DanishStemmer::new;
          case "dutch" -> DutchStemmer::new;
          case "english" -> EnglishStemmer::new;
          case "finnish" -> FinnishStemmer::new;
          case "french" -> FrenchStemmer::new;
          case "german" -> GermanStemmer::new;
          case "greek" -> GreekStemmer::new;
          case "hungarian" -> HungarianStemmer::new;
          case "italian" -> ItalianStemmer::new;
          case "norwegian" -> NorwegianStemmer::new;
          case "portuguese" -> PortugueseStemmer::new;
          case "romanian" -> RomanianStemmer::new;
          case "russian" -> RussianStemmer::new;
          case "spanish" -> SpanishStemmer::new;
          case "swedish" -> SwedishStemmer::new;
          case "tamil" -> TamilStemmer::new;
          case "turkish" -> TurkishStemmer::new;
          default -> null;
        };
    return stemmers == null ? null : new StemmerFilter(stemmers);
  }

  @Override
  public Consumer<Token> wrap(Consumer<Token> next) {
    SnowballStemmer stemmer = stemmers.get();
    return token -> {
      stemmer.setCurrent(token.term());
      stemmer.stem();
      next.accept(token.withTerm(stemmer.getCurrent()));
    };
  }
}
