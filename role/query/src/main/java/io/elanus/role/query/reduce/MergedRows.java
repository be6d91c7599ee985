package io.elanus.role.query.reduce;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.merge.RowMerge;
import io.elanus.base.merge.RowPartitions;
import io.elanus.base.work.WorkScope;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/// The merged rows of a query. Row `i` is row `rows[i]` of source `sources[i]`, which is a local
/// segment or a remote node.
public record MergedRows(PrimaryKeys keys, int[] sources, int[] rows, long[] rowTs) {
  /// The size of a row here or in [SortedRows], without the characters of a string key.
  public static final long ROW_BYTES = 24;

  /// Returns the rows with the smallest keys; see [RowMerge].
  ///
  /// @param limit the maximum row count, or -1 for no limit
  /// @param stringKeys whether the primary keys are VARCHAR rather than INT64
  public static MergedRows merge(
      List<SortedRows> inputs, RowPartitions partitions, long limit, boolean stringKeys) {
    List<PrimaryKeys> keys = new ArrayList<>(inputs.size());
    List<long[]> timestamps = new ArrayList<>(inputs.size());
    int total = 0;
    for (SortedRows input : inputs) {
      keys.add(input.keys());
      timestamps.add(input.rowTs());
      total = Math.addExact(total, input.rows().length);
    }
    int capacity = limit < 0 ? total : (int) Math.min(limit, total);
    WorkScope.reserve(ROW_BYTES * capacity);
    MergedRows out =
        new MergedRows(
            KeyArrays.allocate(capacity, stringKeys),
            new int[capacity],
            new int[capacity],
            new long[capacity]);
    RowMerge merge =
        new RowMerge(keys, timestamps, (s, i) -> partitions.of(s, inputs.get(s).rows()[i]));
    int size = 0;
    for (; size < capacity && merge.next(); size++) {
      SortedRows input = inputs.get(merge.source());
      KeyArrays.copy(input.keys(), merge.position(), out.keys, size);
      out.sources[size] = merge.source();
      out.rows[size] = input.rows()[merge.position()];
      out.rowTs[size] = input.rowTs()[merge.position()];
    }
    return size == capacity ? out : out.truncate(size);
  }

  public int size() {
    return rows.length;
  }

  private MergedRows truncate(int size) {
    WorkScope.reserve(ROW_BYTES * size);
    return new MergedRows(
        KeyArrays.slice(keys, 0, size),
        Arrays.copyOf(sources, size),
        Arrays.copyOf(rows, size),
        Arrays.copyOf(rowTs, size));
  }
}
