package io.elanus.engine.text.language;

import io.elanus.base.error.Invariant;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.json.JsonFactory;

/// A naive Bayes classifier over character 1- to 3-grams that distinguishes languages of the same
/// script. It uses the profiles of the language-detector library.
///
/// Immutable.
final class NGramLanguageClassifier {
  private static final int MAX_GRAM = 3;

  /// Added to each frequency so that an unseen n-gram does not rule out a language.
  private static final double SMOOTHING = 5e-5;

  private final List<String> languages;

  /// The relative frequency of each n-gram, in the order of `languages`.
  private final Map<String, float[]> frequencies = new HashMap<>();

  /// A language code and its probability.
  record Prediction(String language, double probability) {}

  /// Loads the profiles for the given ISO 639-1 codes.
  NGramLanguageClassifier(List<String> languages) {
    this.languages = List.copyOf(languages);
    JsonFactory json = new JsonFactory();
    for (int i = 0; i < languages.size(); i++) {
      try (InputStream in =
          NGramLanguageClassifier.class.getResourceAsStream("/languages/" + languages.get(i))) {
        Invariant.check(in != null, "no profile of language %s", languages.get(i));
        try (JsonParser parser = json.createParser(ObjectReadContext.empty(), in)) {
          read(parser, i);
        }
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }

  /// Reads a profile of the form `{"freq": {gram: count, ...}, "n_words": [total per gram length],
  /// "name": ...}`.
  private void read(JsonParser parser, int language) {
    Map<String, Long> counts = new HashMap<>();
    long[] sums = new long[MAX_GRAM];
    while (parser.nextToken() != null) {
      if (parser.currentToken() == JsonToken.VALUE_NUMBER_INT) {
        if (parser.streamReadContext().inArray()) {
          sums[parser.streamReadContext().getCurrentIndex()] = parser.getLongValue();
        } else {
          counts.put(parser.currentName(), parser.getLongValue());
        }
      }
    }
    counts.forEach((gram, count) ->
        frequencies.computeIfAbsent(gram, r -> new float[languages.size()])[language] =
            (float) count / sums[gram.length() - 1]);
  }

  /// Returns the most likely language. Its probability is the softmax of the log-likelihoods.
  Prediction classify(String text) {
    double[] scores = new double[languages.size()];
    String words = (" " + text.toLowerCase(Locale.ROOT) + " ").replaceAll("\\P{L}+", " ");
    for (int from = 0; from < words.length(); from++) {
      for (int to = from + 1; to <= Math.min(words.length(), from + MAX_GRAM); to++) {
        float[] byLanguage = frequencies.get(words.substring(from, to));
        for (int i = 0; byLanguage != null && i < scores.length; i++) {
          scores[i] += Math.log(SMOOTHING + byLanguage[i]);
        }
      }
    }
    int best = 0;
    for (int i = 1; i < scores.length; i++) {
      best = scores[i] > scores[best] ? i : best;
    }
    double sum = 0;
    for (double score : scores) {
      sum += Math.exp(score - scores[best]);
    }
    return new Prediction(languages.get(best), 1 / sum);
  }
}
