package io.elanus.wire.service;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.Columns;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.WorkCounts;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The response of one shard to a [ReadRequest].
///
/// A shard's *ServiceTime* (Milvus's tSafe) is the time tick up to which its delegator has applied
/// the WAL.
///
/// Immutable, provided that the arrays are not modified.
public sealed interface ReadResponse {
  /// Returns the read timestamp and the execution statistics.
  Cost cost();

  /// Returns the approximate size on the heap.
  default long heapBytes() {
    return switch (this) {
      case Hits hits ->
          4L * (hits.counts.length + hits.scores.length)
              + hits.keys.heapBytes()
              + hits.fields.sizeBytes();
      case Rows rows -> rows.keys.heapBytes() + rows.fields.sizeBytes();
      case Counted counted ->
          counted.reduced == null ? 0 : Columns.sizeBytes(counted.reduced.columns);
      case TermCounts counts -> 8L * counts.rowsWithTerm.length;
      case Expansions expansions -> TermExpansion.sizeBytes(expansions.words);
    };
  }

  /// The execution statistics of a read. They also identify its snapshot: the shard
  /// `waited.vchannel()` at `readTs`.
  ///
  /// @param readTs the MVCC timestamp at which the shard was read
  /// @param serviceUs the microseconds from the end of the guarantee wait to the response; a
  ///   duration, unrelated to the shard's ServiceTime
  /// @param waited the wait for the guarantee timestamp
  /// @param queued the number of tasks queued in the node's read pool
  /// @param work the work of the delegator and of the QueryNodes that it called
  record Cost(HybridTs readTs, long serviceUs, Wait waited, int queued, WorkCounts work) {}

  /// The time that a read waited for a shard's ServiceTime (rule P-04).
  ///
  /// @param vchannel the shard
  /// @param tick the timestamp that ServiceTime had to reach
  /// @param us the duration in microseconds
  record Wait(VChannel vchannel, HybridTs tick, long us) {
    /// Returns the longest of `waits`, which must not be empty.
    public static Wait longest(Collection<Wait> waits) {
      return waits.stream().max(Comparator.comparingLong(Wait::us)).orElseThrow();
    }
  }

  /// The result of a search: the concatenated hits of all query vectors, best first within each
  /// query.
  ///
  /// @param counts the number of hits of each query vector
  /// @param keys one per hit; unique within a query unless hits are struct elements
  /// @param scores one distance or similarity per hit
  /// @param fields the output fields, one row per hit. For struct elements they include
  ///   `CollectionSchema.ELEMENT`.
  /// @param searchedRows the number of visible rows that were searched
  /// @param cost the execution statistics
  record Hits(
      int[] counts,
      PrimaryKeys keys,
      float[] scores,
      ColumnBatch fields,
      long searchedRows,
      Cost cost)
      implements ReadResponse {}

  /// The result of a query.
  ///
  /// @param keys unique primary keys in ascending order
  /// @param fields the output fields, one row per key
  /// @param cost the execution statistics
  record Rows(PrimaryKeys keys, ColumnBatch fields, Cost cost) implements ReadResponse {}

  /// The result of a count.
  ///
  /// @param rows the number of matching rows
  /// @param cost the execution statistics
  /// @param reduced null if no reduction was requested or the shard has declined it
  record Counted(long rows, Cost cost, @Nullable Reduced reduced) implements ReadResponse {
    public Counted(long rows, Cost cost) {
      this(rows, cost, /* reduced= */ null);
    }
  }

  /// The sorted rows or the groups of a shard.
  ///
  /// @param columns as described by [io.elanus.base.reduce.Reduction]
  /// @param mayRepeatKeys whether sorted rows may include some that a newer match of their primary
  ///   key supersedes
  record Reduced(List<Column> columns, boolean mayRepeatKeys) {}

  /// The terms that the requested `words` match in a shard, in request order.
  ///
  /// @param cost the execution statistics
  record Expansions(List<TermExpansion> words, Cost cost) implements ReadResponse {}

  /// The BM25 corpus statistics of a shard.
  ///
  /// @param rows the number of documents (Lucene's `docCount`)
  /// @param length the total length of the documents in tokens (`sumTotalTermFreq`)
  /// @param rowsWithTerm the document frequency (`docFreq`) of each requested term, in request
  ///   order
  /// @param cost the execution statistics
  record TermCounts(long rows, long length, long[] rowsWithTerm, Cost cost)
      implements ReadResponse {}
}
