package io.elanus.engine.index.vector.cluster;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.dense.KMeans;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.ArrayKernels;
import io.elanus.engine.index.vector.util.ParallelRows;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.IntPredicate;
import java.util.function.IntUnaryOperator;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/// Runs k-means for thousands of lists. Their centroids are grouped under *parents*, and a row is
/// compared only with the children of its nearest parents.
///
/// Each iteration reads the rows in ascending order, so the vectors need not fit in memory. If
/// there are many per list, all but the last read only a part of them. The centroids are off the
/// heap.
///
/// Not thread-safe. Assignments run on the threads of the build context.
final class ListTrainer {
  private static final ArrayKernels KERNELS = ArrayKernels.BEST;
  private static final int PANEL = ArrayKernels.PANEL;
  private static final ValueLayout.OfFloat FLOAT = ValueLayout.JAVA_FLOAT;

  /// The number of parents whose children a row is compared with.
  private static final int NEAREST_PARENTS = 5;

  private static final int SAMPLED_ITERATIONS = 4;

  /// The last iteration needs about this many rows per list, and the others half as many.
  static final int SAMPLE_ROWS_PER_LIST = 64;

  /// A list with at most this share of the mean number of rows is [moved][#rebalance].
  private static final float SHORT_LIST = 0.25f;

  /// It ends up this share of its former distance from a long list.
  private static final float SPLIT_OFFSET = 1 / 256f;

  /// An iteration samples runs of this many rows, which a disk reads efficiently.
  private static final int RUN_ROWS = 64;

  /// The number of values in a *stripe*, the rows that are assigned together.
  private static final int STRIPE_VALUES = 3 << 19;

  /// The number of rows in one matrix product.
  private static final int BATCH_ROWS = 16;

  private final VectorRows rows;
  private final Supplier<KMeans.PointReader> readers;
  private final BuildContext context;
  private final float[][] parents;
  private final int dim;
  private final int stripeRows;

  /// The centroids, and the numbers of rows whose means they are.
  private final MemorySegment means;

  private int[] counts;

  /// The list of each row, or [ClusteredIndex#NONE] for an outlier.
  private final IntArray lists;

  /// The children of each parent, as of the start of the iteration.
  private final int[][] children;

  /// Their centroids in the layout of [ArrayKernels.Product#right], and where each parent's start.
  private final MemorySegment panels;

  private final int[] firstPanels;
  private final float[] squaredNorms;
  private final float[] parentPanels;
  private final float[] parentNorms;

  /// The points of the stripe. The other arrays have an element for each of their nearest parents.
  private final float[] points;

  private final int[] nearestParents;
  private final int[] nearestChildren;
  private final float[] distances;

  /// Creates a trainer, and reserves its memory in `workspace`.
  ///
  /// @param parents the initial parents, which the training moves
  ListTrainer(
      VectorRows rows,
      Supplier<KMeans.PointReader> readers,
      float[][] parents,
      int listCount,
      BuildContext context,
      Workspace workspace) {
    this.rows = rows;
    this.readers = readers;
    this.parents = parents;
    this.context = context;
    dim = parents[0].length;
    stripeRows = Math.clamp(STRIPE_VALUES / dim & -RUN_ROWS, RUN_ROWS, 4096);
    int paddedParents = Math.ceilDiv(parents.length, PANEL) * PANEL;
    long perThread = (long) (BATCH_ROWS + PANEL) * dim + (long) BATCH_ROWS * paddedParents;
    long values = (long) dim * (stripeRows + paddedParents) + context.parallelism() * perThread;
    workspace.reserveHeap(
        Float.BYTES * (values + 4L * NEAREST_PARENTS * stripeRows + 24L * listCount));
    means = workspace.allocate((long) Float.BYTES * dim * listCount);
    panels = workspace.allocate((long) Float.BYTES * dim * (listCount + PANEL * parents.length));
    lists = IntArray.allocate(workspace, rows.count());
    counts = new int[listCount];
    squaredNorms = new float[listCount];
    children = new int[parents.length][];
    firstPanels = new int[parents.length + 1];
    parentPanels = new float[paddedParents * dim];
    parentNorms = new float[paddedParents];
    points = new float[stripeRows * dim];
    nearestParents = new int[stripeRows * NEAREST_PARENTS];
    nearestChildren = new int[nearestParents.length];
    distances = new float[nearestParents.length];
  }

