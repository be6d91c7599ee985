package io.elanus.role.data.compaction;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.memory.FunctionBackfill;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataNodeService.Compact;
import java.util.List;
import java.util.function.IntPredicate;

/// Rewrites segments without the rows that were deleted or expired up to the request's `readTs`.
///
/// Rows keep their timestamps, so later deletes still apply to them. Every input block is verified
/// before it is copied, so that corrupt data never receives a valid checksum.
///
/// Not thread-safe. Methods block the calling thread.
public final class Compactor {
  /// A smaller merge starts in any case, because the coordinator has none to fall back to.
  private static final long MIN_CHECKED_BYTES = 3L << 29;

  private final ObjectStore store;
  private final Workspace workspace;

  private final Backfill backfill;

  /// Adds missing embeddings.
  public interface Backfill {
    /// Returns `rows` with embeddings for some or all of those whose offset is `isLive`.
    ColumnBatch apply(ColumnBatch rows, IntPredicate isLive);
  }

  /// Creates a compactor whose merges pass the rows of each input through `backfill`.
  public Compactor(ObjectStore store, Workspace workspace, Backfill backfill) {
    this.backfill = backfill;
    this.workspace = workspace;
    this.store = store;
  }

  /// Writes the outputs to the object store, and deletes them on failure.
  ///
  /// @return the new segments; outputs without rows are neither stored nor returned
  /// @throws DbException PARAMETER_INVALID unless the inputs share one shard and partition;
  ///   SEGMENT_LOAD_FAILED or DATA_INTEGRITY for a missing or corrupt input; DISK_LIMIT_EXCEEDED if
  ///   the local disk has no room for a large merge of remote objects
  public List<SegmentMeta> run(Compact request) {
    checkInputs(request);
    try {
      return request.sortedBy() == null
          ? merge(request)
          : new ClusteringCompactor(store, request, request.sortedBy(), workspace).run();
    } catch (RuntimeException e) {
      request.outputs().forEach(output -> store.deleteLeftovers(output.path() + "/", e));
      throw e;
    }
  }

  private static void checkInputs(Compact request) {
    if (request.inputs().isEmpty() || request.outputs().isEmpty()) {
      throw DbException.invalid("compaction without inputs or outputs");
    }
    SegmentMeta.Location location = request.inputs().getFirst().location();
    for (SegmentMeta input : request.inputs()) {
      if (!input.location().equals(location)) {
        throw DbException.invalid(
            "compaction inputs must share one shard and partition", location, input.location());
      }
    }
  }

  /// Concatenates the live rows of all inputs into the first output, without sorting them.
  private List<SegmentMeta> merge(Compact request) {
    long inputBytes = request.inputs().stream().mapToLong(input -> input.stats().sizeBytes()).sum();
    if (inputBytes > MIN_CHECKED_BYTES && 2 * inputBytes > store.scratchBytes()) {
      throw DbException.withMessageSuffix(
          ErrorCode.DISK_LIMIT_EXCEEDED,
          "the compaction needs %d MB of local disk space for its inputs and its output, but %d MB are free"
              .formatted((2 * inputBytes) >> 20, store.scratchBytes() >> 20));
    }
    Compact.Output output = request.outputs().getFirst();
    CollectionSchema schema = request.collection().schema();
    SegmentWriter writer = new SegmentWriter(store, output.path(), schema);
    try (InputSegments inputs = new InputSegments(store, workspace)) {
      List<LiveRows> live = inputs.live(request.inputs(), DeadRowFilter.of(request));
      if (live.stream().allMatch(input -> input.rows().length == 0)) {
        return List.of();
      }
      inputs.verify();
      addBackfilled(request, live, writer);
      return List.of(finish(request, output, writer, workspace));
    }
  }

  /// Adds the rows to `writer`. Those that are kept only for reads of the past are not embedded.
  private void addBackfilled(Compact request, List<LiveRows> kept, SegmentWriter writer) {
    CollectionSchema schema = request.collection().schema();
    DeadRowFilter current = DeadRowFilter.of(request);
    if (request.flushedTs() != null && schema.needsBackfillOf(0)) {
      current = DeadRowFilter.of(request.collection(), request.deltas(), request.flushedTs());
      current.applyTo(
          kept.stream().map(LiveRows::segment).toList(),
          request.inputs().getFirst().location().partitionId(),
          store,
          workspace);
    }
    // A failing model must not keep a dropped field on disk. The next compaction embeds the rows.
    boolean dropsField = kept.stream().anyMatch(input -> input.storesFieldOutside(schema));
    int version = schema.version();
    for (LiveRows input : kept) {
      // The writer skips the dead rows, so that no input is copied to a temporary file first.
      LiveRows all = input.withOmitted();
      IntPredicate isLive = current.liveRows(input.segment());
      ColumnBatch stored = new RowGatherer(workspace).take(schema, all);
      ColumnBatch rows = dropsField ? stored : backfill.apply(stored, isLive);
      writer.add(rows, all.timestamps(), input.omitted());
      for (FunctionSchema function : schema.functions()) {
        if (function.needsBackfillOf(0)
            && FunctionBackfill.unembeddedRows(rows, schema, function).anyMatch(isLive)) {
          version = Math.min(version, function.since() - 1);
        }
      }
    }
    writer.markBackfilled(version);
  }

  /// Writes the files of one output.
  static SegmentMeta finish(
      Compact request, Compact.Output output, SegmentWriter writer, Workspace workspace) {
    SegmentMeta.Location location = request.inputs().getFirst().location();
    return SegmentMeta.flushed(output.id(), location, output.path(), writer.finish(workspace))
        .withDeletesApplied(output.readTs());
  }
}
