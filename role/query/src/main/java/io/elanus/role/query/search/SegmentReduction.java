package io.elanus.role.query.search;

import io.elanus.base.column.Column;
import io.elanus.base.column.Columns;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.reduce.Reducer;
import io.elanus.base.reduce.Reduction;
import io.elanus.base.reduce.Reduction.Measure;
import io.elanus.base.reduce.Reduction.Operator;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.segment.reduce.NewestRows;
import io.elanus.engine.segment.reduce.SegmentMatches;
import io.elanus.wire.service.QueryNodeService.ReducedRows;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Sorts or groups the matches of a [SegmentScan]. One reducer takes the segments in the order of
/// their ids, so that memory does not grow with their number and sums are reproducible.
public final class SegmentReduction {
  private SegmentReduction() {}

  /// Reduces the newest match of each primary key. Returns null if there are too many groups, or if
  /// [NewestRows] declines.
  ///
  /// @param rangeKey the primary key field if key ranges are wanted, otherwise null
  public static @Nullable ReducedRows run(
      Reduction reduction, List<SegmentMatches> matches, @Nullable FieldSchema rangeKey) {
    List<SegmentMatches> newest = NewestRows.of(matches);
    if (newest == null) {
      return null;
    }
    Reducer reducer = Reducer.of(reduction);
    List<PrimaryKeys> keyRanges = new ArrayList<>();
    for (SegmentMatches segment : newest) {
      segment.addTo(reducer);
      if (rangeKey != null && !reduction.sortsRows() && !segment.rows().isEmpty()) {
        keyRanges.add(keyRange(segment, rangeKey));
      }
    }
    List<Column> columns = reducer.result();
    return columns == null ? null : new ReducedRows(columns, keyRanges);
  }

  private static PrimaryKeys keyRange(SegmentMatches segment, FieldSchema key) {
    try (var _ = WorkScope.temporary()) {
      List<Measure> ends = List.of(new Measure(Operator.MIN, key), new Measure(Operator.MAX, key));
      Reducer range = Reducer.of(new Reduction(List.of(), ends, /* limit= */ 1));
      segment.addTo(range);
      return PrimaryKeys.ofColumn(
          Columns.concat(Objects.requireNonNull(range.result()), Columns.HEAP));
    }
  }
}