  /// Trains the lists, and numbers them by parent, so that similar lists are stored close together.
  Clustering train() {
    for (int i = 0; i < rows.outliers().count(); i++) {
      lists.set(rows.outliers().rowAt(i), ClusteredIndex.NONE);
    }
    long wanted = (long) SAMPLE_ROWS_PER_LIST / 2 * counts.length;
    int parts = Math.clamp(Math.round((double) rows.count() / wanted), 1, SAMPLED_ITERATIONS);
    seed();
    for (int i = 0; i < SAMPLED_ITERATIONS; i++) {
      int part = i % parts;
      iterate(at -> (at / RUN_ROWS * parts + part) * RUN_ROWS + at % RUN_ROWS);
      if (i < SAMPLED_ITERATIONS - 1) {
        rebalance();
      }
    }
    iterate(row -> row);
    int[] order = Arrays.stream(children).flatMapToInt(IntStream::of).toArray();
    int[] numbers = new int[order.length];
    IntStream.range(0, order.length).forEach(number -> numbers[order[number]] = number);
    for (int row = 0; row < rows.count(); row++) {
      if (lists.get(row) != ClusteredIndex.NONE) {
        lists.set(row, numbers[lists.get(row)]);
      }
    }
    return new Clustering(order.length, list -> load(order[list], new float[dim]), lists);
  }

  /// Starts each list at a row of its own range. Copies of one vector get a single list, because
  /// they share a parent, so that each of their rows would be compared with all of their lists.
  private void seed() {
    long ordinary = (long) rows.count() - rows.outliers().count();
    SplittableRandom random = new SplittableRandom(context.seed());
    KMeans.PointReader reader = readers.get();
    float[] point = new float[dim];
    Set<Integer> hashes = new HashSet<>();
    for (int list = 0; list < counts.length; list++) {
      context.checkCancelled();
      long index =
          random.nextLong(ordinary * list / counts.length, ordinary * (list + 1) / counts.length);
      reader.read(rows.outliers().ordinaryRowAt((int) index), point);
      if (hashes.add(Arrays.hashCode(point))) {
        store(hashes.size() - 1, point);
      }
    }
    counts = new int[hashes.size()];
  }

  /// Moves each list that has attracted few rows next to one of the longest, which the next
  /// iteration then splits. Otherwise a fifth of the lists would stay almost empty, while searches
  /// scan the long ones most often.
  private void rebalance() {
    long[] bySize = new long[counts.length];
    Arrays.setAll(bySize, list -> (long) counts[list] << Integer.SIZE | list);
    Arrays.sort(bySize);
    double mean = IntStream.of(counts).average().orElse(0);
    float[] point = new float[dim];
    float[] old = new float[dim];
    for (int i = 0; i < counts.length / 2; i++) {
      int shortest = (int) bySize[i];
      int longest = (int) bySize[counts.length - 1 - i];
      if (counts[shortest] > SHORT_LIST * mean || counts[longest] < mean) {
        return;
      }
      move(load(longest, point), load(shortest, old), 0, SPLIT_OFFSET);
      store(shortest, point);
    }
  }

  private float[] load(int list, float[] point) {
    MemorySegment.copy(means, FLOAT, (long) Float.BYTES * dim * list, point, 0, dim);
    return point;
  }

  private void store(int list, float[] point) {
    MemorySegment.copy(point, 0, means, FLOAT, (long) Float.BYTES * dim * list, dim);
  }

