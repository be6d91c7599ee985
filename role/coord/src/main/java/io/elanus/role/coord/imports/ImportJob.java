package io.elanus.role.coord.imports;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorText;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.broadcast.AckedBroadcast;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.wire.meta.ImportPhase;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.service.DataNodeService.FileUnit;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The persisted record of an import or restore job.
///
/// @param ts the timestamp of the last imported rows, which restored rows do not take; zero until
///   it is assigned
/// @param registered the number of its segments that have been added to the collection
/// @param reason the cause of the failure, or an empty string. A restore from a backup has it
///   before it ends, while its collection is being dropped.
/// @param finishedMs the end time in epoch milliseconds; 0 while the job runs
/// @param source the snapshot to restore, whose segments count as files; null for a file import
/// @param replicated whether the job runs in the primary cluster, which sends its segments
/// @param commit the copies of the job's CommitImport message, whose ticks replace `ts`; empty if
///   it was not committed through the WAL
record ImportJob(
    Request request,
    ImportPhase phase,
    HybridTs ts,
    int registered,
    String reason,
    long finishedMs,
    @Nullable SnapshotSource source,
    boolean replicated,
    List<AckedBroadcast.Copy> commit) {
  /// The failure reason of an aborted job. It is stored and compared, so it must not change.
  static final String ABORTED = "aborted by user";

  private static final int MAX_SUMMARY_REASON_CHARS = 1024;

  ImportJob {
    commit = List.copyOf(commit);
  }

  /// The snapshot that a job restores.
  ///
  /// @param exported the metadata of an exported snapshot, or null to look it up in the catalog
  record SnapshotSource(
      CollectionId collection, long snapshotId, String name, @Nullable SnapshotMeta exported) {
    /// Returns the snapshot, or null if it was dropped.
    @Nullable SnapshotMeta find(CatalogView catalog) {
      return exported != null
          ? exported
          : catalog.snapshots(collection).stream()
              .filter(each -> each.id() == snapshotId)
              .findFirst()
              .orElse(null);
    }
  }

  /// The client's request.
  ///
  /// @param files the paths of each input: one row-based file, or one NumPy file per column
  /// @param deadlineMs the deadline in epoch milliseconds, or 0 for none
  record Request(
      long jobId,
      ImportStatus.Target target,
      PartitionId partitionId,
      List<List<String>> files,
      Map<String, String> options,
      long createdMs,
      long deadlineMs) {
    Request {
      files = files.stream().map(List::copyOf).toList();
      options = Map.copyOf(options);
    }
  }

  /// Returns whether the client must commit the job explicitly.
  boolean needsExplicitCommit() {
    return ImportRequestValidator.needsExplicitCommit(request.options());
  }

  /// Returns whether the job leaves one row for each of its keys.
  boolean replacesRows() {
    return WritePolicy.ofImport(request.options()) != WritePolicy.OnConflict.ALLOW;
  }

  /// Returns whether the rows get a new timestamp at the commit. A job that needs new keys keeps
  /// its first, so that it cannot replace a row that is written after its check.
  boolean isOrderedByCommit() {
    return needsExplicitCommit() || (replacesRows() && !needsNewKeys());
  }

  /// Returns whether this job may commit only after `other`, so that the later one's rows remain.
  boolean awaits(ImportJob other) {
    return replacesRows()
        && other.id() < id()
        && other.request.target().collectionId().equals(request.target().collectionId())
        && other.replacesRows()
        && !other.needsExplicitCommit()
        && !other.isCommitted();
  }

  /// Returns whether the job must fail if one of its keys exists.
  boolean needsNewKeys() {
    return WritePolicy.ofImport(request.options()) == WritePolicy.OnConflict.ERROR;
  }

  static ImportJob pending(Request request, @Nullable SnapshotSource source, boolean replicated) {
    return new ImportJob(
        request,
        ImportPhase.PENDING,
        HybridTs.ZERO,
        /* registered= */ 0,
        /* reason= */ "",
        /* finishedMs= */ 0,
        source,
        replicated,
        List.of());
  }

  long id() {
    return request.jobId();
  }

  int fileCount() {
    SnapshotMeta.Parts parts = parts();
    return parts == null ? request.files().size() : parts.count();
  }

  /// Returns what replaces the request's files in a restore from a backup, and otherwise null.
  SnapshotMeta.@Nullable Parts parts() {
    return source == null || source.exported() == null
        ? null
        : source.exported().contents().parts();
  }

  /// Returns entry `index` of the request's files: the paths that are read together as one file.
  FileUnit unit(int index) {
    SnapshotMeta.Parts parts = parts();
    return new FileUnit(
        parts == null ? request.files().get(index) : List.of(parts.keyOf(index)),
        request.options());
  }

  /// Returns whether the job is past the point at which it can be aborted.
  boolean isCommitted() {
    return registered > 0
        || phase == ImportPhase.COMMITTING
        || phase == ImportPhase.INDEX_BUILDING
        || phase == ImportPhase.COMPLETED;
  }

  /// Validates a commit or abort request.
  ///
  /// @return false if the request would have no effect
  /// @throws DbException IMPORT_FAILED if the job's mode or phase does not allow the request
  boolean validateEnd(boolean commit) {
    boolean aborted = phase == ImportPhase.FAILED && reason.equals(ABORTED);
    if (commit ? isCommitted() : aborted) {
      return false;
    }
    if (!needsExplicitCommit()) {
      throw ImportRequestValidator.rejection(
          "job " + id() + " is auto-commit, manual commit/abort not allowed");
    }
    if (commit && phase != ImportPhase.UNCOMMITTED) {
      throw ImportRequestValidator.rejection(
          "job " + id() + " is in state " + phase.text() + ", expected Uncommitted");
    }
    if (isCommitted()) {
      throw ImportRequestValidator.rejection(
          "job "
              + id()
              + " is in terminal/committed state "
              + phase.text()
              + ", abort not allowed");
    }
    return phase != ImportPhase.FAILED;
  }

  /// Returns a copy without the parts whose size a client chooses: the files, the options other
  /// than `auto_commit`, an exported snapshot and the middle of a long reason.
  ImportJob summary() {
    return new ImportJob(
        new Request(
            request.jobId(),
            request.target(),
            request.partitionId(),
            /* files= */ List.of(),
            needsExplicitCommit() ? Map.of(ImportRequestValidator.AUTO_COMMIT, "false") : Map.of(),
            request.createdMs(),
            request.deadlineMs()),
        phase,
        ts,
        registered,
        ErrorText.abbreviate(reason, MAX_SUMMARY_REASON_CHARS),
        finishedMs,
        source == null
            ? null
            : new SnapshotSource(
                source.collection(), source.snapshotId(), source.name(), /* exported= */ null),
        replicated,
        commit);
  }

  /// Returns the snapshot to restore, or null if it was dropped or the job imports files.
  @Nullable SnapshotMeta snapshot(CatalogView catalog) {
    return source == null ? null : source.find(catalog);
  }

  ImportJob withTimestamp(HybridTs newTs) {
    return new ImportJob(
        request, phase, newTs, registered, reason, finishedMs, source, replicated, commit);
  }

  ImportJob withPhase(ImportPhase next) {
    return new ImportJob(
        request, next, ts, registered, reason, finishedMs, source, replicated, commit);
  }

  ImportJob withRegistered(int count) {
    return new ImportJob(request, phase, ts, count, reason, finishedMs, source, replicated, commit);
  }

  ImportJob withReason(String failure) {
    return new ImportJob(
        request, phase, ts, registered, failure, finishedMs, source, replicated, commit);
  }

  ImportJob finished(ImportPhase terminalPhase, String failReason, long nowMs) {
    return new ImportJob(
        request, terminalPhase, ts, registered, failReason, nowMs, source, replicated, commit);
  }

  /// Returns the job in the phase COMMITTING, with the ticks of `copies`.
  ImportJob committedAt(List<AckedBroadcast.Copy> copies) {
    HybridTs earliest = Collections.min(copies.stream().map(AckedBroadcast.Copy::tick).toList());
    return new ImportJob(
        request,
        ImportPhase.COMMITTING,
        earliest,
        registered,
        reason,
        finishedMs,
        source,
        replicated,
        copies);
  }

  /// Returns the timestamp of the job's last rows in the shard of `segment`.
  HybridTs timestampOf(SegmentMeta segment) {
    for (AckedBroadcast.Copy copy : commit) {
      if (copy.vchannel().equals(segment.location().vchannel())) {
        return copy.tick();
      }
    }
    return ts;
  }
}
