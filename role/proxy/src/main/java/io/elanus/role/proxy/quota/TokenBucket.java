package io.elanus.role.proxy.quota;

/// A token bucket that allows debt. Its capacity is one second's worth of tokens, but at least one.
/// A request is admitted whenever one token is available and may drive the balance negative, so a
/// request larger than the capacity is not starved; it delays later requests instead.
///
/// Thread-safe.
final class TokenBucket {
  private double tokens;
  private long lastRefillNanos;

  /// Creates a full bucket.
  TokenBucket(double rate, long nowNanos) {
    this.tokens = capacity(rate);
    this.lastRefillNanos = nowNanos;
  }

  private static double capacity(double rate) {
    return Math.max(rate, 1);
  }

  /// Refills at `rate` tokens per second, then deducts `cost` if the request is admitted.
  synchronized boolean tryAcquire(double rate, double cost, long nowNanos) {
    double elapsed = Math.max(0, nowNanos - lastRefillNanos) / 1e9;
    tokens = Math.min(capacity(rate), tokens + elapsed * rate);
    lastRefillNanos = nowNanos;
    if (tokens < 1) {
      return false;
    }
    tokens -= cost;
    return true;
  }

  /// Gives back the tokens of a request that another bucket rejected.
  synchronized void refund(double cost) {
    tokens += cost;
  }

  /// Returns whether the bucket has not been used since `nanos`.
  synchronized boolean isIdleSince(long nanos) {
    return lastRefillNanos - nanos < 0;
  }
}
