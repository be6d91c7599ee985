package io.elanus.role.coord.datacoord;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.compaction.Compactions;
import io.elanus.role.coord.gc.GarbageCollector;
import io.elanus.role.coord.index.IndexBuilds;
import io.elanus.role.coord.segment.SegmentCatalog;
import io.elanus.role.coord.segment.SegmentListener;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SegmentState;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import io.elanus.wire.service.Done;
import java.util.concurrent.CompletableFuture;

/// Persists the segments, delta logs and checkpoints that StreamingNodes report, and triggers the
/// work that follows from them.
///
/// Reports are idempotent, and each future completes once the report is durable. Reports for a
/// dropped collection are acknowledged and ignored.
///
/// Confined to the coordinator's data loop.
record FlushReportHandler(
    SegmentCatalog segments,
    IndexBuilds indexing,
    Compactions compaction,
    GarbageCollector gc,
    SegmentListener listener,
    SegmentRetirement retirement,
    WriteMetrics metrics) {

  /// Adds a flushed segment. Throws IO_KEY_NOT_FOUND if its files were removed as orphans.
  CompletableFuture<Done> onSegment(SegmentMeta segment) {
    CollectionId id = segment.location().collectionId();
    if (gc.isDropping(id)) {
      // Its files are removed with the collection.
      return CompletableFuture.completedFuture(Done.INSTANCE);
    }
    rejectIfCollected(segment.path());
    return segments.changeThen(
        id,
        (state, change) -> {
          // A checkpoint only passes reported segments. An unknown segment below it was
          // compacted or dropped, and is being reported again after a WAL replay.
          if (state.record(segment.id()) != null
              || state
                  .checkpointTick(segment.location().vchannel())
                  .isAtLeast(segment.stats().maxTs())) {
            return false;
          }
          change.put(retirement.initialRecord(state, segment.withState(SegmentState.FLUSHED)));
          return true;
        },
        () -> {
          metrics.onFlushed(segment);
          indexing.scheduleMissing(id);
          listener.onSegmentsChanged(id, segment.location().vchannel());
          compaction.requestCheck(id);
          gc.collect(id);
        });
  }

  /// Adds a delta log. Throws IO_KEY_NOT_FOUND if its file was removed as an orphan.
  CompletableFuture<Done> onDelta(DeltaLogMeta delta) {
    CollectionId id = delta.collectionId();
    if (gc.isDropping(id)) {
      return CompletableFuture.completedFuture(Done.INSTANCE);
    }
    rejectIfCollected(delta.path());
    return segments.changeThen(
        id,
        (state, change) -> {
          if (state.delta(delta.id()) != null) {
            return false;
          }
          change.put(delta);
          return true;
        },
        () -> {
          listener.onSegmentsChanged(id, delta.vchannel());
          compaction.requestCheck(id);
        });
  }

  /// Advances a channel's checkpoint. A report that is not ahead of it is ignored.
  CompletableFuture<Done> onCheckpoint(ChannelCheckpoint checkpoint) {
    CollectionId id = VChannelLookup.collectionOf(checkpoint.vchannel());
    if (gc.isDropping(id)) {
      return CompletableFuture.completedFuture(Done.INSTANCE);
    }
    return segments.changeThen(
        id,
        (state, change) -> {
          // Reports are retried, and a new owner replays from its own flush point, so an older one
          // is no error. A newer one may lack earlier truncations and never knows of compactions,
          // so the stored ticks of both are carried over.
          ChannelCheckpoint previous = state.checkpoint(checkpoint.vchannel());
          if (previous != null && !isAhead(checkpoint, previous)) {
            return false;
          }
          change.put(
              previous == null
                  ? checkpoint
                  : checkpoint.withTicksAtLeast(
                      previous.truncationTick(), previous.emptyCompactionTick()));
          return true;
        },
        () -> {
          listener.onSegmentsChanged(id, checkpoint.vchannel());
          gc.collect(id);
          if (!segments.of(id).deltas().isEmpty()) {
            compaction.requestCheck(id);
          }
          if (!checkpoint.truncationTick().equals(HybridTs.ZERO)) {
            retirement.dropObsolete(id);
          }
        });
  }

  private static boolean isAhead(ChannelCheckpoint checkpoint, ChannelCheckpoint previous) {
    return checkpoint.tick().isAfter(previous.tick())
        && !previous.position().isAfter(checkpoint.position());
  }

  private void rejectIfCollected(String path) {
    if (gc.wasRemovedAsOrphan(path)) {
      throw DbException.withFields(ErrorCode.IO_KEY_NOT_FOUND, "key", path);
    }
  }
}
