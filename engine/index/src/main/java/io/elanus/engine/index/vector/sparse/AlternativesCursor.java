package io.elanus.engine.index.vector.sparse;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.SparseParams;
import java.util.List;

/// A cursor over the best score among alternative terms, such as the completions of a prefix.
///
/// There may be thousands, most of which are rare. Their postings are distributed to the windows at
/// the start, because advancing a cursor through every window would cost more than reading them.
///
/// Not thread-safe. The cursors of a search share its [SparseScratch#maxima].
final class AlternativesCursor extends ScoreCursor {
  /// A term is rare if at most one in this many rows has it.
  private static final int MIN_ROWS_PER_RARE_POSTING = 1024;

  private static final int WINDOW = SparseScratch.WINDOW;
  private static final int RARE_POSTING_BYTES = 16;

  /// Looking up a row costs about as much as reading this many postings.
  private static final int LOOKUP_COST = 2;

  private final PostingsCursor[] frequent;
  private final SparseScratch scratch;

  /// By window, the first of a linked list of rare postings. They are numbered from 1.
  private final int[] firstRare;

  private final double[] rareMaxScores;
  private final int[] nextRare;
  private final int[] rareOffsets;
  private final double[] rareScores;
  private int base;

  /// A term of the query with its `ordinal` in the postings.
  record Term(int ordinal, float weight) {}

  /// Creates a cursor for a segment of `rows` rows, whose postings must be loaded. Reserves memory
  /// in the current [WorkScope].
  AlternativesCursor(
      List<PostingsCursor> frequent,
      List<Term> rare,
      SparsePostings postings,
      int rows,
      SparseParams scoring,
      SparseScratch scratch) {
    this.frequent = frequent.toArray(PostingsCursor[]::new);
    this.scratch = scratch;
    int size = 1 + rare.stream().mapToInt(term -> postings.countOf(term.ordinal)).sum();
    WorkScope.reserve((long) RARE_POSTING_BYTES * size);
    firstRare = new int[Math.ceilDiv(rows, WINDOW)];
    rareMaxScores = new double[firstRare.length];
    nextRare = new int[size];
    rareOffsets = new int[size];
    rareScores = new double[size];
    int next = 1;
    for (Term term : rare) {
      int end = postings.start(term.ordinal + 1);
      for (int posting = postings.start(term.ordinal); posting < end; posting++, next++) {
        int row = postings.rowAt(posting);
        int window = row / WINDOW;
        rareOffsets[next] = row % WINDOW;
        rareScores[next] = term.weight * postings.impact(posting, scoring);
        rareMaxScores[window] = Math.max(rareMaxScores[window], rareScores[next]);
        nextRare[next] = firstRare[window];
        firstRare[window] = next;
      }
    }
  }

  /// Returns whether a term that occurs in `count` of `rows` rows should have no cursor of its own.
  static boolean isRare(int count, int rows) {
    return count <= rows / MIN_ROWS_PER_RARE_POSTING;
  }

  @Override
  void advanceToWindow(int newBase, int window) {
    base = newBase;
    windowMaxScore = rareMaxScores[base / WINDOW];
    for (PostingsCursor term : frequent) {
      term.advanceToWindow(base, window);
      windowMaxScore = Math.max(windowMaxScore, term.windowMaxScore);
    }
  }

  @Override
  int addTo(double[] sums, int[] touched, int count, int firstRow, double minScore) {
    WindowMaxima maxima = startMaxima(minScore);
    for (PostingsCursor term : frequent) {
      if (term.mayReach(minScore)) {
        term.offerTo(maxima, base, minScore);
      }
    }
    int touchedCount = count;
    for (int i = 0; i < maxima.count; i++) {
      int offset = maxima.offsets[i];
      touched[touchedCount] = offset;
      touchedCount += sums[offset] == 0 ? 1 : 0;
      sums[offset] += maxima.scores[offset];
    }
    maxima.clear();
    return touchedCount;
  }

  @Override
  int addToCandidates(int[] rows, double[] sums, int count, double minSum, double minScore) {
    double maxSum = 0;
    for (int i = 0; i < count; i++) {
      maxSum = Math.max(maxSum, sums[i]);
    }
    double needed = Math.max(minScore, minSum - maxSum);
    WindowMaxima maxima = startMaxima(needed);
    for (PostingsCursor term : frequent) {
      if (!term.mayReach(needed)) {
        continue;
      }
      if (term.count < (long) LOOKUP_COST * count * firstRare.length) {
        term.offerTo(maxima, base, needed);
        continue;
      }
      for (int i = 0; i < count; i++) {
        if (sums[i] + term.windowMaxScore >= minSum) {
          maxima.offer(rows[i] - base, term.score(rows[i]));
        }
      }
    }
    int kept = 0;
    for (int i = 0; i < count; i++) {
      double sum = sums[i] + maxima.scores[rows[i] - base];
      rows[kept] = rows[i];
      sums[kept] = sum;
      kept += sum >= minSum ? 1 : 0;
    }
    maxima.clear();
    return kept;
  }

  /// Returns the maxima of the rare terms in the current window, which the caller must clear.
  private WindowMaxima startMaxima(double minScore) {
    WindowMaxima maxima = scratch.maxima();
    if (rareMaxScores[base / WINDOW] >= minScore) {
      for (int i = firstRare[base / WINDOW]; i != 0; i = nextRare[i]) {
        maxima.offer(rareOffsets[i], rareScores[i]);
      }
    }
    return maxima;
  }
}
