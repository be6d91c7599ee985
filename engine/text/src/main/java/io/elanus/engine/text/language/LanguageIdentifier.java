package io.elanus.engine.text.language;

import io.elanus.engine.text.token.LanguageTokenizer;
import java.lang.Character.UnicodeScript;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/// The English name of a text's language, or `default` when nothing tells it: by the script that
/// most letters are of, and by the frequency of letters where a script has several languages. The
/// names are those of the library that users know an identifier by.
///
/// Thread-safe: profiles are loaded at the first text that needs them.
public enum LanguageIdentifier {
  WHATLANG("Mandarin"),
  LINGUA("Chinese");

  /// What is looked at of a long text.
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

  /// Names languages that are likelier than `confidence`, 0 to 1.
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
        return confidence < 1 ? onlyLanguageOf(script) : LanguageTokenizer.DEFAULT;
      }
      NGramLanguageClassifier.Prediction prediction = languages.classify(head);
      return prediction.probability() > confidence
          ? name(prediction.language())
          : LanguageTokenizer.DEFAULT;
    };
  }

  /// The script of most letters; Japanese counts as Hiragana, however much of it is Han.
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
    // Chinese texts quote a few kana at most.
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
