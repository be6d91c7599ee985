package io.elanus.role.data.compaction;

import io.elanus.base.error.DbException;
import io.elanus.base.memory.Workspace;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataNodeService.RestoreSegment;
import java.util.List;

/// Copies the rows of a segment that were visible in a snapshot into another collection. The rows
/// get a new timestamp, so later writes to that collection are ordered after them and their TTL
/// restarts. If that timestamp is zero, they keep their own instead.
///
/// Not thread-safe. Methods block the calling thread.
public final class SegmentRestorer {
  private final ObjectStore store;
  private final Workspace workspace;

  public SegmentRestorer(ObjectStore store, Workspace workspace) {
    this.workspace = workspace;
    this.store = store;
  }

  /// Writes the copy to the object store, and deletes it on failure.
  ///
  /// @return the new segment, or an empty list if no row was visible
  public List<SegmentMeta> run(RestoreSegment request) {
    String path = request.location().directory(request.id());
    try {
      return copy(request, path);
    } catch (RuntimeException e) {
      try {
        // The attempts of such a copy share their path, so a later one may have succeeded.
        if (!request.ts().equals(HybridTs.ZERO)) {
          store.deleteAll(path + "/");
        }
      } catch (DbException leftovers) {
        // Report the original failure. Garbage collection removes the remaining files.
        e.addSuppressed(leftovers);
      }
      throw e;
    }
  }

  private List<SegmentMeta> copy(RestoreSegment request, String path) {
    RestoreSegment.Origin from = request.from();
    DeadRowFilter deadRows = DeadRowFilter.of(from.collection(), from.deltas(), from.readTs());
    try (InputSegments inputs = new InputSegments(store, workspace)) {
      LiveRows rows = inputs.live(from.segment(), deadRows).asOf(from.readTs());
      if (rows.rows().length == 0) {
        return List.of();
      }
      inputs.verify();
      SegmentWriter writer = new SegmentWriter(store, path, request.collection().schema());
      if (request.ts().equals(HybridTs.ZERO)) {
        writer.add(
            new RowGatherer(workspace).take(request.collection().schema(), rows),
            rows.timestamps());
      } else {
        // All rows get one timestamp, so only their order tells which row of a key is the newest.
        int[] places = rows.segment().placesInVersionOrder(rows.rows());
        writer.add(
            new RowGatherer(workspace)
                .takeValues(request.collection().schema(), List.of(rows), places),
            request.ts());
      }
      return List.of(
          SegmentMeta.flushed(request.id(), request.location(), path, writer.finish(workspace)));
    }
  }
}
