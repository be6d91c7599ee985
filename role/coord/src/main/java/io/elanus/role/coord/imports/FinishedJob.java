package io.elanus.role.coord.imports;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.Timers;
import io.elanus.role.coord.context.MetadataBudget;
import io.elanus.wire.meta.ImportPhase;
import io.elanus.wire.meta.ImportStatus;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The in-memory summary of a completed or failed job. Its paths, options and the results of its
/// files are read from the metadata store on demand.
///
/// Confined to the coordinator's data loop.
final class FinishedJob {
  /// The estimated heap bytes of an instance with its summary, its timer and its map entries.
  private static final long OVERHEAD_BYTES = 768;

  private static final long SEGMENT_ID_BYTES = 32;

  /// The approximate stored size of a file's result, and of each of its segments.
  private static final long STORED_FILE_BYTES = 128;

  private static final long STORED_SEGMENT_BYTES = 640;

  private final ImportJob summary;

  /// Empty unless the job was committed through the WAL, from which secondaries learn of it.
  private final List<SegmentId> replicatedSegments = new ArrayList<>();

  private long storedBytes;
  private long sizeBytes;
  private long totalRows;
  private long importedRows;

  Timers.@Nullable Cancellable expiry;

  /// Summarizes `job`, whose record has `storedBytes`.
  FinishedJob(ImportJob job, long storedBytes) {
    this.summary = job.summary();
    this.storedBytes = storedBytes;
  }

  void add(ImportedFile file) {
    storedBytes += STORED_FILE_BYTES + STORED_SEGMENT_BYTES * file.segments().size();
    sizeBytes += file.sizeBytes();
    totalRows += file.rows();
    importedRows += file.written() ? file.rows() : 0;
    if (!summary.commit().isEmpty() && !summary.replicated()) {
      file.segments().forEach(segment -> replicatedSegments.add(segment.id()));
    }
  }

  /// Returns the job's [summary][ImportJob#summary], which must not be stored.
  ImportJob summary() {
    return summary;
  }

  CollectionId collection() {
    return summary.request().target().collectionId();
  }

  List<SegmentId> replicatedSegments() {
    return replicatedSegments;
  }

  /// Returns the approximate size of all of the job's records.
  long storedBytes() {
    return storedBytes;
  }

  /// Returns the bytes that the job takes of its share of the [MetadataBudget].
  long weight() {
    return OVERHEAD_BYTES
        + 2L * summary.reason().length()
        + SEGMENT_ID_BYTES * replicatedSegments.size()
        + MetadataBudget.weighUnloaded(storedBytes);
  }

  /// Returns the status for listings, in which one unnamed file has the totals of all.
  ImportStatus status(ImportStatus.Target target) {
    return new ImportStatus(
        summary.id(),
        target,
        summary.phase(),
        summary.phase() == ImportPhase.COMPLETED ? 100 : 0,
        summary.reason(),
        new ImportStatus.Times(summary.request().createdMs(), summary.finishedMs()),
        List.of(new ImportStatus.File(/* path= */ "", sizeBytes, totalRows, importedRows)));
  }
}
