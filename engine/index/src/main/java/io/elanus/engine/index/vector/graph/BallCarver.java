package io.elanus.engine.index.vector.graph;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import java.lang.foreign.MemorySegment;
import java.util.SplittableRandom;
import java.util.function.ObjIntConsumer;

/// Partitions rows into small *leaves* of nearby rows, by randomized ball carving as in PiPNN
/// (arXiv 2602.21247): it draws random *pivots*, assigns every row to its nearest one, and repeats
/// this within each bucket that is too large.
///
/// Not thread-safe. It takes a small fraction of a graph build, so it runs on one thread.
final class BallCarver {
  /// The maximum number of rows in a leaf.
  static final int LEAF_ROWS = 128;

  private static final int MAX_PIVOTS = 32;

  /// Deeper buckets are cut arbitrarily. Only rows that distances cannot separate get that far.
  private static final int MAX_DEPTH = 10;

  private final RowDistances distances;
  private final ObjIntConsumer<int[]> action;
  private final Workspace workspace;
  private final int[] leaf = new int[LEAF_ROWS];

  /// The rows of the bucket that is being split, in their previous order, and their pivots.
  private final IntArray unsorted;

  private final IntArray labels;

  /// The rows, reordered in place so that each bucket is a range.
  private final IntArray rows;

  private BallCarver(
      int count, RowDistances distances, ObjIntConsumer<int[]> action, Workspace workspace) {
    this.distances = distances;
    this.action = action;
    this.workspace = workspace;
    unsorted = IntArray.allocate(workspace, count);
    labels = IntArray.allocate(workspace, count);
    rows = IntArray.allocate(workspace, count);
  }

  /// Partitions the first `count` entries of `rows`.
  ///
  /// @param action receives each leaf of at least two rows, as an array and the number of its
  ///   entries
  static void carve(
      IntArray rows,
      int count,
      RowDistances distances,
      long seed,
      Workspace workspace,
      ObjIntConsumer<int[]> action) {
    try (Workspace temporary = workspace.phase()) {
      BallCarver carver = new BallCarver(count, distances, action, temporary);
      MemorySegment.copy(rows.memory(), 0, carver.rows.memory(), 0, 4L * count);
      carver.carve(/* from= */ 0, count, /* depth= */ 0, seed);
    }
  }

  private void carve(int from, int to, int depth, long seed) {
    if (to - from <= LEAF_ROWS || depth == MAX_DEPTH) {
      visitInPieces(from, to);
      return;
    }
    int[] ends = split(from, to, drawPivots(from, to - from, seed));
    for (int b = 0; b < ends.length; b++) {
      long childSeed = depth == 0 ? 31 * seed + b : 1021 * seed + b + 1;
      carve(b == 0 ? from : ends[b - 1], ends[b], depth + 1, childSeed);
    }
  }

  private void visitInPieces(int from, int to) {
    for (int start = from; start + 1 < to; start += LEAF_ROWS) {
      workspace.checkCancelled();
      int count = Math.min(LEAF_ROWS, to - start);
      for (int i = 0; i < count; i++) {
        leaf[i] = rows.get(start + i);
      }
      action.accept(leaf, count);
    }
  }

  private int[] drawPivots(int from, int count, long seed) {
    // Aims at buckets of half a leaf, because their sizes vary widely.
    int[] pivots = new int[Math.clamp(2L * count / LEAF_ROWS, 2, MAX_PIVOTS)];
    SplittableRandom random = new SplittableRandom(seed);
    for (int p = 0; p < pivots.length; p++) {
      int start = (int) ((long) count * p / pivots.length);
      pivots[p] = rows.get(from + start + random.nextInt(count / pivots.length));
    }
    return pivots;
  }

  /// Sorts a bucket by nearest pivot, and returns the end of each pivot's rows.
  private int[] split(int from, int to, int[] pivots) {
    int[] next = new int[pivots.length];
    for (int i = from; i < to; i++) {
      workspace.checkCancelled();
      unsorted.set(i, rows.get(i));
      labels.set(i, nearest(rows.get(i), pivots));
      next[labels.get(i)]++;
    }
    for (int p = 0, start = from; p < next.length; p++) {
      int size = next[p];
      next[p] = start;
      start += size;
    }
    for (int i = from; i < to; i++) {
      rows.set(next[labels.get(i)]++, unsorted.get(i));
    }
    return next;
  }

  private int nearest(int row, int[] pivots) {
    float[] squared = distances.squared(row, pivots, pivots.length);
    int best = row % pivots.length; // Rows whose distances overflowed are spread evenly.
    float min = Float.POSITIVE_INFINITY;
    for (int p = 0; p < pivots.length; p++) {
      if (squared[p] < min) {
        best = p;
        min = squared[p];
      }
    }
    return best;
  }
}
