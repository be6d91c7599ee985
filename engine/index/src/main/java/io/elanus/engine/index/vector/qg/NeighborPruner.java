package io.elanus.engine.index.vector.qg;

import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.ArrayKernels;
import io.elanus.engine.index.vector.util.ScoredId;
import java.util.Arrays;

/// Selects a node's neighbors among its candidates with RobustPrune (Subramanya et al., 2019). A
/// candidate is *occluded* by a selected neighbor that is nearer to it than the node is, by a
/// factor of α. Unused lanes cost as much to estimate as used ones, so α is relaxed in steps until
/// the list is full.
///
/// Not thread-safe.
final class NeighborPruner {
  /// The values of α², as the distances are squared.
  private static final float[] RELAXATIONS = {1, 1.1f, 1.2f, 1.44f, 2, Float.POSITIVE_INFINITY};

  private static final int CAPACITY = NeighborCandidates.CAPACITY;

  private final GraphPoints points;

  /// The candidates relative to the node, and their squared distances from it.
  private final float[][] offsets = new float[CAPACITY][];

  private final float[] distances = new float[CAPACITY];

  /// The indexes of the candidates, as [ScoredId] keys that sort the nearest first.
  private final long[] order = new long[CAPACITY];

  /// For each candidate, the largest α² at which one of the first `compared` selected candidates
  /// occludes it; NaN once it is selected.
  private final float[] occlusion = new float[CAPACITY];

  private final int[] compared = new int[CAPACITY];
  private final int[] selected = new int[QuantizedGraph.DEGREE];

  NeighborPruner(VectorRows rows) {
    points = new GraphPoints(rows);
    Arrays.setAll(offsets, _ -> points.newPoint());
  }

  /// Fills `out` with the neighbors, most important first, followed by -1.
  void select(int node, int[] candidates, int count, int[] out) {
    points.setOrigin(node);
    for (int i = 0; i < count; i++) {
      distances[i] = points.read(candidates[i], offsets[i]);
      order[i] = ScoredId.pack(-distances[i], i);
    }
    Arrays.sort(order, 0, count);
    Arrays.fill(occlusion, 0);
    Arrays.fill(compared, 0);
    Arrays.fill(out, -1);
    int n = 0;
    for (float relaxation : RELAXATIONS) {
      for (int rank = 0; rank < count && n < selected.length; rank++) {
        int i = ScoredId.id(order[rank]);
        if (survives(i, n, relaxation)) {
          occlusion[i] = Float.NaN;
          selected[n] = i;
          out[n++] = candidates[i];
        }
      }
    }
  }

  /// Compares a candidate with the nearer selected ones, but only until one occludes it.
  private boolean survives(int i, int selectedCount, float relaxation) {
    while (occlusion[i] <= relaxation && compared[i] < selectedCount) {
      int other = selected[compared[i]++];
      if (distances[other] <= distances[i]) {
        float product = ArrayKernels.BEST.dot(offsets[i], offsets[other], offsets[i].length);
        float ratio = distances[i] / Math.abs(distances[i] + distances[other] - 2 * product);
        occlusion[i] = ratio > occlusion[i] ? ratio : occlusion[i];
      }
    }
    return occlusion[i] <= relaxation;
  }
}
