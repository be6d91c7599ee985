package io.elanus.role.coord.index;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.service.DataCoordService.IndexStatus;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Computes the build progress of a collection's indexes over its live segments. An index has
/// failed if the build for any segment has, and is finished if no segment lacks a required file.
/// The backfill of its field counts as part of the build.
///
/// Confined to the coordinator's data loop.
///
/// @param backfillFailure returns why the backfill of a segment has failed, or null
public record IndexProgress(
    CollectionMeta collection,
    CollectionSegments state,
    IndexBuilds builds,
    Function<SegmentRecord, @Nullable String> backfillFailure) {
  // Values of Milvus's IndexState.
  private static final int IN_PROGRESS = 2;
  private static final int FINISHED = 3;
  private static final int FAILED = 4;

  /// Returns the state and row counts of an index. While it is being replaced, they are those of
  /// the replacement for the rows that preceded it, and it is never finished.
  ///
  /// @param asOf counts only segments with a row at or before this timestamp; zero counts all
  public IndexStatus of(IndexMeta index, HybridTs asOf) {
    IndexMeta next = index.successor().orElse(null);
    if (next == null) {
      return ofFiles(index, asOf);
    }
    IndexStatus built = ofFiles(next, next.createdTs());
    return new IndexStatus(
        index,
        built.state() == FAILED ? FAILED : IN_PROGRESS,
        built.failReason(),
        built.totalRows(),
        built.indexedRows(),
        built.pendingRows());
  }

  private IndexStatus ofFiles(IndexMeta index, HybridTs asOf) {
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
      String failure;
      if (collection
              .schema()
              .needsBackfillOf(record.meta().stats().schemaVersion(), index.fieldId())
          || cannotComputeOutput(record, index)) {
        indexed += record.meta().stats().backfilledRows();
        failure = backfillFailure.apply(record);
      } else if (builds.isUnfinished(record.meta(), index, collection)) {
        failure = builds.failureOf(record, index.id());
      } else {
        indexed += rows;
        continue;
      }
      if (failure != null) {
        status = FAILED;
        reasons.append(record.id()).append(": ").append(failure).append(';');
      } else if (status != FAILED) {
        status = IN_PROGRESS;
      }
    }
    return new IndexStatus(index, status, reasons.toString(), total, indexed, total - indexed);
  }

  /// Returns whether the segment predates the BM25 or MinHash function of the index's field, and
  /// its rewrite has failed. A pending rewrite delays nothing, because reads compute the output.
  private boolean cannotComputeOutput(SegmentRecord record, IndexMeta index) {
    CollectionSchema schema = collection.schema();
    int version = record.meta().stats().schemaVersion();
    if (version >= schema.version() || schema.needsBackfillOf(version)) {
      return false; // The failure of a model is reported for its own field.
    }
    FieldSchema field = schema.field(index.fieldId());
    FunctionSchema function = field == null ? null : schema.functionOf(field);
    return function != null && function.since() > version && backfillFailure.apply(record) != null;
  }
}
