package io.elanus.engine.index.vector.sparse;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.error.Invariant;
import io.elanus.base.memory.PagedMemory;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.base.schema.Scores;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.SparseParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// A row-oriented view of a SPARSE_FLOAT_VECTOR column in native memory.
///
/// Immutable.
public final class SparseRows {
  /// The size of an entry: a uint32 index and a float32 value.
  static final int ENTRY_BYTES = 8;

  final Column column;
  private final PagedMemory data;
  private final MemorySegment offsets;
  private final int dataBytes;

  private SparseRows(Column column, PagedMemory data, MemorySegment offsets) {
    this.column = column;
    this.data = data;
    this.offsets = offsets;
    this.dataBytes = Math.clamp(data.unverified().byteSize(), 0, Integer.MAX_VALUE - 1);
  }

  /// Wraps a column, copying it if it is on the heap. Null rows have no entries and never match.
  public static SparseRows of(Column column) {
    Invariant.check(
        column.type() == DataType.SPARSE_FLOAT_VECTOR,
        "expected a sparse column, got %s",
        column.type());
    MemorySegment offsets = Objects.requireNonNull(column.offsets());
    return new SparseRows(column, NativeMemory.valuesOf(column), NativeMemory.toNative(offsets));
  }

  int count() {
    return column.rows();
  }

  /// Loads a row and returns the address of its first entry.
  long entriesAddress(int row) {
    int from = offsetOf(row);
    data.load(from, offsetOf(row + 1) - from);
    return NativeMemory.addressOf(data.unverified()) + from;
  }

  /// Returns the address after the last entry of a row.
  long endAddress(int row) {
    return NativeMemory.addressOf(data.unverified()) + offsetOf(row + 1);
  }

  /// Loads all rows and returns the address of the first entry.
  long allEntriesAddress() {
    return NativeMemory.addressOf(data.verifyAll()) + offsetOf(0);
  }

  int entryCount() {
    return (offsetOf(count()) - offsetOf(0)) / ENTRY_BYTES;
  }

  private int offsetOf(int row) {
    return NativeMemory.indexAt(NativeMemory.addressOf(offsets) + 4L * row, dataBytes + 1);
  }

  /// Returns the sum of a row's values, which for term frequencies is the document length.
  float length(int row) {
    double sum = 0;
    long end = endAddress(row);
    for (long address = entriesAddress(row); address < end; address += ENTRY_BYTES) {
      sum += NativeMemory.floatAt(address + 4);
    }
    return (float) sum;
  }

  /// Returns the score of a row. Summing in float64 and in term order makes it independent of the
  /// segment and the index.
  float score(int row, SparseQuery query, SparseParams scoring) {
    float length = scoring.isBm25() ? length(row) : 0;
    double sum = 0;
    long end = endAddress(row);
    for (long address = entriesAddress(row); address < end; address += ENTRY_BYTES) {
      int term = query.positionOf(NativeMemory.intAt(address));
      if (term >= 0) {
        double score =
            query.weights[term] * scoring.impact(NativeMemory.floatAt(address + 4), length);
        int group = query.groups[term];
        if (group == 0) {
          sum += score;
        } else {
          query.groupScores[group] = Math.max(query.groupScores[group], score);
        }
      }
    }
    for (int group = 1; group < query.groupScores.length; group++) {
      sum += query.groupScores[group];
      query.groupScores[group] = 0;
    }
    return toScore(sum);
  }

  /// Rounds a sum to a finite float32. A positive sum stays positive, so that its row still
  /// matches.
  static float toScore(double sum) {
    return sum > 0 ? Math.max(Float.MIN_VALUE, Scores.saturate(sum)) : 0;
  }

  /// Scores every accepted row and offers those that share a term with the query.
  ///
  /// @param firstRow the segment row number of this column's first row
  /// @param filter the accepted rows of the segment, or null for all
  void scan(
      SparseQuery query, int firstRow, SearchParams params, @Nullable RowSet filter, TopK out) {
    SparseParams scoring = params.sparse();
    Cancellation cancellation = WorkScope.cancellation();
    WorkScope.countRescored(filter == null ? count() : filter.count(firstRow, count()));
    for (int row = 0; row < count(); row++) {
      if (filter == null || filter.contains(firstRow + row)) {
        cancellation.check();
        offer(firstRow + row, score(row, query, scoring), params, out);
      }
    }
  }

  /// Offers a row if its score is in range and positive, that is, if it contains a query term.
  static void offer(int row, float score, SearchParams params, TopK out) {
    // IP stands for both sparse metrics: only the direction of the range matters.
    if (score > 0 && params.inRange(score, MetricType.IP)) {
      out.offer(row, score);
    }
  }

  /// Keeps the underlying memory reachable until this call. Call it in a `finally` block.
  @SuppressWarnings("ReachabilityFenceUsage") // The finally block is in the caller.
  void keepAlive() {
    Reference.reachabilityFence(data);
    Reference.reachabilityFence(offsets);
    Reference.reachabilityFence(column);
  }

  /// Scans the rows for each query `q` in `[from, to)` and offers the hits to `outs[q]`.
  ///
  /// @param firstRow the segment row number of this column's first row
  /// @param filter the accepted rows of the segment, or null for all
  public void scanAll(
      Column queries,
      int from,
      int to,
      int firstRow,
      SearchParams params,
      @Nullable RowSet filter,
      TopK[] outs) {
    SparseScratch scratch = SparseScratch.POOL.acquire();
    try {
      for (int q = from; q < to; q++) {
        scratch.query.set(queries, q, params.sparse().dropRatio());
        scan(scratch.query, firstRow, params, filter, outs[q]);
      }
    } finally {
      keepAlive();
    }
    SparseScratch.POOL.release(scratch);
  }
}
