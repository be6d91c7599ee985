package io.elanus.engine.index.vector.qg;

import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.graph.BallCarver;
import io.elanus.engine.index.vector.kernel.ArrayKernels;

/// Computes the squared distances between two small sets of [GraphPoints] as a matrix product,
/// which is several times faster than scoring the pairs one by one.
///
/// Not thread-safe.
final class DistanceMatrix {
  private static final ArrayKernels KERNELS = ArrayKernels.BEST;
  private static final int PANEL = ArrayKernels.PANEL;

  private final GraphPoints points;
  private final int dim;
  private final float[] vector;
  private final float[] left;
  private final float[] right;
  private final float[] out;
  private final float[] rowNorms;
  private final float[] columnNorms;
  private int columnCount;

  /// Creates a matrix for up to `capacity` rows and columns, which must be a multiple of 32.
  DistanceMatrix(VectorRows rows, int capacity) {
    points = new GraphPoints(rows);
    dim = rows.dim();
    vector = points.newPoint();
    left = new float[capacity * dim];
    right = new float[capacity * dim];
    out = new float[capacity * capacity];
    rowNorms = new float[capacity];
    columnNorms = new float[capacity];
  }

  /// Returns the size on the heap of an instance.
  static long heapBytes(int dim, int capacity) {
    return 4L * capacity * (2L * dim + capacity + 2) + 8L * dim;
  }

  /// Sets the origin and the columns of the following products.
  void setColumns(int originRow, int[] ids, int count) {
    points.setOrigin(originRow);
    columnCount = count;
    for (int from = 0; from < count; from += PANEL) {
      loadRows(ids, from, Math.min(count, from + PANEL));
      transposePanel(from);
    }
    System.arraycopy(rowNorms, 0, columnNorms, 0, count);
  }

  /// Returns the distances from the first `count` rows of `ids` to the columns, with a stride of
  /// [BallCarver#stride]. The result is valid until the next call.
  float[] fromRows(int[] ids, int count) {
    loadRows(ids, 0, count);
    int stride = BallCarver.stride(columnCount);
    ArrayKernels.Product product = new ArrayKernels.Product(left, right, dim, out, stride);
    for (int panel = 0; panel < stride / PANEL; panel++) {
      KERNELS.multiply(product, count, panel);
    }
    toDistances(count, stride);
    return out;
  }

  /// Returns the distances between all pairs of columns, like [#fromRows]. It must directly follow
  /// [#setColumns]. The diagonal is infinite.
  float[] betweenColumns() {
    int stride = BallCarver.stride(columnCount);
    ArrayKernels.Product product = new ArrayKernels.Product(left, right, dim, out, stride);
    for (int panel = 0; panel < stride / PANEL; panel++) {
      int from = panel * PANEL;
      int to = Math.min(columnCount, from + PANEL);
      KERNELS.multiply(product, to, panel);
      // The matrix is symmetric, so only the blocks on and above the diagonal are multiplied.
      for (int column = from; column < to; column++) {
        for (int row = 0; row < from; row++) {
          out[column * stride + row] = out[row * stride + column];
        }
      }
    }
    toDistances(columnCount, stride);
    for (int i = 0; i < columnCount; i++) {
      out[i * stride + i] = Float.POSITIVE_INFINITY;
    }
    return out;
  }

  private void toDistances(int count, int stride) {
    for (int row = 0; row < count; row++) {
      KERNELS.productsToDistances(out, row * stride, rowNorms[row], columnNorms, stride);
    }
  }

  private void loadRows(int[] ids, int from, int to) {
    for (int i = from; i < to; i++) {
      rowNorms[i] = points.read(ids[i], vector);
      System.arraycopy(vector, 0, left, i * dim, dim);
    }
  }

  private void transposePanel(int from) {
    int base = from * dim;
    for (int j = 0; j < PANEL; j += 4) {
      int row = base + j * dim;
      for (int k = 0; k < dim; k++) {
        int to = base + k * PANEL + j;
        right[to] = left[row + k];
        right[to + 1] = left[row + dim + k];
        right[to + 2] = left[row + 2 * dim + k];
        right[to + 3] = left[row + 3 * dim + k];
      }
    }
  }
}
