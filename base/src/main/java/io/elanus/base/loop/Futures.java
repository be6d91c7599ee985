package io.elanus.base.loop;

import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;

/// Utilities for futures.
public final class Futures {
  private Futures() {}

  /// Strips the [CompletionException] and [ExecutionException] wrappers from a future's failure.
  ///
  /// @return the first exception in the causal chain that is not such a wrapper, or the innermost
  ///   wrapper if it has no cause
  public static Throwable unwrap(Throwable failure) {
    Throwable cause = failure;
    while ((cause instanceof CompletionException || cause instanceof ExecutionException)
        && cause.getCause() != null) {
      cause = cause.getCause();
    }
    return cause;
  }
}
