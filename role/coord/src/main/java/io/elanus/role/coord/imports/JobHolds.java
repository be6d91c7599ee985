package io.elanus.role.coord.imports;

import io.elanus.base.error.DbException;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.segment.ImportHolds;
import io.elanus.wire.message.Message.CommitImport;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.ImportPhase;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.SegmentMeta;
import java.util.Collection;
import java.util.Comparator;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Protects the data of unfinished jobs.
///
/// Confined to the coordinator's data loop.
///
/// @param runs a live view of the unfinished jobs
/// @param isUnsent tests whether a secondary has yet to receive the segments of a job
/// @param lacksRestoredRows also knows a restore that is announced but not among `runs` yet
/// @param mayHaveCommit see [ImportLog#mayHaveCommit]
record JobHolds(
    Collection<ImportRun> runs,
    ImportHistory history,
    Predicate<ImportJob> isUnsent,
    Predicate<CollectionId> lacksRestoredRows,
    Predicate<CollectionId> mayHaveCommit)
    implements ImportHolds {
  @Override
  public boolean needsDelta(DeltaLogMeta delta) {
    for (ImportRun run : runs) {
      // Restored rows precede every delete.
      HybridTs ts = run.job().source() == null ? run.job().ts() : HybridTs.ZERO;
      if (run.needsDeltaLogs()
          && run.collection().equals(delta.collectionId())
          && (ts.equals(HybridTs.ZERO) || delta.maxTs().isAfter(ts))) {
        return true;
      }
    }
    return lacksRestoredRows.test(delta.collectionId());
  }

  @Override
  public HybridTs deleteHorizon(CollectionId collection) {
    return runs.stream()
        .filter(run -> run.collection().equals(collection) && run.needsDeltaLogs())
        .map(ImportRun::job)
        .filter(ImportJob::replacesRows)
        // A zero timestamp may have been allocated already, but is not persisted yet.
        .map(job ->
            job.ts().equals(HybridTs.ZERO)
                ? job.ts()
                : job.ts().plus(-CommitImport.RESERVED_TICKS - 1))
        .reduce(HybridTs.MAX, HybridTs::min);
  }

  @Override
  public @Nullable ImportPhase importCommitIn(CollectionId collection) {
    return runs.stream()
        .filter(run -> run.collection().equals(collection) && run.job().source() == null)
        .filter(run -> run.isCommitting() || mayHaveCommit.test(collection))
        .map(run -> run.job().phase())
        .min(Comparator.naturalOrder())
        .orElse(null);
  }

  @Override
  public LogUse useOf(DeltaLogMeta delta) {
    for (ImportRun run : runs) {
      if (ReplacedRows.isLogOf(run.job(), delta)) {
        return run.isServed() ? LogUse.IMPORTED : LogUse.WITHHELD;
      }
    }
    return LogUse.FORWARDED;
  }

  @Override
  public Set<String> writtenPaths() {
    TreeSet<String> paths = new TreeSet<>();
    for (ImportRun run : runs) {
      run.segments().stream().map(SegmentMeta::path).forEach(paths::add);
    }
    return paths;
  }

  @Override
  public Set<SegmentId> unreadySegments() {
    TreeSet<SegmentId> unready = new TreeSet<>();
    for (ImportRun run : runs) {
      run.unreadySegments().stream().map(SegmentMeta::id).forEach(unready::add);
    }
    return unready;
  }

  @Override
  public Set<SegmentId> unsentSegments(CollectionId collection) {
    TreeSet<SegmentId> unsent = new TreeSet<>();
    for (ImportRun run : runs) {
      if (run.collection().equals(collection) && isUnsent.test(run.job())) {
        run.segments().stream().map(SegmentMeta::id).forEach(unsent::add);
      }
    }
    for (FinishedJob finished : history.all()) {
      if (finished.collection().equals(collection) && isUnsent.test(finished.summary())) {
        unsent.addAll(finished.replicatedSegments());
      }
    }
    return unsent;
  }

  @Override
  public boolean isRegistering(CollectionId collection) {
    return runs.stream()
        .anyMatch(run -> run.collection().equals(collection) && run.isRegistering());
  }

  @Override
  public boolean delaysLoad(CollectionId collection) {
    // Writes that read, such as a partial update, would take a restore's missing rows for absent.
    return isRegistering(collection) || lacksRestoredRows.test(collection);
  }

  @Override
  public @Nullable DbException copyObstacle(CollectionMeta collection, Jobs jobs) {
    if (jobs != Jobs.NONE && lacksRestoredRows.test(collection.id())) {
      return ImportStatus.restoreIsRunning(collection.qualifiedName());
    }
    for (ImportRun run : runs) {
      if (jobs == Jobs.ALL
          && run.collection().equals(collection.id())
          && run.job().phase().lacksRows()) {
        return ImportStatus.importIsRunning(collection.qualifiedName(), run.job().id());
      }
    }
    return null;
  }
}
