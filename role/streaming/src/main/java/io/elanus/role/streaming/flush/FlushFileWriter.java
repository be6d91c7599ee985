package io.elanus.role.streaming.flush;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.ContentSummary;
import io.elanus.base.error.Invariant;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;

/// Writes segments and delta logs to the object store. Calls block, for a time that depends only on
/// the size of the data: all collections share the threads, so no analyzer may run here.
final class FlushFileWriter {

  private final ObjectStore objects;
  private final MemoryBudget budget;

  FlushFileWriter(ObjectStore objects, MemoryBudget budget) {
    this.budget = budget;
    this.objects = objects;
  }

  /// Writes a segment.
  ///
  /// @param rewrites how often its files were garbage-collected before being reported; each rewrite
  ///   uses a new directory
  SegmentMeta write(
      ShardFlushState shard, SegmentBuffer buffer, int rewrites, Cancellation cancellation) {
    cancellation.check();
    SegmentMeta.Location location =
        new SegmentMeta.Location(shard.collectionId(), buffer.partition(), shard.vchannel());
    String path = location.directory(buffer.id()) + (rewrites == 0 ? "" : "." + rewrites);
    SegmentWriter writer = new SegmentWriter(objects, path, shard.collection().schema());
    buffer.addTo(writer);
    Invariant.check(
        writer.rows() == buffer.rows(),
        "segment %s buffered %s rows, but its writer has %s",
        buffer.id(),
        buffer.rows(),
        writer.rows());
    try (Workspace scratch = Workspace.open(budget, "a flush", cancellation)) {
      return SegmentMeta.flushed(buffer.id(), location, path, writer.finish(scratch));
    }
  }

  /// Writes the deletes as the delta log with the given id.
  DeltaLogMeta write(ShardFlushState shard, DeltaBuffer deltas, long id) {
    String path = "deltas/" + shard.collectionId() + "/" + shard.vchannel() + "/" + id;
    ContentSummary written = deltas.toDeltaLog().write(objects, path);
    return new DeltaLogMeta(
        id,
        shard.collectionId(),
        shard.vchannel(),
        path,
        written.entries(),
        written.minTs(),
        written.maxTs());
  }
}
