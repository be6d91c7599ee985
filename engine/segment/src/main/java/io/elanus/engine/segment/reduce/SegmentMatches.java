package io.elanus.engine.segment.reduce;

import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.reduce.Reducer;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.Selection;

/// The `rows` of a segment that are visible to a read and match its filter.
public record SegmentMatches(SegmentId id, PartitionId partition, Segment segment, Selection rows) {
  /// Adds the rows to `reducer`.
  public void addTo(Reducer reducer) {
    RowSet set = rows.asSet();
    reducer.add(segment::chunks, set == null ? null : set.words(), rows.bound());
  }
}
