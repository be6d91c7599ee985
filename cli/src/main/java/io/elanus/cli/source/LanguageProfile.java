package io.elanus.cli.source;

import java.lang.Character.UnicodeScript;
import java.text.Normalizer;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// Tells whether texts are English. They are unless there is evidence of another language: other
/// scripts, accents in words that are not names, or its most common words. Source code, names and
/// numbers have none, whereas a statistical classifier would assign them some language.
///
/// Not thread-safe.
final class LanguageProfile {
  /// A passage is examined as a whole, and a model reads little more of a longer text.
  private static final int PROBE_CHARS = 1000;

  /// A language counts from one word in this many.
  private static final int RARE = 10;

  /// The letters of another script that count as a word. An ideograph counts as two.
  private static final int WORD_LETTERS = 3;

  /// A word between spaces or punctuation, but not a part of a path or an expression, nor a
  /// variable that is assigned.
  private static final Pattern WORD =
      Pattern.compile(
          "(?<![^\\s\"«„“¿¡'’])\\p{IsLatin}[\\p{IsLatin}\\p{M}]++(?=[.,;:!?\"»“”]*+(?:\\s(?!=)|$))");

  /// Without `in` and `is`, which are as common in German, Italian and Dutch.
  private static final Set<String> ENGLISH =
      words("the of and to it that for with as on are be this by from or not you can was have has");

  /// Of German, Dutch, the Romance and Nordic languages, Finnish, Polish, Czech, Turkish and
  /// Indonesian, without English words, common identifiers and the particles of names.
  private static final Set<String> FOREIGN =
      words(
          """
          und ist nicht das die ein eine einen einem einer mit auf wird werden sind ich sie wir wie
          bei zum zur auch oder dem des sich nach aus im zu wenn kann sehr
          het een niet zijn voor ook naar wordt deze dit aan bij
          le les une est dans pour que qui sur avec pas sont vous nous je ce cette aux au ne mais
          una los las por para con es como pero su sus muy se lo esta este hay cuando
          um uma dos ao seu sua foi muito il che gli sono della nel alla questo anche ogni viene
          och att som inte det og ikke til er har jeg jag av af ja ei ovat
          nie jest oraz jak dla na jsou bir ve bu ile yang dan untuk dengan tidak ini dari
          """);

  /// These are also particles of names, as in `Rio de Janeiro`, and so count only before a word in
  /// lower case.
  private static final Set<String> PARTICLES =
      words("der den de la el en du di da del van un si em");

  private static final Pattern LOWER_CASE_WORD = Pattern.compile(" \\p{Ll}");

  private static final Set<UnicodeScript> NEUTRAL =
      Set.of(UnicodeScript.LATIN, UnicodeScript.COMMON, UnicodeScript.INHERITED);
  private static final Set<UnicodeScript> SOUTHEAST_ASIAN =
      Set.of(UnicodeScript.THAI, UnicodeScript.LAO, UnicodeScript.KHMER, UnicodeScript.MYANMAR);

  private long words;

  /// All words of the texts that are not English.
  private long foreignWords;

  private long southeastAsianLetters;
  private boolean hasLetters;

  private static Set<String> words(String list) {
    return Set.of(list.strip().split("\\s+"));
  }

  void add(String text) {
    String probe =
        Normalizer.normalize(
            text.substring(0, Math.min(text.length(), PROBE_CHARS)), Normalizer.Form.NFC);
    int foreign = (countOtherLetters(probe) + 1) / WORD_LETTERS;
    int all = foreign;
    int english = 0;
    Matcher lowerCase = LOWER_CASE_WORD.matcher(probe);
    boolean isProse = lowerCase.find();
    for (Matcher matcher = WORD.matcher(probe); matcher.find(); all++) {
      // Without a word in lower case, the text is rather a name, such as `Los Angeles`.
      boolean opensSentence =
          isProse && (matcher.start() == 0 || probe.startsWith(". ", matcher.start() - 2));
      String word = matcher.group();
      String common = opensSentence ? word.toLowerCase(Locale.ROOT) : word;
      if (ENGLISH.contains(common)) {
        english++;
      } else if (FOREIGN.contains(common)
          || (PARTICLES.contains(common)
              && (opensSentence || lowerCase.region(matcher.end(), probe.length()).lookingAt()))
          || hasForeignAccent(word)) {
        foreign++;
      }
    }
    words += all;
    if (foreign > english && RARE * foreign >= all) {
      foreignWords += all;
    }
  }

  /// A capitalized word is rather a name, as in `José`. Vietnamese titles capitalize all words, but
  /// have letters that English texts omit even from names.
  private static boolean hasForeignAccent(String word) {
    boolean isLowerCase = Character.isLowerCase(word.charAt(0));
    return word.chars().anyMatch(c -> isLowerCase ? c >= 0x80 : (c >= 'Ạ' && c <= 'ỹ'));
  }

  private int countOtherLetters(String text) {
    int count = 0;
    for (int c : text.codePoints().filter(Character::isLetter).toArray()) {
      hasLetters = true;
      UnicodeScript script = c < 0x80 ? UnicodeScript.LATIN : UnicodeScript.of(c);
      if (!NEUTRAL.contains(script)) {
        count += Character.isIdeographic(c) ? 2 : 1;
        southeastAsianLetters += SOUTHEAST_ASIAN.contains(script) ? 1 : 0;
      }
    }
    return count;
  }

  boolean hasLetters() {
    return hasLetters;
  }

  /// Returns whether texts in other languages are rare.
  boolean isEnglish() {
    return RARE * foreignWords <= words;
  }

  /// Returns whether Thai, Lao, Khmer or Burmese is more than rare.
  boolean isSoutheastAsian() {
    return RARE * (southeastAsianLetters / WORD_LETTERS) > words;
  }
}
