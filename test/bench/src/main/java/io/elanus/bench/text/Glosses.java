package io.elanus.bench.text;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// A corpus with one document per WordNet synset: its words followed by its gloss. The queries are
/// quoted usage examples, which are removed from their documents.
///
/// Immutable.
record Glosses(List<String> texts, List<String> queries) {
  private static final Pattern EXAMPLE = Pattern.compile("\"([^\"]+)\"");

  /// Reads the four `data.*` files in WordNet's `dict` directory.
  static Glosses read(Path directory, int queryCount) throws IOException {
    List<String> texts = new ArrayList<>();
    for (String part : List.of("noun", "verb", "adj", "adv")) {
      Path file = directory.resolve("data." + part);
      for (String line : Files.readAllLines(file, StandardCharsets.ISO_8859_1)) {
        int bar = line.indexOf(" | ");
        if (!line.startsWith("  ") && bar > 0) {
          texts.add(words(line.substring(0, bar).split(" ", -1)) + ": " + line.substring(bar + 3));
        }
      }
    }
    Collections.shuffle(texts, new Random(7));
    List<String> queries = new ArrayList<>();
    for (int i = 0; i < texts.size() && queries.size() < queryCount; i++) {
      Matcher example = EXAMPLE.matcher(texts.get(i));
      if (example.find()) {
        queries.add(example.group(1));
        texts.set(i, texts.get(i).replace(example.group(), ""));
      }
    }
    return new Glosses(List.copyOf(texts), List.copyOf(queries));
  }

  /// Returns a synset's words. The fourth field is the word count in hexadecimal, followed by pairs
  /// of a word and its lexical ID.
  private static String words(String[] head) {
    StringBuilder words = new StringBuilder();
    int count = Integer.parseInt(head[3], 16);
    for (int i = 0; i < count; i++) {
      words.append(head[4 + 2 * i].replace('_', ' ')).append(' ');
    }
    return words.toString().strip();
  }
}
