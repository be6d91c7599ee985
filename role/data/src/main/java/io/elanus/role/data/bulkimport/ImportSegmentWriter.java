package io.elanus.role.data.bulkimport;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.SegmentId;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.common.ingest.RowPartitioner;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.service.DataNodeService.ImportFile;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/// Writes the rows of one file as segments, split into *groups*: one per shard and partition. Rows
/// are staged off the heap, and only one segment is open at a time.
///
/// Not thread-safe. Methods block the calling thread.
final class ImportSegmentWriter implements AutoCloseable {
  /// Bounds the disk space to which staged rows can spill.
  private static final long MAX_STAGED_BYTES = 2L << 30;

  /// The writer keeps a timestamp for each row and sorts a copy of the keys.
  private static final int WRITER_BYTES_PER_ROW = 40;

  /// The estimated heap for the [SegmentMeta] and path of one written segment.
  private static final int METADATA_BYTES = 1024;

  private final ObjectStore store;
  private final ImportFile request;
  private final FileImporter.Limits limits;
  private final Workspace workspace;
  private final RowPartitioner partitioner;
  private final List<SegmentMeta> written = new ArrayList<>();

  /// The directory of every segment started so far. Each has used one of the request's segment ids.
  private final List<String> paths = new ArrayList<>();

  private StagedRows staged;

  /// Whether only the last row of a key is kept. The commit compares the segments with each other.
  private final boolean hasUniqueKeys;

  /// The heap that finding the repeated keys among the staged rows will take.
  private long sortBytes;

  ImportSegmentWriter(
      ObjectStore store, ImportFile request, FileImporter.Limits limits, Workspace workspace) {
    this.store = store;
    this.request = request;
    this.limits = limits;
    this.workspace = workspace;
    this.hasUniqueKeys =
        WritePolicy.ofImport(request.files().options()) != WritePolicy.OnConflict.ALLOW;
    this.partitioner = new RowPartitioner(request.collection());
    this.staged = new StagedRows(workspace, partitioner.groupCount());
  }

  /// Stages a batch, and writes all staged rows once they reach an off-heap or heap limit.
  void add(ColumnBatch rows) {
    staged.add(rows, partitioner.groupsOf(rows));
    if (hasUniqueKeys) {
      sortBytes += StagedRows.sortBytes(RowPartitioner.column(rows, key()));
    }
    if (staged.sizeBytes()
            >= Math.min(MAX_STAGED_BYTES, limits.stagedBytes() * partitioner.groupCount())
        || staged.heapBytes() + sortBytes >= limits.heapBytes()) {
      flush();
    }
  }

  /// Writes the remaining rows and returns all segments.
  List<SegmentMeta> finish() {
    flush();
    return written;
  }

  private FieldSchema key() {
    return request.collection().schema().primaryKey();
  }

  private void flush() {
    if (hasUniqueKeys) {
      staged.removeRepeats(key());
      sortBytes = 0;
    }
    requireIds(IntStream.range(0, partitioner.groupCount()).filter(staged::hasRows).count());
    for (int group = 0; group < partitioner.groupCount(); group++) {
      while (staged.hasRows(group)) {
        writeSegment(group);
      }
    }
    staged.close();
    staged = new StagedRows(workspace, partitioner.groupCount());
  }

  /// Fails the import unless `more` of the segment ids that the coordinator allocated are left.
  private void requireIds(long more) {
    long available = request.output().segmentIds().count();
    if (paths.size() + more > available) {
      throw DbException.withMessagePrefix(
          ErrorCode.IMPORT_FAILED,
          "file "
              + request.files().name()
              + " needs more than "
              + available
              + " segments; split it");
    }
  }

  /// Writes staged rows of a group as one segment, until they run out or a size limit is reached.
  private void writeSegment(int group) {
    requireIds(1);
    workspace.reserveHeap(METADATA_BYTES);
    CollectionSchema schema = request.collection().schema();
    SegmentMeta.Location location =
        new SegmentMeta.Location(
            request.collection().id(),
            partitioner.partition(group, request.partitionId()),
            partitioner.vchannel(group));
    SegmentId id = new SegmentId(request.output().segmentIds().first() + paths.size());
    paths.add(location.directory(id));
    SegmentWriter writer = new SegmentWriter(store, location.directory(id), schema);
    long maxBytes = request.output().maxSegmentBytes();
    try (Workspace segment = workspace.phase()) {
      long heapBytes = 0;
      do {
        try (var _ = WorkScope.temporary()) {
          ColumnBatch chunk = staged.poll(group, maxBytes - writer.pendingBytes());
          long writerBytes =
              (long) WRITER_BYTES_PER_ROW * chunk.rows()
                  + RowPartitioner.column(chunk, schema.primaryKey()).sizeBytes();
          segment.reserveHeap(writerBytes);
          heapBytes += writerBytes + StagedRows.overheadBytes(chunk);
          writer.add(StagedRows.copy(chunk, segment), request.output().ts());
        }
      } while (staged.hasRows(group)
          && writer.pendingBytes() < maxBytes
          && heapBytes < limits.heapBytes());
      written.add(
          SegmentMeta.flushed(id, location, location.directory(id), writer.finish(segment)));
    }
  }

  /// Deletes the files written so far after the failure `cause`.
  void removeAll(RuntimeException cause) {
    for (String path : paths) {
      try {
        store.deleteAll(path + "/");
      } catch (DbException e) {
        cause.addSuppressed(e); // Garbage collection removes what is left.
      }
    }
  }

  @Override
  public void close() {
    staged.close();
  }
}
