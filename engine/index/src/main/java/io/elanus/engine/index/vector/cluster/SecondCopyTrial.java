package io.elanus.engine.index.vector.cluster;

import io.elanus.base.memory.IntArray;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.dense.Outliers;
import java.util.Arrays;
import java.util.List;

/// Decides whether the second copies of a new index are worth keeping. It searches all codes for
/// the neighbors of a sample of the rows, and compares how many lists a search has to probe for
/// almost all of them, with and without the second copies.
final class SecondCopyTrial {
  private static final int QUERIES = 256;
  private static final int HITS = 10;

  /// The share of the neighbors for which the lists are counted.
  private static final double RECALL = 0.98;

  /// Second copies must divide the number of lists by this. They double the codes of each list, and
  /// their wider bounds add up to half as many rows to rescore. Searches took as long with them at
  /// ratios of 2 to 2.7, and were faster from 3.9 on.
  private static final int MIN_GAIN = 3;

  /// The trial ends early once it has rescored this many times all rows, as it does if most of them
  /// are equal.
  private static final int MAX_PASSES = 4;

  private SecondCopyTrial() {}

  /// Runs the trial on the calling thread.
  ///
  /// @param first the first list of each row, or [ClusteredIndex#NONE]
  /// @param second likewise, the second list
  static boolean pays(ClusteredIndex index, IntArray first, IntArray second, BuildContext context) {
    int[] listsWithout = new int[QUERIES * (HITS + 1)];
    int[] listsWith = new int[listsWithout.length];
    int count = 0;
    Outliers outliers = index.vectorRows().outliers();
    long ordinary = (long) index.rows() - outliers.count();
    SearchParams allCodes = SearchParams.DEFAULT.withEffort(Float.POSITIVE_INFINITY);
    TopK hits = new TopK();
    try (var _ = WorkScope.of(context.workspace());
        var searcher = ClusteredSearcher.open(List.of(new ClusteredSearcher.Part(index, null)))) {
      long maxRescored = (long) MAX_PASSES * index.rows();
      for (int q = 0; q < QUERIES && WorkScope.counts().rescoredRows() < maxRescored; q++) {
        int row = outliers.ordinaryRowAt((int) (ordinary * q / QUERIES));
        searcher.search(index.vectors(), row, HITS + 1, allCodes, hits);
        int[] ranks = searcher.ranksOfLists();
        for (int i = 0; i < hits.size(); i++) {
          int hit = hits.rowAt(i);
          if (hit != row && first.get(hit) != ClusteredIndex.NONE) {
            int other = second.get(hit) == ClusteredIndex.NONE ? first.get(hit) : second.get(hit);
            listsWithout[count] = ranks[first.get(hit)];
            listsWith[count++] = Math.min(ranks[first.get(hit)], ranks[other]);
          }
        }
      }
    }
    return count > 0 && listsFor(listsWithout, count) >= MIN_GAIN * listsFor(listsWith, count);
  }

  /// Returns the number of lists that hold [#RECALL] of the neighbors with the first `count` ranks.
  /// Even an easy search probes some.
  private static int listsFor(int[] ranks, int count) {
    Arrays.sort(ranks, 0, count);
    return Math.max(ClusteredSearcher.LEADING_LISTS, ranks[(int) (RECALL * count)]);
  }
}
