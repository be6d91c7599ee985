package io.elanus.engine.index.vector.sparse;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.error.Invariant;
import io.elanus.base.schema.DataType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.SparseParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.foreign.MemorySegment;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The rows of a SPARSE_FLOAT_VECTOR column, read where they lie.
///
/// Immutable.
public final class SparseRows {
  /// Index and value.
  static final int ENTRY_BYTES = 8;

  final Column column;
  private final MemorySegment data;
  private final MemorySegment offsets;

  private SparseRows(Column column, MemorySegment data, MemorySegment offsets) {
    this.column = column;
    this.data = data;
    this.offsets = offsets;
  }

  /// Copies what is on the heap to native memory. A null row has no entries, so it is no hit.
  public static SparseRows of(Column column) {
    Invariant.check(column.type() == DataType.SPARSE_FLOAT_VECTOR, "sparse %s", column.type());
    MemorySegment offsets = Objects.requireNonNull(column.offsets());
    return new SparseRows(
        column, NativeMemory.toNative(column.data()), NativeMemory.toNative(offsets));
  }

  int count() {
    return column.rows();
  }

  /// Address of a row's first entry; that of the next row is where it ends.
  long entriesAddress(int row) {
    return data.address() + NativeMemory.intAt(offsets.address() + 4L * row);
  }

  /// The sum of a row's values: how many terms a text has.
  float length(int row) {
    double sum = 0;
    long end = entriesAddress(row + 1);
    for (long address = entriesAddress(row); address < end; address += ENTRY_BYTES) {
      sum += NativeMemory.floatAt(address + 4);
    }
    return (float) sum;
  }

  /// The score of a row, summed in float64 by rising index: the same wherever the row is.
  float score(int row, SparseQuery query, SparseParams scoring) {
    float length = scoring.isBm25() ? length(row) : 0;
    double sum = 0;
    long end = entriesAddress(row + 1);
    for (long address = entriesAddress(row); address < end; address += ENTRY_BYTES) {
      float weight = query.weightOf(NativeMemory.intAt(address));
      if (weight > 0) {
        sum += weight * scoring.impact(NativeMemory.floatAt(address + 4), length);
      }
    }
    return (float) sum;
  }

  /// Scores the rows of `filter` (null: every row) one after another and offers those that have a
  /// term of the query. `firstRow`, a multiple of 64, is the number of the first one.
  void scan(
      SparseQuery query, int firstRow, SearchParams params, @Nullable RowSet filter, TopK out) {
    SparseParams scoring = params.sparse();
    Cancellation cancellation = WorkScope.cancellation();
    for (int row = 0; row < count(); row++) {
      cancellation.check();
      if (filter == null || filter.contains(firstRow + row)) {
        offer(firstRow + row, score(row, query, scoring), params, out);
      }
    }
  }

  /// Only rows with a term of the query are hits, so every score is above 0.
  static void offer(int row, float score, SearchParams params, TopK out) {
    if (score > 0 && params.inRange(score, io.elanus.base.schema.MetricType.IP)) {
      out.offer(row, score);
    }
  }

  /// Keeps the memory behind the addresses alive up to this call; call it in a `finally`.
  @SuppressWarnings("ReachabilityFenceUsage") // The callers have the block.
  void keepAlive() {
    java.lang.ref.Reference.reachabilityFence(data);
    java.lang.ref.Reference.reachabilityFence(offsets);
    java.lang.ref.Reference.reachabilityFence(column);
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
