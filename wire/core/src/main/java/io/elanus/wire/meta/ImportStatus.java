package io.elanus.wire.meta;

import io.elanus.base.error.DbException;
import io.elanus.base.id.CollectionId;
import java.util.List;

/// The progress of an import job.
///
/// @param jobId the id returned when the job was started
/// @param target the collection that receives the rows
/// @param phase the current phase
/// @param progress a percentage from 0 to 100
/// @param reason the error message of a failed job, otherwise empty
/// @param times the creation and completion times
/// @param files the progress of each import unit
public record ImportStatus(
    long jobId,
    Target target,
    ImportPhase phase,
    int progress,
    String reason,
    Times times,
    List<File> files) {

  /// The query parameter with which a client that copies a collection has the query rejected while
  /// the collection has an unfinished import or restore job.
  public static final String REQUIRE_NO_JOBS = "elanus_require_no_jobs";

  /// The target collection of a job.
  ///
  /// @param collectionId remains valid across renames
  /// @param name the current name, or the last known name if the collection was dropped
  public record Target(CollectionId collectionId, String name) {}

  /// The wall-clock times of a job.
  ///
  /// @param createdMs epoch milliseconds
  /// @param finishedMs epoch milliseconds, or 0 while the job runs
  public record Times(long createdMs, long finishedMs) {
    /// Returns the job's duration, or 0 while it runs.
    public long durationMs() {
      return finishedMs == 0 ? 0 : finishedMs - createdMs;
    }
  }

  /// The progress of one import unit.
  ///
  /// @param path the unit's path or paths, for display
  /// @param sizeBytes the size of the input
  /// @param totalRows 0 until the unit has been validated
  /// @param importedRows 0 until its rows have been written
  public record File(String path, long sizeBytes, long totalRows, long importedRows) {}

  public ImportStatus {
    files = List.copyOf(files);
  }

  /// Returns the error for a copy of `collection` that would omit the rows of a snapshot restore.
  public static DbException restoreIsRunning(String collection) {
    return DbException.invalid(
        "collection %s is still being restored, so its rows are incomplete; wait for the restore job"
            .formatted(collection));
  }

  /// Returns the error for a copy of `collection` that would omit the rows of an import job.
  public static DbException importIsRunning(String collection, long jobId) {
    return DbException.invalid(
        "collection %s has the unfinished import job %d, so its rows are incomplete; wait for the job, or commit or abort it"
            .formatted(collection, jobId));
  }

  public long totalRows() {
    return files.stream().mapToLong(File::totalRows).sum();
  }

  public long importedRows() {
    return files.stream().mapToLong(File::importedRows).sum();
  }
}
