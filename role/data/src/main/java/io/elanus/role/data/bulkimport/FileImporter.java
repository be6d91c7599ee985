package io.elanus.role.data.bulkimport;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Workspace;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataNodeService.CheckFile;
import io.elanus.wire.service.DataNodeService.FileChecked;
import io.elanus.wire.service.DataNodeService.FileUnit;
import io.elanus.wire.service.DataNodeService.ImportFile;
import io.elanus.wire.service.DataNodeService.StampSegments;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Function;

/// Validates import files and writes their rows as segments.
///
/// Thread-safe. Methods block the calling thread.
public final class FileImporter {
  /// The number of stopped jobs to remember, since write requests for them may still be in flight.
  private static final int MAX_STOPPED = 1000;

  private final ImportFiles files;
  private final ObjectStore store;
  private final ImportEmbedder embedder;
  private final Limits limits;

  /// The timestamps of stopped jobs, in the order in which they were stopped.
  private final Queue<HybridTs> stopped = new ConcurrentLinkedQueue<>();

  /// The reads of the running tasks, by the identity of their input.
  private final Map<Task, CountingImportFiles> running = new ConcurrentHashMap<>();

  private record Task(CollectionId collection, String file) {}

  /// The size limits of one import task.
  ///
  /// @param stagedBytes the off-heap bytes per shard and partition at which staged rows are written
  /// @param heapBytes the heap use at which staged rows are written and a segment is closed
  public record Limits(long maxFileBytes, long stagedBytes, long heapBytes) {
    /// Derives the limits from the memory guaranteed to tasks; a larger budget produces larger
    /// segments. Staged rows may take three times that memory, within 32 to 256 MiB, because they
    /// are off the heap and can spill to disk.
    public static Limits of(long maxFileBytes, MemoryBudget budget) {
      long guaranteedBytes = budget.pool(MemoryUse.TASKS).guaranteedBytes();
      return new Limits(
          maxFileBytes, Math.clamp(3 * guaranteedBytes, 32L << 20, 256L << 20), guaranteedBytes);
    }
  }

  public FileImporter(
      ImportFiles files, ObjectStore store, ImportEmbedder embedder, Limits limits) {
    this.files = files;
    this.store = store;
    this.embedder = embedder;
    this.limits = limits;
  }

  /// Returns the share of a file that a running task has read, or 0 if no task is reading it.
  public double progress(CollectionId collection, String file) {
    CountingImportFiles reads = running.get(new Task(collection, file));
    return reads == null ? 0 : reads.fraction();
  }

  private <T> T withProgress(
      CollectionMeta collection, FileUnit unit, Function<ImportFiles, T> task) {
    Task key = new Task(collection.id(), unit.name());
    CountingImportFiles counted = new CountingImportFiles(files, sizeBytes(unit));
    running.put(key, counted);
    try {
      return task.apply(counted);
    } finally {
      running.remove(key, counted);
    }
  }

  private long sizeBytes(FileUnit unit) {
    return unit.paths().stream().mapToLong(files::sizeBytes).sum();
  }

  /// Validates every row and returns the row count and file size.
  ///
  /// @throws DbException IMPORT_FAILED if the file is missing, too large or malformed, or has a row
  ///   that an insert would reject
  public FileChecked check(CheckFile request, Workspace workspace) {
    return withProgress(
        request.collection(), request.files(), input -> check(request, input, workspace));
  }

  private FileChecked check(CheckFile request, ImportFiles input, Workspace workspace) {
    long size = sizeBytes(request.files());
    if (size > limits.maxFileBytes()) {
      throw DbException.withMessagePrefix(
          ErrorCode.IMPORT_FAILED,
          "file "
              + request.files().name()
              + " has "
              + size
              + " bytes, the limit is "
              + limits.maxFileBytes());
    }
    try (ImportBatchReader rows =
        new ImportBatchReader(input, request.collection(), request.files(), workspace)) {
      // Reading a batch validates it, so the result is discarded.
      ColumnBatch batch = rows.next(/* firstKey= */ 0);
      while (batch != null) {
        batch = rows.next(/* firstKey= */ 0);
      }
      return new FileChecked(rows.rows(), size);
    }
  }

  /// Writes the rows to the object store and returns the segments. Deletes its output on failure.
  ///
  /// @param deadline limits the calls to embedding models
  /// @throws DbException IMPORT_FAILED if the file is invalid or has changed since [#check];
  ///   CANCELED after [#stop]
  public List<SegmentMeta> write(ImportFile request, Deadline deadline, Workspace workspace) {
    return withProgress(
        request.collection(), request.files(), input -> write(request, input, deadline, workspace));
  }

  private List<SegmentMeta> write(
      ImportFile request, ImportFiles input, Deadline deadline, Workspace workspace) {
    EmbeddingFiller vectors =
        new EmbeddingFiller(
            embedder, request.collection().schema(), request.files().name(), deadline, workspace);
    HybridTs ts = request.output().ts();
    checkNotStopped(ts);
    ImportSegmentWriter segments = new ImportSegmentWriter(store, request, limits, workspace);
    try (segments;
        ImportBatchReader rows =
            new ImportBatchReader(input, request.collection(), request.files(), workspace)) {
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

  /// Cancels running and future writes of the job whose rows have the timestamp `ts`.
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

  /// Rejects a changed file, because keys were allocated and progress reported for the validated
  /// rows.
  private static void checkUnchanged(ImportFile request, FileChecked current) {
    FileChecked checked = request.checked();
    if (checked != null && !current.equals(checked)) { // A coordinator of release 0.1 may omit it.
      throw DbException.withMessagePrefix(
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

  /// Overwrites the row timestamps of segments with the commit timestamp, and returns their updated
  /// metadata.
  public List<SegmentMeta> stamp(StampSegments request, Workspace workspace) {
    List<SegmentMeta> stamped = new ArrayList<>();
    for (SegmentMeta segment : request.segments()) {
      workspace.checkCancelled();
      SegmentWriter.rewriteTimestamps(store, segment.path(), request.ts(), request.sourceTimeMs());
      stamped.add(segment.withStats(segment.stats().withTimestamp(request.ts())));
    }
    return stamped;
  }
}
