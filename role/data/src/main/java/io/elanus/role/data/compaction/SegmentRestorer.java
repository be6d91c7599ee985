package io.elanus.role.data.compaction;

import io.elanus.base.error.DbException;
import io.elanus.base.memory.Workspace;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataNodeService.RestoreSegment;
import java.util.List;
import java.util.stream.LongStream;

/// Copies the rows of a segment that were visible in a snapshot into another collection. The rows
/// keep their timestamps, which determine both the newest row of a key and its expiry.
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
      // A snapshot from a server whose clock is ahead is moved back as a whole, which keeps the
      // order of its rows and puts them before all writes to the new collection.
      boolean isBounded = !request.ts().equals(HybridTs.ZERO);
      HybridTs readTs = isBounded ? HybridTs.min(from.readTs(), request.ts()) : from.readTs();
      long shift = from.readTs().value() - readTs.value();
      LiveRows all = rows.withOmitted();
      writer.add(
          new RowGatherer(workspace).take(request.collection().schema(), all),
          LongStream.of(all.timestamps())
              .map(ts -> Long.compareUnsigned(ts, shift) > 0 ? ts - shift : 1)
              .toArray(),
          rows.omitted());
      SegmentMeta copy =
          SegmentMeta.flushed(request.id(), request.location(), path, writer.finish(workspace));
      // A read of an earlier time must be rejected, because it would miss the deleted rows.
      return List.of(isBounded ? copy.withDeletesApplied(readTs) : copy);
    }
  }
}
