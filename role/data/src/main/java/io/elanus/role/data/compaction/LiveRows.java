package io.elanus.role.data.compaction;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.sealed.SealedSegment;
import java.util.BitSet;
import java.util.stream.IntStream;

/// The ascending ordinals of a segment's rows that are neither deleted nor expired. Valid while its
/// [InputSegments] is open.
///
/// Not thread-safe.
record LiveRows(SealedSegment segment, int[] rows) {
  /// Returns the rows that were written at or before `ts`.
  LiveRows asOf(HybridTs ts) {
    return withRows(
        IntStream.of(rows)
            .filter(row -> ts.isAtLeast(new HybridTs(segment.rowTsAt(row))))
            .toArray());
  }

  /// Returns another selection of rows from the same segment.
  LiveRows withRows(int[] subset) {
    return new LiveRows(segment, subset);
  }

  /// Returns all rows of the segment.
  LiveRows withOmitted() {
    return withRows(IntStream.range(0, segment.rows()).toArray());
  }

  /// Returns the rows of the segment that are not among these.
  BitSet omitted() {
    BitSet omitted = new BitSet(segment.rows());
    omitted.set(0, segment.rows());
    IntStream.of(rows).forEach(omitted::clear);
    return omitted;
  }

  boolean storesFieldOutside(CollectionSchema schema) {
    return segment.columns().columns().keySet().stream().anyMatch(id -> schema.field(id) == null);
  }

  long[] timestamps() {
    long[] timestamps = new long[rows.length];
    for (int i = 0; i < rows.length; i++) {
      timestamps[i] = segment.rowTsAt(rows[i]);
    }
    return timestamps;
  }
}
