package io.elanus.engine.index.vector.cluster;

import io.elanus.base.memory.IntArray;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.ArrayKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.SignTable;
import io.elanus.engine.index.vector.rabitq.RaBitQEncoder;
import io.elanus.engine.index.vector.rabitq.RaBitQSpace;
import io.elanus.engine.index.vector.util.ParallelRows;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import org.jspecify.annotations.Nullable;

/// Chooses the two lists of each row.
///
/// The first is the nearest of all lists. The training compares a row only with the lists near it
/// in a hierarchy, which misses that one for a fifth of the rows.
///
/// A search misses a row if the query lies in the direction of the row's residual `r`, because it
/// is then much farther from the centroid than from the row. The second list should not fail for
/// the same queries. As in SOAR (Sun et al., 2023), it is the one whose residual `s` minimizes
/// `|s|² + λ (s · r)² / |r|²`, and so is both short and almost orthogonal to `r`.
///
/// Thread-safe.
final class ListAssigner {
  /// The first list of a row that has yet to get one.
  static final int UNASSIGNED = -2;

  private static final ArrayKernels KERNELS = ArrayKernels.BEST;

  /// About this many lists with the best estimates get an exact distance. The recall was the same
  /// for 48 and 96.
  private static final int CANDIDATES = 64;

  /// More lists get one, up to about this many, while an estimate exceeds the best exact priority.
  /// The estimates are too coarse for centroids that lie much closer to each other than to the
  /// center.
  private static final int MAX_CANDIDATES = 1024;

  /// The weight `λ`. The recall was the same from 1 to 3.
  private static final float PARALLEL_WEIGHT = 2;

  /// A row gets no second copy if its loss would exceed this multiple of `|r|²`. Such a row is deep
  /// inside its cluster, like the many copies of a placeholder, and would only crowd another list.
  /// Of real sentences, this omits 2%; half the value would omit too many to pass the trial.
  private static final float MAX_LOSS = 4;

  private final VectorRows rows;
  private final RaBitQSpace space;
  private final Centroids centroids;
  private final float @Nullable [] lengths;
  private final CentroidCodes codes;

  /// Creates an assigner.
  ///
  /// @param lengths the coordinate of each centroid that is compared with the length of a row's
  ///   point, or null if lengths do not count
  ListAssigner(
      VectorRows rows, RaBitQSpace space, Centroids centroids, float @Nullable [] lengths) {
    this.rows = rows;
    this.space = space;
    this.centroids = centroids;
    this.lengths = lengths;
    float[] biases = new float[centroids.count()];
    for (int list = 0; list < biases.length; list++) {
      biases[list] = -centroids.squaredNorm(list);
    }
    codes = new CentroidCodes(centroids, biases);
  }

  /// Chooses the lists of all rows.
  ///
  /// @param first receives the nearest list of each row that is [#UNASSIGNED]
  /// @param second receives the second list of these rows, or [ClusteredIndex#NONE]
  void assign(IntArray first, IntArray second, BuildContext context) {
    ParallelRows.run(0, rows.count(), context, () -> new Worker(first, second));
  }

  private final class Worker implements ParallelRows.Worker {
    private final IntArray first;
    private final IntArray second;
    private final RaBitQEncoder reader = new RaBitQEncoder(space, rows);
    private final SignTable table = new SignTable();
    private final ListSelector selector = new ListSelector();
    private final float[] point = new float[space.dim()];
    private final float[] residual = new float[space.dim()];
    private final MemorySegment operand = NativeMemory.allocate((long) Float.BYTES * space.dim());

    /// The candidates of the current row, with room for the padding of [Centroids#dots].
    private final int[] lists = new int[centroids.count() + 4];

    private final float[] dots = new float[lists.length];
    private final float[] squaredDistances = new float[lists.length];
    private int count;

    Worker(IntArray first, IntArray second) {
      this.first = first;
      this.second = second;
    }

    @Override
    public void work(int row) {
      if (first.get(row) == UNASSIGNED) {
        reader.readPoint(row, point);
        int nearest = findNearest();
        first.set(row, lists[nearest]);
        second.set(row, chooseSecond(nearest));
      }
    }

    /// Selects the candidates, fills `squaredDistances`, and returns the index of the nearest.
    private int findNearest() {
      float squaredNorm = KERNELS.dot(point, point, point.length);
      float length = (float) Math.sqrt(squaredNorm);
      estimate(squaredNorm, length);
      count = 0;
      int nearest = 0;
      do {
        int added = selector.selectNext(Math.max(CANDIDATES, count));
        System.arraycopy(selector.selected(), 0, lists, count, added);
        // A point whose estimates all overflow still needs a list.
        count = Math.max(1, count + added);
        multiplyCandidatesBy(point);
        for (int i = 0; i < count; i++) {
          float gap = lengths == null ? 0 : length - lengths[lists[i]];
          squaredDistances[i] = squaredNorm - codes.priority(lists[i], dots[i]) + gap * gap;
          nearest = squaredDistances[i] < squaredDistances[nearest] ? i : nearest;
        }
      } while (-squaredDistances[nearest] < selector.threshold()
          && !selector.isExhausted()
          && count < MAX_CANDIDATES);
      return nearest;
    }

    /// Gives the selector the negated estimate of the squared distance to each centroid.
    private void estimate(float squaredNorm, float length) {
      table.fill(point, point.length);
      float[] estimates = selector.reset(codes.paddedCount());
      codes.estimate(table, -squaredNorm, estimates, /* pos= */ 0);
      if (lengths != null) {
        for (int list = 0; list < lengths.length; list++) {
          estimates[list] -= (length - lengths[list]) * (length - lengths[list]);
        }
      }
    }

    /// Returns the second list, or [ClusteredIndex#NONE].
    private int chooseSecond(int nearest) {
      centroids.copyPoint(lists[nearest], residual);
      for (int k = 0; k < residual.length; k++) {
        residual[k] = point[k] - residual[k];
      }
      multiplyCandidatesBy(residual);
      float weight = PARALLEL_WEIGHT / KERNELS.dot(residual, residual, residual.length);
      float own = KERNELS.dot(residual, point, residual.length);
      float lowestLoss = MAX_LOSS * squaredDistances[nearest];
      int chosen = ClusteredIndex.NONE;
      for (int i = 0; i < count; i++) {
        float parallel = own - dots[i];
        float loss = squaredDistances[i] + weight * parallel * parallel;
        if (loss < lowestLoss && lists[i] != lists[nearest]) {
          lowestLoss = loss;
          chosen = lists[i];
        }
      }
      return chosen;
    }

    private void multiplyCandidatesBy(float[] vector) {
      MemorySegment.copy(vector, 0, operand, ValueLayout.JAVA_FLOAT, 0, vector.length);
      centroids.dots(operand, lists, count, dots);
    }
  }
}
