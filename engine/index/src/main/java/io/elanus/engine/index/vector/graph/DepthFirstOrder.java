package io.elanus.engine.index.vector.graph;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import java.util.function.IntBinaryOperator;

/// Orders the rows of a graph so that consecutive ones are near each other. A pass over all nodes
/// in this order finds most of the neighbors that it reads in the CPU's caches.
final class DepthFirstOrder {
  /// The number of leading links that are followed. The others lead too far away.
  private static final int LINKS = 4;

  private DepthFirstOrder() {}

  /// Returns a permutation of the rows `[0, rows)`, in memory of `workspace`.
  ///
  /// @param link returns the neighbor of a row with the given rank, nearest first, or -1
  public static IntArray of(int rows, IntBinaryOperator link, Workspace workspace) {
    IntArray order = IntArray.allocate(workspace, rows);
    IntArray isSeen = IntArray.allocate(workspace, rows);
    // The stack grows down from the end of `order`; every row is in at most one of the two.
    for (int start = 0, emitted = 0, top = rows; start < rows; start++) {
      if (isSeen.getAndIncrement(start) == 0) {
        order.set(--top, start);
      }
      while (top < rows) {
        workspace.checkCancelled();
        int row = order.get(top++);
        order.set(emitted++, row);
        for (int rank = LINKS - 1; rank >= 0; rank--) {
          int neighbor = link.applyAsInt(row, rank);
          if (neighbor >= 0 && isSeen.getAndIncrement(neighbor) == 0) {
            order.set(--top, neighbor);
          }
        }
      }
    }
    return order;
  }
}
