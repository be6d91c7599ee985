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
record WordNetCorpus(List<String> documents, List<String> queries) {
  private static final Pattern EXAMPLE = Pattern.compile("\"([^\"]+)\"");

  /// Reads the four `data.*` files in WordNet's `dict` directory.
  static WordNetCorpus read(Path directory, int queryCount) throws IOException {
    List<String> documents = new ArrayList<>();
    for (String partOfSpeech : List.of("noun", "verb", "adj", "adv")) {
      Path file = directory.resolve("data." + partOfSpeech);
      for (String line : Files.readAllLines(file, StandardCharsets.ISO_8859_1)) {
        int separator = line.indexOf(" | ");
        if (!line.startsWith("  ") && separator > 0) {
          documents.add(
              parseWords(line.substring(0, separator).split(" ", -1))
                  + ": "
                  + line.substring(separator + 3));
        }
      }
    }
    Collections.shuffle(documents, new Random(7));
    List<String> queries = new ArrayList<>();
    for (int i = 0; i < documents.size() && queries.size() < queryCount; i++) {
      Matcher example = EXAMPLE.matcher(documents.get(i));
      if (example.find()) {
        queries.add(example.group(1));
        documents.set(i, documents.get(i).replace(example.group(), ""));
      }
    }
    return new WordNetCorpus(List.copyOf(documents), List.copyOf(queries));
  }

  /// Returns a synset's words. The fourth field is the word count in hexadecimal, followed by pairs
  /// of a word and its lexical ID.
  private static String parseWords(String[] fields) {
    StringBuilder words = new StringBuilder();
    int count = Integer.parseInt(fields[3], 16);
    for (int i = 0; i < count; i++) {
      words.append(fields[4 + 2 * i].replace('_', ' ')).append(' ');
    }
    return words.toString().strip();
  }
}
