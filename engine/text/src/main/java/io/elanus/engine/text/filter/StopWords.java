package io.elanus.engine.text.filter;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Collection;
import java.util.Set;
import java.util.TreeSet;
import org.apache.lucene.analysis.CharArraySet;
import org.apache.lucene.analysis.WordlistLoader;
import org.apache.lucene.analysis.ar.ArabicAnalyzer;
import org.apache.lucene.analysis.en.EnglishAnalyzer;
import org.apache.lucene.analysis.snowball.SnowballFilter;
import org.apache.lucene.analysis.th.ThaiAnalyzer;

/// The built-in stop word lists, provided by Lucene.
///
/// Thread-safe.
public final class StopWords {
  private static final Set<String> SNOWBALL =
      Set.of(
          "danish",
          "dutch",
          "finnish",
          "french",
          "german",
          "hungarian",
          "italian",
          "norwegian",
          "portuguese",
          "russian",
          "spanish",
          "swedish");

  private StopWords() {}

  /// Returns Lucene's 33 English stop words.
  public static Set<String> english() {
    return toStrings(EnglishAnalyzer.ENGLISH_STOP_WORDS_SET);
  }

  /// Returns `words` with each list name, such as `_german_`, replaced by the words of that list.
  public static Set<String> expand(Collection<String> words) {
    Set<String> all = new TreeSet<>();
    for (String word : new TreeSet<>(words)) {
      String list = word.length() > 2 ? word.substring(1, word.length() - 1) : "";
      if (word.equals("_english_")) {
        all.addAll(english());
      } else if (word.equals("_arabic_")) {
        all.addAll(toStrings(ArabicAnalyzer.getDefaultStopSet()));
      } else if (word.equals("_thai_")) {
        all.addAll(toStrings(ThaiAnalyzer.getDefaultStopSet()));
      } else if (word.equals("_" + list + "_") && SNOWBALL.contains(list)) {
        all.addAll(snowball(list));
      } else {
        all.add(word);
      }
    }
    return all;
  }

  private static Set<String> snowball(String language) {
    try (InputStream in = SnowballFilter.class.getResourceAsStream(language + "_stop.txt")) {
      return toStrings(WordlistLoader.getSnowballWordSet(in));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static Set<String> toStrings(CharArraySet words) {
    Set<String> strings = new TreeSet<>();
    for (Object word : words) {
      strings.add(new String((char[]) word));
    }
    return strings;
  }
}
