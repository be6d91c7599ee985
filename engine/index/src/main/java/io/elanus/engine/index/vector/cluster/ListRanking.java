package io.elanus.engine.index.vector.cluster;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.util.LongHeap;
import io.elanus.engine.index.vector.util.ScoredId;
import java.util.Arrays;

/// Orders the lists of all codebooks of a search by their priority for a query, as far as the
/// search asks for them.
///
/// Lists are ranked as rows are. The [codes of the centroids][CentroidCodes] give an upper bound of
/// every priority, and only the lists with the highest bounds get an exact one. A list takes the
/// next rank once its exact priority reaches all remaining bounds.
///
/// A *list id* is the number of a list plus the [first id][ListScanner#firstList] of its scanner.
///
/// Not thread-safe. Instances are reusable.
final class ListRanking {
  /// The heap for one list.
  static final int LIST_BYTES = 36;

  /// The number of exact priorities that are computed first. Each further batch adds half.
  private static final int FIRST_BATCH = 64;

  private final ListSelector selector = new ListSelector();

  /// The lists that have an exact priority but no rank.
  private final LongHeap scored = new LongHeap();

  private ListScanner[] scanners = {};
  private int[] ranked = {};
  private int rankedCount;
  private int selectedCount;

  /// Starts the ranking for the query that the scanners have been started with.
  ///
  /// @param idCount the number of list ids, including those of other scanners
  void start(ListScanner[] newScanners, int idCount) {
    scanners = newScanners;
    if (ranked.length < idCount) {
      ranked = new int[idCount];
    }
    float[] bounds = selector.reset(idCount);
    Arrays.fill(bounds, 0, idCount, Float.NEGATIVE_INFINITY);
    for (ListScanner scanner : scanners) {
      WorkScope.checkCancelled();
      scanner.boundPriorities(bounds);
    }
    scored.clear();
    rankedCount = 0;
    selectedCount = 0;
  }

  /// Returns the id of the list that follows `rank` better ones, or -1 if there are no more lists
  /// with an accepted row.
  int listAt(int rank) {
    while (rankedCount <= rank) {
      while (!selector.isExhausted()
          && (scored.isEmpty() || ScoredId.similarity(scored.peek()) < selector.threshold())) {
        scoreNextBatch();
      }
      if (scored.isEmpty()) {
        return -1;
      }
      ranked[rankedCount++] = ScoredId.id(scored.pop());
    }
    return ranked[rank];
  }

  private void scoreNextBatch() {
    WorkScope.checkCancelled();
    int count = selector.selectNext(Math.max(FIRST_BATCH, selectedCount / 2));
    selectedCount += count;
    int[] ids = selector.selected();
    int next = 0;
    for (ListScanner scanner : scanners) {
      for (; next < count && scanner.owns(ids[next]); next++) {
        scanner.enqueue(ids[next], scored);
      }
      scanner.flush(scored);
    }
  }

  /// Drops the references to the indexes.
  void clear() {
    scanners = new ListScanner[0];
  }

  long sizeBytes() {
    return selector.sizeBytes() + scored.sizeBytes() + (long) Integer.BYTES * ranked.length;
  }
}
