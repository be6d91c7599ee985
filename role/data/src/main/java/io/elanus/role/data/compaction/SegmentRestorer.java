package io.elanus.role.data.compaction;

import io.elanus.base.error.DbException;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataNodeService.RestoreSegment;
import java.util.List;

/// Writes the rows that a segment had at the moment of a snapshot into another collection. They get
/// a new timestamp: what is done to the new collection comes after them, and their time to live
/// begins anew.
///
/// Confined to the caller, which it blocks.
public final class SegmentRestorer {
  private final ObjectStore store;
  private final Workspace workspace;

  public SegmentRestorer(ObjectStore store, Workspace workspace) {
    this.workspace = workspace;
    this.store = store;
  }

  /// Answers the new segment, which is in the object store, or none without a row. What a failure
  /// left is removed.
  public List<SegmentMeta> run(RestoreSegment request) {
    String path = request.location().directory(request.id());
    try {
      return copy(request, path);
    } catch (RuntimeException e) {
      try {
        store.deleteAll(path + "/");
      } catch (DbException leftovers) {
        // The first failure is the one to answer; garbage collection finds the rest.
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
      writer.add(
          new RowGatherer(workspace).take(request.collection().schema(), rows), request.ts());
      return List.of(
          SegmentMeta.flushed(request.id(), request.location(), path, writer.finish(workspace)));
    }
  }
}
