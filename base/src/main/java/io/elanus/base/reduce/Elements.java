package io.elanus.base.reduce;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.column.Column;
import io.elanus.base.work.WorkScope;
import java.util.Arrays;

/// Unnests a block of arrays into blocks of elements, which become the values of a key. The
/// elements of one row may span several blocks.
///
/// Not thread-safe.
final class Elements {
  /// The row of each element of the current block, relative to the first. They never descend.
  final int[] owners = new int[Values.BLOCK_ROWS];

  private final Values key;
  private final RowBytes arrays = new RowBytes();
  private final int[] starts = new int[Values.BLOCK_ROWS];
  private final int[] ends = new int[Values.BLOCK_ROWS];

  /// The number of the last row that each group has counted, or 0.
  private long[] countedRows = {};

  /// The number of the first row of the block. Rows are numbered from 1 across all blocks.
  private long firstNumber = 1 - Values.BLOCK_ROWS;

  private int[] rows = {};
  private int size;

  // The next element: an index into `rows`, and one into that row's array.
  private int row;
  private int element;

  Elements(Values key) {
    this.key = key;
  }

  /// Starts on the arrays of the rows `first + newRows[i]`, for `newSize` ascending rows.
  void moveTo(Column column, int first, int[] newRows, int newSize) {
    arrays.load(column, first, newRows[newSize - 1] + 1);
    firstNumber += Values.BLOCK_ROWS;
    rows = newRows;
    size = newSize;
    row = 0;
    element = 0;
  }

  /// Moves the key to the next block of elements, and returns their number, or 0 at the end.
  int next() {
    int count = 0;
    while (row < size && count < Values.BLOCK_ROWS) {
      int owner = rows[row];
      int from = arrays.start(owner);
      int length = ArrayRows.length(key.storedType, arrays.data(), from, arrays.start(owner + 1));
      int taken = Math.min(length - element, Values.BLOCK_ROWS - count);
      if (taken > 0) {
        locate(owner, from, count, count + taken);
      }
      count += taken;
      element += taken;
      if (element == length) {
        row++;
        element = 0;
      }
    }
    key.moveToElements(arrays.data(), starts, ends, count);
    return count;
  }

  /// Fills the block from `at` to `end` with the next elements of the array at offset `from`.
  private void locate(int owner, int from, int at, int end) {
    byte[] data = arrays.data();
    int width = key.isString ? 0 : key.storedType.widthBytes(0);
    int start = key.isString ? ArrayRows.stringOffset(data, from, element) : from + width * element;
    for (int i = at, next = element + 1; i < end; i++, next++) {
      owners[i] = owner;
      starts[i] = start;
      start = key.isString ? ArrayRows.stringOffset(data, from, next) : start + width;
      ends[i] = start;
    }
  }

  /// Removes the elements whose row their group has already counted from `groups` and [#owners].
  ///
  /// @param capacity exceeds all groups
  /// @return the number of the remaining elements
  int removeRepeats(int[] groups, int count, int capacity) {
    if (countedRows.length < capacity) {
      WorkScope.reserve((long) Long.BYTES * (capacity - countedRows.length));
      countedRows = Arrays.copyOf(countedRows, capacity);
    }
    int kept = 0;
    for (int i = 0; i < count; i++) {
      int group = groups[i];
      long number = firstNumber + owners[i];
      groups[kept] = group;
      owners[kept] = owners[i];
      kept += countedRows[group] == number ? 0 : 1;
      countedRows[group] = number;
    }
    return kept;
  }
}
