package io.elanus.base.time;

/// The source of time. Components use an injected clock instead of the JDK's, so that a cluster can
/// run on simulated time.
///
/// Thread-safe.
public interface Clock {
  /// Returns the wall-clock time in epoch milliseconds. It may jump backwards.
  long wallMs();

  /// Returns monotonic time in nanoseconds since an arbitrary origin.
  long nanoTime();
}
