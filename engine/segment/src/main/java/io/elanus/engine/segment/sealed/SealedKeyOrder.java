package io.elanus.engine.segment.sealed;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.segment.PrimaryKeyRows;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.format.SortedKeyIndex;
import java.util.Arrays;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Lists rows of a sealed segment in primary key order.
///
/// @param selected the rows to list, or null for all
record SealedKeyOrder(SortedKeyIndex index, @Nullable RowSet selected) {
  /// See [Segment#firstByKey].
  int[] first(Segment segment, int limit) {
    int[] first = new int[limit];
    int n = 0;
    int previous = -1;
    for (int position = 0; position < index.size; position++) {
      int row = index.rowAt(position);
      if (selected != null && !selected.contains(row)) {
        continue;
      }
      if (n > 0 && index.isSameKey(previous, position)) {
        first[n - 1] = PrimaryKeyRows.newer(segment, first[n - 1], row);
      } else if (n == first.length) {
        break;
      } else {
        first[n++] = row;
      }
      previous = position;
    }
    return Arrays.copyOf(first, n);
  }

  /// See [Segment#nextByKey].
  int[] next(@Nullable PrimaryKeys from, int count) {
    IntStream.Builder rows = IntStream.builder();
    int n = 0;
    for (int position = from == null ? 0 : index.lowerBound(from, 0);
        position < index.size && (n < count || index.isSameKey(position - 1, position));
        position++) {
      int row = index.rowAt(position);
      if (selected == null || selected.contains(row)) {
        rows.add(row);
        n++;
      }
    }
    return rows.build().toArray();
  }
}
