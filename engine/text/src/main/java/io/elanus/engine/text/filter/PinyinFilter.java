package io.elanus.engine.text.filter;

import com.ibm.icu.text.Transliterator;
import io.elanus.engine.text.token.CharClasses;
import io.elanus.engine.text.token.Token;
import java.util.List;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.function.Consumer;

/// Adds how Chinese terms are spoken, as people type it: in Latin letters without tones, `v` for
/// `ü`. Other characters of a term say nothing. The readings of characters follow each other, so
/// that phrases find them; other additions keep the term's position.
///
/// Thread-safe: readings only ever join the map.
public final class PinyinFilter implements TokenFilter {
  private static final ConcurrentMap<Integer, String> READINGS = new ConcurrentHashMap<>();

  /// What a term becomes: itself, the reading of each character, all readings as one word, their
  /// first letters as one word; in this order.
  public record Options(boolean original, boolean syllables, boolean joined, boolean initials) {
    public static final Options DEFAULT = new Options(true, true, false, false);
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

  /// Empty for the few characters that nobody knows how to say.
  private static String reading(int character) {
    return READINGS.computeIfAbsent(
        character,
        c -> {
          String latin = Latin.FROM_HAN.transliterate(Character.toString(c)).strip();
          return CharClasses.isHan(latin.codePointAt(0)) ? "" : latin.replace('ü', 'v');
        });
  }

  /// Loaded with the first Chinese term, as its rules take a while.
  private static final class Latin {
    static final Transliterator FROM_HAN =
        Transliterator.getInstance(
            "Han-Latin; NFD; [\\u0300\\u0301\\u0304\\u030C] Remove; NFC; Lower");
  }
}
