package io.elanus.engine.expr.node;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.analyzer.Analyzer;
import io.elanus.engine.text.analyzer.FieldAnalyzer;
import io.elanus.engine.text.analyzer.TextValues;
import io.elanus.engine.text.token.Token;
import java.lang.foreign.MemorySegment;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/// Evaluates `text_match_fuzzy`: a row matches if one of its terms is within `maxEdits` of a query
/// term. An edit inserts, deletes or substitutes a code point, or transposes two adjacent ones. No
/// code point is edited twice.
///
/// The term index stores only hashes, so every row is analyzed at query time.
///
/// Immutable.
public final class FuzzyMatchNode extends StringNodes.VariableWidthNode {
  /// Bounds the set that keeps the repeated terms of a row from being compared again.
  private static final int MAX_SEEN_TERMS = 4096;

  private final Analyzer analyzer;
  private final List<int[]> terms;
  private final int maxEdits;

  public FuzzyMatchNode(int slot, FieldSchema field, String query, int maxEdits) {
    super(slot);
    this.analyzer = FieldAnalyzer.of(field).defaultAnalyzer();
    this.terms =
        analyzer.forQueries().tokens(query).stream()
            .map(Token::term)
            .map(FuzzyMatchNode::codePoints)
            .toList();
    this.maxEdits = maxEdits;
  }

  private static int[] codePoints(String term) {
    return term.codePoints().toArray();
  }

  @Override
  boolean test(byte[] bytes, int from, int to) {
    Set<String> seen = new HashSet<>();
    boolean[] found = {false};
    try (var _ = WorkScope.temporary()) {
      analyzer.tokenizeStored(
          TextValues.decode(MemorySegment.ofArray(bytes).asSlice(from, to - from)),
          token -> {
            if (seen.size() == MAX_SEEN_TERMS) {
              seen.clear();
            }
            found[0] = found[0] || (seen.add(token.term()) && matches(codePoints(token.term())));
          });
    }
    return found[0];
  }

  private boolean matches(int[] term) {
    WorkScope.checkCancelled();
    for (int[] queryTerm : terms) {
      if (Math.abs(term.length - queryTerm.length) <= maxEdits
          && editDistance(term, queryTerm) <= maxEdits) {
        return true;
      }
    }
    return false;
  }

  /// Returns the optimal string alignment (restricted Damerau-Levenshtein) distance, keeping three
  /// rows of the matrix.
  static int editDistance(int[] a, int[] b) {
    int[] twoAbove = new int[b.length + 1];
    int[] above = new int[b.length + 1];
    int[] row = new int[b.length + 1];
    for (int j = 0; j <= b.length; j++) {
      row[j] = j;
    }
    Cancellation cancellation = WorkScope.cancellation();
    for (int i = 1; i <= a.length; i++) {
      cancellation.check();
      int[] recycled = twoAbove;
      twoAbove = above;
      above = row;
      row = recycled;
      row[0] = i;
      for (int j = 1; j <= b.length; j++) {
        int substitution = above[j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
        row[j] = Math.min(substitution, 1 + Math.min(above[j], row[j - 1]));
        if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1]) {
          row[j] = Math.min(row[j], 1 + twoAbove[j - 2]);
        }
      }
    }
    return row[b.length];
  }

  /// Analyzing every row makes this the most expensive predicate; a numeric comparison costs 1.
  @Override
  public int cost() {
    return 100;
  }
}
