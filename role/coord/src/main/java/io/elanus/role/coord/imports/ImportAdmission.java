package io.elanus.role.coord.imports;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.work.Shares;
import io.elanus.role.coord.context.MetadataBudget;
import io.elanus.role.coord.context.MetadataBudget.Share;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Limits the number and the size of unfinished jobs. A job can wait for its commit indefinitely,
/// so both limits have a reserve for collections that hold a *small part* of them, and a further
/// one for databases that do.
///
/// Thread-safe.
public final class ImportAdmission {
  private static final int SMALL_PART_DIVISOR = 64;

  private final int maxJobs;
  private final MetadataBudget budget;

  @GuardedBy("this")
  private final Map<Long, CollectionId> jobs = new TreeMap<>();

  /// The number of unfinished jobs plus that of admitted requests.
  @GuardedBy("this")
  private final Map<CollectionId, Integer> counts = new HashMap<>();

  ImportAdmission(int maxJobs, MetadataBudget budget) {
    this.maxJobs = maxJobs;
    this.budget = budget;
  }

  /// Counts a request against the job limit until [#release]. The job that it creates is counted
  /// separately. This precedes the idempotency key lookup, so a retry can be rejected too (rule
  /// B-24).
  ///
  /// @throws DbException IMPORT_SYSTEM_FAILED if the limit has been reached
  public synchronized void acquire(CollectionId collection) {
    Predicate<CollectionId> isNeighbor = sharesDatabaseWith(collection);
    long inDatabase =
        counts.entrySet().stream()
            .filter(entry -> isNeighbor.test(entry.getKey()))
            .mapToLong(Map.Entry::getValue)
            .sum();
    long limit =
        Shares.limitFor(Shares.limitFor(maxJobs, counts.getOrDefault(collection, 0)), inDatabase);
    if (counts.values().stream().mapToInt(count -> count).sum() >= limit) {
      throw DbException.withMessagePrefix(
          ErrorCode.IMPORT_SYSTEM_FAILED,
          "The number of jobs has reached the limit, please try again later.");
    }
    counts.merge(collection, 1, Integer::sum);
  }

  /// Undoes [#acquire] once the request has completed, successfully or not.
  public synchronized void release(CollectionId collection) {
    counts.computeIfPresent(collection, (_, count) -> count > 1 ? count - 1 : null);
  }

  /// Returns whether a collection has an unfinished job or an admitted request.
  public synchronized boolean hasJobs(CollectionId collection) {
    return counts.containsKey(collection);
  }

  /// Checks that a collection may start another job. Half of the share is left to the running ones,
  /// whose records grow. Call this with the collection's lock held.
  ///
  /// @throws DbException MEMORY_LIMIT_EXCEEDED if it may not
  public void checkRoomForJob(CollectionId collection) {
    long limit = budget.limitBytes(Share.IMPORTS);
    if (budget.usedBytes(Share.IMPORTS) > limit / 2
        && (bytesOf(collection::equals) > limit / SMALL_PART_DIVISOR || !hasRoom(collection))) {
      throw budget.exceeded(Share.IMPORTS);
    }
  }

  /// Returns why the jobs of a collection may not write more segments, or null if they may.
  @Nullable String whyNoRoom(CollectionId collection) {
    if (budget.segmentDenial(collection) != null) {
      return budget.exceeded(Share.SEGMENTS).getMessage();
    }
    boolean hasRoom =
        budget.usedBytes(Share.IMPORTS) <= budget.limitBytes(Share.IMPORTS) || hasRoom(collection);
    return hasRoom ? null : budget.exceeded(Share.IMPORTS).getMessage();
  }

  private boolean hasRoom(CollectionId collection) {
    return budget.hasRoom(
        Share.IMPORTS, bytesOf(collection::equals), () -> bytesOf(sharesDatabaseWith(collection)));
  }

  private Predicate<CollectionId> sharesDatabaseWith(CollectionId collection) {
    Object database = budget.ownerOf(collection).tenant();
    return other -> budget.ownerOf(other).tenant().equals(database);
  }

  private synchronized long bytesOf(Predicate<CollectionId> collections) {
    return jobs.entrySet().stream()
        .filter(job -> collections.test(job.getValue()))
        .mapToLong(job -> budget.ownedBytes(Share.IMPORTS, job.getKey()))
        .sum();
  }

  synchronized void add(long job, CollectionId collection) {
    jobs.put(job, collection);
    counts.merge(collection, 1, Integer::sum);
  }

  /// Stops counting a job, and returns whether it was counted.
  synchronized boolean remove(long job) {
    CollectionId collection = jobs.remove(job);
    if (collection != null) {
      release(collection);
    }
    return collection != null;
  }
}
