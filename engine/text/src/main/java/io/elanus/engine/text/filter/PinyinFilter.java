package io.elanus.engine.text.filter;

import com.ibm.icu.text.Transliterator;
import io.elanus.engine.text.token.CharClasses;
import io.elanus.engine.text.token.Token;
import java.util.List;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.function.Consumer;

/// Adds the pinyin of Chinese terms, without tones and with `v` for `ü`. Non-Han characters are
/// ignored. Syllables get consecutive positions so that phrase queries match them; other added
/// tokens keep the term's position.
///
/// Thread-safe.
public final class PinyinFilter implements TokenFilter {
  private static final ConcurrentMap<Integer, String> READINGS = new ConcurrentHashMap<>();

  /// Selects the tokens to emit, in this order: the original term, one syllable per character, the
  /// joined syllables, and the joined initials.
  public record Options(boolean original, boolean syllables, boolean joined, boolean initials) {
    public static final Options DEFAULT =
        new Options(
            /* original= */ true,
            /* syllables= */ true,
            /* joined= */ false,
            /* initials= */ false);
  }

  private final Options options;

  public PinyinFilter(Options options) {
    this.options = options;
  }

  @Override
  public boolean canExpand() {
    return true;
  }

  @Override
  public Consumer<Token> wrap(Consumer<Token> next) {
    return token -> {
      List<String> readings =
          token
              .term()
              .codePoints()
              .filter(CharClasses::isHan)
              .mapToObj(PinyinFilter::reading)
              .toList();
      if (options.original()) {
        next.accept(token);
      }
      for (int i = 0; options.syllables() && i < readings.size(); i++) {
        if (!readings.get(i).isEmpty()) {
          next.accept(token.withPart(readings.get(i), i));
        }
      }
      String joined = String.join("", readings);
      if (options.joined() && !joined.isEmpty()) {
        next.accept(token.withTerm(joined));
      }
      if (options.initials() && !joined.isEmpty()) {
        StringBuilder initials = new StringBuilder();
        readings.stream().filter(r -> !r.isEmpty()).forEach(r -> initials.append(r.charAt(0)));
        next.accept(token.withTerm(initials.toString()));
      }
    };
  }

  /// Returns a character's pinyin, or an empty string if ICU has none.
  private static String reading(int character) {
    return READINGS.computeIfAbsent(
        character,
        c -> {
          String latin = Latin.FROM_HAN.transliterate(Character.toString(c)).strip();
          return CharClasses.isHan(latin.codePointAt(0)) ? "" : latin.replace('ü', 'v');
        });
  }

  /// A lazy holder, because the transliteration rules are slow to load.
  private static final class Latin {
    /// Transliterates, and then removes the four combining tone marks while keeping the diaeresis
    /// of `ü`.
    static final Transliterator FROM_HAN =
        Transliterator.getInstance(
            "Han-Latin; NFD; [\\u0300\\u0301\\u0304\\u030C] Remove; NFC; Lower");
  }
}
