package io.elanus.wire.meta;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.elanus.base.column.SegmentStats;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import java.util.List;

/// A segment in the object store, or on its way there. `path` is its folder of immutable objects.
///
/// Immutable.
public record SegmentMeta(
    SegmentId id,
    @JsonProperty("place") Location location,
    SegmentState state,
    String path,
    SegmentStats stats,
    HybridTs deletesAppliedTs,
    List<SegmentIndexMeta> indexes) {

  /// Where its rows belong.
  public record Location(CollectionId collectionId, PartitionId partitionId, VChannel vchannel) {
    /// The folder of the segment `id` there.
    public String directory(SegmentId id) {
      return "segments/" + collectionId + "/" + partitionId + "/" + id;
    }
  }

  public SegmentMeta {
    indexes = List.copyOf(indexes);
  }

  /// One whose files in the folder `path` were just written.
  public static SegmentMeta flushed(
      SegmentId id, Location location, String path, SegmentStats stats) {
    return new SegmentMeta(
        id, location, SegmentState.FLUSHED, path, stats, HybridTs.ZERO, List.of());
  }

  public SegmentMeta withState(SegmentState newState) {
    return new SegmentMeta(id, location, newState, path, stats, deletesAppliedTs, indexes);
  }

  /// With its files in another folder.
  public SegmentMeta withPath(String newPath) {
    return new SegmentMeta(id, location, state, newPath, stats, deletesAppliedTs, indexes);
  }

  /// With other files of the same rows.
  public SegmentMeta withStats(SegmentStats newStats) {
    return new SegmentMeta(id, location, state, path, newStats, deletesAppliedTs, indexes);
  }

  /// Without the rows that were deleted up to `ts`.
  public SegmentMeta withDeletesApplied(HybridTs ts) {
    return new SegmentMeta(id, location, state, path, stats, ts, indexes);
  }

  public SegmentMeta withIndexes(List<SegmentIndexMeta> newIndexes) {
    return new SegmentMeta(id, location, state, path, stats, deletesAppliedTs, newIndexes);
  }
}
