package io.elanus.engine.index.vector.qg;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.graph.BallCarver;
import io.elanus.engine.index.vector.graph.NearestColumns;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;

/// Collects each node's candidate neighbors without searching a graph, as in PiPNN (arXiv
/// 2602.21247): a [BallCarver] puts every node into many overlapping leaves, and within each leaf a
/// node and its few nearest nodes become candidates of each other. Leaves around distant pivots
/// contribute the longer links. Where PiPNN thins the candidates by hashing, this keeps the nearest
/// [#CAPACITY].
///
/// Thread-safe: a node's candidates are guarded by its lock stripe.
final class NeighborCandidates {
  static final int CAPACITY = 96;

  /// Enough to fill a neighbor list with some choice.
  private static final int MIN_CANDIDATES = 48;

  /// A node is in 16 leaves. More of them improved neither recall nor speed on word vectors and
  /// sentence embeddings, because the nearest candidates then displace the longer links.
  private static final int[] FANOUTS = {8, 2};

  private static final int NEAREST_PER_LEAF = 4;
  private static final int MAX_LEAF_ROWS = 512;

  /// Limits the size of a leaf's vectors, and thus the heap, for wide vectors.
  private static final int MAX_LEAF_VALUES = 1 << 19;

  private static final int STRIPES = 256;

  /// Per node, `CAPACITY` int32 rows, then their float32 squared distances, both nearest first.
  private final MemorySegment table;

  private final IntArray counts;
  private final Object[] stripes = new Object[STRIPES];

  private NeighborCandidates(int rows, Workspace workspace) {
    table = workspace.allocate(8L * CAPACITY * rows);
    counts = IntArray.allocate(workspace, rows);
    Arrays.setAll(stripes, _ -> new Object());
  }

  /// Returns the maximum number of rows in a leaf, which is a multiple of 32.
  static int leafRows(int dim) {
    return Math.clamp(MAX_LEAF_VALUES / dim & -32, BallCarver.TILE_ROWS, MAX_LEAF_ROWS);
  }

  /// Collects the candidates of all `nodes`, in memory of `workspace`.
  static NeighborCandidates collect(
      VectorRows rows, IntArray nodes, BuildContext context, Workspace workspace) {
    NeighborCandidates candidates = new NeighborCandidates(rows.count(), workspace);
    int leafRows = leafRows(rows.dim());
    BallCarver.carve(
        nodes,
        nodes.length(),
        new BallCarver.Shape(leafRows, /* maxPivots= */ leafRows, FANOUTS),
        () -> candidates.new LeafVisitor(new DistanceMatrix(rows, leafRows)),
        context);
    return candidates;
  }

  /// Copies a node's candidates to `out` and returns their number. If its leaves agreed on the same
  /// few, as they do in data of low intrinsic dimension, it adds the candidates of those.
  int copy(int node, int[] out) {
    int own = counts.get(node);
    NativeMemory.copyOut(idsOf(node), out, 0, own);
    int count = own;
    for (int rank = 0; rank < MIN_CANDIDATES && count < MIN_CANDIDATES; rank++) {
      for (int i = 0; i < own && count < MIN_CANDIDATES; i++) {
        int other = candidateAt(out[i], rank);
        if (other >= 0 && other != node && !contains(out, count, other)) {
          out[count++] = other;
        }
      }
    }
    return count;
  }

  /// Returns the candidate of a node with the given rank, nearest first, or -1.
  int candidateAt(int node, int rank) {
    return rank < counts.get(node) ? NativeMemory.intAt(idsOf(node) + 4L * rank) : -1;
  }

  private static boolean contains(int[] ids, int count, int id) {
    for (int i = 0; i < count; i++) {
      if (ids[i] == id) {
        return true;
      }
    }
    return false;
  }

  private long idsOf(int node) {
    return NativeMemory.addressOf(table) + 8L * CAPACITY * node;
  }

  private void offer(int node, int candidate, float distance) {
    long ids = idsOf(node);
    long distances = ids + 4L * CAPACITY;
    synchronized (stripes[node % STRIPES]) {
      int count = counts.get(node);
      if (count == CAPACITY && distance >= NativeMemory.floatAt(distances + 4L * (count - 1))) {
        return;
      }
      for (int i = 0; i < count; i++) {
        if (NativeMemory.intAt(ids + 4L * i) == candidate) {
          return;
        }
      }
      int i = Math.min(count, CAPACITY - 1);
      counts.set(node, i + 1);
      for (; i > 0 && NativeMemory.floatAt(distances + 4L * (i - 1)) > distance; i--) {
        NativeMemory.putInt(ids + 4L * i, NativeMemory.intAt(ids + 4L * (i - 1)));
        NativeMemory.putFloat(distances + 4L * i, NativeMemory.floatAt(distances + 4L * (i - 1)));
      }
      NativeMemory.putInt(ids + 4L * i, candidate);
      NativeMemory.putFloat(distances + 4L * i, distance);
    }
  }

  private final class LeafVisitor implements BallCarver.Visitor {
    private final DistanceMatrix matrix;
    private final NearestColumns nearest = new NearestColumns();

    LeafVisitor(DistanceMatrix matrix) {
      this.matrix = matrix;
    }

    @Override
    public void setPivots(int[] pivots) {
      matrix.setColumns(pivots[0], pivots, pivots.length);
    }

    @Override
    public float[] distances(int[] rows, int count) {
      return matrix.fromRows(rows, count);
    }

    @Override
    public void visitLeaf(int[] rows, int count) {
      matrix.setColumns(rows[count / 2], rows, count);
      float[] distances = matrix.betweenColumns();
      for (int i = 0; i < count; i++) {
        nearest.select(distances, i * BallCarver.stride(count), count, NEAREST_PER_LEAF);
        for (int rank = 0; rank < nearest.size(); rank++) {
          int other = rows[nearest.columnAt(rank)];
          if (other != rows[i]) {
            offer(rows[i], other, nearest.valueAt(rank));
            offer(other, rows[i], nearest.valueAt(rank));
          }
        }
      }
    }
  }
}