  /// Assigns the rows `rowAt(0)`, `rowAt(1)` and so on, and moves each centroid to the mean of its
  /// rows, if it has any.
  private void iterate(IntUnaryOperator rowAt) {
    groupUnderParents();
    Arrays.fill(counts, 0);
    int[] stripe = new int[stripeRows];
    int size = 0;
    for (int at = 0; rowAt.applyAsInt(at) < rows.count(); at++) {
      stripe[size] = rowAt.applyAsInt(at);
      size += lists.get(stripe[size]) == ClusteredIndex.NONE ? 0 : 1;
      if (size == stripeRows) {
        assign(stripe, size);
        size = 0;
      }
    }
    assign(stripe, size);
  }

  /// Gives each list to its nearest parent, moves the parents there, and lays out the panels.
  private void groupUnderParents() {
    layOutParents(_ -> true);
    int[] parentOf = new int[counts.length];
    for (int from = 0; from < counts.length; from += stripeRows) {
      int first = from;
      int size = Math.min(stripeRows, counts.length - from);
      findParents(size, () -> (i, point) -> load(first + i, point));
      for (int i = 0; i < size; i++) {
        parentOf[from + i] = nearestParents[i * NEAREST_PARENTS];
      }
    }
    System.arraycopy(groupBy(parentOf, parentOf.length), 0, children, 0, children.length);
    moveParents();
    layOutParents(parent -> children[parent].length > 0);
    float[] panel = new float[PANEL * dim];
    float[] point = new float[dim];
    for (int parent = 0; parent < parents.length; parent++) {
      context.checkCancelled();
      int[] own = children[parent];
      firstPanels[parent + 1] = firstPanels[parent] + Math.ceilDiv(own.length, PANEL);
      for (int i = 0; i < own.length; i++) {
        squaredNorms[own[i]] = putColumn(load(own[i], point), panel, i % PANEL);
        if (i % PANEL == PANEL - 1 || i == own.length - 1) {
          MemorySegment.copy(panel, 0, panels, FLOAT, panelOffset(parent, i), panel.length);
        }
      }
    }
  }

  private long panelOffset(int parent, int child) {
    return (long) Float.BYTES * PANEL * dim * (firstPanels[parent] + child / PANEL);
  }

  /// Returns, for each parent, the indexes among the first `count` at which it occurs.
  private int[][] groupBy(int[] parentAt, int count) {
    int[] sizes = new int[parents.length];
    for (int i = 0; i < count; i++) {
      sizes[parentAt[i]]++;
    }
    int[][] groups = new int[parents.length][];
    Arrays.setAll(groups, parent -> new int[sizes[parent]]);
    for (int i = count - 1; i >= 0; i--) {
      groups[parentAt[i]][--sizes[parentAt[i]]] = i;
    }
    return groups;
  }

  private void moveParents() {
    float[] point = new float[dim];
    for (int parent = 0; parent < parents.length; parent++) {
      long total = 0;
      for (int child : children[parent]) {
        total += counts[child];
        if (counts[child] > 0) {
          move(parents[parent], load(child, point), 0, (float) counts[child] / total);
        }
      }
    }
  }

  /// Moves `mean` toward the point at `from` of `values`, by the fraction `weight`.
  private static void move(float[] mean, float[] values, int from, float weight) {
    for (int k = 0; k < mean.length; k++) {
      mean[k] += (values[from + k] - mean[k]) * weight;
    }
  }

  private void layOutParents(IntPredicate isEligible) {
    for (int parent = 0; parent < parents.length; parent++) {
      float squaredNorm = putColumn(parents[parent], parentPanels, parent);
      parentNorms[parent] = isEligible.test(parent) ? squaredNorm : Float.POSITIVE_INFINITY;
    }
  }

  /// Stores a point as a column of panels, and returns its squared norm.
  private float putColumn(float[] point, float[] target, int column) {
    int from = (column & -PANEL) * dim + column % PANEL;
    for (int k = 0; k < dim; k++) {
      target[from + k * PANEL] = point[k];
    }
    return KERNELS.dot(point, point, dim);
  }

