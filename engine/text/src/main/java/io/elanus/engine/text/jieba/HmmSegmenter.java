package io.elanus.engine.text.jieba;

import java.util.Arrays;
import java.util.function.IntConsumer;

/// Segments out-of-vocabulary Han text with a hidden Markov model and the Viterbi algorithm. Each
/// character is tagged as the beginning, middle or end of a word, or as a single-character word.
/// Probabilities are natural logarithms.
///
/// Immutable.
final class HmmSegmenter {
  // The order of the states breaks ties.
  private static final int BEGIN = 0;
  private static final int END = 1;
  private static final int MIDDLE = 2;
  private static final int SINGLE = 3;
  private static final int STATES = 4;

  /// Jieba's finite stand-in for log(0). The probabilities below are those of its trained model.
  private static final double LOG_ZERO = -3.14e100;

  private static final double[] START_PROBABILITIES = {
    -0.26268660809250016, LOG_ZERO, LOG_ZERO, -1.4652633398537678
  };
  private static final int[][] PREDECESSORS = {
    {END, SINGLE}, {BEGIN, MIDDLE}, {BEGIN, MIDDLE}, {END, SINGLE}
  };

  /// `TRANSITIONS[a][b]` is the log probability that state `b` follows state `a`.
  private static final double[][] TRANSITIONS = {
    {LOG_ZERO, -0.510825623765990, -0.916290731874155, LOG_ZERO},
    {-0.5897149736854513, LOG_ZERO, LOG_ZERO, -0.8085250474669937},
    {LOG_ZERO, -0.33344856811948514, -1.2603623820268226, LOG_ZERO},
    {-0.7211965654669841, LOG_ZERO, LOG_ZERO, -0.6658631448798212}
  };

  /// Maps a character to its row in `emissions`. Row 0 is for unknown characters.
  private final short[] ordinals = new short[1 << 16];

  private double[] emissions = new double[1 << 12];
  private short characterCount;

  /// Loads the emission probabilities. In the file, a line with a state's letter is followed by
  /// tab-separated lines of a character and its probability.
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

  /// Returns the shared model, loading it on first use.
  static HmmSegmenter model() {
    return Model.LOADED;
  }

  /// Returns the offset in `emissions` of a character's row, adding the row if it is new.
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

  /// Passes the end offset of each word in `text[from, to)` to `end`. All characters must be in the
  /// Basic Multilingual Plane.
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
