package clients;

import java.util.Locale;

/// Embeds text as hashed term frequencies, so that the tests need no model.
///
/// Stateless.
final class BagOfWords {
  static final int DIMENSION = 64;

  private BagOfWords() {}

  static float[] vector(String text) {
    float[] vector = new float[DIMENSION];
    for (String word : text.toLowerCase(Locale.ROOT).split("\\W+")) {
      vector[Math.floorMod(word.hashCode() * 31, DIMENSION)] += 1;
    }
    return vector;
  }
}
