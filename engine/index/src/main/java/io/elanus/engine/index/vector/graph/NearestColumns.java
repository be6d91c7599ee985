package io.elanus.engine.index.vector.graph;

import io.elanus.engine.index.vector.kernel.ArrayKernels;

/// Selects the few smallest values in one row of a distance matrix.
///
/// Not thread-safe. Instances are reusable.
public final class NearestColumns {
  private static final int MAX_SELECTED = 32;

  private final int[] columns = new int[MAX_SELECTED + 1];
  private final float[] values = new float[MAX_SELECTED + 1];
  private int size;

  /// Selects up to `limit` columns among `matrix[from, from + count)`. Ties go to the lower column,
  /// and infinity and NaN are never selected.
  ///
  /// @param matrix has room for `count` rounded up to a multiple of 32
  /// @param limit at most 32
  public void select(float[] matrix, int from, int count, int limit) {
    size = 0;
    float worst = Float.POSITIVE_INFINITY;
    for (int start = 0; start < count; start += Integer.SIZE) {
      int below = ~ArrayKernels.BEST.atLeast(matrix, from + start, worst);
      for (; below != 0; below &= below - 1) {
        int column = start + Integer.numberOfTrailingZeros(below);
        if (matrix[from + column] < worst && column < count) {
          insert(column, matrix[from + column], limit);
          worst = size == limit ? values[size - 1] : worst;
        }
      }
    }
  }

  private void insert(int column, float value, int limit) {
    int i = size;
    for (; i > 0 && values[i - 1] > value; i--) {
      values[i] = values[i - 1];
      columns[i] = columns[i - 1];
    }
    values[i] = value;
    columns[i] = column;
    size = Math.min(limit, size + 1);
  }

  public int size() {
    return size;
  }

  /// Returns the column with the `rank`-th smallest value, from 0.
  public int columnAt(int rank) {
    return columns[rank];
  }

  /// Returns the value of [#columnAt].
  public float valueAt(int rank) {
    return values[rank];
  }
}
