package io.elanus.role.coord.imports;

import io.elanus.base.error.DbException;
import io.elanus.base.time.ExponentialBackoff;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;

/// Counts the failed attempts on the files of one import job and decides when the job fails.
///
/// Confined to the coordinator's data loop.
final class FileAttempts {
  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofSeconds(1), Duration.ofMinutes(1));

  /// The maximum number of attempts per file, for errors that its content did not cause.
  private static final int MAX_ATTEMPTS = 10;

  /// A timeout counts as this many attempts, because a retry is unlikely to be faster.
  static final int TIMEOUT_WEIGHT = 5;

  /// The failures that count toward [#MAX_ATTEMPTS], by the file's index in the request.
  private final Map<Integer, Integer> countedFailures = new TreeMap<>();

  /// The failures of any kind, by file index. They determine the backoff.
  private final Map<Integer, Integer> allFailures = new TreeMap<>();

  /// Records an error as `weight` attempts and returns whether the file has failed permanently.
  boolean recordFailure(int file, DbException error, int weight) {
    allFailures.merge(file, weight, Integer::sum);
    return switch (error.code()) {
      case IMPORT_FAILED, MEMORY_LIMIT_EXCEEDED, DATA_INTEGRITY -> true;
      case RATE_LIMIT -> false; // Other tasks temporarily hold the memory.
      default -> countedFailures.merge(file, weight, Integer::sum) >= MAX_ATTEMPTS;
    };
  }

  /// Returns the delay before the next attempt on a file.
  Duration retryDelay(int file) {
    return BACKOFF.delayAfterFailures(allFailures.getOrDefault(file, 0));
  }
}
