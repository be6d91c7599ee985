package io.elanus.role.coord.imports;

import io.elanus.base.error.DbException;
import io.elanus.base.time.ExponentialBackoff;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;

/// Counts the failed attempts on the files of one import job and decides when the job fails.
///
/// Owned by: the coordinator's data loop.
final class FileAttempts {
  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofSeconds(1), Duration.ofMinutes(1));

  /// Per file, for errors that are not the file's own.
  private static final int MAX_ATTEMPTS = 10;

  /// An attempt that timed out counts for more: the next will hardly be faster.
  static final int TIMEOUT_WEIGHT = 5;

  private final Map<Integer, Integer> countedFailures = new TreeMap<>();
  private final Map<Integer, Integer> allFailures = new TreeMap<>();

  /// Records an error and returns whether the file should be given up.
  boolean recordFailure(int file, DbException error, int weight) {
    allFailures.merge(file, weight, Integer::sum);
    return switch (error.code()) {
      case IMPORT_FAILED, MEMORY_LIMIT_EXCEEDED -> true;
      case RATE_LIMIT -> false; // Other work holds the memory for now.
      default -> countedFailures.merge(file, weight, Integer::sum) >= MAX_ATTEMPTS;
    };
  }

  /// Returns the pause before the next attempt on a file.
  Duration retryDelay(int file) {
    return BACKOFF.delayAfterFailures(allFailures.getOrDefault(file, 0));
  }
}
