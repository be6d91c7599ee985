package io.elanus.engine.segment;

import io.elanus.engine.index.vector.TopK;
import java.util.Arrays;

/// Orders hits by score, then primary key, and chooses by key among rows that tie at the limit: the
/// answer of an exact search doesn't depend on where in which segment a row lies.
///
/// Thread-safe: stateless.
public final class HitTieBreaker {
  private HitTieBreaker() {}

  /// Orders finished hits of a segment; elements of a row by their place in it.
  public static void breakTies(Segment segment, HitIdMapping mapping, TopK hits) {
    int size = hits.size();
    int to;
    for (int from = 0; from < size; from = to) {
      to = from + 1;
      while (to < size && hits.scoreAt(to) == hits.scoreAt(from)) {
        to++;
      }
      int[] overflow = to == size ? hits.tied() : new int[0];
      if (to - from + overflow.length > 1) {
        orderRun(segment, mapping, hits, from, to, overflow);
      }
    }
  }

  private static void orderRun(
      Segment segment, HitIdMapping mapping, TopK hits, int from, int to, int[] overflow) {
    int[] rows = new int[to - from + overflow.length];
    for (int i = from; i < to; i++) {
      rows[i - from] = hits.rowAt(i);
    }
    System.arraycopy(overflow, 0, rows, to - from, overflow.length);
    if (mapping.areElements()) {
      Arrays.sort(rows);
    }
    int[] first =
        PrimaryKeyRows.selectInBlocks(
            rows,
            to - from,
            block -> {
              int[] order = PrimaryKeySorter.sortedIndexes(segment.keysAt(mapping.rowsOf(block)));
              int[] kept = new int[to - from];
              Arrays.setAll(kept, i -> block[order[i]]);
              return kept;
            });
    for (int i = from; i < to; i++) {
      hits.replaceRow(i, first[i - from]);
    }
  }
}
