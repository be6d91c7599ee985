package io.elanus.engine.expr.node;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.analyzer.Analyzer;
import io.elanus.engine.text.analyzer.TextValues;
import java.lang.foreign.MemorySegment;
import java.util.List;

/// Evaluates `text_match_fuzzy` by analyzing every row, for a query with a word that is too long
/// for the dictionary of [FuzzyMatchNode].
///
/// Immutable.
final class FuzzyScanNode extends StringNodes.VariableWidthNode {
  private final Analyzer analyzer;
  private final List<int[]> words;
  private final int maxEdits;

  FuzzyScanNode(int slot, Analyzer analyzer, List<String> words, int maxEdits) {
    super(slot);
    this.analyzer = analyzer;
    this.words = words.stream().distinct().map(word -> word.codePoints().toArray()).toList();
    this.maxEdits = maxEdits;
  }

  @Override
  boolean test(byte[] bytes, int from, int to) {
    boolean[] found = {false};
    try (var _ = WorkScope.temporary()) {
      analyzer.tokenizeStored(
          TextValues.decode(MemorySegment.ofArray(bytes).asSlice(from, to - from)),
          token -> found[0] = found[0] || matches(token.term().codePoints().toArray()));
    }
    return found[0];
  }

  private boolean matches(int[] term) {
    WorkScope.checkCancelled();
    return words.stream().anyMatch(word -> isWithin(word, 0, term, 0, maxEdits));
  }

  /// Returns whether `edits` turn `a` from `fromA` on into `b` from `fromB` on. It tries each kind
  /// of edit at the first difference, which takes linear time because the edits are few.
  private static boolean isWithin(int[] a, int fromA, int[] b, int fromB, int edits) {
    if (edits < Math.abs((a.length - fromA) - (b.length - fromB))) {
      return false;
    }
    int i = fromA;
    int j = fromB;
    while (i < a.length && j < b.length && a[i] == b[j]) {
      i++;
      j++;
    }
    if (i == a.length || j == b.length) {
      return true;
    }
    boolean isSwapped =
        i + 1 < a.length && j + 1 < b.length && a[i] == b[j + 1] && a[i + 1] == b[j];
    return isWithin(a, i + 1, b, j + 1, edits - 1)
        || isWithin(a, i + 1, b, j, edits - 1)
        || isWithin(a, i, b, j + 1, edits - 1)
        || (isSwapped && isWithin(a, i + 2, b, j + 2, edits - 1));
  }

  /// Analyzing every row makes this the most expensive predicate; a numeric comparison costs 1.
  @Override
  public int cost() {
    return 100;
  }
}
