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
public final class Pinyin implements TokenFilter {
  private static final ConcurrentMap<Integer, String> READINGS = new ConcurrentHashMap<>();

  /// What a term becomes: itself, the reading of each character, all readings as one word, their
  /// first letters as one word; in this order.
  public record Kept(boolean original, boolean each, boolean joined, boolean initials) {
    public static final Kept DEFAULT = new Kept(true, true, false, false);
  }

  private final Kept kept;

  public Pinyin(Kept kept) {
    this.kept = kept;
  }

  @Override
  public boolean canExpand() {
    return true;
  }

  @Override
  public Consumer<Token> before(Consumer<Token> next) {
    return token -> {
      List<String> readings =
          token.term().codePoints().filter(CharClasses::isHan).mapToObj(Pinyin::reading).toList();
      if (kept.original()) {
        next.accept(token);
      }
      for (int i = 0; kept.each() && i < readings.size(); i++) {
        if (!readings.get(i).isEmpty()) {
          next.accept(token.withPart(readings.get(i), i));
        }
      }
      String joined = String.join("", readings);
      if (kept.joined() && !joined.isEmpty()) {
        next.accept(token.withTerm(joined));
      }
      if (kept.initials() && !joined.isEmpty()) {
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
          String spoken = Latin.OF_HAN.transliterate(Character.toString(c)).strip();
          return CharClasses.isHan(spoken.codePointAt(0)) ? "" : spoken.replace('ü', 'v');
        });
  }

  /// Loaded with the first Chinese term, as its rules take a while.
  private static final class Latin {
    static final Transliterator OF_HAN =
        Transliterator.getInstance(
            "Han-Latin; NFD; [\\u0300\\u0301\\u0304\\u030C] Remove; NFC; Lower");
  }
}
