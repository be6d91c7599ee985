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
}
