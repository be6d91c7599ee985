package io.elanus.engine.segment.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.reduce.Reducer;
import io.elanus.base.reduce.Reduction;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.json.JsonSortKeys;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.segment.RowBatches;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.Selection;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/// The `rows` of a segment that are visible to a read and match its filter.
public record SegmentMatches(SegmentId id, PartitionId partition, Segment segment, Selection rows) {
  /// Adds the rows to `reducer`, which applies `reduction`.
  void addTo(Reducer reducer, Reduction reduction) {
    if (reduction.inputs().stream().allMatch(input -> input.path().isEmpty())) {
      RowSet set = rows.asSet();
      reducer.add(
          input -> segment.chunks(input.field()), set == null ? null : set.words(), rows.bound());
    } else {
      addDocuments(reducer, reduction);
    }
  }

  /// Parses the documents in batches. What the reducer reserves must outlast a batch, so the batch
  /// is released by its size rather than by a scope.
  private void addDocuments(Reducer reducer, Reduction reduction) {
    long before = WorkScope.reservedBytes();
    int[] all = rows.toRows();
    long listBytes = WorkScope.reservedBytes() - before;
    List<FieldSchema> fields = reduction.fields();
    for (int from = 0, to; from < all.length; from = to) {
      to = RowBatches.endOfBatch(segment, all, from, fields);
      before = WorkScope.reservedBytes();
      ColumnBatch batch = segment.fetch(Arrays.copyOfRange(all, from, to), fields);
      Map<Reduction.Input, List<Column>> columns = new HashMap<>();
      for (Reduction.Input input : reduction.inputs()) {
        Column stored = Objects.requireNonNull(batch.column(input.field().id()));
        columns.computeIfAbsent(input, _ -> List.of(JsonSortKeys.encode(input, stored)));
      }
      long batchBytes = WorkScope.reservedBytes() - before;
      reducer.add(
          input -> Objects.requireNonNull(columns.get(input)), /* selected= */ null, batch.rows());
      WorkScope.release(batchBytes);
    }
    WorkScope.release(listBytes);
  }
}
