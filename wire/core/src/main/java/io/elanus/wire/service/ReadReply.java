package io.elanus.wire.service;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import java.util.Collection;
import java.util.Comparator;

/// Answers of one shard.
///
/// Immutable.
public sealed interface ReadReply {
  Cost cost();

  /// Returns the approximate size on the heap.
  default long heapBytes() {
    return switch (this) {
      case Hits hits ->
          4L * (hits.counts.length + hits.scores.length)
              + hits.keys.heapBytes()
              + hits.fields.sizeBytes();
      case Rows rows -> rows.keys.heapBytes() + rows.fields.sizeBytes();
      case Counted _ -> 0;
      case TermCounts counts -> 8L * counts.rowsWithTerm.length;
    };
  }

  /// `readTs` at which the shard was read, microseconds of work, the wait for the guarantee, reads
  /// in the shard's queue.
  record Cost(HybridTs readTs, long serviceUs, Wait waited, int queued) {}

  /// How long a read waited until the shard's ServiceTime had reached `tick` (rule P-04).
  record Wait(VChannel vchannel, HybridTs tick, long us) {
    /// The longest one; there must be one.
    public static Wait longest(Collection<Wait> waits) {
      return waits.stream().max(Comparator.comparingLong(Wait::us)).orElseThrow();
    }
  }

  /// Hits of all queries one after another, best first within a query: query `i` has `counts[i]`.
  /// `fields` is aligned with `keys`. Keys are unique within a query, unless hits are elements of
  /// structs: then `fields` has [io.elanus.base.schema.CollectionSchema#ELEMENT]. `searchedRows`
  /// counts visible rows.
  record Hits(
      int[] counts,
      PrimaryKeys keys,
      float[] scores,
      ColumnBatch fields,
      long searchedRows,
      Cost cost)
      implements ReadReply {}

  /// Rows ordered by primary key; keys are unique.
  record Rows(PrimaryKeys keys, ColumnBatch fields, Cost cost) implements ReadReply {}

  record Counted(long rows, Cost cost) implements ReadReply {}

  /// `length` is the sum of the rows' lengths in terms; `rowsWithTerm` is aligned with the terms
  /// asked for.
  record TermCounts(long rows, long length, long[] rowsWithTerm, Cost cost) implements ReadReply {}
}
