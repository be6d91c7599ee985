package io.elanus.base.time;

/// A token bucket that allows debt. Its capacity is one second's worth of tokens, but at least one.
/// A request is admitted whenever one token is available and may drive the balance negative, so a
/// request larger than the capacity is not starved; it delays later requests instead.
///
/// Thread-safe.
public final class TokenBucket {
  private double tokens;
  private double lastRate;
  private long lastRefillNanos;

  /// Creates a full bucket.
  public TokenBucket(double rate, long nowNanos) {
    this.tokens = capacity(rate);
    this.lastRate = rate;
    this.lastRefillNanos = nowNanos;
  }

  private static double capacity(double rate) {
    return Math.max(rate, 1);
  }

  /// Refills at `rate` tokens per second, then deducts `cost` if the request is admitted.
  public synchronized boolean tryAcquire(double rate, double cost, long nowNanos) {
    double elapsed = Math.max(0, nowNanos - lastRefillNanos) / 1e9;
    tokens = Math.min(capacity(rate), tokens + elapsed * rate);
    lastRate = rate;
    lastRefillNanos = nowNanos;
    if (tokens < 1) {
      return false;
    }
    tokens -= cost;
    return true;
  }

  /// Returns the seconds from the last call of [#tryAcquire] until a request is admitted.
  public synchronized double secondsUntilAvailable() {
    return Math.max(0, 1 - tokens) / lastRate;
  }

  /// Gives back the tokens of a request that another bucket rejected.
  public synchronized void refund(double cost) {
    tokens += cost;
  }

  /// Returns whether the bucket has refilled at its last rate, so that it equals a new one.
  public synchronized boolean isFull(long nowNanos) {
    return tokens + (nowNanos - lastRefillNanos) / 1e9 * lastRate >= capacity(lastRate);
  }
}
