package io.elanus.role.proxy.quota;

/// Lets costs pass at a rate. It holds what comes in a second, or one request of cost 1; a request
/// passes while 1 is in it, and may leave a debt that later ones wait for: so a request that costs
/// more than a second's worth passes too, once.
///
/// Thread-safe: methods are synchronized.
final class TokenBucket {
  private double tokens;
  private long lastRefillNanos;

  /// Full.
  TokenBucket(double rate, long nowNanos) {
    this.tokens = capacity(rate);
    this.lastRefillNanos = nowNanos;
  }

  private static double capacity(double rate) {
    return Math.max(rate, 1);
  }

  /// Whether a request of `cost` passes at `rate` a second now.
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

  /// Takes back a cost that another bucket has refused.
  synchronized void refund(double cost) {
    tokens += cost;
  }

  /// Whether it has not been asked since `nanos`.
  synchronized boolean isIdleSince(long nanos) {
    return lastRefillNanos - nanos < 0;
  }
}
