package io.elanus.engine.text.filter;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Collection;
import java.util.Set;
import java.util.TreeSet;
import org.apache.lucene.analysis.CharArraySet;
import org.apache.lucene.analysis.WordlistLoader;
import org.apache.lucene.analysis.en.EnglishAnalyzer;
import org.apache.lucene.analysis.snowball.SnowballFilter;

/// Lists of words that say too little to be found by.
///
/// Thread-safe: stateless.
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

  /// English words, 33 of them.
  public static Set<String> english() {
    return toStrings(EnglishAnalyzer.ENGLISH_STOP_WORDS_SET);
  }

  /// The words with the names of lists (`_german_`) replaced by what is in these lists.
  public static Set<String> expand(Collection<String> words) {
    Set<String> all = new TreeSet<>();
    for (String word : new TreeSet<>(words)) {
      String list = word.length() > 2 ? word.substring(1, word.length() - 1) : "";
      if (word.equals("_english_")) {
        all.addAll(english());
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
