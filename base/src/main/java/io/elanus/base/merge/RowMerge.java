package io.elanus.base.merge;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.work.WorkScope;
import java.util.List;

/// A cursor over the rows of several sources in ascending primary key order. For duplicate keys,
/// the newest row wins, then the lower partition, and then the lower source.
///
/// Not thread-safe.
public final class RowMerge {
  private final List<PrimaryKeys> keys;
  private final List<long[]> rowTs;
  private final RowPartitions partitions;
  private final KWayMerge heads;
  private final Cancellation cancellation = WorkScope.cancellation();

  /// The source of the current row; -1 before the first.
  private int source = -1;

  private int position;

  /// Creates a cursor before the first row.
  ///
  /// @param keys the distinct ascending keys of each source
  /// @param rowTs the insert timestamps of each source's rows; empty if they are not known
  /// @param partitions identifies a row by its position
  public RowMerge(List<PrimaryKeys> keys, List<long[]> rowTs, RowPartitions partitions) {
    this.partitions = partitions;
    this.keys = keys;
    this.rowTs = rowTs;
    this.heads = new KWayMerge(keys.size(), this::compare);
    for (int s = 0; s < keys.size(); s++) {
      heads.add(s, 0, keys.get(s).size());
    }
  }

  /// Moves to the row with the next key. Returns false if there is none.
  public boolean next() {
    while (!heads.isEmpty()) {
      cancellation.check();
      int nextSource = heads.source();
      int nextPosition = heads.pop();
      if (source < 0 || compareKeys(source, position, nextSource, nextPosition) != 0) {
        source = nextSource;
        position = nextPosition;
        return true;
      }
    }
    return false;
  }

  /// Returns the source of the current row.
  public int source() {
    return source;
  }

  /// Returns the index of the current row in its source.
  public int position() {
    return position;
  }

  private int compare(int a, int i, int b, int j) {
    int order = compareKeys(a, i, b, j);
    if (order == 0 && !rowTs.isEmpty()) {
      order = Long.compareUnsigned(rowTs.get(b)[j], rowTs.get(a)[i]);
    }
    return order != 0 ? order : Long.compare(partitions.of(a, i), partitions.of(b, j));
  }

  private int compareKeys(int a, int i, int b, int j) {
    return PrimaryKeys.compare(keys.get(a), i, keys.get(b), j);
  }
}
