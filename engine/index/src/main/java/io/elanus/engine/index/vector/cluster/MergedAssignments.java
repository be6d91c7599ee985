package io.elanus.engine.index.vector.cluster;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.RaBitQKernels;
import io.elanus.engine.index.vector.rabitq.RaBitQEncoder;

/// Gives the rows of a merged segment the lists that they had in its inputs.
///
/// A merge concatenates its inputs, less the deleted rows. One pass over both therefore pairs them:
/// an input row is the next output row if it has the code which that row would get in its list.
/// Whatever the compaction has done, no row inherits a list without passing that check, and those
/// that remain are assigned anew.
///
/// Not thread-safe.
final class MergedAssignments {
  private static final int GROUP = RaBitQKernels.GROUP;

  private final VectorRows rows;
  private final Centroids centroids;
  private final IntArray first;
  private final IntArray second;
  private final RaBitQEncoder encoder;
  private final float[] point;
  private final float[] centroid;

  /// The next output row, and the one whose point has been read.
  private int row;

  private int pointRow = -1;

  private MergedAssignments(Codebook codebook, VectorRows rows, IntArray first, IntArray second) {
    this.rows = rows;
    this.first = first;
    this.second = second;
    centroids = codebook.centroids();
    encoder = new RaBitQEncoder(codebook.space(), rows);
    point = new float[centroids.dim()];
    centroid = new float[centroids.dim()];
  }

  /// Replaces [ListAssigner#UNASSIGNED] in `first` and `second` for the rows that it finds.
  static void copy(
      SharedLists shared, VectorRows rows, IntArray first, IntArray second, Workspace workspace) {
    MergedAssignments walk = new MergedAssignments(shared.codebook(), rows, first, second);
    for (SharedLists.Input input : shared.inputs()) {
      InvertedLists lists = input.lists();
      if (lists != null && lists.fingerprint() == shared.fingerprint()) {
        try (Workspace temporary = workspace.phase()) {
          walk.follow(lists, temporary);
        }
      } else {
        // If some of its rows are gone, this also passes over as many of the next input. The walk
        // catches up there, as it does after deleted rows.
        walk.row = (int) Math.min(rows.count(), (long) walk.row + input.rows());
      }
    }
  }

  private void follow(InvertedLists input, Workspace workspace) {
    int count = input.positions().length();
    IntArray firstLists = listsOf(input.first(), count, workspace);
    CodeLists seconds = input.second();
    IntArray secondLists = seconds == null ? null : listsOf(seconds, count, workspace);
    for (int old = 0; old < count && row < rows.count(); old++) {
      workspace.checkCancelled();
      int list = firstLists.get(old) - 1;
      // An outlier has no code to compare, so it counts as present; the walk can only catch up.
      if (list < 0 || first.get(row) == ClusteredIndex.NONE) {
        row++;
      } else if (matches(input, old, list)) {
        first.set(row, list);
        second.set(row++, secondLists == null ? ClusteredIndex.NONE : secondLists.get(old) - 1);
      }
    }
  }

  private boolean matches(InvertedLists input, int old, int list) {
    if (pointRow != row) {
      encoder.readPoint(row, point);
      pointRow = row;
    }
    centroids.copyPoint(list, centroid);
    int position = input.positions().get(old);
    return encoder.isCodeOf(
        point, centroid, input.first().addressOf(position / GROUP), position % GROUP);
  }

  /// Returns the list of each row plus one, so that a row without a copy gets 0.
  private static IntArray listsOf(CodeLists copies, int rows, Workspace workspace) {
    IntArray lists = IntArray.allocate(workspace, rows);
    for (int list = 0; list < copies.lists(); list++) {
      copies.verify(list);
      for (int position = copies.start(list); position < copies.start(list + 1); position++) {
        lists.set(copies.rowAt(position, rows), list + 1);
      }
    }
    return lists;
  }
}
