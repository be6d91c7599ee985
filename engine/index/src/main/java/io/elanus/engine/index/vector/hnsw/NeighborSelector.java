package io.elanus.engine.index.vector.hnsw;

import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.foreign.MemorySegment;

/// Selects a node's neighbors with the diversity heuristic (Malkov and Yashunin, algorithm 4,
/// without keeping pruned connections). From best to worst, a candidate is kept unless it is closer
/// to a kept neighbor than to the node.
///
/// A *hub*, such as a zero vector under L2, is closer to every row than the rows are to each other,
/// so it would be everyone's only neighbor. If the nearest neighbor occludes all other candidates,
/// the selection is therefore repeated among those.
///
/// Neighbors that survived one selection together are marked *diverse* and are never compared with
/// each other again. This saves most of the work when a full list is pruned.
///
/// Not thread-safe. The caller must keep the instance reachable during [#select].
final class NeighborSelector {
  private static final int BATCH = 4;

  private final VectorRows rows;
  private final Workspace workspace;
  private final float[] similarities = new float[BATCH];
  private final int[] batch = new int[BATCH];

  /// A buffer for one row converted to float32.
  private final MemorySegment wideRow;

  // Parallel arrays of `count` candidates: the node id (a slot above level 0), the row of its
  // vector, its similarity to the node, and whether it is known to be diverse.
  int[] ids;
  int[] rowIds;
  float[] scores;
  boolean[] diverse;
  int count;

  /// The indexes of the candidates that [#select] has kept so far.
  private int[] kept;

  NeighborSelector(VectorRows rows, int capacity, Workspace workspace) {
    this.workspace = workspace;
    this.rows = rows;
    wideRow = workspace.allocate(rows.queryBytes());
    ids = new int[capacity];
    rowIds = new int[capacity];
    scores = new float[capacity];
    diverse = new boolean[capacity];
    kept = new int[capacity];
  }

  void clear(int capacity) {
    count = 0;
    if (ids.length < capacity) {
      ids = new int[capacity];
      rowIds = new int[capacity];
      scores = new float[capacity];
      diverse = new boolean[capacity];
      kept = new int[capacity];
    }
  }

  /// Appends a candidate. Candidates must be appended in order of descending similarity.
  void add(int id, int row, float similarity, boolean isDiverse) {
    ids[count] = id;
    rowIds[count] = row;
    scores[count] = similarity;
    diverse[count++] = isDiverse;
  }

  /// Inserts a candidate after all candidates that are at least as similar.
  void addSorted(int id, int row, float similarity) {
    int position = count++;
    while (position > 0 && scores[position - 1] < similarity) {
      ids[position] = ids[position - 1];
      rowIds[position] = rowIds[position - 1];
      scores[position] = scores[position - 1];
      diverse[position] = diverse[position - 1];
      position--;
    }
    ids[position] = id;
    rowIds[position] = row;
    scores[position] = similarity;
    diverse[position] = false;
  }

  /// Moves up to `limit` selected candidates to the front, in order, and updates `count`.
  void select(int limit) {
    int n = keepDiverse(/* first= */ 0, limit);
    if (n == 1) {
      n = keepDiverse(/* first= */ 1, limit);
    }
    for (int i = 0; i < n; i++) {
      int from = kept[i];
      ids[i] = ids[from];
      rowIds[i] = rowIds[from];
      scores[i] = scores[from];
      diverse[i] = diverse[from];
    }
    count = n;
  }

  /// Keeps the candidates before `first`, and those that no kept one from `first` on occludes.
  /// Returns their number.
  private int keepDiverse(int first, int limit) {
    int n = first;
    for (int i = first; i < count && n < limit; i++) {
      workspace.checkCancelled();
      if (!isOccluded(i, first, n)) {
        kept[n++] = i;
      }
    }
    return n;
  }

  /// Returns whether the candidate is closer to one of `kept[first, keptCount)` than to the node.
  private boolean isOccluded(int candidate, int first, int keptCount) {
    long query = rows.asQuery(rowIds[candidate], NativeMemory.addressOf(wideRow));
    float factor = rows.rowFactor(rowIds[candidate]);
    boolean isKnownDiverse = diverse[candidate];
    int n = 0;
    for (int j = first; j < keptCount; j++) {
      int other = kept[j];
      if (isKnownDiverse && diverse[other]) {
        continue;
      }
      batch[n++] = rowIds[other];
      if (n == BATCH) {
        if (anyNearer(query, factor, n, scores[candidate])) {
          return true;
        }
        n = 0;
      }
    }
    return n > 0 && anyNearer(query, factor, n, scores[candidate]);
  }

  private boolean anyNearer(long query, float factor, int n, float similarity) {
    rows.scoreRows(query, factor, batch, n, similarities);
    boolean nearer = false;
    for (int i = 0; i < n; i++) {
      nearer |= similarities[i] > similarity;
    }
    return nearer;
  }
}
