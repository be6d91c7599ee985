package io.elanus.wire.meta;

import io.elanus.base.column.SegmentStats;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import java.util.List;

/// The metadata of a segment.
///
/// @param id unique within the cluster
/// @param location the collection, partition and shard of its rows
/// @param state the lifecycle state
/// @param path the object store directory of its immutable files
/// @param stats the row count, size and timestamp range
/// @param deletesAppliedTs rows deleted up to this timestamp have been physically removed; zero for
///   a newly flushed segment
/// @param indexes the completed indexes
public record SegmentMeta(
    SegmentId id,
    Location location,
    SegmentState state,
    String path,
    SegmentStats stats,
    HybridTs deletesAppliedTs,
    List<SegmentIndexMeta> indexes) {

  /// The position of a segment in the data model.
  ///
  /// @param collectionId the owning collection
  /// @param partitionId the partition of all its rows
  /// @param vchannel the shard of all its rows
  public record Location(CollectionId collectionId, PartitionId partitionId, VChannel vchannel) {
    /// Returns the object store directory for the segment `id`.
    public String directory(SegmentId id) {
      return "segments/" + collectionId + "/" + partitionId + "/" + id;
    }
  }

  public SegmentMeta {
    indexes = List.copyOf(indexes);
  }

  /// Describes a segment that was just written to the directory `path` and has no indexes yet.
  public static SegmentMeta flushed(
      SegmentId id, Location location, String path, SegmentStats stats) {
    return new SegmentMeta(
        id, location, SegmentState.FLUSHED, path, stats, HybridTs.ZERO, List.of());
  }

  public SegmentMeta withState(SegmentState newState) {
    return new SegmentMeta(id, location, newState, path, stats, deletesAppliedTs, indexes);
  }

  /// Returns a copy that refers to the directory `newPath`.
  public SegmentMeta withPath(String newPath) {
    return new SegmentMeta(id, location, state, newPath, stats, deletesAppliedTs, indexes);
  }

  /// Returns a copy with the statistics of rewritten files.
  public SegmentMeta withStats(SegmentStats newStats) {
    return new SegmentMeta(id, location, state, path, newStats, deletesAppliedTs, indexes);
  }

  /// Returns a copy that records the removal of rows deleted up to `ts`.
  public SegmentMeta withDeletesApplied(HybridTs ts) {
    return new SegmentMeta(id, location, state, path, stats, ts, indexes);
  }

  public SegmentMeta withIndexes(List<SegmentIndexMeta> newIndexes) {
    return new SegmentMeta(id, location, state, path, stats, deletesAppliedTs, newIndexes);
  }
}
