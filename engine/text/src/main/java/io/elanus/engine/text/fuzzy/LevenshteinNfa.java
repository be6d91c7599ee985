package io.elanus.engine.text.fuzzy;

/// The bit-parallel automaton of the strings within two edits of a word; see Wu and Manber, "Fast
/// Text Searching Allowing Errors" (1992). Unlike Lucene's deterministic automata, which take
/// longer to build than a whole search, it needs no construction.
///
/// A state has one set of positions in the word for each number of edits. The state after each
/// prefix of the input is kept, so that the walk of a trie can go back.
///
/// Not thread-safe.
final class LevenshteinNfa {
  /// The positions with 0, 1 and 2 edits, and those where a begun transposition would end as the
  /// first and as the second edit.
  private static final int SETS = 5;

  private final int[] word;
  private final long[] asciiPositions = new long[128];

  /// The positions that may be reached with one and with two edits.
  private final long withOne;

  private final long withTwo;
  private final long[] states;

  /// The first edit must end at or after the position `firstEdit`, and the last that is allowed at
  /// or after `lastEdit`.
  private LevenshteinNfa(String text, int maxEdits, int firstEdit, int lastEdit) {
    word = text.codePoints().toArray();
    for (int i = 0; i < word.length; i++) {
      if (word[i] < asciiPositions.length) {
        asciiPositions[word[i]] |= 2L << i;
      }
    }
    long all = -1L >>> (63 - word.length);
    withOne = all & (-1L << (maxEdits == 1 ? lastEdit : firstEdit));
    withTwo = maxEdits == 1 ? 0 : all & (-1L << lastEdit);
    states = new long[SETS * (word.length + FuzzyTerm.MAX_EDITS + 2)];
    states[0] = 1;
    states[1] = 2 & withOne;
    states[2] = (states[1] << 1) & withTwo;
  }

  /// Returns the automaton of all strings within the edits of `term`, which must allow some.
  static LevenshteinNfa of(FuzzyTerm term) {
    return new LevenshteinNfa(term.term(), term.maxEdits(), /* firstEdit= */ 0, /* lastEdit= */ 0);
  }

  /// Like [#of], without the strings that use up the edits in the first half of the word.
  static LevenshteinNfa forward(FuzzyTerm term) {
    return new LevenshteinNfa(
        term.term(), term.maxEdits(), /* firstEdit= */ 0, length(term) / 2 + 1);
  }

  /// Returns the automaton of the reversed strings whose edits are all in the first half.
  static LevenshteinNfa backward(FuzzyTerm term) {
    int exact = length(term) - length(term) / 2;
    return new LevenshteinNfa(reverse(term.term()), term.maxEdits(), exact, exact);
  }

  private static int length(FuzzyTerm term) {
    return term.term().codePointCount(0, term.term().length());
  }

  /// Reverses the code points of a text.
  static String reverse(CharSequence text) {
    return new StringBuilder(text).reverse().toString();
  }

  /// Reads the code point that follows `depth` others, and returns whether a match remains
  /// possible.
  boolean step(int depth, int codePoint) {
    long matching = positionsAfter(codePoint);
    int at = SETS * depth;
    long none = states[at];
    long one = states[at + 1];
    long two = states[at + 2];
    long nextNone = (none << 1) & matching;
    // In each row: a match, an insertion, a substitution or deletion, and a transposition.
    long nextOne =
        (((one << 1) & matching)
                | none
                | ((none | nextNone) << 1)
                | (states[at + 3] & (matching << 1)))
            & withOne;
    long nextTwo =
        (((two << 1) & matching)
                | one
                | ((one | nextOne) << 1)
                | (states[at + 4] & (matching << 1)))
            & withTwo;
    long swappingOne = (none << 2) & matching & withOne;
    long swappingTwo = (one << 2) & matching & withTwo;
    if ((nextNone | nextOne | nextTwo | swappingOne | swappingTwo) == 0) {
      return false;
    }
    states[at + SETS] = nextNone;
    states[at + SETS + 1] = nextOne;
    states[at + SETS + 2] = nextTwo;
    states[at + SETS + 3] = swappingOne;
    states[at + SETS + 4] = swappingTwo;
    return true;
  }

  private long positionsAfter(int codePoint) {
    if (codePoint < asciiPositions.length) {
      return asciiPositions[codePoint];
    }
    long positions = 0;
    for (int i = 0; i < word.length; i++) {
      positions |= word[i] == codePoint ? 2L << i : 0;
    }
    return positions;
  }

  /// Returns the edits between the word and the first `depth` code points, or -1 if they are too
  /// many.
  int edits(int depth) {
    for (int edits = 0; edits <= FuzzyTerm.MAX_EDITS; edits++) {
      if ((states[SETS * depth + edits] >>> word.length & 1) != 0) {
        return edits;
      }
    }
    return -1;
  }

  boolean accepts(String text) {
    int depth = 0;
    for (int i = 0; i < text.length(); i = text.offsetByCodePoints(i, 1)) {
      if (!step(depth++, text.codePointAt(i))) {
        return false;
      }
    }
    return edits(depth) >= 0;
  }
}
