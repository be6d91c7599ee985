package io.elanus.role.coord.index;

import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.service.DataCoordService.IndexStatus;

/// Computes the build progress of a collection's indexes over its live segments. An index has
/// failed if the build for any segment has, and is finished if no segment lacks a required file.
///
/// Confined to the coordinator's data loop.
///
/// @param minRows the number of rows below which a segment needs no index file
public record IndexProgress(
    CollectionMeta collection, CollectionSegments state, IndexScheduler builds, int minRows) {
  // Values of Milvus's IndexState.
  private static final int IN_PROGRESS = 2;
  private static final int FINISHED = 3;
  private static final int FAILED = 4;

  /// Returns the state and row counts of an index.
  ///
  /// @param asOf counts only segments with a row at or before this timestamp; zero counts all
  public IndexStatus of(IndexMeta index, HybridTs asOf) {
    long total = 0;
    long indexed = 0;
    int status = FINISHED;
    StringBuilder reasons = new StringBuilder();
    for (SegmentRecord record : state.live()) {
      boolean isCounted =
          asOf.equals(HybridTs.ZERO) || asOf.isAtLeast(record.meta().stats().minTs());
      if (!isCounted) {
        continue;
      }
      int rows = record.meta().stats().rows();
      total += rows;
      if (!IndexFilePolicy.isMissing(record.meta(), index, collection, minRows)) {
        indexed += rows;
        continue;
      }
      String failure = builds.failureOf(collection.id(), record.id(), index.id());
      if (failure != null) {
        status = FAILED;
        reasons.append(record.id()).append(": ").append(failure).append(';');
      } else if (status != FAILED) {
        status = IN_PROGRESS;
      }
    }
    return new IndexStatus(index, status, reasons.toString(), total, indexed, total - indexed);
  }
}
