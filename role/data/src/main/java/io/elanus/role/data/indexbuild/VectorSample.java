package io.elanus.role.data.indexbuild;

import io.elanus.base.column.Column;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.segment.format.SegmentMemory;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.meta.SegmentMeta;
import java.lang.foreign.MemorySegment;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Copies evenly spaced vectors of several segments into one column. Only one segment is open at a
/// time, so a DataNode of a cluster needs no disk space for the others.
final class VectorSample {
  /// Vectors are taken in runs of this many, which a disk reads efficiently.
  private static final int RUN_ROWS = 16;

  private VectorSample() {}

  /// Draws about `wanted` vectors of a field, or fewer if some are null. Blocks.
  ///
  /// @return a column in `workspace`, or null if there are no vectors
  /// @throws io.elanus.base.error.DbException if a segment is missing or corrupt
  static @Nullable Column draw(
      ObjectStore store,
      List<SegmentMeta> segments,
      FieldId field,
      int wanted,
      Workspace workspace) {
    long total = segments.stream().mapToLong(segment -> segment.stats().rows()).sum();
    Column sample = null;
    int count = 0;
    for (SegmentMeta meta : segments) {
      SealedSegment segment =
          SealedSegment.open(store, meta.path(), SegmentMemory.mapped(store, workspace));
      try {
        Column column = segment.column(field);
        if (column != null) {
          Column vectors = column.vectors();
          sample = sample == null ? allocate(vectors, wanted, workspace) : sample;
          int runs = (int) (Math.min(wanted, total) * vectors.rows() / total / RUN_ROWS);
          copyRuns(vectors, runs, sample, count, workspace);
          count += runs * RUN_ROWS;
        }
      } finally {
        segment.release();
      }
    }
    return sample == null || count == 0
        ? null
        : Column.fixed(sample.type(), sample.dim(), count, sample.data(), /* validity= */ null);
  }

  private static Column allocate(Column like, int rows, Workspace workspace) {
    MemorySegment data = workspace.allocate((long) rows * like.type().widthBytes(like.dim()));
    return Column.fixed(like.type(), like.dim(), rows, data, /* validity= */ null);
  }

  private static void copyRuns(Column from, int runs, Column to, int toRow, Workspace workspace) {
    long width = from.type().widthBytes(from.dim());
    for (int run = 0; run < runs; run++) {
      workspace.checkCancelled();
      long row = (long) from.rows() * run / runs;
      to.data()
          .asSlice((toRow + (long) run * RUN_ROWS) * width)
          .copyFrom(from.data(row * width, RUN_ROWS * width));
    }
  }
}
