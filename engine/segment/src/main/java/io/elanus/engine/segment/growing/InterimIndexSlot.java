package io.elanus.engine.segment.growing;

import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.VectorIndex;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/// Holds the interim index of one vector field in a full, and therefore immutable, chunk of a
/// growing segment. As in Milvus, an interim index is a temporary index that is never persisted.
///
/// It is built only after scans of the chunk have cost about as much as the build, so chunks that
/// are rarely searched never get one.
///
/// Thread-safe.
public final class InterimIndexSlot {
  /// Smaller chunks are faster to scan than to search through an index.
  private static final int MIN_ROWS = 1 << 14;

  /// The approximate cost of a build, measured in scans of the chunk.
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

  /// Returns the vectors to index; valid while the segment is retained.
  public Column vectors() {
    return vectors;
  }

  /// Makes subsequent searches use `built`, which must be an index over [#vectors].
  public void publish(VectorIndex built) {
    index = built;
  }

  @Nullable VectorIndex index() {
    return index;
  }

  void recordScans(int queries) {
    scans.add(queries);
  }

  /// Returns true at most once, when building an index has become worthwhile.
  boolean tryClaimBuild() {
    return vectors.rows() >= MIN_ROWS
        && vectors.type() != DataType.SPARSE_FLOAT_VECTOR
        && !vectors.hasNulls()
        && scans.sum() >= SCANS_PER_BUILD
        && claimed.compareAndSet(false, true);
  }

  /// Converts a filter over the segment to one over this chunk. Null, which accepts all rows, stays
  /// null.
  @Nullable RowSet sliceFilter(@Nullable RowSet segmentFilter) {
    if (segmentFilter == null) {
      return null;
    }
    int from = firstRow >> 6;
    int to = from + ((vectors.rows() + 63) >> 6);
    return RowSet.of(Arrays.copyOfRange(segmentFilter.words(), from, to), vectors.rows());
  }
}
