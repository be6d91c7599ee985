package io.elanus.engine.segment.growing;

import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.VectorIndex;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/// A vector field's rows in a full chunk of a growing segment. They never change, so an index can
/// take the place of scanning them. One is worth its build once the scans have cost about as much,
/// which they never do for rows that are written and sealed without being searched much.
///
/// Thread-safe.
public final class InterimIndexSlot {
  /// Smaller chunks are scanned in less time than an index of theirs takes to search.
  private static final int MIN_ROWS = 1 << 14;

  /// A build scores each row against about this many others.
  private static final int SCANS_PER_BUILD = 2000;

  private final int firstRow;
  private final Column vectors;
  private final LongAdder scans = new LongAdder();
  private final AtomicBoolean claimed = new AtomicBoolean();
  private volatile @Nullable VectorIndex index;

  InterimIndexSlot(int firstRow, Column vectors) {
    this.firstRow = firstRow;
    this.vectors = vectors;
  }

  /// The vectors, readable while the segment is held.
  public Column vectors() {
    return vectors;
  }

  /// Searches use `built`, which is about [#vectors], from now on.
  public void publish(VectorIndex built) {
    index = built;
  }

  @Nullable VectorIndex index() {
    return index;
  }

  void recordScans(int queries) {
    scans.add(queries);
  }

  /// True once, when an index is worth its build.
  boolean tryClaimBuild() {
    return vectors.rows() >= MIN_ROWS
        && vectors.type() != DataType.SPARSE_FLOAT_VECTOR
        && !vectors.hasNulls()
        && scans.sum() >= SCANS_PER_BUILD
        && claimed.compareAndSet(false, true);
  }

  /// The part's own rows out of a set of the segment's; null for all.
  @Nullable RowSet sliceFilter(@Nullable RowSet segmentFilter) {
    if (segmentFilter == null) {
      return null;
    }
    int from = firstRow >> 6;
    int to = from + ((vectors.rows() + 63) >> 6);
    return RowSet.of(Arrays.copyOfRange(segmentFilter.words(), from, to), vectors.rows());
  }
}