  /// Reads `size` points into the stripe, and finds their nearest parents.
  private void findParents(int size, Supplier<KMeans.PointReader> sources) {
    int stride = parentNorms.length;
    ParallelRows.run(
        0,
        Math.ceilDiv(size, BATCH_ROWS),
        context,
        () -> {
          KMeans.PointReader source = sources.get();
          float[] point = new float[dim];
          float[] norms = new float[BATCH_ROWS];
          var product = product(parentPanels, stride);
          return batch -> {
            int first = batch * BATCH_ROWS;
            int count = Math.min(BATCH_ROWS, size - first);
            for (int i = 0; i < count; i++) {
              source.read(first + i, point);
              norms[i] = KERNELS.dot(point, point, dim);
              System.arraycopy(point, 0, product.left(), i * dim, dim);
            }
            System.arraycopy(product.left(), 0, points, first * dim, count * dim);
            for (int panel = 0; panel < stride / PANEL; panel++) {
              KERNELS.multiply(product, count, panel);
            }
            for (int i = 0; i < count; i++) {
              KERNELS.productsToDistances(product.out(), i * stride, norms[i], parentNorms, stride);
              selectParents(product.out(), i * stride, (first + i) * NEAREST_PARENTS);
            }
          };
        });
  }

  private ArrayKernels.Product product(float[] right, int stride) {
    return new ArrayKernels.Product(
        new float[BATCH_ROWS * dim], right, dim, new float[BATCH_ROWS * stride], stride);
  }

  /// Repeats the nearest parent if too few have a finite distance.
  private void selectParents(float[] parentDistances, int from, int to) {
    for (int i = 0; i < NEAREST_PARENTS; i++) {
      int parent = KERNELS.indexOfMin(parentDistances, from, parents.length);
      nearestParents[to + i] = parent >= 0 ? parent : i > 0 ? nearestParents[to] : 0;
      parentDistances[from + nearestParents[to + i]] = Float.POSITIVE_INFINITY;
    }
  }

  private void assign(int[] stripe, int size) {
    findParents(
        size,
        () -> {
          KMeans.PointReader reader = readers.get();
          return (i, point) -> reader.read(stripe[i], point);
        });
    int[][] slots = groupBy(nearestParents, size * NEAREST_PARENTS);
    Arrays.fill(distances, Float.POSITIVE_INFINITY);
    ParallelRows.run(
        0,
        parents.length,
        context,
        () -> {
          var product = product(new float[PANEL * dim], PANEL);
          return parent -> findChildren(parent, slots[parent], product);
        });
    float[] mean = new float[dim];
    for (int i = 0; i < size; i++) {
      int best = i * NEAREST_PARENTS;
      for (int slot = best + 1; slot < (i + 1) * NEAREST_PARENTS; slot++) {
        best = distances[slot] < distances[best] ? slot : best;
      }
      int list = nearestChildren[best];
      lists.set(stripe[i], list);
      move(load(list, mean), points, i * dim, 1f / ++counts[list]);
      store(list, mean);
    }
  }

  /// Finds the nearest child of `parent` for the points that own `slots`.
  private void findChildren(int parent, int[] slots, ArrayKernels.Product product) {
    int[] own = children[parent];
    for (int first = 0; first < own.length && slots.length > 0; first += PANEL) {
      MemorySegment.copy(
          panels, FLOAT, panelOffset(parent, first), product.right(), 0, PANEL * dim);
      for (int from = 0; from < slots.length; from += BATCH_ROWS) {
        int count = Math.min(BATCH_ROWS, slots.length - from);
        for (int i = 0; i < count; i++) {
          int point = slots[from + i] / NEAREST_PARENTS;
          System.arraycopy(points, point * dim, product.left(), i * dim, dim);
        }
        KERNELS.multiply(product, count, /* panel= */ 0);
        for (int i = 0; i < count; i++) {
          int slot = slots[from + i];
          for (int column = 0; column < Math.min(PANEL, own.length - first); column++) {
            // The squared norm of the point is the same for all children.
            float distance =
                squaredNorms[own[first + column]] - 2 * product.out()[i * PANEL + column];
            if (distance < distances[slot]) {
              distances[slot] = distance;
              nearestChildren[slot] = own[first + column];
            }
          }
        }
      }
    }
  }
}
