package io.elanus.role.coord.imports;

import io.elanus.base.work.FairQueue;
import io.elanus.role.coord.context.MetadataBudget;
import io.elanus.role.coord.task.DataLoop;
import java.time.Duration;
import java.util.Collection;
import java.util.TreeMap;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Retains the finished jobs until they expire or exceed their limit. Beyond the limit, the
/// database whose jobs take the most loses the oldest of its largest collection, so one tenant
/// cannot evict the few jobs of another.
///
/// Confined to the coordinator's data loop.
final class ImportHistory {
  private final DataLoop loop;
  private final Duration retention;
  private final MetadataBudget budget;
  private final long limitBytes;
  private final Predicate<ImportJob> isNeeded;
  private final LongConsumer onEvicted;
  private final TreeMap<Long, FinishedJob> jobs = new TreeMap<>();

  /// The total weight of the jobs, once [#start] has been called.
  private long bytes;

  /// Creates an empty history.
  ///
  /// @param isNeeded tests the summary of a job, which is not evicted while this holds
  /// @param onEvicted receives the id of a job whose records must be deleted
  ImportHistory(
      DataLoop loop,
      Duration retention,
      MetadataBudget budget,
      Predicate<ImportJob> isNeeded,
      LongConsumer onEvicted) {
    this.loop = loop;
    this.retention = retention;
    this.budget = budget;
    this.limitBytes = budget.limitBytes(MetadataBudget.Share.FINISHED_IMPORTS);
    this.isNeeded = isNeeded;
    this.onEvicted = onEvicted;
  }

  /// Adds a stored job, whose files may still be added until [#start].
  void recover(FinishedJob job) {
    jobs.put(job.summary().id(), job);
  }

  /// Starts the retention period of the recovered jobs.
  void start() {
    jobs.values().stream().filter(job -> job.expiry == null).forEach(this::retain);
  }

  /// Adds a job that has just finished, and evicts others if necessary.
  void add(FinishedJob job) {
    retain(job);
    evictExcess();
    jobs.put(job.summary().id(), job);
  }

  private void retain(FinishedJob job) {
    bytes += job.weight();
    scheduleExpiry(job);
  }

  private void scheduleExpiry(FinishedJob job) {
    job.expiry =
        loop.schedule(
            retention,
            () -> {
              if (isNeeded.test(job.summary())) {
                scheduleExpiry(job);
              } else {
                evict(job);
              }
            });
  }

  private void evictExcess() {
    if (bytes <= limitBytes) {
      return;
    }
    FairQueue<FinishedJob> candidates = new FairQueue<>(FinishedJob::weight);
    jobs.values().stream()
        .filter(job -> !isNeeded.test(job.summary()))
        .forEach(job -> candidates.add(budget.ownerOf(job.collection()), job));
    // Evict a little more than necessary, so that the jobs are not ranked for each new one.
    while (!candidates.isEmpty() && bytes > limitBytes - limitBytes / 64) {
      evict(candidates.pollLargest());
    }
  }

  private void evict(FinishedJob job) {
    if (remove(job.summary().id())) {
      onEvicted.accept(job.summary().id());
    }
  }

  /// Removes a job without reporting it as evicted, and returns whether it was retained.
  boolean remove(long id) {
    FinishedJob job = jobs.remove(id);
    if (job != null && job.expiry != null) {
      job.expiry.cancel();
      bytes -= job.weight();
    }
    return job != null;
  }

  @Nullable FinishedJob get(long id) {
    return jobs.get(id);
  }

  /// Returns a live view of the jobs in id order.
  Collection<FinishedJob> all() {
    return jobs.values();
  }
}
