package io.elanus.engine.index.vector.graph;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.kernel.ArrayKernels;
import io.elanus.engine.index.vector.util.ParallelRows;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.SplittableRandom;
import java.util.function.Supplier;

/// Partitions rows into small *leaves* of nearby rows, by randomized ball carving as in PiPNN
/// (arXiv 2602.21247): it draws random *pivots*, assigns every row to its nearest one, and repeats
/// this within each bucket that is too large.
///
/// Thread-safe: the top-level buckets are carved in parallel, each by one thread's [Visitor].
final class BallCarver {
  /// The number of rows that [Visitor#distances] receives at most.
  public static final int TILE_ROWS = 128;

  /// Deeper buckets are cut arbitrarily. Only rows that distances cannot separate get that far.
  private static final int MAX_DEPTH = 10;

  private final Shape shape;
  private final Supplier<Visitor> visitors;
  private final BuildContext context;

  /// The sizes of a partition.
  ///
  /// @param leafRows the maximum number of rows in a leaf
  /// @param maxPivots the maximum number of pivots per bucket
  public record Shape(int leafRows, int maxPivots) {}

  /// Computes distances and processes leaves, on one thread.
  public interface Visitor {
    /// Sets the pivots of the following calls to [#distances].
    void setPivots(int[] pivots);

    /// Returns values that order the pivots by their distance from each of the first `count` rows.
    /// The values of row `i` start at `i × stride(pivots)`.
    float[] distances(int[] rows, int count);

    /// Receives the first `count` entries of `rows`, which are at least two.
    void visitLeaf(int[] rows, int count);
  }

  /// Returns the distance between the rows of [Visitor#distances] for this many pivots.
  public static int stride(int pivots) {
    return Math.ceilDiv(pivots, ArrayKernels.PANEL) * ArrayKernels.PANEL;
  }

  /// The entries `[from, from + count)` of `rows`.
  private record Bucket(IntArray rows, int from, int count) {}

  private BallCarver(Shape shape, Supplier<Visitor> visitors, BuildContext context) {
    this.shape = shape;
    this.visitors = visitors;
    this.context = context;
  }

  /// Passes the leaves of the first `count` entries of `rows` to the visitors, and returns when all
  /// are processed. The partition depends on the context's seed, but not on its parallelism.
  public static void carve(
      IntArray rows, int count, Shape shape, Supplier<Visitor> visitors, BuildContext context) {
    try (Workspace temporary = context.workspace().phase()) {
      new BallCarver(shape, visitors, context).carveRoot(new Bucket(rows, 0, count), temporary);
    }
  }

  private void carveRoot(Bucket root, Workspace temporary) {
    if (root.count <= shape.leafRows) {
      new Worker(temporary).carve(root, 0, context.seed());
      return;
    }
    Split split = new Split(root, context.seed(), new Buffers(temporary));
    ParallelRows.run(
        0,
        Math.ceilDiv(root.count, TILE_ROWS),
        context,
        () -> {
          Worker worker = new Worker(temporary);
          worker.visitor.setPivots(split.pivots);
          return tile -> worker.assign(split, tile * TILE_ROWS);
        });
    Bucket[] buckets = split.buckets();
    ParallelRows.run(
        0,
        buckets.length,
        context,
        () -> {
          Worker worker = new Worker(temporary);
          return b -> worker.carve(buckets[b], 1, 31 * context.seed() + b);
        });
  }

  /// The off-heap arrays of one depth, which successive buckets reuse.
  private static final class Buffers {
    private final Workspace workspace;
    private IntArray labels;
    private IntArray members;

    Buffers(Workspace workspace) {
      this.workspace = workspace;
      labels = new IntArray(MemorySegment.NULL);
      members = labels;
    }

    void ensure(int length) {
      if (labels.length() < length) {
        int grown = Math.max(length, 2 * labels.length());
        labels = IntArray.allocate(workspace, grown);
        members = IntArray.allocate(workspace, grown);
      }
    }
  }

  /// The division of one bucket among its pivots.
  private final class Split {
    private final Bucket parent;
    private final int[] pivots;

    /// The index of the nearest pivot of each row.
    private final IntArray labels;

    private final IntArray members;

    Split(Bucket parent, long seed, Buffers buffers) {
      this.parent = parent;
      // Aims at buckets of half a leaf, because their sizes vary widely.
      long wanted = 2L * parent.count / shape.leafRows;
      pivots = new int[Math.clamp(wanted, 2, Math.min(shape.maxPivots, parent.count))];
      SplittableRandom random = new SplittableRandom(seed);
      int interval = parent.count / pivots.length;
      for (int p = 0; p < pivots.length; p++) {
        int start = (int) ((long) parent.count * p / pivots.length);
        pivots[p] = parent.rows.get(parent.from + start + random.nextInt(interval));
      }
      buffers.ensure(parent.count);
      labels = buffers.labels;
      members = buffers.members;
    }

    /// Sorts the rows by their labels.
    Bucket[] buckets() {
      int[] next = new int[pivots.length];
      for (int i = 0; i < parent.count; i++) {
        next[labels.get(i)]++;
      }
      Bucket[] buckets = new Bucket[pivots.length];
      for (int p = 0, from = 0; p < pivots.length; p++) {
        buckets[p] = new Bucket(members, from, next[p]);
        next[p] = from;
        from += buckets[p].count;
      }
      for (int i = 0; i < parent.count; i++) {
        members.set(next[labels.get(i)]++, parent.rows.get(parent.from + i));
      }
      return buckets;
    }
  }

  /// The state of one thread.
  private final class Worker {
    private final Visitor visitor = visitors.get();
    private final Buffers[] buffers = new Buffers[MAX_DEPTH];
    private final int[] rows = new int[Math.max(TILE_ROWS, shape.leafRows)];

    Worker(Workspace temporary) {
      Arrays.setAll(buffers, _ -> new Buffers(temporary));
    }

    void carve(Bucket bucket, int depth, long seed) {
      if (bucket.count <= shape.leafRows || depth == MAX_DEPTH) {
        visitInPieces(bucket);
        return;
      }
      Split split = new Split(bucket, seed, buffers[depth]);
      visitor.setPivots(split.pivots);
      for (int from = 0; from < bucket.count; from += TILE_ROWS) {
        assign(split, from);
      }
      Bucket[] children = split.buckets();
      for (int b = 0; b < children.length; b++) {
        carve(children[b], depth + 1, 1021 * seed + b + 1);
      }
    }

    private void visitInPieces(Bucket bucket) {
      for (int from = 0; from + 1 < bucket.count; from += shape.leafRows) {
        visitor.visitLeaf(rows, load(bucket, from, shape.leafRows));
      }
    }

    /// Labels one tile of the rows of a split.
    void assign(Split split, int from) {
      int count = load(split.parent, from, TILE_ROWS);
      float[] distances = visitor.distances(rows, count);
      int pivots = split.pivots.length;
      for (int i = 0; i < count; i++) {
        int nearest = ArrayKernels.BEST.indexOfMin(distances, i * stride(pivots), pivots);
        // Rows whose distances overflowed are spread evenly.
        split.labels.set(from + i, nearest >= 0 ? nearest : rows[i] % pivots);
      }
    }

    private int load(Bucket bucket, int from, int limit) {
      context.checkCancelled();
      int count = Math.min(limit, bucket.count - from);
      for (int i = 0; i < count; i++) {
        rows[i] = bucket.rows.get(bucket.from + from + i);
      }
      return count;
    }
  }
}
