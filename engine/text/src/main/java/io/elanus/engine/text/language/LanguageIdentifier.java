package io.elanus.engine.text.language;

import io.elanus.engine.text.token.LanguageTokenizer;
import java.lang.Character.UnicodeScript;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/// Detects the language of a text from its dominant script, and from character n-grams if several
/// languages share that script. Both constants use the same classifier, but report the language
/// names of the library they emulate.
///
/// Thread-safe. Language profiles are loaded on first use.
public enum LanguageIdentifier {
  WHATLANG("Mandarin"),
  LINGUA("Chinese");

  /// Only this many leading characters are examined.
  private static final int MAX_CHARS = 2000;

  private final String chineseName;

  LanguageIdentifier(String chineseName) {
    this.chineseName = chineseName;
  }

  private static final class Latin {
    static final NGramLanguageClassifier LANGUAGES =
        load("af ca cs da de en es et fi fr hr hu id it lt lv nl no pl pt ro sk sl sv tl tr vi");
  }

  private static final class NonLatin {
    static final NGramLanguageClassifier CYRILLIC = load("be bg mk ru sr uk");
    static final NGramLanguageClassifier ARABIC = load("ar fa ur");
    static final NGramLanguageClassifier DEVANAGARI = load("hi mr ne");
    static final NGramLanguageClassifier HEBREW = load("he yi");
  }

  private static NGramLanguageClassifier load(String languages) {
    return new NGramLanguageClassifier(List.of(languages.split(" ", -1)));
  }

  /// Returns a function from a text to the English name of its language. It yields `default` unless
  /// the probability exceeds `confidence`, a value from 0 to 1.
  public UnaryOperator<String> withThreshold(double confidence) {
    return text -> {
      String head = text.length() > MAX_CHARS ? text.substring(0, MAX_CHARS) : text;
      UnicodeScript script = mainScript(head);
      if (script == null) {
        return LanguageTokenizer.DEFAULT;
      }
      NGramLanguageClassifier languages =
          switch (script) {
            case LATIN -> Latin.LANGUAGES;
            case CYRILLIC -> NonLatin.CYRILLIC;
            case ARABIC -> NonLatin.ARABIC;
            case DEVANAGARI -> NonLatin.DEVANAGARI;
            case HEBREW -> NonLatin.HEBREW;
            default -> null;
          };
      if (languages == null) {
        // The script alone decides the language, with probability 1.
        return confidence < 1 ? onlyLanguageOf(script) : LanguageTokenizer.DEFAULT;
      }
      NGramLanguageClassifier.Prediction prediction = languages.classify(head);
      return prediction.probability() > confidence
          ? name(prediction.language())
          : LanguageTokenizer.DEFAULT;
    };
  }

  /// Returns the most frequent script, or null if there are no letters. Japanese is reported as
  /// Hiragana even if it is mostly Han.
  private static @Nullable UnicodeScript mainScript(String text) {
    Map<UnicodeScript, Integer> letters = new EnumMap<>(UnicodeScript.class);
    text.codePoints()
        .filter(Character::isLetter)
        .forEach(c -> letters.merge(UnicodeScript.of(c), 1, Integer::sum));
    letters.remove(UnicodeScript.COMMON);
    letters.remove(UnicodeScript.INHERITED);
    Integer katakana = letters.remove(UnicodeScript.KATAKANA);
    if (katakana != null) {
      letters.merge(UnicodeScript.HIRAGANA, katakana, Integer::sum);
    }
    Integer han = letters.get(UnicodeScript.HAN);
    Integer kana = letters.get(UnicodeScript.HIRAGANA);
    // Chinese text contains at most a few quoted kana.
    if (han != null && kana != null && 10 * kana >= han) {
      letters.merge(UnicodeScript.HIRAGANA, han, Integer::sum);
    }
    UnicodeScript main = null;
    int max = 0;
    for (Map.Entry<UnicodeScript, Integer> entry : letters.entrySet()) {
      if (entry.getValue() > max) {
        max = entry.getValue();
        main = entry.getKey();
      }
    }
    return main;
  }

  private String onlyLanguageOf(UnicodeScript script) {
    return switch (script) {
      case HAN -> chineseName;
      case HIRAGANA -> "Japanese";
      case HANGUL -> "Korean";
      case ETHIOPIC -> "Amharic";
      case GURMUKHI -> "Punjabi";
      case MYANMAR -> "Burmese";
      case SINHALA -> "Sinhalese";
      case ARMENIAN,
          BENGALI,
          GEORGIAN,
          GREEK,
          GUJARATI,
          KANNADA,
          KHMER,
          MALAYALAM,
          ORIYA,
          TAMIL,
          TELUGU,
          THAI -> {
        String name = script.name();
        yield name.charAt(0) + name.substring(1).toLowerCase(Locale.ROOT);
      }
      default -> LanguageTokenizer.DEFAULT;
    };
  }

  private static String name(String language) {
    return switch (language) {
      case "no" -> "Bokmal";
      case "sl" -> "Slovene";
      case "tl" -> "Tagalog";
      default -> Locale.of(language).getDisplayLanguage(Locale.ENGLISH);
    };
  }
}
