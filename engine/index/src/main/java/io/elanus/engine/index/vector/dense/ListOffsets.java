package io.elanus.engine.index.vector.dense;

import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import io.elanus.engine.index.vector.RowSet;
import java.util.Arrays;
import java.util.BitSet;
import java.util.function.IntUnaryOperator;

/// Maps between the rows of an ARRAY_OF_VECTOR column and the ordinals of their vectors, which are
/// consecutive across rows.
///
/// @param widthBytes the size of one vector
public record ListOffsets(Column lists, int widthBytes) {
  /// Returns the offsets of a column whose vectors are of type `element`.
  public static ListOffsets of(Column lists, DataType element) {
    return new ListOffsets(lists, element.widthBytes(lists.dim()));
  }

  /// Returns the total number of vectors.
  public int count() {
    return start(lists.rows());
  }

  /// Returns the ordinal of a row's first vector, or [#count] if `row` equals the number of rows.
  public int start(int row) {
    return lists.offsetAt(row) / widthBytes;
  }

  /// Returns the row that contains a vector. This is the last row that starts at or before it,
  /// because an empty row shares its start with the next row.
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

  /// Returns a function from a vector to the rank of its row among the non-empty rows. It is much
  /// faster than [#rowOf], and takes 1.5 bits of heap per vector.
  IntUnaryOperator ranks() {
    long[] starts = new long[count() / Long.SIZE + 1];
    for (int row = 0; row < lists.rows(); row++) {
      int start = start(row);
      starts[start >> 6] |= 1L << start;
    }
    int[] before = new int[starts.length];
    Arrays.setAll(before, w -> w == 0 ? -1 : before[w - 1] + Long.bitCount(starts[w - 1]));
    return vector -> before[vector >> 6] + Long.bitCount(starts[vector >> 6] << ~vector);
  }

  /// Converts a set of segment rows to the set of their vector ordinals.
  ///
  /// @param firstRow the segment row number of this column's first row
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
