package io.elanus.role.data.bulkimport;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Workspace;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataNodeService.CheckFile;
import io.elanus.wire.service.DataNodeService.FileChecked;
import io.elanus.wire.service.DataNodeService.FileUnit;
import io.elanus.wire.service.DataNodeService.ImportFile;
import io.elanus.wire.service.DataNodeService.StampSegments;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;

/// Reads files to import, to check it or to write its rows as segments.
///
/// Confined to the caller, which it blocks.
public final class FileImporter {
  /// Jobs whose end is remembered: requests to write for them may still be on their way.
  private static final int MAX_STOPPED = 1000;

  private final ImportFiles files;
  private final ObjectStore store;
  private final ImportEmbedder embedder;
  private final Limits limits;

  /// Timestamps of rows that nobody wants any more, the last to come at the end.
  private final Queue<HybridTs> stopped = new ConcurrentLinkedQueue<>();

  /// Limits of one import task.
  ///
  /// @param stagedBytes the rows staged off the heap per shard and partition before they are
  ///   written
  /// @param heapBytes the heap at which staged rows are written, and at which a segment is closed
  public record Limits(long maxFileBytes, long stagedBytes, long heapBytes) {
    /// Returns limits under which segments grow with the budget.
    public static Limits of(long maxFileBytes, MemoryBudget budget) {
      long share = budget.pool(MemoryUse.TASKS).guaranteedBytes();
      return new Limits(maxFileBytes, Math.clamp(3 * share, 32L << 20, 256L << 20), share);
    }
  }

  public FileImporter(
      ImportFiles files, ObjectStore store, ImportEmbedder embedder, Limits limits) {
    this.files = files;
    this.store = store;
    this.embedder = embedder;
    this.limits = limits;
  }

  private long sizeBytes(FileUnit unit) {
    return unit.paths().stream().mapToLong(files::sizeBytes).sum();
  }

  /// Reads all rows; error 2100 for the first that an insert would refuse.
  public FileChecked check(CheckFile request, Workspace workspace) {
    long size = sizeBytes(request.files());
    if (size > limits.maxFileBytes()) {
      throw DbException.of(
          ErrorCode.IMPORT_FAILED,
          "file "
              + request.files().name()
              + " has "
              + size
              + " bytes, the limit is "
              + limits.maxFileBytes());
    }
    try (ImportBatchReader rows =
        new ImportBatchReader(files, request.collection(), request.files(), workspace)) {
      ColumnBatch batch = rows.next(0);
      while (batch != null) {
        batch = rows.next(0);
      }
      return new FileChecked(rows.rows(), size);
    }
  }

  /// Answers the segments, which are in the object store. What a failure left is removed.
  public List<SegmentMeta> write(ImportFile request, Deadline deadline, Workspace workspace) {
    EmbeddingFiller vectors =
        new EmbeddingFiller(
            embedder, request.collection().schema(), request.files().name(), deadline, workspace);
    HybridTs ts = request.output().ts();
    checkNotStopped(ts);
    ImportSegmentWriter segments = new ImportSegmentWriter(store, request, limits, workspace);
    try (segments;
        ImportBatchReader rows =
            new ImportBatchReader(files, request.collection(), request.files(), workspace)) {
      for (ColumnBatch batch = rows.next(request.output().firstKey());
          batch != null;
          batch = rows.next(request.output().firstKey())) {
        vectors.fill(
            batch,
            rows.rows() - batch.rows(),
            part -> {
              segments.add(part);
              checkNotStopped(ts);
            });
      }
      checkUnchanged(request, new FileChecked(rows.rows(), sizeBytes(request.files())));
      return segments.finish();
    } catch (RuntimeException e) {
      segments.removeAll(e);
      throw e;
    }
  }

  /// Refuses to write rows with timestamp `ts` from now on, also where that has begun. Thread-safe.
  public void stop(HybridTs ts) {
    stopped.add(ts);
    if (stopped.size() > MAX_STOPPED) {
      stopped.poll();
    }
  }

  private void checkNotStopped(HybridTs ts) {
    if (stopped.contains(ts)) {
      throw DbException.of(ErrorCode.CANCELED);
    }
  }

  /// Automatic keys are reserved for the rows that were checked, and clients were told their
  /// number.
  private static void checkUnchanged(ImportFile request, FileChecked current) {
    FileChecked checked = request.checked();
    if (checked != null && !current.equals(checked)) { // Coordinators of 0.1 may send none.
      throw DbException.of(
          ErrorCode.IMPORT_FAILED,
          "file %s changed during its import: it had %d rows in %d bytes, now %d in %d"
              .formatted(
                  request.files().name(),
                  checked.rows(),
                  checked.sizeBytes(),
                  current.rows(),
                  current.sizeBytes()));
    }
  }

  /// Answers the segments with their new timestamp.
  public List<SegmentMeta> stamp(StampSegments request, Workspace workspace) {
    List<SegmentMeta> stamped = new ArrayList<>();
    for (SegmentMeta segment : request.segments()) {
      long timestampBytes = 8L * segment.stats().rows();
      workspace.reserveHeap(timestampBytes);
      new SegmentWriter(store, segment.path(), request.collection().schema())
          .rewriteTimestamps(request.ts());
      workspace.releaseHeap(timestampBytes);
      stamped.add(segment.withStats(segment.stats().withTimestamp(request.ts())));
    }
    return stamped;
  }
}
