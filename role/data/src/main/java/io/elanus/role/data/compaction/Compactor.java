package io.elanus.role.data.compaction;

import io.elanus.base.error.DbException;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataNodeService.Compact;
import java.util.List;

/// Writes the rows of some segments that no delete up to `readTs` covers anew. Rows keep their
/// timestamps, so every delete behind `readTs` still finds what it deletes. Every block of the
/// inputs is verified before it is copied: damage must not get a new checksum.
///
/// Confined to the caller, which it blocks.
public final class Compactor {
  private final ObjectStore store;
  private final Workspace workspace;

  public Compactor(ObjectStore store, Workspace workspace) {
    this.workspace = workspace;
    this.store = store;
  }

  /// Answers the new segments, which are in the object store; those without a row are left out, and
  /// nothing is stored of them. What a failure left is removed.
  public List<SegmentMeta> run(Compact request) {
    checkInputs(request);
    try {
      return request.sortedBy() == null
          ? merge(request)
          : new ClusteringCompactor(store, request, request.sortedBy(), workspace).run();
    } catch (RuntimeException e) {
      request.outputs().forEach(output -> removeLeftovers(output.path(), e));
      throw e;
    }
  }

  private void removeLeftovers(String path, RuntimeException cause) {
    try {
      store.deleteAll(path + "/");
    } catch (DbException e) {
      // The first failure is the one to answer; garbage collection finds the rest.
      cause.addSuppressed(e);
    }
  }

  private static void checkInputs(Compact request) {
    if (request.inputs().isEmpty() || request.outputs().isEmpty()) {
      throw DbException.invalid("compaction without inputs or outputs");
    }
    SegmentMeta.Location location = request.inputs().getFirst().location();
    for (SegmentMeta input : request.inputs()) {
      if (!input.location().equals(location)) {
        throw DbException.invalid("compaction of one place", location, input.location());
      }
    }
  }

  private List<SegmentMeta> merge(Compact request) {
    Compact.Output output = request.outputs().getFirst();
    CollectionSchema schema = request.collection().schema();
    SegmentWriter writer = new SegmentWriter(store, output.path(), schema);
    try (InputSegments inputs = new InputSegments(store, workspace)) {
      List<LiveRows> live = inputs.live(request.inputs(), DeadRowFilter.of(request));
      inputs.verify();
      for (LiveRows input : live) {
        input.segment().updateSchema(schema);
        boolean isWhole = input.rows().length == input.segment().rows();
        writer.add(
            isWhole ? input.segment().columns() : new RowGatherer(workspace).take(schema, input),
            input.timestamps());
      }
      return writer.rows() == 0 ? List.of() : List.of(finish(request, output, writer, workspace));
    }
  }

  /// Writes the files of one output.
  static SegmentMeta finish(
      Compact request, Compact.Output output, SegmentWriter writer, Workspace workspace) {
    SegmentMeta.Location location = request.inputs().getFirst().location();
    return SegmentMeta.flushed(output.id(), location, output.path(), writer.finish(workspace))
        .withDeletesApplied(output.readTs());
  }
}
