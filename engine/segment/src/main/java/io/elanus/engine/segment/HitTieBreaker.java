package io.elanus.engine.segment;

import io.elanus.engine.index.vector.TopK;
import java.util.Arrays;

/// Breaks score ties by primary key, including ties at the limit. This makes the result of an exact
/// search independent of how the rows are distributed over segments.
public final class HitTieBreaker {
  private HitTieBreaker() {}

  /// Reorders each run of equal scores in the finished `hits`. Elements of one row are ordered by
  /// their offset.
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

  /// Fills the ranks `[from, to)` with the smallest keys among their hits and `overflow`, the tied
  /// hits that did not fit in the top k.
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
