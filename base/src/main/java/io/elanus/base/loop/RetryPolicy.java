package io.elanus.base.loop;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Decides whether and when [Scheduler#retry] repeats a failed attempt.
@FunctionalInterface
public interface RetryPolicy {
  /// Returns the delay before the next attempt, or null to fail with `cause`. To fail with another
  /// exception, throw it. Runs on the thread that completed the attempt.
  ///
  /// @param cause the [unwrapped][Futures#unwrap] failure of the attempt
  /// @param retries the number of retries already made
  @Nullable Duration onFailure(Throwable cause, int retries);

  /// Selects the 1st, 2nd, 4th, 8th and so on of consecutive `failures`, so that an outage does not
  /// flood the log.
  static boolean isWorthLogging(int failures) {
    return Integer.bitCount(failures) == 1;
  }
}
