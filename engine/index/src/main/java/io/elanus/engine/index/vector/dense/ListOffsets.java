package io.elanus.engine.index.vector.dense;

import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import io.elanus.engine.index.vector.RowSet;
import java.util.Arrays;
import java.util.BitSet;

/// Where the vectors of a column of lists lie. They are numbered through all rows: those of the
/// first row, then those of the second.
///
/// Immutable.
public record ListOffsets(Column lists, int widthBytes) {
  /// Of lists of vectors of this type.
  public static ListOffsets of(Column lists, DataType element) {
    return new ListOffsets(lists, element.widthBytes(lists.dim()));
  }

  /// Vectors of all rows.
  public int count() {
    return start(lists.rows());
  }

  /// The first vector of a row, which may be the number of rows.
  public int start(int row) {
    return lists.offsetAt(row) / widthBytes;
  }

  /// The row that has a vector: the last one that starts there or before, as rows without any share
  /// their start with the next one.
  public int rowOf(int vector) {
    int low = 0;
    int high = lists.rows() - 1;
    while (low < high) {
      int middle = (low + high + 1) >>> 1;
      if (start(middle) <= vector) {
        low = middle;
      } else {
        high = middle - 1;
      }
    }
    return low;
  }

  /// The vectors of the rows in a set, in which this column's first row is `firstRow`.
  public RowSet vectorsOf(RowSet rows, int firstRow) {
    BitSet vectors = new BitSet(count());
    for (int row = 0; row < lists.rows(); row++) {
      if (rows.contains(firstRow + row)) {
        vectors.set(start(row), start(row + 1));
      }
    }
    return RowSet.of(Arrays.copyOf(vectors.toLongArray(), (count() + 63) >> 6), count());
  }
}
