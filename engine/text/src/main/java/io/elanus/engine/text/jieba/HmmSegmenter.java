package io.elanus.engine.text.jieba;

import java.util.Arrays;
import java.util.function.IntConsumer;

/// Splits Han characters that no dictionary word covers: the likeliest sequence of states "begins,
/// is inside of, ends a word" and "is a word" by a hidden Markov model.
///
/// Immutable.
final class HmmSegmenter {
  // In the order that decides between equally likely states.
  private static final int BEGIN = 0;
  private static final int END = 1;
  private static final int MIDDLE = 2;
  private static final int SINGLE = 3;
  private static final int STATES = 4;

  private static final double LOG_ZERO = -3.14e100;
  private static final double[] START_PROBABILITIES = {
    -0.26268660809250016, LOG_ZERO, LOG_ZERO, -1.4652633398537678
  };
  private static final int[][] PREDECESSORS = {
    {END, SINGLE}, {BEGIN, MIDDLE}, {BEGIN, MIDDLE}, {END, SINGLE}
  };

  /// `CHANGES[a][b]`: the logarithm of how likely state b follows a.
  private static final double[][] TRANSITIONS = {
    {LOG_ZERO, -0.510825623765990, -0.916290731874155, LOG_ZERO},
    {-0.5897149736854513, LOG_ZERO, LOG_ZERO, -0.8085250474669937},
    {LOG_ZERO, -0.33344856811948514, -1.2603623820268226, LOG_ZERO},
    {-0.7211965654669841, LOG_ZERO, LOG_ZERO, -0.6658631448798212}
  };

  /// Character → its place in `emissions`, 0 for those that the model doesn't know.
  private final short[] ordinals = new short[1 << 16];

  private double[] emissions = new double[1 << 12];
  private short characterCount;

  private HmmSegmenter() {
    int[] state = {-1};
    Arrays.fill(emissions, 0, STATES, LOG_ZERO);
    JiebaResources.forEachLine(
        "/prob_emit.txt",
        line -> {
          int tab = line.indexOf('\t');
          if (tab < 0) {
            state[0] = "BEMS".indexOf(line.charAt(0));
          } else {
            int offset = emissionOffset(line.charAt(0));
            emissions[offset + state[0]] = Double.parseDouble(line.substring(tab + 1));
          }
        });
  }

  private static final class Model {
    static final HmmSegmenter LOADED = new HmmSegmenter();
  }

  /// Loads the model at the first call.
  static HmmSegmenter model() {
    return Model.LOADED;
  }

  private int emissionOffset(char c) {
    if (ordinals[c] == 0) {
      ordinals[c] = ++characterCount;
      int offset = characterCount * STATES;
      if (offset + STATES > emissions.length) {
        emissions = Arrays.copyOf(emissions, 2 * emissions.length);
      }
      Arrays.fill(emissions, offset, offset + STATES, LOG_ZERO);
    }
    return ordinals[c] * STATES;
  }

  private double emission(int character, int state) {
    return emissions[ordinals[character] * STATES + state];
  }

  /// Gives the ends of the words in `text[from .. to)`, characters of the Basic Multilingual Plane.
  void split(int[] text, int from, int to, IntConsumer end) {
    int n = to - from;
    double[] scores = new double[STATES];
    byte[][] backPointers = new byte[n][STATES];
    for (int state = 0; state < STATES; state++) {
      scores[state] = START_PROBABILITIES[state] + emission(text[from], state);
    }
    for (int i = 1; i < n; i++) {
      double[] next = new double[STATES];
      for (int state = 0; state < STATES; state++) {
        int best = PREDECESSORS[state][0];
        double max = Double.NEGATIVE_INFINITY;
        for (int previous : PREDECESSORS[state]) {
          double score =
              scores[previous] + TRANSITIONS[previous][state] + emission(text[from + i], state);
          if (score >= max) {
            max = score;
            best = previous;
          }
        }
        next[state] = max;
        backPointers[i][state] = (byte) best;
      }
      scores = next;
    }
    int[] states = new int[n];
    states[n - 1] = scores[END] > scores[SINGLE] ? END : SINGLE;
    for (int i = n - 1; i > 0; i--) {
      states[i - 1] = backPointers[i][states[i]];
    }
    for (int i = 0; i < n; i++) {
      if (states[i] == END || states[i] == SINGLE || i == n - 1) {
        end.accept(from + i + 1);
      }
    }
  }
}
