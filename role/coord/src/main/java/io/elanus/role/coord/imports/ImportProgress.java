package io.elanus.role.coord.imports;

import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.Message.CommitImport;
import io.elanus.wire.meta.ImportPhase;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.SegmentMeta;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Predicate;

/// Tracks the persisted result of each file of one job, and derives the status that clients see.
///
/// Not thread-safe.
final class ImportProgress {
  private static final double MAX_FRACTION = 0.99;

  /// The results by the file's index in the request.
  private final TreeMap<Integer, ImportedFile> files = new TreeMap<>();

  /// The share of each file that its current task has read. It is not persisted.
  private final TreeMap<Integer, Double> fractions = new TreeMap<>();

  /// Records the progress of a file's task. A retry does not move it back, and only the task's
  /// result completes it.
  void advance(int index, double fraction) {
    fractions.merge(index, Math.min(fraction, MAX_FRACTION), Math::max);
  }

  /// Returns the number of rows that are written, or an estimate while the file's task is running.
  private long writtenRows(ImportedFile file) {
    return file.written()
        ? file.rows()
        : (long) (file.rows() * fractions.getOrDefault(file.index(), 0.0));
  }

  void put(ImportedFile file) {
    fractions.remove(file.index());
    files.put(file.index(), file);
  }

  /// Returns the result for a file that has been validated.
  ImportedFile file(int index) {
    return Objects.requireNonNull(files.get(index));
  }

  boolean isValidated(int index) {
    return files.containsKey(index);
  }

  boolean isWritten(int index) {
    return file(index).written();
  }

  /// Returns the final timestamp of each segment that lacks it, once all files are written. The
  /// timestamps ascend to that of `job`, by file and then within each shard and partition, so that
  /// the last row of a repeated key stays the newest whichever segments are merged.
  Map<SegmentId, HybridTs> unstamped(ImportJob job) {
    Map<SegmentId, HybridTs> timestamps = new HashMap<>();
    int used = 0;
    for (ImportedFile file : files.descendingMap().values()) {
      int usedByLaterFiles = used;
      Map<Object, Integer> counts = new HashMap<>();
      for (SegmentMeta segment : file.segments().reversed()) {
        // A row that is to replace one of another partition must be later than that.
        Object scope = job.replacesRows() ? segment.location().vchannel() : segment.location();
        int age = usedByLaterFiles + counts.merge(scope, 1, Integer::sum) - 1;
        used = Math.max(used, age + 1);
        HybridTs ts = job.timestampOf(segment).plus(-Math.min(age, CommitImport.RESERVED_TICKS));
        if (!segment.stats().maxTs().equals(ts)) {
          timestamps.put(segment.id(), ts);
        }
      }
    }
    return timestamps;
  }

  List<ImportedFile> all() {
    return List.copyOf(files.values());
  }

  /// Returns the results of the files that have been written.
  List<ImportedFile> written() {
    return files.values().stream().filter(ImportedFile::written).toList();
  }

  /// Returns the segments written so far, in file order, which is stable across restarts.
  List<SegmentMeta> segments() {
    return files.values().stream().flatMap(file -> file.segments().stream()).toList();
  }

  /// Returns the client-visible status.
  ///
  /// @param target the collection under its current name
  /// @param isReady tests whether a segment is indexed and loaded
  ImportStatus status(ImportJob job, ImportStatus.Target target, Predicate<SegmentMeta> isReady) {
    List<ImportStatus.File> statuses = new ArrayList<>();
    for (int index = 0; index < job.request().files().size(); index++) {
      ImportedFile file = files.get(index);
      String name = job.unit(index).name();
      statuses.add(
          file == null
              ? new ImportStatus.File(
                  name, /* sizeBytes= */ 0, /* totalRows= */ 0, /* importedRows= */ 0)
              : new ImportStatus.File(
                  name,
                  file.sizeBytes(),
                  file.rows(),
                  job.phase() == ImportPhase.FAILED && !file.written() ? 0 : writtenRows(file)));
    }
    return new ImportStatus(
        job.id(),
        target,
        reportedPhase(job),
        percent(job, isReady),
        job.reason(),
        new ImportStatus.Times(job.request().createdMs(), job.finishedMs()),
        statuses);
  }

  /// A manually committed job is reported as committing until it completes, and no other job is.
  private static ImportPhase reportedPhase(ImportJob job) {
    if (!job.needsExplicitCommit() && job.phase() == ImportPhase.COMMITTING) {
      return ImportPhase.IMPORTING;
    }
    return job.needsExplicitCommit() && job.phase() == ImportPhase.INDEX_BUILDING
        ? ImportPhase.COMMITTING
        : job.phase();
  }

  /// Returns 10 once the job has started, 40 once all files are validated, 70 once all rows are
  /// written and 100 once they are served, interpolating in between.
  private int percent(ImportJob job, Predicate<SegmentMeta> isReady) {
    return switch (reportedPhase(job)) {
      case PENDING, FAILED -> 0;
      case PRE_IMPORTING -> {
        double validated =
            files.size() + fractions.values().stream().mapToDouble(Double::doubleValue).sum();
        yield (int) (10 + 30 * validated / Math.max(1, job.fileCount()));
      }
      case IMPORTING -> {
        long total = files.values().stream().mapToLong(ImportedFile::rows).sum();
        long written = files.values().stream().mapToLong(this::writtenRows).sum();
        yield (int) (40 + 30 * written / Math.max(1, total));
      }
      case UNCOMMITTED, COMMITTING -> 99;
      case INDEX_BUILDING -> {
        List<SegmentMeta> all = segments();
        long ready = all.stream().filter(isReady).count();
        yield (int) (70 + 29 * ready / Math.max(1, all.size()));
      }
      case COMPLETED -> 100;
    };
  }
}
