package io.elanus.engine.segment;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.engine.index.vector.TopK;
import java.util.Arrays;
import java.util.Comparator;

/// Breaks score ties by primary key, including ties at the limit. This makes the result of an exact
/// search independent of how the rows are distributed over segments.
public final class HitTieBreaker {
  private HitTieBreaker() {}

  /// Reorders each run of equal scores in the finished `hits`. Rows with the same key are ordered
  /// newest first, and the elements of one row by their offset.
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
              int[] owners = mapping.rowsOf(block);
              PrimaryKeys keys = segment.keysAt(owners);
              int[] order = PrimaryKeySorter.sortedIndexes(keys);
              putNewestFirst(segment, owners, keys, order, to - from);
              int[] kept = new int[to - from];
              Arrays.setAll(kept, i -> block[order[i]]);
              return kept;
            });
    for (int i = from; i < to; i++) {
      hits.replaceRow(i, first[i - from]);
    }
  }

  /// Sorts each run of equal keys that begins among the first `limit` indexes of `order`. Otherwise
  /// the limit could cut off the newest row of a key, and leave one that it has superseded.
  private static void putNewestFirst(
      Segment segment, int[] rows, PrimaryKeys keys, int[] order, int limit) {
    Comparator<Integer> newestFirst =
        (a, b) ->
            rows[a] == rows[b]
                ? 0
                : PrimaryKeyRows.newer(segment, rows[a], rows[b]) == rows[a] ? -1 : 1;
    int to;
    for (int from = 0; from < limit; from = to) {
      to = from + 1;
      while (to < order.length && PrimaryKeys.compare(keys, order[from], keys, order[to]) == 0) {
        to++;
      }
      if (to - from > 1) {
        int[] run =
            Arrays.stream(order, from, to)
                .boxed()
                .sorted(newestFirst)
                .mapToInt(Integer::intValue)
                .toArray();
        System.arraycopy(run, 0, order, from, run.length);
      }
    }
  }
}
